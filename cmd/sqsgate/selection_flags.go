package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// environment has the variables of the process, in the form of os.Environ.
type environment []string

// BeforeApply is called by the parser. It rejects a blank value that selects messages or names their
// destination. An unset shell variable gives such a value, and ignoring it would select more messages.
func (*selection) BeforeApply(line *kong.Context, env environment) error {
	names := []string{"contains", "filter", "attribute", "id", "since", "until", "state", "group", "partition", "offset", "limit", "to", "rate"}
	for _, flag := range line.Flags() {
		if !slices.Contains(names, flag.Name) {
			continue
		}
		variable := "SQSGATE_" + strings.ToUpper(flag.Name)
		given := slices.ContainsFunc(line.Path, func(p *kong.Path) bool { return p.Flag == flag })
		switch {
		case given && isBlank(line.FlagValue(flag)):
			return fmt.Errorf("--%s is empty; give it a value, or leave it out", flag.Name)
		case !given && slices.Contains(env, variable+"="): // The resolver ignores an empty variable.
			return fmt.Errorf("%s, which sets --%s, is empty; give it a value, or unset it", variable, flag.Name)
		}
	}
	return nil
}

// isBlank reports whether the value of a flag is blank text. ParseMessageQuery checks lists.
func isBlank(value any) bool {
	text, ok := value.(string)
	return ok && strings.TrimSpace(text) == ""
}

// AfterApply is called by the parser. It notes whether --yes has come from its variable.
func (c *confirmedSelection) AfterApply(line *kong.Context) error { //nolint:unparam // The parser requires the result.
	c.yesFromVariable = slices.ContainsFunc(line.Path, func(p *kong.Path) bool {
		return p.Resolved && p.Flag != nil && p.Flag.Name == "yes"
	})
	return nil
}

// asks reports whether the user is to confirm the selection. It says so if a variable prevents that.
func (c *confirmedSelection) asks(p *process) bool {
	if c.Yes && c.yesFromVariable {
		_, _ = fmt.Fprintln(p.stderr, "SQSGATE_YES is set, so this command does not ask for confirmation.")
	}
	return !c.Yes
}
