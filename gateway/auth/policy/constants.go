package policy

import (
	"fmt"
	"strings"
)

// Constants holds the values of condition keys that are set in the server's configuration, such as aws:PrincipalOrgID.
// Its keys are in lower case.
type Constants map[string][]string

// ParseConstants parses items of the form KEY=VALUE. A key that is repeated has several values.
func ParseConstants(items []string) (Constants, error) {
	all := make(Constants)
	for _, item := range items {
		name, value, _ := strings.Cut(item, "=")
		name = strings.TrimSpace(name)
		value = strings.TrimSpace(value)
		key := strings.ToLower(name)
		service, rest, _ := strings.Cut(key, ":")
		switch {
		case service == "" || rest == "" || value == "":
			return nil, fmt.Errorf("%.100q is not KEY=VALUE, such as aws:PrincipalOrgID=o-a1b2c3d4e5", item)
		case isBuiltIn(key):
			return nil, fmt.Errorf("%.100q cannot be set, because each request has its own value", name)
		case len(value) > maxValueBytes || len(all[key]) == maxValues:
			return nil, fmt.Errorf("%.100q can have at most %d values of %d bytes", name, maxValues, maxValueBytes)
		}
		all[key] = append(all[key], value)
	}
	return all, nil
}

// of returns the values of a key in a request. As at AWS, a service principal lacks the keys that
// describe a caller, so an Allow for an organization does not match deliveries from an SNS topic.
func (c Constants) of(key string, r *Request) []string {
	ofResource := strings.HasPrefix(key, "aws:resource")
	ofService := strings.HasPrefix(key, "aws:sourceorg")
	byService := r.Service != ""
	if ofResource || ofService == byService {
		return c[key]
	}
	return nil
}
