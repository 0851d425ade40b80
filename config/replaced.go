package config

import (
	"slices"

	"github.com/alecthomas/kong"
)

// protection is a credential that a port can require. Any of the flags turns it on.
type protection struct {
	what  string
	flags []string
}

func protections() []protection {
	return []protection{
		{"access keys", []string{"auth-mode"}},
		{"client certificates on the SQS port", []string{"sqs-tls-client-ca"}},
		{"client certificates on the admin port", []string{"admin-tls-client-ca"}},
		{"an admin token", []string{"admin-token", "admin-token-file"}},
		{"a login for the Topic API", []string{"topicd-user"}},
	}
}

// CheckReplacedConfig returns an error if --config replaces the file of SQSGATE_CONFIG, and that file turns on a
// protection that the parsed settings lack.
func (r *Resolver) CheckReplacedConfig(ctx *kong.Context) error {
	file := r.env[envName("config")]
	given := flagArguments(ctx, "config")
	if file == "" || len(given) == 0 {
		return nil
	}
	chosen := given[len(given)-1]
	if chosen == "" || sameFile(file, chosen) {
		return nil
	}

	ignored, _ := readValues(file) // An invalid file has never protected a server.
	inFile := func(name string) bool {
		text, _ := ignored[name].value.(string)
		return hasFlag(ctx, name) && turnsOn(name, text)
	}
	inEffect := func(name string) bool {
		return slices.ContainsFunc(ctx.Flags(), func(f *kong.Flag) bool { return f.Name == name && turnsOn(name, f.Target.String()) })
	}

	for _, p := range protections() {
		if slices.ContainsFunc(p.flags, inFile) && !slices.ContainsFunc(p.flags, inEffect) {
			return invalid("config", chosen, "replaces %q (from SQSGATE_CONFIG), so the server would not require %s: %s", file, p.what,
				"copy that setting, add queues and topics with --definitions instead, or unset SQSGATE_CONFIG")
		}
	}
	return nil
}

func turnsOn(flag, value string) bool {
	if flag == "auth-mode" {
		return value == AuthSigV4
	}
	return value != ""
}
