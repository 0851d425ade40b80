package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/internal/testing/testcheck"
)

// Some components exist only while a queue or an SNS topic is in use, and get their settings from the component that creates
// them. None of the values in this test is a default.
func TestSettingsReachTheComponentsOfQueuesAndTopics(t *testing.T) {
	t.Parallel()
	flags := []string{
		"--database=/shop", "--queue-root=team", "--state-root=state", "--consumer=reader",
		"--region=eu-west-1", "--account=111111111111", "--public-url=https://sqs.test", "--codecs=10010=brotli",
		"--topicd-clock-offset=3s", "--fifo-messages-per-second-per-partition=7", "--receive-max-response-bytes=9MiB",
		"--limits-delivery-bytes=34MiB", "--limits-response-bytes=130MiB", "--limits-delayed-messages=200001",
		"--limits-deduplication-bytes=17MiB", "--body-cache-bytes=400MiB",
	}

	const (
		topicARN = "arn:aws:sns:eu-west-1:111111111111:events"
		queueARN = "arn:aws:sqs:eu-west-1:111111111111:orders"

		fanOut       = "server.broker.Topics.fanOuts.*"
		subscription = fanOut + ".roster.entries.*"
		queue        = "consumer.topics./shop/team/orders.*"
		partition    = queue + ".assignment.owners.*.env"
	)
	want := fields{
		fanOut + ".opts.Encodings.custom":  "map[10010:brotli]",
		fanOut + ".opts.Budget.writeBytes": 17 << 20,
		fanOut + ".opts.Clock.Remote":      true,

		subscription + ".Settings.Encodings.custom":     "map[10010:brotli]",
		subscription + ".Settings.Endpoint":             "https://sqs.test",
		subscription + ".Settings.TopicARN":             topicARN,
		subscription + ".queues.denials.s.opts.Region":  "eu-west-1",
		subscription + ".queues.denials.s.opts.Account": "111111111111",
		subscription + ".queues.denials.s.opts.Access":  present,
		subscription + ".clock.Remote":                  true,

		queue + ".rules.opts.MaxResponseBytes":    9 << 20,
		queue + ".memory.limit":                   65 << 20,
		queue + ".aside.budget.limit":             200001,
		queue + ".client.readBound.Budget.limit":  100 << 20,
		queue + ".window.opts.Clock.Remote":       true,
		queue + ".window.account.budget.capacity": 17 << 20 / 64, // IDs of 64 bytes

		partition + ".opts.MaxResponseBytes":   9 << 20,
		partition + ".memory.limit":            65 << 20,
		partition + ".aside.budget.limit":      200001,
		partition + ".cache.limit":             400 << 20,
		partition + ".skew.clock.Remote":       true,
		partition + ".committer.opts.Consumer": "reader",

		"server.broker.Pool.byPath./shop/team/orders.writers.*.limiter.limit": 7,
	}

	withFlags(t, flags, func(t *testing.T, g *embeddedGateway) {
		g.call("CreateQueue", "", map[string]any{"QueueName": "orders"}, nil)
		g.callSNS("Action=CreateTopic&Name=events")
		g.callSNS("Action=Subscribe&Protocol=sqs&TopicArn=" + topicARN + "&Endpoint=" + queueARN)
		published := g.callSNS("Action=Publish&Message=hello&TopicArn=" + topicARN)

		received := g.drain("orders")
		if len(received) != 1 {
			t.Fatalf("received %v, want one notification", received)
		}
		synctest.Wait()

		for path, value := range want {
			if got := fieldAt(t, g.process, path); got != fmt.Sprint(value) {
				t.Errorf("%s is %s, want %v", path, got, value)
			}
		}

		if journal := fieldAt(t, g.process, queue+".client.journalTopic"); !strings.HasPrefix(journal, "/shop/state/") {
			t.Errorf("the queue's journal is %s, want it in /shop/state", journal)
		}

		// Publish and the fan-out each compute the message ID, which depends on the database.
		var notification struct{ MessageID string }
		testcheck.Must(t, json.Unmarshal([]byte(received[0].Body), &notification))
		if !strings.Contains(published, "<MessageId>"+notification.MessageID+"</MessageId>") {
			t.Errorf("the notification has the ID %q, but Publish responded with %s", notification.MessageID, published)
		}
	})
}
