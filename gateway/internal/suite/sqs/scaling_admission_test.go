package sqs_test

import (
	"bytes"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// dropWritesOf makes the topic server ignore the write requests whose first message has the body.
func dropWritesOf(s *teststack.Stack, body string) (undo func()) {
	return s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		messages := request.GetWriteRequest().GetMessages()
		return topicd.Fault{Drop: len(messages) > 0 && bytes.Equal(messages[0].GetData(), []byte(body))}
	})
}

// The partition has one token, and ten more are due within the wait. The penalty of a busy group leaves it eight of those.
func TestSingleSendsOfABusyGroupLeaveRoom(t *testing.T) {
	t.Parallel()
	limits := teststack.Options{
		Pool: func(o *partition.Options) {
			o.FIFORate = 10
			o.FIFOBurst = 1
			o.ThrottleWait = time.Second
		},
	}
	teststack.Run(t, limits, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		s.CreateSNSTopic("events.fifo", teststack.Attributes{"FifoTopic": "true"})

		for action, send := range map[string]func(id string) bool{
			"SendMessage": func(id string) bool {
				message := object{"QueueUrl": q, "MessageBody": "m", "MessageGroupId": "g", "MessageDeduplicationId": id}
				got, err := s.Do(t.Context(), s.Request("SendMessage", message))
				return err == nil && got.Status == http.StatusOK
			},
			"Publish": func(id string) bool {
				request := s.SNSRequest("Publish", "TopicArn", teststack.TopicARNPrefix+"events.fifo", "Message", "m", "MessageGroupId", "g", "MessageDeduplicationId", id)
				return s.DoSNS(request).Text("MessageId") != ""
			},
		} {
			send("first")
			testcheck.Elapse(time.Second)

			var confirmed atomic.Int64
			var senders sync.WaitGroup
			for i := range 12 {
				senders.Go(func() {
					if send(fmt.Sprint(i)) {
						confirmed.Add(1)
					}
				})
				synctest.Wait()
			}
			senders.Wait()

			if got := confirmed.Load(); got != 9 {
				t.Errorf("%s: %d calls succeeded, want 9", action, got)
			}
		}
	})
}

// Each partition stores the batch's first entry. Before the resend, another request fills partition 0 for good.
func TestRestOfAStandardBatchIsAdmittedPartitionByPartition(t *testing.T) {
	t.Parallel()
	teststack.Run(t, oneAtATime(0), func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", object{"YdbMinActivePartitions": "2"})
		entries := standardEntries(4)
		for i, entry := range entries {
			entry["MessageGroupId"] = teststack.GroupInShard(i%2, 2)
		}
		undo := dropWritesOf(s, "stuck")

		var other sync.WaitGroup
		other.Go(func() {
			testcheck.Sleep(25 * time.Millisecond)
			s.TryBatch(t.Context(), q, []object{{"Id": "0", "MessageBody": "stuck", "MessageGroupId": teststack.GroupInShard(0, 2)}})
		})
		teststack.WantBatch(t, s.TryBatch(t.Context(), q, entries), "3 [{2 RequestThrottled false}]")

		undo()
		other.Wait()
	})
}
