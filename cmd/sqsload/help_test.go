package main

import (
	"bytes"
	"runtime"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

func TestVersion(t *testing.T) {
	var out, stderr bytes.Buffer
	status := run(t.Context(), []string{"--version"}, &out, &stderr)
	if status != exitOK || stderr.Len() > 0 || !strings.HasPrefix(out.String(), "sqsload ") || !strings.Contains(out.String(), runtime.Version()) {
		t.Errorf("status %d, stdout %q, stderr %q", status, out.String(), stderr.String())
	}
}

func TestHelpHasGroupsAndExamples(t *testing.T) {
	for _, command := range kong.Must(&commandLine{}, kong.ExplicitGroups(flagGroups())).Model.Children {
		if command.Hidden {
			continue
		}
		for _, flag := range command.Flags {
			if flag.Group == nil || flag.Group.Title == flag.Group.Key {
				t.Errorf("%s --%s is in no group of flagGroups", command.Name, flag.Name)
			}
		}
		var out bytes.Buffer
		status := run(t.Context(), []string{command.Name, "--help"}, &out, &out)
		if status != exitOK || !strings.Contains(out.String(), "  sqsload "+command.Name+" ") {
			t.Errorf("%s --help: status %d, want an example in:\n%s", command.Name, status, out.String())
		}
	}
}
