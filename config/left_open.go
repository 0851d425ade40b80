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

// rejectNearMiss rejects an unknown variable that resembles a protective setting of the command, unless its author
// has the protection anyway or does not want it.
func (r *Resolver) rejectNearMiss(ctx *kong.Context, auth Auth) error {
	var protective []string
	for _, s := range new(Config).settings() {
		if isProtective(s.name) && hasFlag(ctx, s.name) && (s.name != "config" || !hasConfigFile(ctx)) {
			protective = append(protective, s.name)
		}
	}

	unknown := r.unknownNames(ctx.Model, auth)
	if r.env["SQSGATE_KEY_FILE"] != "" && r.env["SQSGATE_CERT_FILE"] == "" { // The client commands need both.
		unknown = append(unknown, "SQSGATE_KEY_FILE")
	}
	i := slices.IndexFunc(unknown, func(name string) bool {
		if declines(name, r.env[name]) {
			return false
		}
		return slices.ContainsFunc(protective, func(flag string) bool { return resembles(withoutValue(name), flag) })
	})
	if i < 0 {
		return nil
	}

	// The variable may be the secret_env of a key in a file that cannot be read.
	if _, err := OpenKeysFile(auth.KeysFile); auth.KeysFile != "" && err != nil {
		return &Error{Key: "auth-keys-file", Value: auth.KeysFile, Err: err}
	}
	return invalid("", "", "unknown environment variable %s: correct or unset it, because it resembles a setting that protects the server", describeUnknown(unknown[i]))
}

func hasConfigFile(ctx *kong.Context) bool {
	return slices.ContainsFunc(ctx.Flags(), func(flag *kong.Flag) bool { return flag.Name == "config" && ctx.FlagValue(flag) != "" })
}

// declines reports whether a variable clearly turns a protection off, as SQSGATE_USE_SSL=false does. With any other word
// in its name, as in SQSGATE_SKIP_AUTH=false, the value may ask for the protection.
func declines(name, value string) bool {
	const word = `USE|ENABLED?|REQUIRED?|MODE|SQS|ADMIN|PEER|M?TLS|SSL|AUTH(ENTICATION)?|AUDIT|LOG|(CONSOLE_)?READ_?ONLY`
	isOff := matches(`(?i)^(false|0|no|off|none|disabled)$`, strings.TrimSpace(value))
	return isOff && matches(`(?i)^SQSGATE(_(`+word+`))+$`, name)
}

// isProtective reports whether the server is more open, or records less, if a setting is missing. The file of --config
// may hold any of the others.
func isProtective(flag string) bool {
	return matches(`^(config|audit-log|console-(off|read-only)|topicd-(user|password)|(auth|admin-token|peer-secret|tls|(sqs|admin|peer)-tls)(-.*)?)$`, flag)
}

// resembles reports whether an unknown variable was probably meant to set a flag.
func resembles(name, flag string) bool {
	name = strings.ToUpper(name)
	variable := envName(flag)
	words := strings.Fields(strings.ReplaceAll(strings.TrimPrefix(name, "SQSGATE"), "_", " "))
	if paraphrases(strings.Join(words, " "), flag) {
		return true
	}

	if strings.HasPrefix(squeezed(name), squeezed(variable)) { // SQSGATE_TOPICD_USERNAME
		return flag != "config" // Deployment tools set variables such as SQSGATE_CONFIG_HASH.
	}
	omitsGroup := len(words) > 1 && strings.HasSuffix(variable, "_"+strings.Join(words, "_")) // SQSGATE_READ_ONLY
	return omitsGroup || meantVariable(name) == variable
}

// paraphrases reports whether words in upper case, separated by spaces, are another way to name a flag or its group.
func paraphrases(words, flag string) bool {
	if matches(`^(YDB|OTLP|OTEL|QUEUE)\b`, words) { // These concern the server's own connections to others, or name a queue.
		return false
	}

	const file = `( ?(FILE|FILENAME|PATH|DIR|YAML|YML))`
	const tls = `(M?TLS|SSL|CERT|CERTIFICATE|CLIENT ?CA)\b`
	pattern, ok := map[string]string{
		"config":         `^(CFG|CONF|CONFIG|CONFIGURATION)S?` + file + `*$`,
		"auth-mode":      `\bAUTH(N|Z|ENTICATION|ORIZATION)?\b`,
		"auth-keys-file": `^(ACCESS ?)?(KEYS|KEYS?` + file + `+)$`,
		"admin-token":    `^(ADMIN|CONSOLE) (\w+ )*(TOKEN|PASSWORD|PASSWD|PASS|SECRET|KEY)\b`,
		"peer-secret":    `^PEER (\w+ )*(TOKEN|PASSWORD|PASSWD|PASS|KEY)\b`,
		"sqs-tls-cert":   `\b` + tls,
		"tls-cert":       `^(TOPICD? )?` + tls,
		"topicd-user":    `^TOPIC (USER|USERNAME|PASSWORD)\b`,
		"audit-log":      `^AUDIT` + file + `*$`,
		"console-off":    `^(CONSOLE (DIS|EN)ABLED?|(NO|DISABLE) CONSOLE)$`,
	}[flag]
	return ok && matches(pattern, words)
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
