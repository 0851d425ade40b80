package sigv4

import "testing"

// A key that is restricted to queues or actions has no right on topics unless it names them.
func TestTopicPermissions(t *testing.T) {
	t.Parallel()
	type rights struct{ send, publish, listTopics bool }
	for name, test := range map[string]struct {
		key  Key
		want rights
	}{
		"unrestricted":          {Key{}, rights{true, true, true}},
		"queues":                {Key{Queues: []string{"orders"}}, rights{send: true}},
		"no queues":             {Key{Queues: []string{}}, rights{}},
		"a star without topics": {Key{Queues: []string{"*"}}, rights{}},
		"SQS actions":           {Key{Actions: []string{"SendMessage"}}, rights{send: true}},
		"SNS actions":           {Key{Actions: []string{"sns:Publish"}}, rights{publish: true}},
		"topics":                {Key{Topics: []string{"ord"}}, rights{publish: true, listTopics: true}},
		"other topics":          {Key{Topics: []string{"refunds"}, Queues: []string{"*"}}, rights{send: true, listTopics: true}},
		"all topics":            {Key{Topics: []string{"*"}, Queues: []string{"refunds"}}, rights{publish: true, listTopics: true}},
	} {
		test.key.AccessKeyID, test.key.Secret = "KEY", "secret"
		ring, err := newKeyring([]Key{test.key})
		if err != nil {
			t.Fatal(err)
		}
		i := Identity{key: ring["KEY"]}
		got := rights{i.Allows("SendMessage", "orders"), i.AllowsTopic("sns:PublishBatch", "orders"), i.AllowsAction("sns:ListTopics")}
		if got != test.want {
			t.Errorf("%s: %+v, want %+v", name, got, test.want)
		}
	}
}
