package scaling_test

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
	"sqsgate/partition"
)

// The partition has one token, and ten more are due within the wait. The penalty of a busy group leaves it eight of those.
func TestSingleSendsOfABusyGroupLeaveRoom(t *testing.T) {
	t.Parallel()
	for byEntry, want := range map[bool]int64{false: 9, true: 11} {
		limits := teststack.Parts{
			Gateway: func(o *gateway.Options) { o.SendResultsByEntry = byEntry },
			Pool: func(o *partition.Options) {
				o.FIFORate = 10
				o.FIFOBurst = 1
				o.ThrottleWait = time.Second
			},
		}
		teststack.InBubble(t, limits, func(t *testing.T, s *teststack.Stack) {
			q := s.Create("q.fifo", object{"FifoQueue": "true"})
			s.FanOut("events.fifo", teststack.Settings{"FifoTopic": "true"})

			for action, send := range map[string]func(id string) bool{
				"SendMessage": func(id string) bool {
					message := object{"QueueUrl": q, "MessageBody": "m", "MessageGroupId": "g", "MessageDeduplicationId": id}
					got, err := s.Send(t.Context(), s.Request("SendMessage", message))
					return err == nil && got.Status == http.StatusOK
				},
				"Publish": func(id string) bool {
					request := s.SNSRequest("Publish", "TopicArn", teststack.TopicPrefix+"events.fifo", "Message", "m", "MessageGroupId", "g", "MessageDeduplicationId", id)
					return s.ServeXML(request).Text("MessageId") != ""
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

				if got := confirmed.Load(); got != want {
					t.Errorf("%s with SendResultsByEntry=%t: %d calls succeeded, want %d", action, byEntry, got, want)
				}
			}
		})
	}
}

// Each partition stores the batch's first entry. Before the resend, another request fills partition 0 for good.
func TestRestOfAStandardBatchIsAdmittedPartitionByPartition(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.OneAtATime(0), func(t *testing.T, s *teststack.Stack) {
		q := s.Create("q", object{"YdbMinActivePartitions": "2"})
		entries := teststack.StandardEntries(4)
		for i, entry := range entries {
			entry["MessageGroupId"] = teststack.GroupIn(i%2, 2)
		}
		undo := s.DropWritesOf("stuck")

		var other sync.WaitGroup
		other.Go(func() {
			testcheck.Sleep(25 * time.Millisecond)
			s.TryBatch(t.Context(), q, []object{{"Id": "0", "MessageBody": "stuck", "MessageGroupId": teststack.GroupIn(0, 2)}})
		})
		teststack.WantReply(t, s.TryBatch(t.Context(), q, entries), "3 [{2 RequestThrottled false}]")

		undo()
		other.Wait()
	})
}
