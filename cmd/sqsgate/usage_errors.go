package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"sqsgate/config"
)

const configRemedy = "pass a configuration file with --config"

// explainUsage adds the remedy to a parser's error about a flag or an argument that other servers commonly accept.
// The remedy replaces the parser's own suggestion, which considers only the spelling.
func explainUsage(err error) error {
	failure, ok := errors.AsType[*kong.ParseError](err)
	if !ok || failure.Context == nil {
		return err
	}

	flags := make(commandFlags)
	for _, flag := range failure.Context.Flags() {
		if !flag.Hidden {
			flags["--"+flag.Name] = flag
		}
	}

	// The parser exports no types for these errors.
	problem, _, _ := strings.Cut(err.Error(), ", did you mean ")
	remedy := ""
	if name, ok := strings.CutPrefix(problem, "unknown flag "); ok {
		remedy = flags.remedyForFlag(name)
	}
	if argument, ok := strings.CutPrefix(problem, "unexpected argument "); ok {
		remedy = flags.remedyForArgument(argument)
	}

	if remedy == "" {
		return err
	}
	return fmt.Errorf("%s: %s", problem, remedy)
}

// commandFlags holds the visible flags of a command, by their names with leading dashes.
type commandFlags map[string]*kong.Flag

// remedyForArgument returns what to write instead of an unexpected argument, or "".
func (f commandFlags) remedyForArgument(argument string) string {
	isYAML := slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(argument))
	if isYAML && f["--config"] != nil {
		return configRemedy
	}
	return ""
}

// remedyForFlag returns what to write instead of an unknown flag, or "".
func (f commandFlags) remedyForFlag(name string) string {
	if (name == "-c" || name == "--config-file") && f["--config"] != nil {
		return configRemedy
	}

	for _, listener := range listenFlagsFor(name) {
		if f[listener] != nil {
			return "set the address with " + listener + " HOST:PORT"
		}
	}

	secret := f[strings.TrimSuffix(name, "-file")]
	if secret != nil && secret.Target.Type() == reflect.TypeFor[config.Secret]() {
		variable := "SQSGATE_" + strings.ToUpper(strings.ReplaceAll(secret.Name, "-", "_"))
		return "this secret has no file setting, so put it in the variable " + variable
	}
	return ""
}

// listenFlagsFor returns the flags that a name such as --port or --admin-port may stand for, the likeliest first.
func listenFlagsFor(name string) []string {
	if name == "--port" || name == "-p" || name == "--host" {
		return []string{"--listen", "--topic-listen"}
	}
	if prefix, ok := strings.CutSuffix(name, "-port"); ok {
		return []string{prefix + "-listen"}
	}
	return nil
}
