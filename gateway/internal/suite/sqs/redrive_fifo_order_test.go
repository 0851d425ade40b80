package sqs_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/teststack"
)

// The group waits for its dead letter, and so does the poll, whichever gateway and shard serve it.
func TestShortPollThatDeadLettersReturnsTheNextMessage(t *testing.T) {
	t.Parallel()
	for _, shards := range []int{1, 2} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := teststack.NewFleet(t, teststack.FleetOptions{Latency: 20 * time.Millisecond}, "a", "b")
				s := f.All[0]
				s.CreateQueue("dead.fifo", teststack.Sharded("dead.fifo", 1))
				q := s.CreateQueue("jobs.fifo", teststack.Sharded("jobs.fifo", shards, "RedrivePolicy", teststack.RedrivePolicy("dead.fifo", 1)))
				const count = 5
				for i := range count {
					s.SendToShard(q, shards-1, shards, fmt.Sprint(i))
				}

				for i := range count {
					got := f.All[i%2].Receive(q, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 0, "WaitTimeSeconds": 0})
					if len(got) != 1 || got[0]["Body"] != fmt.Sprint(i) {
						t.Fatalf("received %v, want message %d", got, i)
					}
				}
			})
		})
	}
}
