package cluster_test

import (
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// The message is in the last shard, and the requests come through a gateway that does not own it.
func TestUncountedReturnEndsOnlyItsOwnLease(t *testing.T) {
	t.Parallel()
	for name, shards := range map[string]int{"q": 1, "q.fifo": 1, "sharded": 3, "sharded.fifo": 3} {
		t.Run(name, func(t *testing.T) {
			teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
				q := f.All[0].CreateQueue(name, teststack.Sharded(name, shards, "VisibilityTimeout", "600"))
				owner := f.ShardOwner(name, shards-1, shards)
				at := f.All[0]
				if at == owner {
					at = f.All[1]
				}
				at.SendToShard(q, shards-1, shards, "m")

				receive := func() string {
					t.Helper()
					params := object{"WaitTimeSeconds": 20, "AttributeNames": []string{"ApproximateReceiveCount"}}
					got := at.Receive(q, params)
					if len(got) != 1 || teststack.Nested(got[0], "Attributes")["ApproximateReceiveCount"] != "1" {
						t.Fatalf("received %v, want the message on its first receive", got)
					}
					return teststack.Text(got[0]["ReceiptHandle"])
				}
				undo := func(handle string) {
					t.Helper()
					params := object{"QueueUrl": name, "ReceiptHandle": "uncounted:" + handle, "VisibilityTimeout": 0}
					at.Call("ChangeMessageVisibility", params)
				}
				wantInFlight := func() {
					t.Helper()
					if got := at.Receive(q, object{"WaitTimeSeconds": 1}); len(got) > 0 {
						t.Fatalf("a repeated request has ended the next lease: %v", got)
					}
				}

				first := receive()
				undo(first)
				undo(first)
				second := receive()
				undo(first)
				wantInFlight()

				f.Kill(owner)
				testcheck.Elapse(time.Minute)
				undo(first)
				wantInFlight()

				undo(second)
				third := receive()
				at.Call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": third})
				undo(third)
				at.WantDrained(name)
			})
		})
	}
}
