package config

import (
	"fmt"
	"os"
)

// readableSecrets warns of world-readable files that contain secrets.
func (c Config) readableSecrets() (all []Warning) {
	checkFile := func(key, file string) {
		if file == "" {
			return
		}
		info, err := os.Stat(file)
		if err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o004 != 0 {
			all = append(all, Warning{Key: key, Text: fmt.Sprintf("refers to %s, which contains a secret and is world-readable (mode %04o)", file, info.Mode().Perm())})
		}
	}
	checkFile("admin-token-file", c.AdminTokenFile)
	checkFile("ydb-password-file", c.YDBPasswordFile)
	checkFile("ydb-token-file", c.YDBTokenFile)
	checkFile("ydb-sa-key-file", c.YDBSAKeyFile)
	checkFile("ydb-oauth2-key-file", c.YDBOAuth2KeyFile)
	checkFile("ydb-client-key-file", c.YDBClientKeyFile)
	checkFile("auth-keys-file", c.Auth.KeysFile)
	checkFile("sqs-tls-key", c.SQSTLS.Key)
	checkFile("admin-tls-key", c.AdminTLS.Key)
	checkFile("tls-key", c.TLSKey)
	checkFile("peer-secret-file", c.Peer.SecretFile)
	checkFile("peer-tls-key", c.Peer.TLSKey)
	inline := false
	for _, k := range c.Auth.Keys {
		checkFile(keysPath, k.SecretFile)
		if k.Secret != "" && k.SecretFile == "" && k.SecretEnv == "" {
			inline = true
		}
	}
	if inline {
		checkFile("config", c.File)
	}
	return all
}
