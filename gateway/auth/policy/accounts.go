package policy

import (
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

// noteAccounts records the AWS account IDs in a list of principals, resources or condition values, for Policy.OfOtherAccounts.
func (sc *statementCompiler) noteAccounts(values []string) {
	if accounts := accountsIn(values); len(accounts) > 0 {
		sc.accounts = append(sc.accounts, accounts)
	}
}

// noteExcepted records the AWS account IDs in a list of values to which the statement does not apply.
func (sc *statementCompiler) noteExcepted(values []string) {
	if accounts := accountsIn(values); len(accounts) > 0 {
		sc.excepted = append(sc.excepted, accounts)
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
