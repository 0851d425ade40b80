package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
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

	return append(list, fmt.Sprintf("  %s %s: %s\n", test.Package, test.Test, reason))
}

// reportSkipped appends the list to the file that SKIPPED_TESTS_FILE names, or else shows it.
func reportSkipped(list []string, show func(string)) error {
	if len(list) == 0 {
		return nil
	}

	text := strings.Join(list, "")
	path := os.Getenv("SKIPPED_TESTS_FILE")
	if path == "" {
		show("skipped tests:\n" + text)
		return nil
	}

	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0) //nolint:gosec // the caller's own file
	if err != nil {
		return fmt.Errorf("listing the skipped tests: %w", err)
	}
	_, err = file.WriteString(text)

	return errors.Join(err, file.Close())
}
