package client

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// BeforeApply is called by the parser. It rejects an empty value that selects messages or names their
// destination. An unset shell variable gives such a value, and ignoring it would select more messages.
func (*confirmedSelection) BeforeApply(line *kong.Context, env Environment) error {
	if !usesSelection(line) {
		return nil
	}
	names := []string{"contains", "filter", "attribute", "id", "since", "until", "state", "group", "partition", "offset", "limit", "to", "rate"}
	for _, flag := range line.Flags() {
		if !slices.Contains(names, flag.Name) {
			continue
		}
		variable := "SQSGATE_" + strings.ToUpper(flag.Name)
		given := slices.ContainsFunc(line.Path, func(p *kong.Path) bool { return p.Flag == flag })
		switch {
		case given && isEmpty(line.FlagValue(flag)):
			return fmt.Errorf("--%s is empty; give it a value, or leave it out", flag.Name)
		case !given && slices.Contains(env, variable+"="): // The resolver ignores an empty variable.
			return fmt.Errorf("%s, which sets --%s, is empty; give it a value, or unset it", variable, flag.Name)
		}
	}
	return nil
}

// usesSelection is false for a command that only follows or cancels a replay.
func usesSelection(line *kong.Context) bool {
	return !slices.ContainsFunc(line.Flags(), func(flag *kong.Flag) bool {
		set, _ := line.FlagValue(flag).(bool)
		return set && (flag.Name == "status" || flag.Name == "cancel")
	})
}

// isEmpty reports whether the value of a flag is empty text, or a list that has one.
func isEmpty(value any) bool {
	list, _ := value.([]string)
	return value == "" || slices.Contains(list, "")
}

// consent holds the flag of a command that asks before it changes something.
type consent struct {
	Yes bool `short:"y" help:"Do not show a preview, and do not ask."`

	yesFromVariable bool
}

// AfterApply is called by the parser. It notes whether --yes has come from its variable.
func (c *consent) AfterApply(line *kong.Context) error {
	c.yesFromVariable = slices.ContainsFunc(line.Path, func(p *kong.Path) bool {
		return p.Resolved && p.Flag != nil && p.Flag.Name == "yes"
	})
	return nil
}

// asks reports whether the user is to confirm the change. It says so if a variable prevents that.
func (c *consent) asks(streams Streams) bool {
	if c.Yes && c.yesFromVariable {
		_, _ = fmt.Fprintln(streams.Stderr, "SQSGATE_YES is set, so this command does not ask for confirmation.")
	}
	return !c.Yes
}
