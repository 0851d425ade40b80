package policy

import (
	"cmp"
	"fmt"
	"regexp"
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
