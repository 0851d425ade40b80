package policy

import (
	"bytes"
	"cmp"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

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
	var text string
	if json.Unmarshal(b, &text) == nil && text == "*" {
		b = []byte(`{"AWS":"*"}`)
	}
	return json.Unmarshal(b, (*map[string]list[string])(p))
}

func (s *source) decode(raw json.RawMessage) error {
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.DisallowUnknownFields() // to ignore a misspelled Condition would widen an Allow
	err := decoder.Decode(s)
	if err == nil {
		return s.check()
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("%.100s cannot be a JSON %s", cmp.Or(mistypedMember(raw), "it"), wrong.Value)
	}
	return fmt.Errorf("%.100s", strings.TrimPrefix(err.Error(), "json: "))
}

// mistypedMember returns the member of a statement that has caused an error, or "" if the statement is no object. The
// path in an error of encoding/json begins below that member if it comes from an UnmarshalJSON method. Version 2 serves
// only for this text, because it stops at an error, which would lose the Effect of an invalid statement.
func mistypedMember(raw json.RawMessage) string {
	err := jsonv2.Unmarshal(raw, new(source), json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))
	if wrong, ok := errors.AsType[*jsonv2.SemanticError](err); ok {
		for member := range wrong.JSONPointer.Tokens() {
			return member
		}
	}
	return ""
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

	// AWS accepts an Allow with neither Principal nor NotPrincipal, which matches nobody. A Deny without either
	// element is rejected, because it would only appear to protect the resource.
	allowsNobody := s.Effect == "Allow" && s.Principal == nil && s.NotPrincipal == nil
	namesPrincipals := (s.Principal == nil) != (s.NotPrincipal == nil) && principals > 0
	switch {
	case s.Effect != "Allow" && s.Effect != "Deny":
		return errors.New("its Effect must be Allow or Deny")
	case !namesPrincipals && !allowsNobody:
		return errors.New("it needs either Principal or NotPrincipal")
	case (s.Action == nil) == (s.NotAction == nil):
		return errors.New("it needs either Action or NotAction")
	case s.Resource != nil && s.NotResource != nil:
		return errors.New("it has both Resource and NotResource")
	}
	return nil
}

type statementCompiler struct {
	*Statement
	service   string
	variables bool // the policy's version supports variables
	canonical func(string) string
	effect    string // as written
	ambiguity string // describes the first ambiguous form
}

func (sc *statementCompiler) compile(raw json.RawMessage) (sid string, err error) {
	var src source
	err = src.decode(raw)
	sc.effect = src.Effect
	sc.Deny = src.Effect != "Allow" || repeatedElement(raw, "Effect") != ""
	if err != nil {
		sc.invalidate()
		return src.Sid, err
	}

	sc.notPrincipal = src.NotPrincipal != nil
	sc.notAction = src.Action == nil
	sc.notResource = src.Resource == nil // without Resource or NotResource, the statement applies to the policy's own resource
	for _, kinds := range []principals{src.Principal, src.NotPrincipal} {
		for _, kind := range slices.Sorted(maps.Keys(kinds)) {
			sc.addPrincipals(strings.ToLower(kind), kinds[kind])
		}
	}
	sc.addResources(slices.Concat(src.Resource, src.NotResource))
	actionErr := sc.addActions(slices.Concat(src.Action, src.NotAction))
	conditionErr := sc.addConditions(src.Condition, element(raw, "Condition"))
	if name := repeatedInStatement(raw); name != "" {
		sc.noteAmbiguity("it has %.100q more than once", name)
		sc.invalidate()
	}
	return src.Sid, cmp.Or(actionErr, conditionErr)
}

// invalidate makes a Deny match every request, and an Allow none.
func (s *Statement) invalidate() {
	*s = Statement{
		Name: s.Name, Deny: s.Deny, Principals: s.Principals, Actions: s.Actions, Conditions: s.Conditions,
		notPrincipal: s.Deny, notAction: true, notResource: true,
	}
}

func (sc *statementCompiler) noteAmbiguity(format string, args ...any) {
	sc.ambiguity = cmp.Or(sc.ambiguity, fmt.Sprintf(format, args...))
}

// matchGivesAccess reports whether a match widens access, as it does in an Allow or in a negated part of a Deny.
// Callers drop ambiguous values in that case, to fail closed.
func (sc *statementCompiler) matchGivesAccess(negated bool) bool { return sc.Deny == negated }

func (sc *statementCompiler) addPrincipals(kind string, names []string) {
	sc.Principals += len(names)
	if kind == "aws" && (sc.Deny || sc.notPrincipal) { // An Allow for another account needs no warning: it is common, and users notice if it fails.
		sc.noteAccounts(names)
	}
	for _, name := range names {
		if name != "*" && hasWildcard(name) {
			sc.noteAmbiguity("a wildcard cannot be part of the principal %.100q; use a condition on aws:PrincipalArn", name)
			if sc.matchGivesAccess(sc.notPrincipal) {
				continue
			}
		}
		if isAccount(name) {
			name = rootARN(name)
		}
		if kind == "aws" {
			sc.users = append(sc.users, newPattern(sc.canonical(name), true, false))
		}
		if kind == "aws" && !hasWildcard(name) {
			sc.identities = append(sc.identities, sc.canonical(name))
		}
		if kind == "service" || (kind == "aws" && name == "*") {
			sc.services = append(sc.services, newPattern(name, true, false))
		}
	}
}

func (sc *statementCompiler) addActions(actions []string) (err error) {
	sc.Actions = len(actions)
	for _, action := range actions {
		if action != "*" && !strings.HasPrefix(strings.ToLower(action), sc.service+":") {
			err = fmt.Errorf("%.100q is not an action of %s", action, sc.service)
		}
		sc.actions = append(sc.actions, newPattern(strings.ToLower(action), true, false))
	}
	return err
}

func (sc *statementCompiler) addResources(resources []string) {
	if sc.notResource { // Policy.Inapplicable already reports a Resource of another account.
		sc.noteAccounts(resources)
		sc.noteExcepted(resources)
	}
	for _, resource := range resources {
		before, _, hasVariable := strings.Cut(resource, "${")
		if sc.variables && hasVariable && strings.Count(before, ":") < arnColons {
			sc.noteAmbiguity("a variable can only follow the fifth colon of the resource %.100q", resource)
			if sc.matchGivesAccess(sc.notResource) {
				continue
			}
		}
		p := newPattern(sc.canonical(resource), true, sc.variables)
		sc.resources = append(sc.resources, p)
		sc.keys = append(sc.keys, p.keys()...)
	}
}

// addConditions compiles a Condition block. It needs the raw JSON to detect duplicate keys, which decoding drops.
func (sc *statementCompiler) addConditions(operators map[string]map[string]list[json.RawMessage], raw json.RawMessage) (err error) {
	repeatedOperators := repeatedNames(raw)
	repeatedKeys := make(map[string]map[string]bool)
	for operator, keys := range members(raw) {
		repeatedKeys[operator] = repeatedNames(keys)
	}
	for _, operator := range slices.Sorted(maps.Keys(operators)) {
		if repeatedOperators[operator] {
			sc.noteAmbiguity("its Condition has the operator %.100q more than once; put all keys under one", operator)
			sc.conditions = append(sc.conditions, condition{invalid: true})
		}
		for _, key := range slices.Sorted(maps.Keys(operators[operator])) {
			compiled, defect := sc.newCondition(operator, key, operators[operator][key])
			if repeatedKeys[operator][key] {
				sc.noteAmbiguity("%.100q has the key %.100q more than once; put all values in one list", operator, key)
				compiled.invalid = true
			}
			if !repeatedOperators[operator] {
				sc.conditions = append(sc.conditions, compiled)
			}
			sc.Conditions++
			err = cmp.Or(err, defect)
		}
	}
	return err
}
