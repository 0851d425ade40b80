package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"sqsgate/internal/human"
)

// UnknownVariables returns the SQSGATE_* variables that neither a command of app nor an access key of auth
// reads, in alphabetical order. A name that resembles a setting is followed by a suggestion.
func (r *Resolver) UnknownVariables(app *kong.Application, auth Auth) (described []string) {
	for _, name := range r.unknownNames(app, auth) {
		described = append(described, describeUnknown(name))
	}
	return described
}

func (r *Resolver) unknownNames(app *kong.Application, auth Auth) []string {
	known := slices.Concat(settingVariables(), flagVariables(app.Node))
	for _, key := range slices.Concat(auth.Keys, auth.keysFileOrEmpty().Keys()) {
		known = append(known, key.SecretEnv)
	}

	var unknown []string
	for name, value := range r.env {
		if !slices.Contains(known, name) && !isServiceLink(name, value) && !isTestVariable(name) {
			unknown = append(unknown, name)
		}
	}
	slices.Sort(unknown)
	return unknown
}

// settingVariables returns the variables of the server's settings.
func settingVariables() (names []string) {
	for _, s := range new(Config).settings() {
		names = append(names, envName(s.name))
	}
	return names
}

// flagVariables returns the variables of the flags of a command and of its subcommands.
func flagVariables(command *kong.Node) (names []string) {
	for _, flag := range command.Flags {
		names = append(names, envName(flag.Name))
	}
	for _, child := range command.Children {
		names = append(names, flagVariables(child)...)
	}
	return names
}

// isServiceLink reports whether Kubernetes sets such a variable for a Service whose name begins with sqsgate.
func isServiceLink(name, value string) bool {
	if matches(`_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)$`, name) {
		return true
	}
	// Only the value tells the link SQSGATE_PORT from an attempt to choose a port.
	return strings.HasSuffix(name, "_PORT") && matches(`^(tcp|udp|sctp)://`, value)
}

// isTestVariable reports whether a variable belongs to the Makefile or the test suites, whose servers inherit it.
func isTestVariable(name string) bool {
	return matches(`^SQSGATE_(BIN|HISTORIES|E2E_\w+|TEST_(YDB|PREFIX|CHANGEFEED))$`, name)
}

// describeUnknown returns the name of an unknown variable, with the variable that was probably meant.
func describeUnknown(variable string) string {
	name := withoutValue(variable)
	shown := name
	if name != variable {
		shown += "..."
	}

	if meant := meantVariable(name); meant != "" {
		return shown + " (did you mean " + meant + "?)"
	}
	return shown
}

// withoutValue cuts a variable's name where the mistake "NAME: VALUE" may have made a secret part of it.
func withoutValue(variable string) string {
	return regexp.MustCompile(`^[\w.-]*`).FindString(variable)
}

// meantVariable returns the variable of a setting that is spelled nearly like name, or else the longest one that name
// continues with more words. It returns "" if there is neither.
func meantVariable(name string) (meant string) {
	variables := settingVariables()
	var candidates []string
	for _, known := range variables {
		candidates = append(candidates, squeezed(known))
	}
	if i := slices.Index(candidates, human.Closest(squeezed(name), candidates)); i >= 0 {
		return variables[i]
	}

	for _, known := range variables {
		if strings.HasPrefix(name, known+"_") && len(known) > len(meant) {
			meant = known
		}
	}
	return meant
}

// squeezed returns the name of a variable without its prefix and underscores.
func squeezed(name string) string {
	return strings.ReplaceAll(strings.TrimPrefix(name, "SQSGATE_"), "_", "")
}
