package mixed_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
)

const (
	// patience bounds every wait. After several reconnections, the SDK pauses for up to 64 s at a time.
	patience = 3 * time.Minute
	// settleTime lets a member process the messages that it has already received.
	settleTime = 5 * time.Second
)

// storedMessage is a message that the topic retains.
type storedMessage struct {
	body              string
	partition, offset int64
	written           time.Time
}

// check waits until the worker has every acknowledged message, and each consumer has processed and committed every
// retained one. No producer may write meanwhile. The ledgers check the order and the redeliveries all the time.
func (l *life) check() {
	l.worker.start()
	for _, c := range l.consumers {
		c.pausedBelow.Store(0)
		if c.members[1] == nil {
			c.join(0)
		}
	}

	retained := l.retained()
	deadline := time.Now().Add(patience)
	for _, c := range l.consumers {
		c.check(retained, deadline)
	}

	for _, p := range l.producers {
		for _, body := range p.acknowledged {
			testcheck.Eventually(l.t, patience, "the SQS worker to get "+body, func() bool { return l.worker.ledger.delivered(body) })
		}
	}
}

func (c *sdkConsumer) check(retained []storedMessage, deadline time.Time) {
	due := slices.DeleteFunc(slices.Clone(retained), func(m storedMessage) bool { return c.maySkip(m, deadline) })

	// Such a consumer needs one restart for each generation of partitions, as SKIPPED.md describes.
	if c.commit == ownOffsets && c.client != defaultReader {
		for range c.life.generations() {
			c.restart()
			testcheck.Sleep(settleTime)
		}
	}
	testcheck.EventuallySucceeds(c.life.t, patience, c.name+" to catch up", func() error {
		err := c.findUnfinished(due)
		testcheck.Sleep(settleTime)
		return err
	})

	for _, m := range due {
		c.ledger.noteCommit(m.body)
	}
}

// maySkip reports whether read_from or max_lag can skip a message that is read by the deadline.
func (c *sdkConsumer) maySkip(m storedMessage, deadline time.Time) bool {
	if c.start == sessionMaxLag {
		return deadline.Sub(m.written) > maxLag
	}
	return c.start != fromOldest && m.written.Before(c.added)
}

// findUnfinished returns an error for the first message that the consumer has not processed or not committed.
func (c *sdkConsumer) findUnfinished(due []storedMessage) error {
	partitions := c.life.describe(c.name)
	for _, m := range due {
		committed := partitions[m.partition].PartitionConsumerStats.CommittedOffset
		if !c.ledger.delivered(m.body) {
			return fmt.Errorf("%s (%d/%d) is not delivered", m.body, m.partition, m.offset)
		}
		if c.commit != ownOffsets && committed <= m.offset {
			return fmt.Errorf("%s (%d/%d) is not committed; the offset is %d", m.body, m.partition, m.offset, committed)
		}
	}
	return nil
}

// describe returns the partitions in the order of their IDs, with a consumer's offsets.
func (l *life) describe(consumer string) []topictypes.DescribeConsumerPartitionInfo {
	ctx, cancel := context.WithTimeout(l.t.Context(), patience)
	defer cancel()
	described, err := l.db.Topic().DescribeTopicConsumer(ctx, l.queue, consumer, topicoptions.IncludeConsumerStats())
	testcheck.Must(l.t, err)
	return described.Partitions
}

func (l *life) activePartitions() (ids []int64) {
	for _, p := range l.describe(api.DefaultConsumer) {
		if p.Active {
			ids = append(ids, p.PartitionID)
		}
	}
	return ids
}

// emptiedParents counts the split partitions whose messages retention has all removed.
func (l *life) emptiedParents() (count int) {
	for _, p := range l.describe(api.DefaultConsumer) {
		offsets := p.PartitionStats.PartitionsOffset
		if !p.Active && offsets.Start > 0 && offsets.Start == offsets.End {
			count++
		}
	}
	return count
}

// generations returns the length of the longest chain of a partition and its ancestors.
func (l *life) generations() int {
	partitions := l.describe(api.DefaultConsumer)
	ancestors := make([]int, len(partitions))
	for id, p := range partitions {
		for _, parent := range p.ParentPartitionIDs {
			ancestors[id] = ancestors[parent] + 1
		}
	}
	return slices.Max(ancestors) + 1
}

// retained reads the whole topic without a consumer.
func (l *life) retained() (messages []storedMessage) {
	selectors := topicoptions.ReadTopic(l.queue)
	var count int64
	for _, p := range l.describe(api.DefaultConsumer) {
		offsets := p.PartitionStats.PartitionsOffset
		l.events.Notef("partition %d has the parents %v and the offsets %v", p.PartitionID, p.ParentPartitionIDs, offsets)
		selectors[0].Partitions = append(selectors[0].Partitions, p.PartitionID)
		count += offsets.End - offsets.Start
	}

	reader, err := l.db.Topic().StartReader("", selectors, topicoptions.WithReaderWithoutConsumer(false))
	testcheck.Must(l.t, err)
	defer closeClient(reader)

	ctx, cancel := context.WithTimeout(l.t.Context(), patience)
	defer cancel()
	for range count {
		m, err := reader.ReadMessage(ctx)
		testcheck.Must(l.t, err)
		body, err := io.ReadAll(m)
		testcheck.Must(l.t, err)
		messages = append(messages, storedMessage{string(body), m.PartitionID(), m.Offset, m.WrittenAt})
	}
	return messages
}
