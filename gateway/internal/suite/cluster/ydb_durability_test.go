package cluster_test

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestNoChangeOfMessagesSucceedsWithoutItsWrite(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"q", "q.fifo"} {
		teststack.Run(t, teststack.Options{Gateway: teststack.ShortTimeout, Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
			s.CreateQueue(name, teststack.Sharded(name, 2, "VisibilityTimeout", "600"))
			s.CreateSNSTopic(name, nil)
			s.SendToShard(name, 0, 2, "in flight")
			handle := s.Receive(name, nil)[0]["ReceiptHandle"]
			s.SendToShard(name, 1, 2, "visible")
			defer s.Control.Intercept(teststack.FailCalls("StreamWrite", ""))()

			entry := object{"QueueUrl": name, "Id": "a", "MessageBody": "m", "MessageGroupId": "g", "ReceiptHandle": handle, "VisibilityTimeout": 5}
			for _, action := range []string{"DeleteMessage", "ChangeMessageVisibility", "SendMessage"} {
				s.WantError(action, entry, 503, "")
				s.WantError(action+"Batch", object{"QueueUrl": name, "Entries": []object{entry}}, 503, "")
			}
			s.WantError("PurgeQueue", entry, 503, "")

			for action, prefix := range map[string]string{"Publish": "", "PublishBatch": "PublishBatchRequestEntries.member.1."} {
				params := []string{"TopicArn", teststack.TopicARNPrefix + name, prefix + "Id", "a", prefix + "Message", "m"}
				if name == "q.fifo" {
					params = append(params, prefix+"MessageGroupId", "g", prefix+"MessageDeduplicationId", action)
				}
				s.WantSNS(s.SNSRequest(action, params...), "503")
			}
		})
	}
}

// DeleteQueue and DeleteTopic are left out, because they drop their data directly while the catalog accepts no records.
func TestNoChangeOfSettingsSucceedsWithoutItsWrite(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "off", teststack.WithoutKeys, teststack.ShortTimeout), func(_ *testing.T, s *teststack.Stack) {
		jobs, dead := s.CreateWithDeadLetters("", 1)
		onQueue := object{
			"QueueUrl": jobs, "QueueName": "new", "SourceArn": teststack.QueueARNPrefix + dead, "Attributes": object{"DelaySeconds": "1"},
			"Tags": object{"new": "v"}, "TagKeys": []string{"old"}, "Label": "l", "AWSAccountIds": []string{"111111111111"}, "Actions": []string{"*"},
		}
		_, busy := s.CreateWithDeadLetters("-2", 1)
		onQueue["TaskHandle"] = s.StartMove(busy, "", 0)
		s.Call("TagQueue", object{"QueueUrl": jobs, "Tags": object{"old": "v"}})
		subscription := teststack.TopicARNPrefix + "t:" + s.SubscribeRaw(s.CreateSNSTopic("t", nil), jobs).ID
		s.CallSNS("TagResource", "ResourceArn", teststack.TopicARNPrefix+"t", "Tags.member.1.Key", "old", "Tags.member.1.Value", "v")
		defer s.Control.Intercept(teststack.FailCalls("StreamWrite", teststack.CatalogTopic))()

		for _, action := range []string{
			"SetQueueAttributes", "TagQueue", "UntagQueue", "AddPermission", "StartMessageMoveTask", "CancelMessageMoveTask", "CreateQueue",
		} {
			s.WantError(action, onQueue, 503, "")
		}

		onTopic := append(teststack.SubscribeParams("t", dead), "Name", "new", "ResourceArn", teststack.TopicARNPrefix+"t", "SubscriptionArn", subscription)
		for _, request := range []string{
			"SetTopicAttributes AttributeName DisplayName AttributeValue new",
			"SetSubscriptionAttributes AttributeName RawMessageDelivery AttributeValue false",
			"TagResource Tags.member.1.Key new Tags.member.1.Value v",
			"UntagResource TagKeys.member.1 old",
			"AddPermission Label l AWSAccountId.member.1 111111111111 ActionName.member.1 Publish",
			"CreateTopic", "Subscribe", "Unsubscribe",
		} {
			words := strings.Fields(request)
			s.WantSNS(s.SNSRequest(words[0], slices.Concat(onTopic, words[1:])...), "503")
		}
	})
}

// A queue that cannot be described must not pass for an empty one.
func TestWholeQueueOperationsNeedADescription(t *testing.T) {
	t.Parallel()
	for _, shards := range []int{1, 2} {
		teststack.Run(t, teststack.WithPolicies(t, "off", teststack.WithoutKeys, teststack.ShortTimeout), func(t *testing.T, s *teststack.Stack) {
			_, dead := s.CreateWithDeadLetters("", shards, "DelaySeconds", "60")
			s.SendGrouped(dead, "a1")
			ends, toMove, err := s.Server.Mover().EndOffsets(t.Context(), dead)
			if err != nil || toMove != 1 {
				t.Fatalf("%d messages are to be moved, %v; want the delayed one", toMove, err)
			}
			defer s.Control.Intercept(teststack.FailCalls("Describe", "/local/"+dead))()

			s.WantError("GetQueueAttributes", object{"QueueUrl": dead, "AttributeNames": []string{"ApproximateNumberOfMessages"}}, 503, "")
			s.WantError("PurgeQueue", object{"QueueUrl": dead}, 503, "")
			s.WantError("StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + dead}, 503, "")
			for _, source := range []string{dead, "missing"} {
				if counts, err := s.Server.Mover().CountBelow(t.Context(), source, ends); err == nil {
					t.Errorf("a move task has %+v left in %s, want an error", counts, source)
				}
			}
		})
	}
}

func TestSlowPurgeLeavesLaterMessagesInEveryShard(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", teststack.Sharded("q", 2))
		s.SendToShard(q, 1, 2, "before")
		s.WantVisible(q, 1)

		// The first description has the offsets of the purge. The shards then describe the topic themselves.
		var described atomic.Bool
		mend := s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if _, ok := p.Message.(*Ydb_Topic.DescribeConsumerResponse); ok && p.Path == "/local/q" && !described.Swap(true) {
				f.Delay = time.Second
			}
			return f
		})
		var purge sync.WaitGroup
		purge.Go(func() { s.Call("PurgeQueue", object{"QueueUrl": q}) })
		testcheck.Elapse(time.Second / 2)
		s.SendToShard(q, 0, 2, "after")
		s.SendToShard(q, 1, 2, "after")
		purge.Wait()
		mend()

		s.WantDrained("q", "after", "after")
	})
}

func TestOperatorsChangeNeedsItsQueueAndItsWrite(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.SendGrouped(s.CreateQueue("q", nil), "a1")
		positions := s.PreviewPositions("q", admin.MessageQuery{})[0]
		s.Call("DeleteQueue", object{"QueueUrl": "q"})
		s.SendGrouped(s.CreateQueue("q", nil), "a2")

		for _, token := range []string{positions, "invalid"} {
			if w := s.AdminDo(admin.Options{}, http.MethodPost, "q/messages/delete?positions="+token); w.Code != http.StatusBadRequest {
				t.Errorf("with the positions %q: status %d: %s", token, w.Code, w.Body)
			}
		}
		s.WantVisible("q", 1)

		defer s.Control.Intercept(teststack.FailCalls("StreamWrite", ""))()
		if w := s.AdminDo(admin.Options{}, http.MethodPost, "q/messages/delete?all=true"); w.Code != http.StatusServiceUnavailable {
			t.Errorf("without a journal: status %d: %s", w.Code, w.Body)
		}
	})
}

// An empty response would tell the client that its attempt has leased nothing.
func TestReceiveFromShardsFailsWithoutItsWrite(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 2, "VisibilityTimeout", "600"))
		s.SendToShard(q, 1, 2, "m")
		s.WantVisible(q, 1)
		wantFailure := func(params object) {
			t.Helper()
			testcheck.Elapse(5 * time.Second)
			defer s.Control.Intercept(teststack.FailCalls("StreamWrite", s.JournalPath("q.fifo")))()
			s.WantError("ReceiveMessage", params, 503, "")
		}

		attempt := object{"QueueUrl": q, "ReceiveRequestAttemptId": "a"}
		wantFailure(object{"QueueUrl": q})
		wantFailure(attempt)
		testcheck.Elapse(5 * time.Second)
		if got := s.Receive(q, attempt); len(got) != 1 {
			t.Fatalf("received %v", got)
		}
		wantFailure(attempt)
	})
}

func TestRetriedAttemptGetsNoOtherMessagesWhileItsShardFails(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 2, "VisibilityTimeout", "600"))
		attempt := object{"QueueUrl": q, "ReceiveRequestAttemptId": "a"}
		s.SendToShard(q, 1, 2, "first")
		s.Receive(q, attempt)
		s.SendToShard(q, 0, 2, "other")
		testcheck.Elapse(2 * time.Second)

		var failed atomic.Bool
		defer s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if p.Method == "StreamWrite" && !failed.Swap(true) {
				f.Status = Ydb.StatusIds_UNAVAILABLE
			}
			return f
		})()
		s.WantError("ReceiveMessage", attempt, 503, "")
	})
}
