package main

import (
	"testing"

	"github.com/alecthomas/kong"

	"sqsgate/cmd/sqsload/load"
)

func TestScenarioNames(t *testing.T) {
	for name, want := range map[string]load.Scenario{
		"cycle": "life", "cycle-batch": "life-batch", "send": "send",
	} {
		var line commandLine
		parser := kong.Must(&line)
		if _, err := parser.Parse([]string{"run", "--endpoint=http://127.0.0.1:1", "--scenario=" + name}); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if o, err := line.Run.options(line.Run.Endpoint); err != nil || o.Scenario != want {
			t.Errorf("--scenario=%s: got %q, %v; want %q", name, o.Scenario, err, want)
		}
	}
}
