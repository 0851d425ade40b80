package config

import (
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

func TestReplacedFilterWarnsOfItsSavedScope(t *testing.T) {
	file := func(attributes string) string {
		return "topics: [{name: orders, subscriptions: [{queue: billing, attributes: {" + attributes + "}}]}]"
	}
	const (
		policy = `FilterPolicy: '{"b": [2], "a": [1]}'`
		onBody = policy + ", FilterPolicyScope: MessageBody"
	)

	for name, c := range map[string]struct {
		saved, own string
		warnings   int
	}{
		"another policy":          {onBody, "FilterPolicy: {c: [1]}", 1},
		"another nested policy":   {onBody, "FilterPolicy: {c: {d: [1]}}", 1},
		"the same policy as YAML": {onBody, "FilterPolicy: {a: [1], b: [2]}", 0},
		"its own scope":           {onBody, "FilterPolicy: {c: [1]}, FilterPolicyScope: MessageBody", 0},
		"no policy":               {onBody, "RawMessageDelivery: true", 0},
		"a removed policy":        {onBody, `FilterPolicy: ""`, 0},
		"the default scope":       {policy + ", FilterPolicyScope: MessageAttributes", "FilterPolicy: {c: [1]}", 0},
	} {
		_, r, err := parse(t, withDefinitions(t, file(c.saved)), nil, file(c.own))
		testcheck.Must(t, err)

		got := r.DefinitionWarnings()
		if len(got) != c.warnings {
			t.Errorf("%s: got %v, want %d warnings", name, got, c.warnings)
		}
		for _, w := range got {
			if !strings.Contains(w.Text, `"billing"`) || !strings.Contains(w.Text, "FilterPolicyScope: MessageAttributes") {
				t.Errorf("%s: the warning lacks the queue or the line to add: %s", name, w.Text)
			}
		}
	}
}
