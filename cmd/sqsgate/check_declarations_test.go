package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/declare"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

func TestCheckWarnsOfADeniedSubscription(t *testing.T) {
	const settings = `
queues: [{name: billing}, {name: dead}]
topics:
  - name: orders
    subscriptions:
      - {queue: billing, attributes: {RedrivePolicy: {deadLetterTargetArn: "arn:aws:sqs:us-east-1:000000000000:dead"}}}
`
	status, output := checkFile(t, settings, "--offline", "--auth-policies=enforce")
	for _, want := range []string{"delivers nothing", "cannot use its dead-letter queue"} {
		if status != exitOK || !strings.Contains(output, "warning: the subscription of queue billing to SNS topic orders "+want) {
			t.Errorf("status %d, want %q in:\n%s", status, want, output)
		}
	}
}

func TestCheckWarnsOfAConflictAndChangesNothing(t *testing.T) {
	cluster, _ := startCluster(t, topicd.Options{})
	p := startProcess(t, "--ydb", cluster)
	stored := declare.Queue{Name: "jobs", Attributes: map[string]string{"YdbMinActivePartitions": "4"}}
	testcheck.Must(t, p.server.Declarer().Declare(t.Context(), []declare.Queue{stored}))

	path := filepath.Join(t.TempDir(), "sqsgate.yaml")
	testcheck.Must(t, os.WriteFile(path, []byte("queues: [{name: jobs, attributes: {YdbMaxActivePartitions: 2, DelaySeconds: 1}}]"), 0o600))
	status, output := runOn(t, cluster, "check", "--config", path)
	const want = "queue jobs conflicts with the stored state, so serve will not apply YdbMaxActivePartitions: 2 is below the stored YdbMinActivePartitions of 4"
	if status != exitOK || !strings.Contains(output, want) {
		t.Errorf("status %d:\n%s", status, output)
	}

	testcheck.Must(t, p.catalog.SNS().CatchUp(t.Context()))
	if q, _ := p.catalog.Cached("jobs"); len(q.Attributes) != 1 {
		t.Errorf("the attributes have changed to %v", q.Attributes)
	}
}

func TestCheckRejectsASubscriptionOfAConsumer(t *testing.T) {
	cluster, _ := startCluster(t, topicd.Options{})
	p := startProcess(t, "--ydb", cluster)
	testcheck.Must(t, p.server.Declarer().Declare(t.Context(), []declare.Queue{{Name: "orders"}}))
	_, err := p.conn.Topics().AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: "/local/orders", AddConsumers: []*Ydb_Topic.Consumer{{Name: "shop"}},
	})
	testcheck.Must(t, err)

	path := filepath.Join(t.TempDir(), "sqsgate.yaml")
	testcheck.Must(t, os.WriteFile(path, []byte("topics: [{name: news, subscriptions: [{queue: orders@shop}]}]"), 0o600))
	status, output := runOn(t, cluster, "check", "--config", path)
	if status != exitUsage || !strings.Contains(output, "declare it under queues") {
		t.Errorf("status %d:\n%s", status, output)
	}
}
