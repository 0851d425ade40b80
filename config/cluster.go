package config

import (
	"errors"
	"net/url"
	"strings"
)

var (
	errPassword = errors.New("user and password belong into --ydb-user and --ydb-password-file, not into the address")
	errAddress  = errors.New("want grpc[s]://host:port/database")
)

// clusterDatabase checks the address of a cluster and returns its database.
func clusterDatabase(address string) (string, error) {
	u, err := url.Parse(address)
	if err != nil || (u.Scheme != "grpc" && u.Scheme != "grpcs") {
		return "", errAddress
	}
	if u.User != nil {
		return "", errPassword
	}
	database := strings.TrimRight(u.Path, "/")
	if u.Hostname() == "" || u.Port() == "" || database == "" || u.RawQuery != "" || u.Fragment != "" {
		return "", errAddress
	}
	return database, nil
}

// withoutPassword makes an address fit to be shown.
func withoutPassword(address string) string {
	scheme, rest, _ := strings.Cut(address, "://")
	if i := strings.LastIndex(rest, "@"); i >= 0 {
		return scheme + "://" + mask + rest[i:]
	}
	return address
}

// credentials checks what belongs to --ydb.
func (g Gateway) credentials() error {
	given := ""
	for _, c := range []struct{ key, value string }{
		{"ydb-user", g.YDBUser},
		{"ydb-password", string(g.YDBPassword)},
		{"ydb-password-file", g.YDBPasswordFile},
		{"ydb-token", string(g.YDBToken)},
		{"ydb-token-file", g.YDBTokenFile},
		{"ydb-ca-file", g.YDBCAFile},
	} {
		if c.value != "" {
			given = c.key
			break
		}
	}
	if g.Embedded() {
		if given != "" {
			return invalid(given, "", "needs --ydb")
		}
		return nil
	}
	hasPassword := g.YDBPassword != "" || g.YDBPasswordFile != ""
	hasToken := g.YDBToken != "" || g.YDBTokenFile != ""
	switch {
	case g.YDBPassword != "" && g.YDBPasswordFile != "":
		return invalid("ydb-password", "", "give either the password or --ydb-password-file")
	case g.YDBToken != "" && g.YDBTokenFile != "":
		return invalid("ydb-token", "", "give either the token or --ydb-token-file")
	case hasPassword && g.YDBUser == "":
		return invalid("ydb-password", "", "needs --ydb-user")
	case g.YDBUser != "" && !hasPassword:
		return invalid("ydb-user", g.YDBUser, "needs a password: --ydb-password-file")
	case g.YDBUser != "" && hasToken:
		return invalid("ydb-token", "", "cannot go with --ydb-user")
	case g.YDBCAFile != "" && !strings.HasPrefix(g.YDB, "grpcs://"):
		return invalid("ydb-ca-file", g.YDBCAFile, "needs a grpcs:// address in --ydb")
	}
	return nil
}

// notOfCluster refuses what would protect the embedded server's port: an operator who gives it with
// --ydb may think that it protects another.
func (c Config) notOfCluster() error {
	for _, s := range []struct{ key, value string }{
		{"tls-cert", c.TLSCert}, {"tls-key", c.TLSKey}, {"topicd-user", c.Topics.User}, {"topicd-password", string(c.Topics.Password)},
	} {
		if s.value != "" {
			return invalid(s.key, "", "cannot go with --ydb: it is of the embedded server's Topic API. The SQS port has no TLS: use a proxy")
		}
	}
	return nil
}
