package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"

	"sqsgate/cmd/sqsload/report"
)

var markedTable = regexp.MustCompile(`(?s)<!-- table ([\w-]+) -->\n.*?<!-- end -->`)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "benchtables:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) < 2 {
		return errors.New("want a report, and at least one page")
	}
	data, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	var b report.Bench
	if err := json.Unmarshal(data, &b); err != nil {
		return fmt.Errorf("reading %s: %w", args[0], err)
	}

	for _, path := range args[1:] {
		page, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		// The make target builds the measured programs and this one with the same toolchain.
		updated := update(string(page), tables(&b), runtime.Version())
		if err := os.WriteFile(path, []byte(updated), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// update returns the page with those of its marked tables replaced that have rows.
func update(page string, all map[string]table, goVersion string) string {
	return markedTable.ReplaceAllStringFunc(page, func(old string) string {
		name := markedTable.FindStringSubmatch(old)[1]
		t := all[name]
		if len(t.rows) == 0 {
			return old
		}
		return fmt.Sprintf("<!-- table %s -->\n%s\nMeasured with Go %s.\n<!-- end -->", name, t.markdown(), strings.TrimPrefix(goVersion, "go"))
	})
}
