package policy

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The versions of the policy language. Only the later one has variables.
const (
	Version2008 = "2008-10-17"
	Version2012 = "2012-10-17"
)

// ErrDocument means that a text is not a JSON object with statements and a known version.
var ErrDocument = errors.New("the policy needs a Statement, and its Version must be " + Version2012 + " or " + Version2008)

// AmbiguityError describes a construct that could grant more access than it would in IAM: a duplicate
// JSON name, or a wildcard or variable in a position where IAM supports none. Such a construct takes
// effect only if that restricts access.
type AmbiguityError string

func (e AmbiguityError) Error() string { return string(e) }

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
	keys                                 []string    // condition keys in its conditions and variables, as written
	deadlines                            []time.Time // see Policy.Deadlines
	identities                           []string    // the AWS principals without wildcards, as canonical ARNs
	accounts                             [][]string  // account IDs, one list for each element or condition that names any
	excepted                             [][]string  // the lists of accounts that come from NotResource or a negated condition

	text           []byte // as written
	writtenAsDeny  bool   // unlike Deny, it is not set just because the Effect is invalid
	defect         error  // why the statement cannot be evaluated as written
	sparesServices bool   // the statement applies only to callers
}

// Compile compiles the policy of a resource of a service, "sqs" or "sns". The error describes the first defect,
// and is an [AmbiguityError] only if there is no other kind of defect. The Policy is usable even after an error,
// because the text may have been stored while policies were not enforced.
func Compile(service, text string) (*Policy, error) {
	return CompileWith(service, text, func(arn string) string { return arn })
}

// CompileWith compiles a policy as Compile does, and accepts several spellings of an ARN. canonical converts an ARN,
// or a pattern for ARNs, to the spelling that requests have. It must return any other text unchanged.
func CompileWith(service, text string, canonical func(string) string) (*Policy, error) {
	d, err := Decode(text)
	unreadable := err != nil
	if unreadable {
		d.Statements = append(d.Statements[:0], json.RawMessage("{}")) // denies everything
	}
	if err != nil || len(d.Statements) == 0 || !slices.Contains([]string{"", Version2008, Version2012}, d.Version) {
		err = ErrDocument
	}
	documentDefect := err
	p := &Policy{Statements: make([]Statement, len(d.Statements))}
	var ambiguity error
	sids := make(map[string]bool)
	for i, raw := range d.Statements {
		s := &p.Statements[i]
		c := statementCompiler{Statement: s, service: service, variables: d.Version == Version2012, canonical: canonical}
		sid, defect := c.compile(raw)
		s.text = raw
		s.defect = cmp.Or(documentDefect, defect)
		if s.defect == nil && c.ambiguity != "" {
			s.defect = AmbiguityError(c.ambiguity)
		}
		s.writtenAsDeny = s.Deny && (c.effect == "Deny" || mentionsDeny(string(raw)))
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
		if ambiguity == nil && c.ambiguity != "" {
			ambiguity = AmbiguityError(s.Name + ": " + c.ambiguity)
		}
	}
	if name := repeatedElement([]byte(text), "Version", "Statement"); name != "" {
		if len(p.Statements) == 0 {
			p.Statements = []Statement{{Name: "statement 1"}}
		}
		p.Statements[0].Deny = true
		p.Statements[0].invalidate()
		ambiguity = AmbiguityError("the policy has more than one " + name)
		p.Statements[0].defect = ambiguity
		unreadable = true
	}
	if unreadable {
		p.Statements[0].writtenAsDeny = mentionsDeny(text)
	}
	return p, cmp.Or(err, ambiguity)
}

// Denies returns the first Deny statement that applies to a request, or nil.
func (p *Policy) Denies(r *Request) *Statement { return p.find(r, true) }

// Allows returns the first Allow statement that applies to a request, or nil. A Deny takes precedence.
func (p *Policy) Allows(r *Request) *Statement { return p.find(r, false) }

func (p *Policy) find(r *Request, deny bool) *Statement {
	action := strings.TrimSuffix(strings.ToLower(r.Action), "batch")
	for i := range p.Statements {
		s := &p.Statements[i]
		spared := s.sparesServices && r.Service != ""
		if s.Deny != deny || spared || !s.covers(action, r) {
			continue
		}
		if !slices.ContainsFunc(s.conditions, func(c condition) bool { return !c.holds(r, deny) }) {
			return s
		}
	}
	return nil
}

// names reports whether the statement lists the request's principal. Naming a whole account covers its users only where
// that restricts access, as in a Deny. An Allow for an account leaves the decision to each user's own permissions.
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
