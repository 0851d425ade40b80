package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway/sns/declared"
)

func TestTopics(t *testing.T) {
	file := `
topics:
  - name: orders
    attributes:
      DisplayName: 010
      Policy: {Version: 2012-10-17}
    tags: {team: shop}
    subscriptions:
      - queue: billing
        attributes:
          RawMessageDelivery: true
          FilterPolicy: &shared
            day: [2026-01-02, "01234", null, true, no]
            price: [{numeric: [">", 1.5]}]
            codes: {404: [1]}
      - queue: audit
        attributes:
          FilterPolicy: '{"a": ["b"]}'
          RedrivePolicy:
      - queue: copy
        attributes:
          FilterPolicy: {<<: *shared, day: [x], codes: [1]}
  - name: plain
    subscriptions:
`
	want := SNSTopics{
		{
			Name: "orders", Attributes: map[string]string{"DisplayName": "010", "Policy": `{"Version":"2012-10-17"}`}, Tags: map[string]string{"team": "shop"},
			Subscriptions: []declared.Subscription{
				{Queue: "billing", Attributes: map[string]string{
					"RawMessageDelivery": "true",
					"FilterPolicy":       `{"codes":{"404":[1]},"day":["2026-01-02","01234",null,true,"no"],"price":[{"numeric":[">",1.5]}]}`,
				}},
				{Queue: "audit", Attributes: map[string]string{"FilterPolicy": `{"a": ["b"]}`, "RedrivePolicy": ""}},
				{Queue: "copy", Attributes: map[string]string{"FilterPolicy": `{"codes":[1],"day":["x"],"price":[{"numeric":[">",1.5]}]}`}},
			},
		},
		{Name: "plain"},
	}
	for range 2 { // the second time from the output of check, which is an equivalent file
		c, _, err := parse(t, []string{"--config={file}"}, nil, file)
		if err != nil {
			t.Fatalf("%v in\n%s", err, file)
		}
		if diff := cmp.Diff(want, c.SNSTopics); diff != "" {
			t.Fatal(diff)
		}
		var printed strings.Builder
		if err := c.WriteYAML(&printed, c); err != nil {
			t.Fatal(err)
		}
		file = printed.String()
	}
}

func TestTopicsRejected(t *testing.T) {
	policy := func(text string) string {
		return "topics: [{name: t, subscriptions: [{queue: q, attributes: {FilterPolicy: " + text + "}}]}]"
	}
	for file, want := range map[string]string{
		"topics: orders":                           "want a list of topics",
		"topics: [orders]":                         "want name, attributes, tags and subscriptions",
		"topics: [{tags: {a: b}}]":                 "the topic has no name",
		"topics: [{name: t, queues: [q]}]":         `unknown key "queues"; a topic has name`,
		"topics: [{name: t, tags: [a]}]":           `topic "t", key "tags": want a mapping`,
		"topics: [{name: t, subscriptions: q}]":    "want a list of subscriptions",
		"topics: [{name: t, subscriptions: [q]}]":  "such as {queue: jobs}",
		"topics: [{name: t, subscriptions: [{}]}]": "the subscription has no queue",
		"topics: [{subscriptions: [{raw: true}]}]": `unknown key "raw"; a subscription has queue and attributes`,
		policy("[a]"):                              `"FilterPolicy": want a single value`,
		policy("{zip: [01234]}"):                   "01234 on line 1 is ambiguous",
		policy("{a: [1], a: [2]}"):                 `key "a" already defined`,
		policy("&loop {a: *loop}"):                 "an alias is inside",
	} {
		if _, _, err := parse(t, []string{"--config={file}"}, nil, file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", file, err, want)
		}
	}
}
