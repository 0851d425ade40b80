package main

import (
	"os"
	"strings"
	"testing"

	"sqsgate/config"
)

func TestHelpHasValidExamples(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("sqsgate-data", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("sqsgate.yaml", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, leaf := range newParser(&commandLine{}, config.NewResolver(nil)).Model.Leaves(true) {
		_, help := command(t, append(strings.Fields(leaf.Path()), "--help")...)
		lines := examples()[leaf.Path()]
		if len(lines) == 0 {
			t.Errorf("%s has no example", leaf.Path())
		}
		for _, line := range lines {
			args, _, _ := strings.Cut(line, " > ")
			if _, err := parseAgain(strings.Fields(args)[1:], nil); err != nil {
				t.Errorf("%s: %v", line, err)
			}
			if !strings.Contains(help, line) {
				t.Errorf("the help of %s lacks %q", leaf.Path(), line)
			}
		}
	}
}
