package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/alecthomas/kong"

	"sqsgate/cmd/sqsload/load"
	"sqsgate/internal/human"
)

// flagWarner is a command that accepts flags which do not always do what their names suggest.
type flagWarner interface {
	// flagWarnings is given the names of the flags on the command line.
	flagWarnings(given map[string]bool) []string
}

// printFlagWarnings warns of such flags. They are not errors, because released command lines must keep working.
func printFlagWarnings(out io.Writer, line *kong.Context) {
	command, ok := line.Selected().Target.Addr().Interface().(flagWarner)
	if !ok {
		return
	}

	given := map[string]bool{}
	for _, flag := range givenFlags(line) {
		given[flag.Name] = true
	}

	for _, warning := range command.flagWarnings(given) {
		_, _ = fmt.Fprintf(out, "warning: %s\n", human.Line(warning)) // A write error cannot be reported.
	}
}

func (f *loadFlags) flagWarnings(given map[string]bool) (out []string) {
	for _, name := range []string{"body-file", "message-file"} {
		if given["body"] && given[name] {
			out = append(out, "--body has no effect with --"+name)
		}
	}
	if f.Scenario != load.Send && f.Scenario != load.SendBatch {
		return out
	}

	for _, name := range []string{"fail", "work", "wait"} {
		if given[name] {
			out = append(out, fmt.Sprintf("--%s has no effect, because scenario %s does not receive", name, f.Scenario))
		}
	}
	return out
}

// topicWarnings returns the warnings of both sets of flags.
func (f *mixedFlags) topicWarnings(l *loadFlags, given map[string]bool) []string {
	out := l.flagWarnings(given)
	if given["topic-share"] {
		return out
	}
	if l.Scenario != load.Mixed {
		if given["topic-codecs"] {
			out = append(out, "--topic-codecs has no effect without --topic-share or --scenario mixed")
		}
		return out
	}

	if l.Messages > 0 {
		out = append(out, "--messages counts SQS sends and Topic API writes together, so the load may end during --warmup, or before every topic writer has written")
	}

	chosen := f.Writers > 0 || (f.Writers == 0 && f.Readers > 0)
	if given["topic-codecs"] && chosen && f.Writers < len(f.Codecs) {
		unused := strings.Join(f.Codecs[f.Writers:], ", ")
		out = append(out, fmt.Sprintf("--topic-codecs: no writer is left for %s; use --topic-writers %d", unused, len(f.Codecs)))
	}
	return out
}

func (c *runCommand) flagWarnings(given map[string]bool) []string {
	return c.topicWarnings(&c.loadFlags, given)
}

func (c *rampCommand) flagWarnings(given map[string]bool) []string {
	return c.topicWarnings(&c.loadFlags, given)
}

func (c *scaleCommand) flagWarnings(given map[string]bool) []string {
	out := c.topicWarnings(&c.loadFlags, given)
	if given["p99"] && c.Target == 0 && !c.FailOnMiss {
		out = append(out, "--p99 has no effect without --target or --fail-on-miss")
	}
	if c.Scenario == load.Mixed && c.Target != 0 && !given["topic-share"] {
		out = append(out, "without --topic-share, scenario mixed sends almost all messages through SQS")
	}
	return out
}
