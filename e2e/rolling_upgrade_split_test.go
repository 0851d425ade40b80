//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
)

// splitQueueGroups is the number of groups in a splitQueue. A partition splits only if its groups use several producers.
const splitQueueGroups = 12

// splittable lets a low rate split a queue after splitEarly.
var splittable = attributes{"YdbPartitionWriteSpeedBytes": "32768", "YdbMaxActivePartitions": "96"}

// splitQueue is a FIFO queue whose partitions split while the first message of every group is in flight.
type splitQueue struct {
	*Queue
	t      *testing.T
	db     *ydb.Driver
	topic  string
	held   []types.Message // the first message of each group
	rounds int             // messages sent to each group after the first
	// The MessageIds of recent sends and of those that the last purge removed, by deduplication ID.
	sent, purged map[string]string
}

func newSplitQueue(t *testing.T, db *ydb.Driver, a *Actions, name string, extra ...attributes) *splitQueue {
	t.Helper()
	settings := append(extra, splittable, attributes{"VisibilityTimeout": "600"})
	q := &splitQueue{Queue: a.Create(t, name, settings...), t: t, db: db, topic: name, sent: map[string]string{}}
	q.sendToGroups("held")
	q.held = q.ReceiveAll(splitQueueGroups)
	splitEarly(t, db, name)
	return q
}

// splitAll loads the queues until all their first partitions have split, and then sends to the children.
func splitAll(t *testing.T, queues []*splitQueue) {
	t.Helper()
	sendRounds := func() {
		for _, q := range queues {
			q.sendToGroups(strconv.Itoa(q.rounds))
			q.rounds++
		}
	}
	testcheck.Eventually(t, time.Minute, "the splits", func() bool {
		sendRounds()
		pass(t, 200*time.Millisecond) // a low rate keeps the backlog small
		return !slices.ContainsFunc(queues, (*splitQueue).hasActiveRoot)
	})
	sendRounds()
}

// sendToGroups sends a message to each group. Its deduplication ID is GROUP/LABEL.
func (q *splitQueue) sendToGroups(label string) {
	q.t.Helper()
	for n := range splitQueueGroups {
		id := fmt.Sprint(n, "/", label)
		q.sent[id] = q.sendID(id)
	}
}

func (q *splitQueue) hasActiveRoot() bool {
	q.t.Helper()
	described := succeed(q.db.Topic().Describe(q.t.Context(), q.topic))(q.t)
	return slices.ContainsFunc(described.Partitions, func(p topictypes.PartitionInfo) bool {
		return p.Active && len(p.ParentPartitionIDs) == 0
	})
}

// wantBlocked checks that the first messages are still in flight, and that they block all others.
func (q *splitQueue) wantBlocked() {
	q.t.Helper()
	want := [3]string{strconv.Itoa(q.rounds * splitQueueGroups), strconv.Itoa(splitQueueGroups), "0"}
	testcheck.Eventually(q.t, time.Minute, fmt.Sprintf("the counts %v in %s", want, q.topic), func() bool { return q.Counts() == want })
	q.WantNone(1)
}

// drain deletes the first messages, and checks that each group then delivers the others once and in order.
func (q *splitQueue) drain() {
	q.t.Helper()
	q.Delete(q.held...)
	wantPublished(q.t, q.Queue, slices.Repeat([]int{q.rounds}, splitQueueGroups), 1)
	q.WantNone(0)
}

// isCommitted reports whether every partition is committed to its end.
func (q *splitQueue) isCommitted() bool {
	q.t.Helper()
	topics := q.db.Topic()
	consumer := succeed(topics.Describe(q.t.Context(), q.topic))(q.t).Consumers[0].Name
	described := succeed(topics.DescribeTopicConsumer(q.t.Context(), q.topic, consumer, topicoptions.IncludeConsumerStats()))(q.t)
	for _, p := range described.Partitions {
		if p.PartitionConsumerStats.CommittedOffset != p.PartitionStats.PartitionsOffset.End {
			return false
		}
	}
	return true
}
