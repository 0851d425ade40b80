package cluster_test

import (
	"testing"
	"testing/synctest"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// The owner cannot read the messages, so only the sender's record of its writes can count them.
func TestPollingCountsAForwardedBatchInEveryPartition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLateLink(t)
		for _, name := range []string{"two", "two.fifo"} {
			q := l.sender.CreateQueue(name, teststack.Sharded(name, 1, "YdbMinActivePartitions", "2"))
			l.sender.SendToShard(q, 0, 2, "first")
			testcheck.Elapse(teststack.CountsLag)
			l.sender.Receive(q, object{"VisibilityTimeout": 0})
			l.sender.WantVisible(q, 1)

			l.control.Silence("StreamRead", "/local/"+name)
			l.sender.Call("SendMessageBatch", object{"QueueUrl": q, "Entries": []object{
				{"Id": "a", "MessageBody": "a", "MessageGroupId": teststack.GroupInShard(0, 2)},
				{"Id": "b", "MessageBody": "b", "MessageGroupId": teststack.GroupInShard(1, 2)},
			}})
			l.sender.WantVisible(q, 3)
		}
	})
}
