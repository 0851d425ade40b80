package config

import (
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

func TestBothNamesOfAQueueMergeIntoOneSubscription(t *testing.T) {
	file := func(queues string) string {
		return "topics: [{name: t, subscriptions: [{queue: " + strings.ReplaceAll(queues, " ", "}, {queue: ") + "}]}]"
	}
	const cluster = "--ydb=grpc://127.0.0.1:2136/local"

	for _, c := range []struct{ flags, saved, own, want string }{
		{"", "q", "q@ydb-sqs-consumer", "q@ydb-sqs-consumer"},
		{"", "q@ydb-sqs-consumer r", "q", "q r"},
		{"", "q", "q@sqsgate", "q q@sqsgate"},
		{cluster, "q", "q@sqsgate", "q@sqsgate"},
		{cluster, "q", "q@ydb-sqs-consumer", "q q@ydb-sqs-consumer"},
		{"--consumer=c", "q", "q@c", "q@c"},
		{"--consumer=c", "q q@c", "q@c", "q q@c"},
		{"--consumer=c", "q", "q@c q", "q q@c"},
	} {
		got, _, err := parse(t, withDefinitions(t, file(c.saved), strings.Fields(c.flags)...), nil, file(c.own))
		testcheck.Must(t, err)

		var queues []string
		for _, s := range got.SNSTopics[0].Subscriptions {
			queues = append(queues, s.Queue)
		}
		if strings.Join(queues, " ") != c.want {
			t.Errorf("%+v: got subscriptions of %q", c, queues)
		}
	}
}
