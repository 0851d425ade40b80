package gateway_test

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

	"sqsgate/gateway"
	"sqsgate/gateway/admin"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

// failing returns an interceptor that fails the calls whose method and path have the given prefixes.
func failing(method, path string) func(topicd.Passing) topicd.Fault {
	return func(p topicd.Passing) (f topicd.Fault) {
		if strings.HasPrefix(p.Method, method) && strings.HasPrefix(p.Path, path) {
			f.Status = Ydb.StatusIds_UNAVAILABLE
		}
		return f
	}
}

// impatient shortens the retries of requests that are meant to fail.
func impatient(o *gateway.Options) { o.RequestTimeout = time.Second }

func TestNoChangeOfMessagesSucceedsWithoutItsWrite(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"q", "q.fifo"} {
		inBubble(t, parts{gateway: impatient, log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
			s.create(name, sharded(name, 2, "VisibilityTimeout", "600"))
			s.fanOut(name, nil)
			s.sendTo(name, 0, 2, "in flight")
			handle := s.messages(name, nil)[0]["ReceiptHandle"]
			s.sendTo(name, 1, 2, "visible")
			defer s.control.Intercept(failing("StreamWrite", ""))()

			entry := object{"QueueUrl": name, "Id": "a", "MessageBody": "m", "MessageGroupId": "g", "ReceiptHandle": handle, "VisibilityTimeout": 5}
			for _, action := range []string{"DeleteMessage", "ChangeMessageVisibility", "SendMessage"} {
				s.wantError(action, entry, 503, "")
				s.wantError(action+"Batch", object{"QueueUrl": name, "Entries": []object{entry}}, 503, "")
			}
			s.wantError("PurgeQueue", entry, 503, "")

			for action, prefix := range map[string]string{"Publish": "", "PublishBatch": "PublishBatchRequestEntries.member.1."} {
				params := []string{"TopicArn", topicPrefix + name, prefix + "Id", "a", prefix + "Message", "m"}
				if name == "q.fifo" {
					params = append(params, prefix+"MessageGroupId", "g", prefix+"MessageDeduplicationId", action)
				}
				s.wantOutcome(s.snsRequest(action, params...), "503")
			}
		})
	}
}

// DeleteQueue and DeleteTopic are left out, because they drop their data directly while the catalog accepts no records.
func TestNoChangeOfSettingsSucceedsWithoutItsWrite(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "off", withoutKeys, impatient), func(_ *testing.T, s *stack) {
		jobs, dead := s.createWithDeadLetters("", 1)
		onQueue := object{
			"QueueUrl": jobs, "QueueName": "new", "SourceArn": queuePrefix + dead, "Attributes": object{"DelaySeconds": "1"},
			"Tags": object{"new": "v"}, "TagKeys": []string{"old"}, "Label": "l", "AWSAccountIds": []string{"111111111111"}, "Actions": []string{"*"},
		}
		_, busy := s.createWithDeadLetters("-2", 1)
		onQueue["TaskHandle"] = s.startMove(busy, "", 0)
		s.call("TagQueue", object{"QueueUrl": jobs, "Tags": object{"old": "v"}})
		subscription := topicPrefix + "t:" + s.subscribeRaw(s.fanOut("t", nil), jobs).ID
		s.sns("TagResource", "ResourceArn", topicPrefix+"t", "Tags.member.1.Key", "old", "Tags.member.1.Value", "v")
		defer s.control.Intercept(failing("StreamWrite", catalogLog))()

		for _, action := range []string{
			"SetQueueAttributes", "TagQueue", "UntagQueue", "AddPermission", "StartMessageMoveTask", "CancelMessageMoveTask", "CreateQueue",
		} {
			s.wantError(action, onQueue, 503, "")
		}

		onTopic := append(newSubscription("t", dead), "Name", "new", "ResourceArn", topicPrefix+"t", "SubscriptionArn", subscription)
		for _, request := range []string{
			"SetTopicAttributes AttributeName DisplayName AttributeValue new",
			"SetSubscriptionAttributes AttributeName RawMessageDelivery AttributeValue false",
			"TagResource Tags.member.1.Key new Tags.member.1.Value v",
			"UntagResource TagKeys.member.1 old",
			"AddPermission Label l AWSAccountId.member.1 111111111111 ActionName.member.1 Publish",
			"CreateTopic", "Subscribe", "Unsubscribe",
		} {
			words := strings.Fields(request)
			s.wantOutcome(s.snsRequest(words[0], slices.Concat(onTopic, words[1:])...), "503")
		}
	})
}

// A queue that cannot be described must not pass for an empty one.
func TestWholeQueueOperationsNeedADescription(t *testing.T) {
	t.Parallel()
	for _, shards := range []int{1, 2} {
		inBubble(t, withPolicies(t, "off", withoutKeys, impatient), func(t *testing.T, s *stack) {
			_, dead := s.createWithDeadLetters("", shards, "DelaySeconds", "60")
			s.sendGrouped(dead, "a1")
			ends, toMove, err := s.server.EndOffsets(t.Context(), dead)
			if err != nil || toMove != 1 {
				t.Fatalf("%d messages are to be moved, %v; want the delayed one", toMove, err)
			}
			defer s.control.Intercept(failing("Describe", "/local/"+dead))()

			s.wantError("GetQueueAttributes", object{"QueueUrl": dead, "AttributeNames": []string{visibleCount}}, 503, "")
			s.wantError("PurgeQueue", object{"QueueUrl": dead}, 503, "")
			s.wantError("StartMessageMoveTask", object{"SourceArn": queuePrefix + dead}, 503, "")
			for _, source := range []string{dead, "missing"} {
				if counts, err := s.server.CountBelow(t.Context(), source, ends); err == nil {
					t.Errorf("a move task has %+v left in %s, want an error", counts, source)
				}
			}
		})
	}
}

func TestSlowPurgeLeavesLaterMessagesInEveryShard(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		q := s.create("q", sharded("q", 2))
		s.sendTo(q, 1, 2, "before")
		s.wantVisible(q, 1)

		// The first description has the offsets of the purge. The shards then describe the topic themselves.
		var described atomic.Bool
		mend := s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if _, ok := p.Message.(*Ydb_Topic.DescribeConsumerResponse); ok && p.Path == "/local/q" && !described.Swap(true) {
				f.Delay = time.Second
			}
			return f
		})
		var purge sync.WaitGroup
		purge.Go(func() { s.call("PurgeQueue", object{"QueueUrl": q}) })
		testcheck.Elapse(time.Second / 2)
		s.sendTo(q, 0, 2, "after")
		s.sendTo(q, 1, 2, "after")
		purge.Wait()
		mend()

		s.wantBodies("q", "after", "after")
	})
}

func TestPurgeFailsIfAnyShardKeepsItsMessages(t *testing.T) {
	t.Parallel()
	for broken := range 2 {
		cooldown := func(o *gateway.Options) { o.PurgeCooldown = time.Minute }
		inBubble(t, parts{gateway: cooldown, log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
			q := s.create("q", sharded("q", 2))
			s.corruptShard("q", int64(broken))
			s.sendTo(q, broken, 2, "kept")
			for range 2 { // A failed purge starts no cooldown.
				s.wantError("PurgeQueue", object{"QueueUrl": q}, 503, "")
			}
		})
	}
}

func TestOperatorsChangeNeedsItsQueueAndItsWrite(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.sendGrouped(s.create("q", nil), "a1")
		positions := s.preview("q", admin.MessageQuery{})[0]
		s.call("DeleteQueue", object{"QueueUrl": "q"})
		s.sendGrouped(s.create("q", nil), "a2")

		for _, token := range []string{positions, "invalid"} {
			if w := s.adminCall(admin.Options{}, http.MethodPost, "q/messages/delete?positions="+token); w.Code != http.StatusBadRequest {
				t.Errorf("with the positions %q: status %d: %s", token, w.Code, w.Body)
			}
		}
		s.wantVisible("q", 1)

		defer s.control.Intercept(failing("StreamWrite", ""))()
		if w := s.adminCall(admin.Options{}, http.MethodPost, "q/messages/delete?all=true"); w.Code != http.StatusServiceUnavailable {
			t.Errorf("without a journal: status %d: %s", w.Code, w.Body)
		}
	})
}

// An empty response would tell the client that its attempt has leased nothing.
func TestReceiveFromShardsFailsWithoutItsWrite(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		q := s.create("q.fifo", sharded("q.fifo", 2, "VisibilityTimeout", "600"))
		s.sendTo(q, 1, 2, "m")
		s.wantVisible(q, 1)
		wantFailure := func(params object) {
			t.Helper()
			testcheck.Elapse(5 * time.Second)
			defer s.control.Intercept(failing("StreamWrite", s.journalOf("q.fifo")))()
			s.wantError("ReceiveMessage", params, 503, "")
		}

		attempt := object{"QueueUrl": q, "ReceiveRequestAttemptId": "a"}
		wantFailure(object{"QueueUrl": q})
		wantFailure(attempt)
		testcheck.Elapse(5 * time.Second)
		if got := s.messages(q, attempt); len(got) != 1 {
			t.Fatalf("received %v", got)
		}
		wantFailure(attempt)
	})
}

func TestRetriedAttemptGetsNoOtherMessagesWhileItsShardFails(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		q := s.create("q.fifo", sharded("q.fifo", 2, "VisibilityTimeout", "600"))
		attempt := object{"QueueUrl": q, "ReceiveRequestAttemptId": "a"}
		s.sendTo(q, 1, 2, "first")
		s.messages(q, attempt)
		s.sendTo(q, 0, 2, "other")
		testcheck.Elapse(2 * time.Second)

		var failed atomic.Bool
		defer s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if p.Method == "StreamWrite" && !failed.Swap(true) {
				f.Status = Ydb.StatusIds_UNAVAILABLE
			}
			return f
		})()
		s.wantError("ReceiveMessage", attempt, 503, "")
	})
}
