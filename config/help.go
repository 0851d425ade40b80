package config

import (
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// helpGroups lists the values of the group tags, in the order of the help and of
// docs/configuration.md.
func helpGroups() []kong.Group {
	return []kong.Group{
		{Key: "general", Title: "General"},
		{Key: "sqs", Title: "SQS API"},
		{Key: "queues", Title: "Queues"},
		{Key: "security", Title: "Authentication and TLS"},
		{Key: "admin", Title: "Admin port and monitoring"},
		{Key: "ydb", Title: "YDB connection"},
		{Key: "peer", Title: "Multiple gateways"},
		{Key: "limits", Title: "Limits", Description: "docs/limits.md describes what happens at each limit."},
		{Key: "topicd", Title: "Embedded topic server", Description: "Used by sqsgate topicd, and by sqsgate serve without --ydb."},
		{Key: "testing", Title: "Test suites"},
		{Key: "topicd-limits", Title: "Limits of the embedded topic server"},
	}
}

// isAction reports whether a flag triggers an action instead of holding a setting. Such a flag has
// no variable: SQSGATE_VERSION is commonly set to an image tag.
func isAction(flag *kong.Flag) bool {
	return flag.Name == "help" || flag.Name == "help-all" || flag.Name == "version"
}

// DescribeFlags returns copies of a command's flags for its help: sorted into titled groups, and
// with their defaults and variables added to the help text. The parser's env tags cannot name the
// variables, because Resolver reads them itself.
func DescribeFlags(flags []*kong.Flag) []*kong.Flag {
	groups := helpGroups()
	position := func(flag *kong.Flag) int {
		return slices.IndexFunc(groups, func(g kong.Group) bool { return flag.Group != nil && g.Key == flag.Group.Key })
	}
	var described []*kong.Flag
	for _, original := range flags {
		flag := new(*original)
		flag.Value = new(*original.Value)
		flag.Help = flagHelp(original)
		if i := position(flag); i >= 0 {
			flag.Group = new(groups[i])
			flag.Group.Title += ":"
		}
		described = append(described, flag)
	}
	slices.SortStableFunc(described, func(a, b *kong.Flag) int { return position(a) - position(b) })
	return described
}

func flagHelp(flag *kong.Flag) string {
	text := flag.Help
	if isAction(flag) {
		return text
	}
	// Without a placeholder, the parser shows the default as the flag's value.
	if flag.HasDefault && flag.PlaceHolder != "" && !strings.Contains(text, "Default:") {
		text += " Default: " + flag.Default + "."
	}
	if flag.Target.Type() == reflect.TypeFor[Secret]() {
		text += " Flags are visible in the process list; prefer a file or the variable."
	}
	return text + " ($" + envName(flag.Name) + ")"
}
