// A queue's Policy that cannot be evaluated in full is still stored while policies are off or only audited, if its basic
// structure is right. This file checks that structure.

package api

import (
	"encoding/json"
	"slices"
	"strings"

	"sqsgate/gateway/auth/policy"
)

// looseStatement holds the elements of a policy statement that belong to its basic structure.
type looseStatement struct {
	Sid, Effect                 string
	Principal, NotPrincipal     json.RawMessage
	Action, NotAction, Resource looseList
	Condition                   map[string]map[string]json.RawMessage
}

// looseList is a string or a list of strings. null counts as one empty string.
type looseList []string

// UnmarshalJSON accepts a string or a list of strings.
func (l *looseList) UnmarshalJSON(b []byte) error {
	var one string
	if json.Unmarshal(b, &one) == nil {
		*l = looseList{one}
		return nil
	}
	return json.Unmarshal(b, (*[]string)(l))
}

// hasPolicyStructure reports whether a Policy has the basic structure. It does not check the length.
func hasPolicyStructure(text string) bool {
	d, err := policy.Decode(text)
	if err != nil || len(d.Statements) == 0 || len(d.Statements) > maxPolicyStatements {
		return false
	}
	if !slices.Contains([]string{"", policy.Version2008, policy.Version2012}, d.Version) {
		return false
	}
	var principals, conditions int
	sids := make(map[string]bool)
	for _, raw := range d.Statements {
		var s looseStatement
		if json.Unmarshal(raw, &s) != nil || !s.valid() || sids[s.Sid] {
			return false
		}
		sids[s.Sid] = s.Sid != ""
		principals += s.principals()
		for _, keys := range s.Condition {
			conditions += len(keys)
		}
	}
	return principals <= maxPolicyPrincipals && conditions <= maxPolicyConditions
}

func (s *looseStatement) valid() bool {
	switch {
	case s.Effect != "Allow" && s.Effect != "Deny":
		return false
	case (s.Principal == nil) == (s.NotPrincipal == nil) || s.principals() == 0:
		return false
	case (s.Action == nil) == (s.NotAction == nil):
		return false
	}
	actions := slices.Concat(s.Action, s.NotAction)
	return len(actions) <= maxPolicyActions && !slices.ContainsFunc(actions, func(action string) bool {
		return action != "*" && !strings.HasPrefix(strings.ToLower(action), "sqs:")
	})
}

// principals counts the principals in "*" or in an object of lists. It returns 0 for any other form.
func (s *looseStatement) principals() (n int) {
	raw := s.Principal
	if raw == nil {
		raw = s.NotPrincipal
	}
	var all string
	if json.Unmarshal(raw, &all) == nil && all == "*" {
		return 1
	}
	var kinds map[string]looseList
	if json.Unmarshal(raw, &kinds) != nil {
		return 0
	}
	for _, names := range kinds {
		n += len(names)
	}
	return n
}
