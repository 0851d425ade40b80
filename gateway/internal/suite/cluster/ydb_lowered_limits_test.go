package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// Another application lowers the limits of topics, including the gateway's own, while it serves.
// Requests that exceed them wait or are rejected, the log names the topic, and everything
// recovers when the limits are restored.
func TestLoweredLimits(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	lowered := map[string]struct{ down, up *Ydb_Topic.AlterTopicRequest }{
		"codecs": {
			&Ydb_Topic.AlterTopicRequest{SetSupportedCodecs: &Ydb_Topic.SupportedCodecs{Codecs: []int32{codec.Gzip}}},
			&Ydb_Topic.AlterTopicRequest{SetSupportedCodecs: &Ydb_Topic.SupportedCodecs{}},
		},
		"write speed": {
			&Ydb_Topic.AlterTopicRequest{SetPartitionWriteSpeedBytesPerSecond: new(int64(1)), SetPartitionWriteBurstBytes: new(int64(1))},
			&Ydb_Topic.AlterTopicRequest{SetPartitionWriteSpeedBytesPerSecond: new(int64(1 << 20)), SetPartitionWriteBurstBytes: new(int64(1 << 20))},
		},
		"retention": {
			&Ydb_Topic.AlterTopicRequest{SetRetentionPeriod: durationpb.New(time.Second)},
			&Ydb_Topic.AlterTopicRequest{SetRetentionPeriod: durationpb.New(time.Hour)},
		},
		"partitions": {
			&Ydb_Topic.AlterTopicRequest{AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMaxActivePartitions: new(int64(1))}},
			&Ydb_Topic.AlterTopicRequest{AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMaxActivePartitions: new(int64(10))}},
		},
	}
	for name, change := range lowered {
		for _, of := range []string{"queue", "journal", "catalogue"} {
			t.Run(fmt.Sprint(name, " of the ", of), func(t *testing.T) {
				t.Parallel()
				log := new(testcheck.Log)
				teststack.Run(t, teststack.Options{Log: log, Server: func(o *topicd.Options) { o.EnforceQuota, o.BlobBytes = true, 1 }}, func(t *testing.T, s *teststack.Stack) {
					u := s.CreateQueue("orders", object{"VisibilityTimeout": "0"})
					s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "deleted"})
					s.Call("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": s.Receive(u, nil)[0]["ReceiptHandle"]})
					s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "kept"})
					s.Receive(u, nil)
					topic := map[string]string{"queue": "/local/orders", "journal": s.JournalPath("orders"), "catalogue": "/local/sqsgate/catalog"}[of]
					down, up := proto.CloneOf(change.down), proto.CloneOf(change.up)
					down.Path, up.Path = topic, topic
					resp, err := s.Conn.Topics().AlterTopic(t.Context(), down)
					if err := ydb.Operation(resp.GetOperation(), err, nil); ydb.Is(err, Ydb.StatusIds_BAD_REQUEST) {
						t.Logf("the server does not take it: %v", err)
						return
					} else {
						testcheck.Must(t, err)
					}
					sent, troubled := 1, false
					for n := range 5 {
						if s.Succeeds("SendMessage", object{"QueueUrl": u, "MessageBody": fmt.Sprint(n)}, 503, 400) {
							sent++
						} else {
							troubled = true
						}
						troubled = !s.Succeeds("ReceiveMessage", object{"QueueUrl": u}, 503) || troubled
						troubled = !s.Succeeds("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"DelaySeconds": "0"}}, 503) || troubled
						testcheck.Elapse(20 * time.Second)
					}
					lines := log.Lines(topic)
					if troubled && of != "queue" && len(lines) == 0 {
						t.Errorf("no line names %s", topic)
					}
					if len(log.Lines()) > 6 {
						t.Errorf("%d lines:\n%s", len(log.Lines()), strings.Join(log.Lines(), "\n"))
					}
					s.AlterYDBTopic(up)
					testcheck.Elapse(20 * time.Minute) // writes delayed by the write speed complete
					var got []string
					for _, m := range s.Receive(u, object{"MaxNumberOfMessages": 10, "AttributeNames": []string{"All"}}) {
						got = append(got, teststack.Text(m["Body"]))
						if m["Body"] == "kept" && teststack.Nested(m, "Attributes")["ApproximateReceiveCount"] == "1" {
							t.Error("receives were forgotten")
						}
					}
					t.Logf("troubled %v, sent %d, lines:\n%s", troubled, sent, strings.Join(log.Lines(), "\n"))
					if len(got) < sent || got[0] != "kept" {
						t.Errorf("%d messages sent, received %q", sent, got)
					}
					if a := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": u, "AttributeNames": []string{"All"}}), "Attributes"); a["VisibilityTimeout"] != "0" {
						t.Errorf("attributes %v", a)
					}
					s.CreateQueue("next", nil)
				})
			})
		}
	}
}
