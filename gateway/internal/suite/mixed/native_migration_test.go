package mixed_test

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// The end-to-end test TestManualMovesFromTheEmbeddedServer runs the steps that precede the addition of the consumers.
func TestMigratedReaderCommitsAfterSplits(t *testing.T) {
	t.Parallel()
	for _, profile := range []topicd.Profile{topicd.Profile244, topicd.Profile251, topicd.ProfileNewest, topicd.ProfileMain} {
		t.Run(string(profile), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := testserver.Start(t, topicd.Options{Profile: profile})
				s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
				db := openSDK(t, server)
				defer closeSDK(t, db)

				// The migrated backlog splits the topic twice. The last two partitions stay empty.
				queue := s.CreateQueue("events", nil)
				for partition := range int64(2) {
					sendToOwnGroups(s, queue, "a", "b", "c", "d")
					testcheck.Must(t, server.Control.Split("events", partition))
					testcheck.Elapse(time.Minute)
				}

				addConsumerWithSDK(t, db, "events", topictypes.Consumer{Name: "analytics", ReadFrom: time.Now()})
				var described admin.Queue // as `sqsgate queues events` prints it
				s.AdminCall(http.MethodGet, "events", &described)
				for _, p := range described.Partitions {
					if p.Active {
						testcheck.Must(t, db.Topic().CommitOffset(t.Context(), "events", p.ID, "analytics", p.EndOffset))
					}
				}

				want := []string{"e", "f", "g", "h"}
				sendToOwnGroups(s, queue, want...)
				if got := readAndCommit(t, db, "events", "analytics"); !slices.Equal(got, want) {
					t.Errorf("the reader got %v, want %v", got, want)
				}
				if got := readAndCommit(t, db, "events", "analytics"); len(got) > 0 {
					t.Errorf("after a restart, the reader got %v again", got)
				}
			})
		})
	}
}

func TestMigrationFromNativeSQSKeepsDeadLetters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		var clock testfault.Clock
		clock.Set(-10 * day)
		server := testserver.Start(t, topicd.Options{Clock: &clock})
		db := openSDK(t, server)
		defer closeSDK(t, db)

		// topicd has no shared consumers, so an ordinary one stands in for that of YDB's own SQS.
		topics := []string{"jobs", "dead"}
		for _, topic := range topics {
			testcheck.Must(t, db.Topic().Create(t.Context(), topic,
				topicoptions.CreateWithRetentionPeriod(14*day),
				topicoptions.CreateWithSupportedCodecs(topictypes.CodecRaw),
				topicoptions.CreateWithConsumer(topictypes.Consumer{Name: "native"})))
		}
		writeWithSDK(t, db, "dead", topictypes.CodecRaw, "deleted dead letter", "old dead letter")
		testcheck.Must(t, db.Topic().CommitOffset(t.Context(), "dead", 0, "native", 1))
		clock.Set(0)
		writeWithSDK(t, db, "jobs", topictypes.CodecRaw, "finished job")
		s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
		jobs, dead := s.QueueURL("jobs"), s.QueueURL("dead")

		// These are the manual's steps, in its order.
		testcheck.Elapse(5 * time.Second)
		addConsumerWithSDK(t, db, "jobs", topictypes.Consumer{Name: teststack.DefaultConsumer, ReadFrom: time.Now()})
		addConsumerWithSDK(t, db, "dead", topictypes.Consumer{Name: teststack.DefaultConsumer})
		testcheck.Elapse(time.Minute) // The gateway discovers the queues while the operator types.
		s.Call("SetQueueAttributes", object{"QueueUrl": dead, "Attributes": object{"MessageRetentionPeriod": "1209600"}})
		for _, topic := range topics {
			testcheck.Must(t, db.Topic().Alter(t.Context(), topic, topicoptions.AlterWithSupportedCodecs()))
		}
		const policy = `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead","maxReceiveCount":1}`
		s.Call("SetQueueAttributes", object{"QueueUrl": jobs, "Attributes": object{"RedrivePolicy": policy}})
		for _, topic := range topics {
			testcheck.Must(t, db.Topic().Alter(t.Context(), topic, topicoptions.AlterWithDropConsumers("native")))
		}

		writeWithSDK(t, db, "jobs", topictypes.CodecGzip, "poison")
		received := s.Receive(jobs, object{"VisibilityTimeout": 0})
		if len(received) != 1 {
			t.Fatalf("received %v, want only the new message", received)
		}
		if again := s.Receive(jobs, nil); len(again) > 0 {
			t.Errorf("received %v beyond maxReceiveCount", again)
		}

		got := s.Drain(dead)
		want := []string{teststack.Text(received[0]["Body"]), "deleted dead letter", "old dead letter"}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("the dead letters are %q, want %q", got, want)
		}
	})
}

// sendToOwnGroups sends each body to the message group of that name.
func sendToOwnGroups(s *teststack.Stack, queueURL string, bodies ...string) {
	s.T.Helper()
	for _, body := range bodies {
		s.Call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": body, "MessageGroupId": body})
	}
}
