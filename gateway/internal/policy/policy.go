package policy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The versions of the policy language. Only the later one has variables.
const (
	Version2008 = "2008-10-17"
	Version2012 = "2012-10-17"
)

// ErrDocument means that a text is not a JSON object with statements and a known version.
var ErrDocument = errors.New("the policy needs a Statement, and its Version must be " + Version2012 + " or " + Version2008)

// Policy is a compiled policy. The zero Policy has no statements.
type Policy struct {
	Statements []Statement
}

// Statement is a compiled statement.
type Statement struct {
	// Name identifies the statement in messages: by its quoted Sid, or else by its position from 1.
	Name string
	Deny bool
	// Principals, Actions and Conditions count the entries of these elements or of their Not forms.
	Principals, Actions, Conditions int

	users, services, actions, resources  patterns
	notPrincipal, notAction, notResource bool
	conditions                           []condition
}

// Compile compiles the policy of a resource of a service, "sqs" or "sns". The error describes the first
// defect. The Policy is usable even then, because an earlier version may have stored the text.
func Compile(service, text string) (*Policy, error) {
	d, err := Decode(text)
	if err != nil {
		d.Statements = append(d.Statements[:0], json.RawMessage("{}")) // denies everything
	}
	if err != nil || len(d.Statements) == 0 || !slices.Contains([]string{"", Version2008, Version2012}, d.Version) {
		err = ErrDocument
	}
	p := &Policy{Statements: make([]Statement, len(d.Statements))}
	sids := make(map[string]bool)
	for i, raw := range d.Statements {
		s := &p.Statements[i]
		sid, defect := s.compile(raw, service, d.Version == Version2012)
		s.Name = fmt.Sprintf("statement %.100q", sid)
		if sid == "" {
			s.Name = fmt.Sprint("statement ", i+1)
		} else if sids[sid] {
			defect = cmp.Or(defect, errors.New("its Sid is not unique"))
		}
		sids[sid] = true
		if err == nil && defect != nil {
			err = fmt.Errorf("%s: %w", s.Name, defect)
		}
	}
	return p, err
}

// source is a statement as it is written.
type source struct {
	Sid, Effect                              string
	Principal, NotPrincipal                  principals
	Action, NotAction, Resource, NotResource list[string]
	Condition                                map[string]map[string]list[json.RawMessage]
}

// principals lists the principals of each kind.
type principals map[string]list[string]

// UnmarshalJSON also accepts "*".
func (p *principals) UnmarshalJSON(b []byte) error {
	if bytes.Equal(b, []byte(`"*"`)) {
		b = []byte(`{"AWS":"*"}`)
	}
	return json.Unmarshal(b, (*map[string]list[string])(p))
}

func (s *Statement) compile(raw json.RawMessage, service string, variables bool) (sid string, err error) {
	var src source
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.DisallowUnknownFields() // to ignore a misspelled Condition would widen an Allow
	if err = decoder.Decode(&src); err == nil {
		err = src.check()
	} else if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		err = fmt.Errorf("%.100s cannot be a JSON %s", cmp.Or(wrong.Field, "it"), wrong.Value)
	} else {
		err = fmt.Errorf("%.100s", strings.TrimPrefix(err.Error(), "json: "))
	}
	s.Deny = src.Effect != "Allow"
	if err != nil {
		// The statement matches every request, or none.
		s.notPrincipal = s.Deny
		s.notAction = true
		s.notResource = true
		return src.Sid, err
	}

	s.notPrincipal = src.Principal == nil
	s.notAction = src.Action == nil
	s.notResource = src.Resource == nil // without either element, it applies to the policy's own resource
	for _, kinds := range []principals{src.Principal, src.NotPrincipal} {
		for kind, names := range kinds {
			s.addPrincipals(strings.ToLower(kind), names)
		}
	}
	for _, action := range slices.Concat(src.Action, src.NotAction) {
		if action != "*" && !strings.HasPrefix(strings.ToLower(action), service+":") {
			err = fmt.Errorf("%.100q is not an action of %s", action, service)
		}
		s.actions = append(s.actions, newPattern(strings.ToLower(action), true, false))
	}
	for _, resource := range slices.Concat(src.Resource, src.NotResource) {
		s.resources = append(s.resources, newPattern(resource, true, variables))
	}
	for _, operator := range slices.Sorted(maps.Keys(src.Condition)) {
		for _, key := range slices.Sorted(maps.Keys(src.Condition[operator])) {
			c, defect := newCondition(operator, key, src.Condition[operator][key], variables)
			s.conditions = append(s.conditions, c)
			err = cmp.Or(err, defect)
		}
	}
	s.Actions = len(s.actions)
	s.Conditions = len(s.conditions)
	return src.Sid, err
}

func (s *source) check() error {
	principals := 0
	for _, kinds := range []map[string]list[string]{s.Principal, s.NotPrincipal} {
		for kind, names := range kinds {
			principals += len(names)
			if !slices.Contains([]string{"aws", "service", "federated", "canonicaluser"}, strings.ToLower(kind)) {
				return fmt.Errorf("%.100q is not a kind of principal", kind)
			}
		}
	}
	switch {
	case s.Effect != "Allow" && s.Effect != "Deny":
		return errors.New("its Effect must be Allow or Deny")
	case (s.Principal == nil) == (s.NotPrincipal == nil) || principals == 0:
		return errors.New("it needs either Principal or NotPrincipal")
	case (s.Action == nil) == (s.NotAction == nil):
		return errors.New("it needs either Action or NotAction")
	case s.Resource != nil && s.NotResource != nil:
		return errors.New("it has both Resource and NotResource")
	}
	return nil
}

func (s *Statement) addPrincipals(kind string, names []string) {
	s.Principals += len(names)
	for _, name := range names {
		if len(name) == 12 && strings.Trim(name, "0123456789") == "" {
			name = rootARN(name)
		}
		if kind == "aws" {
			s.users = append(s.users, newPattern(name, true, false))
		}
		if kind == "service" || (kind == "aws" && name == "*") {
			s.services = append(s.services, newPattern(name, true, false))
		}
	}
}

// Denies returns the first Deny statement that applies to a request, or nil.
func (p *Policy) Denies(r *Request) *Statement { return p.find(r, true) }

// Allows returns the first Allow statement that applies to a request, or nil. A Deny takes precedence.
func (p *Policy) Allows(r *Request) *Statement { return p.find(r, false) }

func (p *Policy) find(r *Request, deny bool) *Statement {
	action := strings.TrimSuffix(strings.ToLower(r.Action), "batch")
	for i := range p.Statements {
		s := &p.Statements[i]
		if s.Deny != deny || !s.covers(action, r) {
			continue
		}
		if !slices.ContainsFunc(s.conditions, func(c condition) bool { return !c.holds(r, deny) }) {
			return s
		}
	}
	return nil
}

// names reports whether the statement lists the principal of a request. An account stands for its users
// only where that takes access away: an Allow for an account leaves the decision to each user's own rights.
func (s *Statement) names(r *Request) bool {
	if r.Service != "" {
		return s.services.match(r.Service, r)
	}
	if s.users.match(r.PrincipalARN, r) {
		return true
	}
	return s.Deny != s.notPrincipal && s.users.match(rootARN(r.Account), r)
}

func rootARN(account string) string { return "arn:aws:iam::" + account + ":root" }

// covers reports whether the statement applies to the action, the principal and the resource of a request.
func (s *Statement) covers(action string, r *Request) bool {
	return s.actions.match(action, r) != s.notAction &&
		s.names(r) != s.notPrincipal &&
		s.resources.match(r.Resource, r) != s.notResource
}
