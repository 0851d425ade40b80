package config

import (
	"errors"
	"net/url"
	"slices"
	"strings"
)

var (
	errPassword = errors.New("pass credentials with --ydb-user and --ydb-password-file, not in the address")
	errAddress  = errors.New("want grpc[s]://host:port/database or grpc[s]://host:port/?database=/path")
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
	query, err := url.ParseQuery(u.RawQuery)
	if values := query["database"]; database == "" && len(values) == 1 {
		database = strings.TrimRight("/"+strings.TrimLeft(values[0], "/"), "/")
		delete(query, "database")
	}
	complete := u.Hostname() != "" && u.Port() != "" && database != ""
	hasExtras := len(query) > 0 || u.Fragment != ""
	if err != nil || !complete || hasExtras {
		return "", errAddress
	}
	return database, nil
}

// withoutPassword masks what may be secret in an address: the user, the password, and parameters
// such as the token that the SDK accepts there.
func withoutPassword(address string) string {
	scheme, rest, _ := strings.Cut(address, "://")
	if login, host, found := strings.CutLast(rest, "@"); found {
		if strings.Contains(login, "?") { // the @ may be inside a parameter
			return scheme + "://" + mask
		}
		address = scheme + "://" + mask + "@" + host
	}
	if base, _, found := strings.Cut(address, "?"); found {
		return base + "?" + mask
	}
	return address
}

// identities returns the credentials settings that are set.
func (g Gateway) identities() (keys []string) {
	for _, s := range []struct {
		key string
		set bool
	}{
		{"ydb-user", g.YDBUser != ""},
		{"ydb-token-file", g.YDBTokenFile != ""},
		{"ydb-token", g.YDBToken != ""},
		{"ydb-sa-key-file", g.YDBSAKeyFile != ""},
		{"ydb-sa-key", g.YDBSAKey != ""},
		{"ydb-metadata-credentials", g.YDBMetadataCredentials},
		{"ydb-oauth2-key-file", g.YDBOAuth2KeyFile != ""},
	} {
		if s.set {
			keys = append(keys, s.key)
		}
	}
	return keys
}

// credentials validates the settings of the YDB connection.
func (g Gateway) credentials() error {
	if g.Embedded() {
		for _, name := range (Config{Gateway: g}).given("Gateway") {
			if strings.HasPrefix(name, "ydb-") {
				return invalid(name, "", "needs --ydb")
			}
		}
		return nil
	}
	identities := g.identities()
	secure := strings.HasPrefix(g.YDB, "grpcs://")
	serviceAccount := g.YDBSAKey != "" || g.YDBSAKeyFile != ""
	switch {
	case len(identities) > 1:
		return invalid(identities[1], "", "cannot be combined with --%s", identities[0])
	case g.YDBPassword != "" && g.YDBPasswordFile != "":
		return invalid("ydb-password", "", "cannot be combined with --ydb-password-file")
	case (g.YDBPassword != "" || g.YDBPasswordFile != "") && g.YDBUser == "":
		return invalid("ydb-password", "", "needs --ydb-user")
	case g.YDBUserInDatabase && g.YDBUser == "":
		return invalid("ydb-user-in-database", "", "needs --ydb-user")
	case g.YDBIAMEndpoint != "" && !serviceAccount:
		return invalid("ydb-iam-endpoint", g.YDBIAMEndpoint, "needs --ydb-sa-key-file")
	case g.YDBIAMEndpoint != "" && !dialable(g.YDBIAMEndpoint):
		return invalid("ydb-iam-endpoint", g.YDBIAMEndpoint, "want host:port")
	case g.YDBMetadataURL != "" && !g.YDBMetadataCredentials:
		return invalid("ydb-metadata-url", "", "needs --ydb-metadata-credentials")
	case g.YDBCAFile != "" && !secure && !serviceAccount:
		return invalid("ydb-ca-file", g.YDBCAFile, "needs a grpcs:// address in --ydb")
	case g.YDBClientCertFile != "" && !secure:
		return invalid("ydb-client-cert-file", g.YDBClientCertFile, "needs a grpcs:// address in --ydb")
	case g.YDBClientCertFile != "" && g.YDBClientKeyFile == "":
		return invalid("ydb-client-cert-file", g.YDBClientCertFile, "needs --ydb-client-key-file")
	case g.YDBClientKeyFile != "" && g.YDBClientCertFile == "":
		return invalid("ydb-client-key-file", g.YDBClientKeyFile, "needs --ydb-client-cert-file")
	case !slices.Contains([]string{"", "random", "nearest-dc", "single"}, g.YDBBalancer):
		return invalid("ydb-balancer", g.YDBBalancer, "want random, nearest-dc or single")
	}
	return nil
}

// rejectEmbeddedSecurity rejects the TLS and login settings of the embedded server. An operator who
// combines them with --ydb may assume that they protect another port.
func (c Config) rejectEmbeddedSecurity() error {
	for _, s := range []struct{ key, value string }{
		{"tls-cert", c.TLSCert}, {"tls-key", c.TLSKey}, {"topicd-user", c.Topics.User}, {"topicd-password", string(c.Topics.Password)},
	} {
		if s.value != "" {
			return invalid(s.key, "", "cannot be combined with --ydb: it applies to the embedded server's Topic API. For the SQS port use --sqs-tls-cert")
		}
	}
	return nil
}
