package config

import (
	"errors"
	"strings"
)

// placeholderPattern matches the references to variables that shells, Compose and Kubernetes expand:
// ${NAME}, ${NAME:-default}, $(NAME) and $NAME.
const placeholderPattern = `\$\{[A-Za-z_][\w.]*([-:?][^}]*)?\}|^\$\([A-Za-z_]\w*\)$|^\$[A-Z_][A-Z0-9_]*$`

// errPlaceholder rejects a secret that anyone who knows the name of the variable can guess.
var errPlaceholder = errors.New("the secret looks like ${NAME}, but sqsgate does not expand variables: " +
	"write the secret itself, or have sqsgate read it from a variable or a file")

func (s Secret) isPlaceholder() bool {
	return strings.Contains(string(s), "$") && matches(placeholderPattern, string(s))
}

// rejectPlaceholders returns an error for a secret that is an unexpanded variable. Auth checks those of access keys.
// The files with YDB's credentials are exempt: another system has chosen these, and a file is the way to pass one that
// only looks like a variable.
func (c Config) rejectPlaceholders() error {
	type source struct {
		key, file string
		secret    Secret
	}
	all := []source{
		{"admin-token", c.AdminTokenFile, c.AdminToken},
		{"topicd-password", "", c.Topics.Password},
		{"ydb-token", "", c.YDBToken},
		{"ydb-sa-key", "", Secret(strings.TrimSpace(string(c.YDBSAKey)))}, // JSON may have spaces around it.
	}
	if c.YDBPasswordFile == "" {
		all = append(all, source{"ydb-password", "", c.YDBPassword})
	}
	for _, secret := range c.Peer.Secrets() {
		all = append(all, source{"peer-secret", c.Peer.SecretFile, Secret(secret)})
	}

	for _, s := range all {
		if !s.secret.isPlaceholder() {
			continue
		}
		if s.file != "" {
			s.key += "-file"
		}
		return &Error{Key: s.key, Err: errPlaceholder}
	}
	return nil
}
