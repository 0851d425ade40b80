package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// OfOtherAccounts returns the statements in which a principal, resource or condition names only foreign AWS accounts.
// The server has a single account, so such a list matches nothing, and its negated form, such as NotPrincipal, excludes
// nothing.
func (p *Policy) OfOtherAccounts(account string) (names []string) {
	omitsAccount := func(named []string) bool { return !slices.Contains(named, account) }
	for i := range p.Statements {
		if s := &p.Statements[i]; slices.ContainsFunc(s.accounts, omitsAccount) {
			names = append(names, s.Name)
		}
	}
	return names
}

// CloseForeignDenials makes each Deny that was written for another account deny every caller, because it would
// otherwise protect nothing. It returns an error that describes the first one. The Policy must not be in use yet.
func (p *Policy) CloseForeignDenials(account string) (err error) {
	for i := range p.Statements {
		s := &p.Statements[i]
		other := s.writtenFor(account)
		if !s.Deny || other == account {
			continue
		}

		err = cmp.Or(err, fmt.Errorf("the Deny in %s is for the account %s, but the server's account is %s", s.Name, other, account))
		s.invalidate()
		s.sparesServices = true
	}
	return err
}

// writtenFor returns the account for which the statement was written. That is own, unless Resource names only other
// accounts, or names none and the rest of the statement names only others.
func (s *Statement) writtenFor(own string) string {
	named := s.resourceAccounts
	if named == nil {
		named = slices.Concat(s.accounts...)
	}
	if len(named) == 0 || slices.Contains(named, own) {
		return own
	}
	return named[0]
}

// noteAccounts records the AWS account IDs in a list of principals, resources or condition values, for Policy.OfOtherAccounts.
func (sc *statementCompiler) noteAccounts(values []string) {
	if accounts := accountsIn(values); len(accounts) > 0 {
		sc.accounts = append(sc.accounts, accounts)
	}
}

// accountsIn returns the AWS account IDs in a list of values, or nil if one of the values may match every account.
func accountsIn(values []string) (accounts []string) {
	for _, value := range values {
		account := accountOf(value)
		if hasWildcard(account) {
			return nil
		}
		if isAccount(account) {
			accounts = append(accounts, account)
		}
	}
	return accounts
}

// accountOf returns the account field of an ARN, and any other text unchanged.
func accountOf(value string) string {
	const accountField = 4
	if fields := strings.SplitN(value, ":", arnColons+1); len(fields) > accountField {
		return fields[accountField]
	}
	return value
}

func isAccount(text string) bool { return len(text) == 12 && strings.Trim(text, "0123456789") == "" }

// holdsAccount reports whether a condition key's value is an account ID or an ARN that contains one.
// key must be in lower case.
func holdsAccount(key string) bool {
	return holdsARN(key) || slices.Contains([]string{"aws:principalaccount", "aws:resourceaccount", "aws:sourceaccount", "aws:sourceowner"}, key)
}
