package cluster_test

import (
	"strconv"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// The message is in the last shard, and the requests come through a gateway that does not own it.
func TestPauseOutlastsAFailoverAndSpendsNoAttempt(t *testing.T) {
	t.Parallel()
	for name, shards := range map[string]int{"q": 1, "q.fifo": 1, "sharded": 3, "sharded.fifo": 3} {
		t.Run(name, func(t *testing.T) {
			teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
				q := f.All[0].CreateQueue(name, teststack.Sharded(name, shards, "VisibilityTimeout", "3600"))
				owner := f.ShardOwner(name, shards-1, shards)
				at := f.All[0]
				if at == owner {
					at = f.All[1]
				}
				at.SendToShard(q, shards-1, shards, "m")

				var paused time.Time
				receive := func(after time.Duration, pauseCount any) (handle string) {
					t.Helper()
					var got []object
					for i := 0; i < 10 && len(got) == 0; i++ {
						got = at.Receive(q, object{"WaitTimeSeconds": 20, "AttributeNames": []string{"All"}})
					}
					if len(got) != 1 {
						t.Fatalf("received %v, want the message", got)
					}
					attributes := teststack.Nested(got[0], "Attributes")
					isFirstReceive := attributes["ApproximateReceiveCount"] == "1"
					if !isFirstReceive || attributes["ApproximatePauseCount"] != pauseCount {
						t.Fatalf("the attributes are %v, want 1 receive and the pause count %v", attributes, pauseCount)
					}
					if took := time.Since(paused); after > 0 && (took < after || took > after+time.Second) {
						t.Fatalf("the pause has lasted %v, want %v", took, after)
					}
					return teststack.Text(got[0]["ReceiptHandle"])
				}
				pause := func(handle string) {
					t.Helper()
					entry := object{"Id": "a", "ReceiptHandle": "uncounted:" + handle, "VisibilityTimeout": 120}
					got := at.Call("ChangeMessageVisibilityBatch", object{"QueueUrl": q, "Entries": []object{entry}})
					if successful, _ := got["Successful"].([]any); len(successful) != 1 {
						t.Fatalf("the pause has failed: %v", got)
					}
				}

				handle := receive(0, nil)
				for i := range 12 {
					paused = time.Now()
					pause(handle)
					pause(handle)
					earlier := handle
					handle = receive(min(100*time.Millisecond<<i, 2*time.Minute), strconv.Itoa(i+1))
					pause(earlier)
				}

				paused = time.Now()
				pause(handle)
				f.Kill(owner)
				testcheck.Elapse(time.Minute)
				pause(handle)
				handle = receive(2*time.Minute, "1")

				at.Call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": handle})
				at.WantDrained(name)
			})
		})
	}
}
