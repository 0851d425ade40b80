package consumer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// absent returns the messages whose transfer has failed and that never reached the target topic. Only these may return
// to the source queue. The check is needed because an earlier write may have succeeded without a response. The map holds
// the failed transfers by target topic, or under "" if the topic is unknown.
func (m *queueSink) absent(ctx context.Context, lost map[string][]move, records map[int64]ydb.Message) ([]move, error) {
	var out []move
	for _, topic := range slices.Sorted(maps.Keys(lost)) {
		list := lost[topic]
		tried := make(map[int64]bool)
		since := int64(-1) // a message cannot have been moved before its write time
		for _, v := range list {
			if v.sequence <= m.begun {
				tried[int64(v.sequence)] = true
				at := records[v.offset].WriteTime
				if since < 0 || at < since {
					since = at
				}
			}
		}
		there := make(map[int64]bool)
		if topic != "" && len(tried) > 0 {
			var err error
			if there, err = m.find(ctx, topic, tried, since); err != nil {
				return nil, fmt.Errorf("looking for moved messages in %s: %w", topic, err)
			}
		}
		for _, v := range list {
			if !there[int64(v.sequence)] {
				out = append(out, v)
			}
		}
	}
	return out, nil
}

// find returns which of the sequence numbers the topic holds. A deleted topic holds none.
func (m *queueSink) find(ctx context.Context, topic string, numbers map[int64]bool, since int64) (map[int64]bool, error) {
	there := make(map[int64]bool)
	d, err := ydb.Describe(ctx, m.client.topics, ydb.DescribeRequest{Path: topic})
	if ydb.Missing(err) {
		return there, nil
	}
	if err != nil {
		return nil, err
	}
	m.writers.suspend()
	if err := m.stopWrites(ctx, topic, d.Partitions, numbers); err != nil {
		return nil, err
	}
	// Fetch the end offsets after fencing, to include the writes that arrived until then.
	d, err = ydb.Describe(ctx, m.client.topics, ydb.DescribeRequest{Path: topic, Stats: true, AtLeast: d.Generation()})
	if err != nil {
		return nil, err
	}
	for _, p := range d.Partitions {
		if p.End == 0 {
			continue
		}
		source := ydb.SourceOf(m.client.topics, topic, p.ID).Within(m.client.readBound)
		err := source.Since(ctx, 0, millis(since), p.End, func(msg *ydb.Message) {
			if numbers[msg.SeqNo] && strings.HasPrefix(msg.ProducerID, m.writers.producer+"/") {
				there[msg.SeqNo] = true
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return there, nil
}

// stopWrites fences earlier write sessions, which may still have these sequence numbers in flight. The server rejects a
// write once its producer has a newer session. The numbers must all be on the same side of firstLaneMove, where the producer
// IDs change.
func (m *queueSink) stopWrites(ctx context.Context, topic string, partitions []ydb.Partition, numbers map[int64]bool) error {
	ctx, cancel := partition.WithTimeout(ctx, moveTimeout*time.Duration(1+len(partitions)))
	defer cancel()
	if slices.Max(slices.Collect(maps.Keys(numbers))) >= firstLaneMove {
		lanes := m.opts.Writers.Lanes(topic, m.writers.producer)
		lanes.FailWhenDiskFull()
		return lanes.Fence(ctx)
	}
	for _, p := range partitions {
		if !p.Active {
			continue
		}
		session, end := context.WithCancel(ctx)
		_, _, err := ydb.OpenWriterWithin(session, moveTimeout, m.client.topics, topic, p.ID, partition.ProducerOf(m.writers.producer, p.ID))
		end()
		if err != nil {
			return err
		}
	}
	return nil
}
