package config

import (
	"testing"

	"sqsgate/internal/testing/testcheck"
)

func TestReplacedFilterLosesItsSavedScope(t *testing.T) {
	file := func(attributes string) string {
		return "topics: [{name: orders, subscriptions: [{queue: billing, attributes: {" + attributes + "}}]}]"
	}
	const onBody = `FilterPolicy: '{"b": [2], "a": [1]}', FilterPolicyScope: MessageBody`

	for name, c := range map[string]struct{ own, scope string }{
		"another policy":          {"FilterPolicy: {c: [1]}", ""},
		"the same policy as YAML": {"FilterPolicy: {a: [1], b: [2]}", "MessageBody"},
		"its own scope":           {"FilterPolicy: {c: [1]}, FilterPolicyScope: MessageBody", "MessageBody"},
		"no policy":               {"RawMessageDelivery: true", "MessageBody"},
		"a removed policy":        {`FilterPolicy: ""`, "MessageBody"},
	} {
		parsed, _, err := parse(t, withDefinitions(t, file(onBody)), nil, file(c.own))
		testcheck.Must(t, err)

		if got := parsed.SNSTopics[0].Subscriptions[0].Attributes["FilterPolicyScope"]; got != c.scope {
			t.Errorf("%s: the scope is %q, want %q", name, got, c.scope)
		}
	}
}
