package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"sqsgate/cmd/sqsload/report"
)

// minCheckDuration is twice the time over which YDB measures the load that splits a partition.
const minCheckDuration = time.Minute

// plainWord matches a word that a shell takes literally.
var plainWord = regexp.MustCompile(`^[\w@%+:,./-][\w@%+=:,./-]*$`)

// shellLine joins words into a command for a POSIX shell.
func shellLine(words ...string) string {
	quoted := slices.Clone(words)
	for i, word := range words {
		if !plainWord.MatchString(word) {
			quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}

// createCommand returns the command of the AWS CLI that creates a queue like that of a run. It omits an empty endpoint
// or caFile.
func createCommand(r *report.Run, endpoints, caFile string) string {
	name := "NAME"
	if r.FIFO {
		name += ".fifo"
	}

	words := []string{"aws", "sqs", "create-queue", "--queue-name", name, "--attributes", queueAttributes(r)}
	if first, _, _ := strings.Cut(endpoints, ","); first != "" {
		words = append(words, "--endpoint-url", first)
	}
	if caFile != "" {
		words = append(words, "--ca-bundle", caFile)
	}
	return shellLine(words...)
}

// checkCommand returns the command that repeats the load of one of scale's runs on a temporary queue that may split.
// program is the name under which sqsload was started.
func (c *scaleCommand) checkCommand(program string, line *kong.Context, r *report.Run) string {
	notRepeated := []string{
		"target", "partitions", "duration", "messages", "p99", "fail-on-miss", "report", "html", "work-per-message",
		"ydb-password", "ydb-token", // Secrets must not get into the output or the report.
	}

	words := []string{program, "run"}
	for _, flag := range givenFlags(line) {
		if !slices.Contains(notRepeated, flag.Name) {
			words = append(words, flagWord(flag))
		}
	}

	return shellLine(append(words,
		fmt.Sprintf("--rate=%.10g", r.Rate),
		fmt.Sprint("--partitions=", r.Partitions),
		fmt.Sprint("--partitions-max=", roomToGrow(r)),
		fmt.Sprint("--duration=", max(c.Duration, minCheckDuration)),
		fmt.Sprint("--p99=", c.P99),
		"--fail-on-miss",
	)...)
}

// checkHints returns sentences on what the user must add to the command of checkCommand.
func (c *scaleCommand) checkHints(line *kong.Context) (hints []string) {
	if c.Topic == "" && c.Admin == "" {
		hints = append(hints, "To see whether the queue splits, add --admin with the URL of the gateway's admin port.")
	}
	for _, flag := range givenFlags(line) {
		if flag.Name == "ydb-password" || flag.Name == "ydb-token" {
			hints = append(hints, fmt.Sprintf("Add --%s, which is not shown.", flag.Name))
		}
	}
	return hints
}

// givenFlags returns the flags on a command line, each once.
func givenFlags(line *kong.Context) (flags []*kong.Flag) {
	for _, element := range line.Path {
		if element.Flag != nil && !slices.Contains(flags, element.Flag) {
			flags = append(flags, element.Flag)
		}
	}
	return flags
}

// flagWord returns the argument that gives a flag its current value.
func flagWord(flag *kong.Flag) string {
	value := flag.Target.Interface()
	if list, ok := value.([]string); ok {
		value = strings.Join(list, ",")
	}
	if value == true {
		return "--" + flag.Name
	}
	return fmt.Sprintf("--%s=%v", flag.Name, value)
}
