package policy

import "slices"

// Change is the ARN of one resource, or the server's region, before and after a change of the server's settings.
type Change struct{ Before, After string }

// LiftedDenial returns the name of the first Deny that would stop matching after a change of the server's settings, or "".
// after is the same policy as p, compiled for the new settings. resource is the policy's own resource, and values holds
// everything that a condition may refer to.
//
// It ignores NotResource and negated conditions. If one of those begins to match, that is the exception which it asks for.
func (p *Policy) LiftedDenial(after *Policy, resource Change, values []Change) string {
	for i := range p.Statements {
		old, now := &p.Statements[i], &after.Statements[i]
		if !old.Deny || !old.mayCover(resource.Before) {
			continue
		}
		if !old.notResource && !now.mayCover(resource.After) {
			return old.Name
		}
		for j := range old.conditions {
			if old.conditions[j].stopsMatching(&now.conditions[j], values) {
				return old.Name
			}
		}
	}
	return ""
}

// stopsMatching reports whether c matches one of the values before the change, and after does not match it afterwards.
func (c *condition) stopsMatching(after *condition, values []Change) bool {
	dependsOnSettings := holdsARN(c.key) || c.key == "aws:requestedregion"
	if !dependsOnSettings || c.negated {
		return false
	}
	return slices.ContainsFunc(values, func(v Change) bool { return c.matches(v.Before) && !after.matches(v.After) })
}

// matches reports whether a value passes one of the condition's tests, without any policy variables.
func (c *condition) matches(value string) bool {
	return slices.ContainsFunc(c.tests, func(t test) bool { return t(value, new(Request)) })
}
