package config

import (
	"cmp"
	"os"
)

// withClusterDefaults fills in the balancer and, if no setting names credentials, those of the
// variables that YDB's SDKs read, in the SDKs' order of precedence. They become ordinary settings,
// so that they are validated and printed like the others.
//
// ydb-go-sdk-auth-environ is not used: it builds clients that cannot be configured or stopped, and
// that do not verify the certificate of the IAM service.
func (g Gateway) withClusterDefaults() Gateway {
	if g.Embedded() {
		return g
	}
	g.YDBBalancer = cmp.Or(g.YDBBalancer, "random")
	if len(g.identities()) > 0 || g.YDBPassword != "" || g.YDBPasswordFile != "" {
		return g
	}
	var (
		key     = os.Getenv("YDB_SERVICE_ACCOUNT_KEY_CREDENTIALS")
		keyFile = os.Getenv("YDB_SERVICE_ACCOUNT_KEY_FILE_CREDENTIALS")
		token   = os.Getenv("YDB_ACCESS_TOKEN_CREDENTIALS")
		user    = os.Getenv("YDB_STATIC_CREDENTIALS_USER")
	)
	switch {
	case key != "":
		g.YDBSAKey = Secret(key)
	case keyFile != "":
		g.YDBSAKeyFile = keyFile
	case os.Getenv("YDB_ANONYMOUS_CREDENTIALS") == "1":
	case os.Getenv("YDB_METADATA_CREDENTIALS") == "1":
		g.YDBMetadataCredentials = true
	case token != "":
		g.YDBToken = trimSecret(token)
	case user != "":
		g.YDBUser = user
		g.YDBPassword = trimSecret(os.Getenv("YDB_STATIC_CREDENTIALS_PASSWORD"))
	default:
		g.YDBOAuth2KeyFile = os.Getenv("YDB_OAUTH2_KEY_FILE")
	}
	return g
}
