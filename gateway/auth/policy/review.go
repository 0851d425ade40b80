package policy

import (
	"slices"
	"strings"
	"time"
)

// AbsentKeys returns the condition keys that the policy uses, but that this server never sets for a request.
func (p *Policy) AbsentKeys(constants Constants) []string {
	var absent []string
	for i := range p.Statements {
		for _, name := range p.Statements[i].keys {
			key := strings.ToLower(name)
			if !isBuiltIn(key) && constants[key] == nil {
				absent = append(absent, name)
			}
		}
	}
	slices.Sort(absent)
	return slices.Compact(absent)
}

// UnknownInDenials returns the principals that the Deny statements name in Principal or NotPrincipal, other than the
// account itself and its users. It omits services and patterns.
func (p *Policy) UnknownInDenials(account string, isUser func(name string) bool) (unknown []string) {
	for i := range p.Statements {
		if !p.Statements[i].Deny {
			continue
		}
		for _, arn := range p.Statements[i].identities {
			name, inAccount := strings.CutPrefix(arn, "arn:aws:iam::"+account+":user/")
			known := arn == rootARN(account) || (inAccount && isUser(name))
			if !known {
				unknown = append(unknown, arn)
			}
		}
	}
	slices.Sort(unknown)
	return slices.Compact(unknown)
}

// Inapplicable returns the names of the statements whose Resource or NotResource rules out an ARN,
// whatever values their variables have.
func (p *Policy) Inapplicable(arn string) (names []string) {
	for i := range p.Statements {
		s := &p.Statements[i]
		if !s.mayCover(arn) {
			names = append(names, s.Name)
		}
	}
	return names
}

func (s *Statement) mayCover(arn string) bool {
	if s.notResource {
		return !slices.ContainsFunc(s.resources, func(p pattern) bool { return !p.variables && p.match(arn, nil) })
	}
	return slices.ContainsFunc(s.resources, func(p pattern) bool {
		literals, _ := p.split()
		return pattern{text: strings.Join(literals, anyText)}.match(arn, nil)
	})
}

// Denials returns the Deny statements whose Resource or NotResource can match an ARN.
func (p *Policy) Denials(arn string) (list []*Statement) {
	for i := range p.Statements {
		if s := &p.Statements[i]; s.Deny && s.mayCover(arn) {
			list = append(list, s)
		}
	}
	return list
}

// ConcernsCallers reports whether the statement can apply to an action of a principal that is not a service.
func (s *Statement) ConcernsCallers(action string) bool {
	hasCallers := s.notPrincipal || len(s.users) > 0
	return hasCallers && s.actions.match(strings.ToLower(action), nil) != s.notAction
}

// HasDeny reports whether the policy has a Deny statement.
func (p *Policy) HasDeny() bool {
	return slices.ContainsFunc(p.Statements, func(s Statement) bool { return s.Deny })
}

// UsesResourceTags reports whether a decision can depend on the tags of the policy's resource.
func (p *Policy) UsesResourceTags() bool {
	isTag := func(key string) bool { return strings.HasPrefix(strings.ToLower(key), "aws:resourcetag/") }
	return slices.ContainsFunc(p.Statements, func(s Statement) bool { return slices.ContainsFunc(s.keys, isTag) })
}

// Deadlines returns the times at which a date condition can change a decision, in no order.
func (p *Policy) Deadlines() (times []time.Time) {
	for i := range p.Statements {
		times = append(times, p.Statements[i].deadlines...)
	}
	return times
}
