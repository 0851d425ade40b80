package config

import (
	"fmt"
	"os"
)

// readableSecrets warns of world-readable files that contain secrets.
func (c Config) readableSecrets() (all []Warning) {
	look := func(key, file string) {
		if info, err := os.Stat(file); file != "" && err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o004 != 0 {
			all = append(all, Warning{Key: key, Text: fmt.Sprintf("refers to %s, which contains a secret and is world-readable (mode %04o)", file, info.Mode().Perm())})
		}
	}
	look("admin-token-file", c.AdminTokenFile)
	look("ydb-password-file", c.YDBPasswordFile)
	look("ydb-token-file", c.YDBTokenFile)
	look("ydb-sa-key-file", c.YDBSAKeyFile)
	look("ydb-oauth2-key-file", c.YDBOAuth2KeyFile)
	look("ydb-client-key-file", c.YDBClientKeyFile)
	look("auth-keys-file", c.Auth.KeysFile)
	look("sqs-tls-key", c.SQSTLS.Key)
	look("admin-tls-key", c.AdminTLS.Key)
	look("tls-key", c.TLSKey)
	look("peer-secret-file", c.Peer.SecretFile)
	look("peer-tls-key", c.Peer.TLSKey)
	inline := false
	for _, k := range c.Auth.Keys {
		look(keysPath, k.SecretFile)
		inline = inline || k.Secret != "" && k.SecretFile == "" && k.SecretEnv == ""
	}
	if inline {
		look("config", c.File)
	}
	return all
}
