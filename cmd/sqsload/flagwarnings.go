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
	for _, element := range line.Path {
		if element.Flag != nil {
			given[element.Flag.Name] = true
		}
	}

	for _, warning := range command.flagWarnings(given) {
		_, _ = fmt.Fprintf(out, "warning: %s\n", human.Line(warning)) // A write error cannot be reported.
	}
}

func (f *loadFlags) flagWarnings(given map[string]bool) (out []string) {
	if f.Scenario != load.Send && f.Scenario != load.SendBatch {
		return nil
	}

	for _, name := range []string{"fail", "work", "wait"} {
		if given[name] {
			out = append(out, fmt.Sprintf("--%s has no effect, because scenario %s does not receive", name, f.Scenario))
		}
	}
	return out
}

func (c *runCommand) flagWarnings(given map[string]bool) []string {
	out := c.loadFlags.flagWarnings(given)
	if c.Scenario != load.Mixed {
		if given["topic-codecs"] {
			out = append(out, "--topic-codecs has no effect without --scenario mixed")
		}
		return out
	}

	if c.Messages > 0 {
		out = append(out, "--messages counts SQS sends and Topic API writes together, so the load may end during --warmup, or before every topic writer has written")
	}

	chosen := c.Writers > 0 || (c.Writers == 0 && c.Readers > 0)
	if given["topic-codecs"] && chosen && c.Writers < len(c.Codecs) {
		unused := strings.Join(c.Codecs[c.Writers:], ", ")
		out = append(out, fmt.Sprintf("--topic-codecs: no writer is left for %s; use --topic-writers %d", unused, len(c.Codecs)))
	}
	return out
}

func (c *scaleCommand) flagWarnings(given map[string]bool) []string {
	out := c.loadFlags.flagWarnings(given)
	if given["p99"] && c.Target == 0 && !c.FailOnMiss {
		out = append(out, "--p99 has no effect without --target or --fail-on-miss")
	}
	return out
}
