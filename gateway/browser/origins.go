package browser

import (
	"fmt"
	"net/url"
	"strings"
)

// Origins is the set of origins whose pages may send requests and read the responses. The zero
// value allows none.
type Origins struct {
	all bool
	set map[string]bool
}

// NewOrigins parses origins such as https://app.example.com, or * for all origins.
func NewOrigins(names []string) (Origins, error) {
	o := Origins{set: make(map[string]bool, len(names))}
	for _, name := range names {
		if name == "*" {
			o.all = true
			continue
		}
		u, err := url.Parse(name)
		isOrigin := err == nil && u.Scheme != "" && u.Host != ""
		if !isOrigin || name != u.Scheme+"://"+u.Host || name != strings.ToLower(name) {
			return Origins{}, fmt.Errorf("%q: want an origin such as https://app.example.com or http://localhost:3000, in lowercase, or *", name)
		}
		o.set[name] = true
	}
	return o, nil
}

// Allow returns the value of Access-Control-Allow-Origin for an origin, or "" if the origin is
// not allowed.
func (o Origins) Allow(origin string) string {
	switch {
	case o.all:
		return "*"
	case o.set[origin]:
		return origin
	}
	return ""
}
