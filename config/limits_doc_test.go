package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The tables of docs/limits.md list every configurable limit once, with its default, and
// no setting that does not exist.
func TestLimitsPageListsEveryLimit(t *testing.T) {
	raw, err := os.ReadFile(filepath.Join("..", "docs", "limits.md"))
	if err != nil {
		t.Fatal(err)
	}
	listed := make(map[string]string) // defaults by path
	for line := range strings.Lines(string(raw)) {
		cells := strings.Split(strings.Trim(strings.TrimSpace(line), "|"), "|")
		if !strings.HasPrefix(line, "| ") || len(cells) < 4 {
			continue
		}
		if len(cells) != 4 || slices.ContainsFunc(cells, func(cell string) bool { return strings.TrimSpace(cell) == "" }) {
			t.Errorf("want limit, scope, default and effect in %q", line)
			continue
		}
		cell := strings.TrimSpace(cells[0])
		name := strings.Trim(cell, "`")
		if cell != "`"+name+"`" || strings.Contains(name, "`") {
			continue // a fixed limit
		}
		if _, twice := listed[name]; twice {
			t.Errorf("%s is listed twice", name)
		}
		listed[name] = strings.TrimSpace(cells[2])
	}
	for _, s := range new(Config).settings() {
		isLimit := strings.HasPrefix(s.path, "limits.") || strings.HasPrefix(s.path, "topicd.limits.")
		fallback, ok := listed[s.path]
		delete(listed, s.path)
		if isLimit && !ok {
			t.Errorf("%s is missing", s.path)
		} else if ok && s.fallback != "" && fallback != "`"+s.fallback+"`" {
			t.Errorf("the default of %s is %s, the page says %s", s.path, s.fallback, fallback)
		}
	}
	for name := range listed {
		t.Errorf("%s is not a setting", name)
	}
}
