package sigv4

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"net/http"
	"strconv"
	"strings"
)

// scratch holds the reusable buffers of one verification.
type scratch struct {
	request []byte // the canonical request
	text    []byte // the string to sign
	name    []byte // a header name
	want    []byte // the expected signature
	mac     hash.Hash
	id      derivedID // identifies the key of mac
}

// use sets the signing key. It reuses the MAC if the key is unchanged, because key setup is most
// of the cost for such short input, and consecutive requests often use the same key.
func (s *scratch) use(id derivedID, key *digest) {
	if s.mac == nil || s.id != id {
		s.mac = hmac.New(sha256.New, key[:])
		s.id = id.clone()
	}
}

// build builds the canonical request and the string to sign. path is in canonical form.
func (s *scratch) build(r *http.Request, c *claim, path string, digest *[sha256.Size]byte) error {
	b := append(s.request[:0], r.Method...)
	b = append(b, '\n')
	b = appendEscaped(b, path, true)
	b = append(b, '\n')
	if len(c.query) > 0 {
		b = appendQuery(b, c.query, c.presigned)
	}
	b = append(b, '\n')
	for name := range strings.SplitSeq(c.signed, ";") {
		b = append(b, name...)
		b = append(b, ':')
		var found bool
		if b, found = s.appendHeader(b, r, name); !found {
			return reject(Mismatch, "The signed header '%s' is not in the request.", clip(name, maxEcho))
		}
		b = append(b, '\n')
	}
	b = append(b, '\n')
	b = append(b, c.signed...)
	b = append(b, '\n')
	b = hex.AppendEncode(b, digest[:])
	s.request = b

	sum := sha256.Sum256(b)
	t := append(s.text[:0], algorithm...)
	t = append(t, '\n')
	t = append(t, c.timestamp...)
	t = append(t, '\n')
	t = append(t, c.scope...)
	t = append(t, '\n')
	s.text = hex.AppendEncode(t, sum[:])
	return nil
}

// appendHeader appends the values of the header with the given lowercase name. Host and
// Content-Length come from the fields of r, where net/http keeps them.
func (s *scratch) appendHeader(b []byte, r *http.Request, name string) ([]byte, bool) {
	switch name {
	case "host":
		return append(b, r.Host...), r.Host != ""
	case "content-length":
		if r.ContentLength < 0 {
			return b, false
		}
		return strconv.AppendInt(b, r.ContentLength, 10), true
	}
	s.name = appendCanonicalName(s.name[:0], name)
	values, found := r.Header[string(s.name)]
	for i, value := range values {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendTrimmed(b, value)
	}
	return b, found
}

// appendCanonicalName appends a header name in the canonical form of net/http. It avoids the
// allocation of http.CanonicalHeaderKey for uncommon names.
func appendCanonicalName(b []byte, name string) []byte {
	upper := true
	for i := range len(name) {
		c := name[i]
		if upper && c >= 'a' && c <= 'z' {
			c -= 'a' - 'A'
		}
		upper = c == '-'
		b = append(b, c)
	}
	return b
}

// appendTrimmed appends a header value without leading and trailing spaces, and with each run of
// spaces collapsed to one.
func appendTrimmed(b []byte, value string) []byte {
	value = strings.Trim(value, " ")
	for i := range len(value) {
		if value[i] == ' ' && value[i-1] == ' ' {
			continue
		}
		b = append(b, value[i])
	}
	return b
}

// rawPath returns the path as it appears in the request line. The decoded path cannot be used,
// because signers encode the path that they send a second time.
func rawPath(r *http.Request) string {
	path := r.RequestURI
	if path == "" || path[0] != '/' { // a client-side request, or an absolute URI
		path = r.URL.EscapedPath()
	}
	path, _, _ = strings.Cut(path, "?")
	if path == "" {
		return "/"
	}
	return path
}

// normalPath removes empty and dot segments.
func normalPath(path string) string {
	if !strings.Contains(path, "//") && !strings.Contains(path, "/.") {
		return path
	}
	var kept []string
	for segment := range strings.SplitSeq(path, "/") {
		switch segment {
		case "", ".":
		case "..":
			kept = kept[:max(0, len(kept)-1)]
		default:
			kept = append(kept, segment)
		}
	}
	normal := "/" + strings.Join(kept, "/")
	namesDirectory := strings.HasSuffix(path, "/") || strings.HasSuffix(path, "/.") || strings.HasSuffix(path, "/..")
	if len(kept) > 0 && namesDirectory {
		normal += "/"
	}
	return normal
}

// appendEscaped appends s in percent encoding.
func appendEscaped(b []byte, s string, keepSlash bool) []byte {
	const digits = "0123456789ABCDEF"
	for i := range len(s) {
		c := s[i]
		if unreserved(c) || (keepSlash && c == '/') {
			b = append(b, c)
			continue
		}
		b = append(b, '%', digits[c>>4], digits[c&15])
	}
	return b
}

func unreserved(c byte) bool {
	switch {
	case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9':
		return true
	case c == '-', c == '.', c == '_', c == '~':
		return true
	}
	return false
}
