package config

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"sqsgate/internal/textfile"
)

// IgnoredFiles returns a warning for each file of --definitions, SQSGATE_DEFINITIONS or SQSGATE_CONFIG that a flag replaces.
func (r *Resolver) IgnoredFiles() []Warning { return r.ignored }

// chooseFile returns the file of the last flag with a name, or else that of its variable. It records the others as ignored.
func (r *Resolver) chooseFile(ctx *kong.Context, name string) string {
	variable := r.env[envName(name)]
	given := flagArguments(ctx, name)
	chosen := variable
	if len(given) > 0 && given[len(given)-1] != "" {
		chosen = given[len(given)-1]
	}

	ignore := func(file, origin string) {
		if file == "" || sameFile(file, chosen) {
			return
		}

		text := fmt.Sprintf("reads only %q, so everything in %q%s is ignored", chosen, file, origin)
		if name != definitionsFlag && hasFlag(ctx, definitionsFlag) {
			text += "; to add saved definitions to your settings, use --definitions"
		}
		r.ignored = append(r.ignored, Warning{Key: name, Text: text})
	}
	ignore(variable, " (from "+envName(name)+")")
	for _, file := range given {
		ignore(file, "")
	}
	return chosen
}

// checkSingleConfig rejects a --config that another one replaces, because the ignored file may have the access keys.
func checkSingleConfig(ctx *kong.Context) error {
	given := flagArguments(ctx, "config")
	for _, file := range given {
		last := given[len(given)-1]
		if file == "" || file == last || sameFile(file, last) {
			continue
		}

		remedy := "give only one file"
		if hasFlag(ctx, definitionsFlag) {
			remedy += ", and add saved queues and topics with --definitions"
		}
		return invalid("config", last, "is given after --config %q, all of whose settings would be ignored: %s", file, remedy)
	}
	return nil
}

// flagArguments returns all values that the command line gives a flag. The parser keeps only the last.
func flagArguments(ctx *kong.Context, name string) (values []string) {
	for i, arg := range ctx.Args {
		if arg == "--" {
			break
		}

		if value, ok := strings.CutPrefix(arg, "--"+name+"="); ok {
			values = append(values, value)
		} else if arg == "--"+name && i+1 < len(ctx.Args) {
			values = append(values, ctx.Args[i+1])
		}
	}
	return values
}

// hasFlag reports whether the selected command accepts a flag.
func hasFlag(ctx *kong.Context, name string) bool {
	return slices.ContainsFunc(ctx.Flags(), func(flag *kong.Flag) bool { return flag.Name == name })
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// readValues returns the settings of a file by flag name.
func readValues(file string) (map[string]fileValue, error) {
	text, err := textfile.Read(file, maxFileBytes)
	if err != nil {
		return nil, err
	}

	values, err := parseFile(text)
	for name, v := range values {
		v.file = file
		values[name] = v
	}
	return values, err
}
