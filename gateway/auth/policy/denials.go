package policy

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// mentionsDeny reports whether JSON that cannot be compiled seems to be meant as a Deny.
func mentionsDeny(text string) bool {
	return regexp.MustCompile(`(?i)"\s*deny\s*"`).MatchString(text)
}

// OnlyDenials returns the statements that were written as a Deny, and the first defect among them. It omits those that
// count as a Deny only because their Effect is unreadable, so a text without a Deny denies nothing.
//
// A defective Deny still fails closed for callers, who get an error. It does not apply to services, because a denied
// SNS delivery is lost.
func (p *Policy) OnlyDenials() (denials *Policy, defect error) {
	denials = new(Policy)
	for i := range p.Statements {
		s := p.Statements[i]
		if !s.writtenAsDeny {
			continue
		}

		if s.defect != nil {
			s.sparesServices = true
			defect = cmp.Or(defect, fmt.Errorf("%s: %w", s.Name, s.defect))
		}
		denials.Statements = append(denials.Statements, s)
	}
	return denials, defect
}

// SpareUndecidable exempts services from each Deny that this server cannot decide, because it would match deliveries
// that AWS allows. The Policy must come from OnlyDenials, and must not be in use yet.
func (p *Policy) SpareUndecidable(account string, constants Constants) {
	for i := range p.Statements {
		s := &p.Statements[i]
		s.sparesServices = s.sparesServices || s.isUndecidable(account, constants)
	}
}

// isUndecidable reports whether the statement uses a condition key that no request has, or makes an exception only
// for other accounts. Such an exception may have been written for this server's resources while they were on AWS.
func (s *Statement) isUndecidable(account string, constants Constants) bool {
	omitsAccount := func(named []string) bool { return !slices.Contains(named, account) }
	return slices.ContainsFunc(s.keys, constants.lacks) || slices.ContainsFunc(s.excepted, omitsAccount)
}

// Sparing returns the names of the statements that cover an action of a service, but from which services are exempt.
func (p *Policy) Sparing(service, action string) (names []string) {
	r := &Request{Service: service}
	for i := range p.Statements {
		s := &p.Statements[i]
		covers := s.actions.match(strings.ToLower(action), r) != s.notAction && s.names(r) != s.notPrincipal
		if s.sparesServices && covers {
			names = append(names, s.Name)
		}
	}
	return names
}

// lacks reports whether a condition key is neither provided by the server nor configured.
func (c Constants) lacks(name string) bool {
	key := strings.ToLower(name)
	return !isBuiltIn(key) && c[key] == nil
}
