package main

import (
	"fmt"
	"regexp"
)

var (
	// logEntry matches the first line of what a test logs, and captures the text after the file and line number.
	logEntry = regexp.MustCompile(`^\s+\S+\.go:\d+: (.*)`)

	// runsElsewhere matches the reasons of package testsize. CI runs those tests in another step.
	runsElsewhere = regexp.MustCompile("; run `make test-(slow|long)`$")
)

// appendSkipped adds a line for a skipped test to the list. The reason is the last entry in the test's output.
func appendSkipped(list []string, test event, output []event) []string {
	reason := "no reason given"
	for _, e := range output {
		if match := logEntry.FindStringSubmatch(e.Output); match != nil {
			reason = match[1]
		}
	}

	if runsElsewhere.MatchString(reason) {
		return list
	}

	return append(list, fmt.Sprintf("SKIPPED: %s %s: %s\n", test.Package, test.Test, reason))
}
