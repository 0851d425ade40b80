package config

import (
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// RejectLeftOpen returns an error if a variable or a key was meant to protect the server of the parsed command, which
// would start without that protection.
func (r *Resolver) RejectLeftOpen(ctx *kong.Context, auth Auth) error {
	if err := r.rejectNearMiss(ctx, auth); err != nil {
		return err
	}
	return r.rejectDisabledKeys(auth)
}

// rejectNearMiss rejects an unknown variable that resembles a protective setting of the command.
func (r *Resolver) rejectNearMiss(ctx *kong.Context, auth Auth) error {
	var protective []string
	for _, s := range new(Config).settings() {
		if isProtective(s.name) && hasFlag(ctx, s.name) {
			protective = append(protective, envName(s.name))
		}
	}

	unknown := r.unknownNames(ctx.Model, auth)
	i := slices.IndexFunc(unknown, func(name string) bool { return resemblesAny(withoutValue(name), protective) })
	if i < 0 {
		return nil
	}

	// The variable may be the secret_env of a key in a file that cannot be read.
	if _, err := OpenKeysFile(auth.KeysFile); auth.KeysFile != "" && err != nil {
		return &Error{Key: "auth-keys-file", Value: auth.KeysFile, Err: err}
	}
	return invalid("", "", "unknown environment variable %s: correct or unset it, because it resembles a setting that protects the server", describeUnknown(unknown[i]))
}

// isProtective reports whether the server is more open, or records less, if a setting is missing. The file of --config
// may hold any of the others.
func isProtective(flag string) bool {
	return matches(`^(config|audit-log|console-(off|read-only)|topicd-(user|password)|(auth|admin-token|peer-secret|tls|(sqs|admin|peer)-tls)(-.*)?)$`, flag)
}

// resemblesAny reports whether an unknown variable is a near miss of one of the given variables.
func resemblesAny(name string, variables []string) bool {
	if slices.Contains(variables, meantVariable(name)) {
		return true
	}

	words := strings.TrimPrefix(strings.ToUpper(name), "SQSGATE")
	return slices.ContainsFunc(variables, func(variable string) bool {
		continues := strings.HasPrefix(squeezed(strings.ToUpper(name)), squeezed(variable)) // SQSGATE_TOPICD_USERNAME
		omitsGroup := strings.Count(words, "_") > 1 && strings.HasSuffix(variable, words)   // SQSGATE_KEYS_FILE
		return continues || omitsGroup || sharesSecurityGroup(words, variable)
	})
}

// sharesSecurityGroup reports whether the words of a name begin with the group of a variable, and all settings of that
// group are protective, as in SQSGATE_AUTH and SQSGATE_SQS_TLS_CA.
func sharesSecurityGroup(words, variable string) bool {
	for _, last := range []string{"_AUTH_", "_TLS_"} {
		if front, _, found := strings.Cut(strings.TrimPrefix(variable, "SQSGATE"), last); found {
			return strings.HasPrefix(words+"_", front+last)
		}
	}
	return false
}

// rejectDisabledKeys rejects access keys that the configuration file turns off. The file may be older than the keys,
// whereas a flag or a variable is how an operator overrides it.
func (r *Resolver) rejectDisabledKeys(auth Auth) error {
	const mode = "auth-mode"
	fromFile := r.sources[mode] != "" && r.sources[mode] != envName(mode)
	hasKeys := len(auth.Keys) > 0 || auth.KeysFile != ""
	if auth.Mode != AuthNone || !fromFile || !hasKeys {
		return nil
	}
	return invalid(mode, auth.Mode, "would turn the configured access keys off: change it to sigv4, or pass the flag --auth-mode none to ignore the keys")
}
