package broker

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/internal/shard"
)

// A move task moves only the messages that existed when it started. So it stores "ends": the end offsets that the
// source's partitions had then. Their text form is a stored format; see the catalog's FORMAT.md.
const (
	endsPrefix = "ends"
	endFormat  = "%d:%d:%d" // shard, partition, end
)

// Ends returns the current end offsets of a queue's partitions as text, and counts the messages below
// them as CountBelow does.
func (b *Broker) Ends(ctx context.Context, q *Queue) (ends string, counts consumer.Counts, err error) {
	ctx, cancel := context.WithTimeout(ctx, moveRoundTimeout)
	defer cancel()

	// The result is not needed. The call waits for SNS messages and dead letters that are still on their way to the queue.
	if _, err := b.Counts(ctx, q); err != nil {
		return "", consumer.Counts{}, err
	}

	err = b.withOffsets(ctx, q, func(described []forward.Offsets) (err error) {
		ends = formatEnds(described)
		counts, err = b.countBelow(ctx, q, operation{kind: opCounts, offsets: described, belowEnds: true, allPartitions: true})
		return err
	})
	return ends, counts, err
}

// MoveBelow moves up to maxMessages visible messages below the end offsets that Ends has returned. If the destination is
// empty, each message returns to the queue that it was dead-lettered from. It does not wait for messages that cannot be
// moved yet.
func (b *Broker) MoveBelow(ctx context.Context, source, destination, ends string, maxMessages int) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, moveRoundTimeout)
	defer cancel()
	q, offsets, err := b.lookupBounded(ctx, source, ends)
	if err != nil {
		return 0, err
	}

	o := b.moveShards(ctx, q, &operation{kind: opMove, target: b.targetOf(destination), maxMessages: maxMessages, offsets: offsets})
	if o.err != nil {
		return o.moved, fmt.Errorf("moving messages of %s: %w", source, o.err)
	}
	return o.moved, nil
}

// CountBelow counts the messages below the end offsets that Ends has returned, as consumer.Queue.CountBelow does.
func (b *Broker) CountBelow(ctx context.Context, source, ends string) (consumer.Counts, error) {
	ctx, cancel := context.WithTimeout(ctx, moveRoundTimeout)
	defer cancel()
	q, offsets, err := b.lookupBounded(ctx, source, ends)
	if err != nil {
		return consumer.Counts{}, err
	}
	return b.countBelow(ctx, q, operation{kind: opCounts, offsets: offsets, belowEnds: true})
}

// countBelow counts the messages below the end offsets in op.offsets, across all shards.
func (b *Broker) countBelow(ctx context.Context, q *Queue, op operation) (consumer.Counts, error) {
	shards := q.eachShard(func(s *Queue) outcome {
		own := op
		own.offsets = offsetsOf(s, op.offsets)
		if len(own.offsets) == 0 {
			return outcome{}
		}
		return b.dispatch(ctx, s, &own)
	})
	d, err := total(shards)
	return d.Counts, err
}

func (b *Broker) lookupBounded(ctx context.Context, source, ends string) (*Queue, []forward.Offsets, error) {
	offsets, err := ParseEnds(ends)
	if err != nil {
		return nil, nil, err
	}
	q, err := b.Lookup(ctx, source)
	return q, offsets, err
}

// formatEnds encodes end offsets as text. It omits partitions without uncommitted messages.
func formatEnds(described []forward.Offsets) string {
	text := []byte(endsPrefix)
	for _, p := range described {
		if p.FirstUncommitted() < p.End {
			text = fmt.Appendf(text, " "+endFormat, p.Shard, p.Partition, p.End)
		}
	}
	return string(text)
}

var errEnds = errors.New("the end offsets of the task are invalid")

// ParseEnds decodes the end offsets that Broker.Ends has returned as text.
func ParseEnds(text string) (ends []forward.Offsets, err error) {
	list, ok := strings.CutPrefix(text, endsPrefix)
	if !ok {
		return nil, errEnds
	}

	for field := range strings.FieldsSeq(list) {
		var p forward.Offsets
		_, err := fmt.Sscanf(field, endFormat, &p.Shard, &p.Partition, &p.End)
		if err != nil || p.Shard < 0 || p.Shard >= shard.Max {
			return nil, errEnds
		}
		ends = append(ends, p)
	}
	return ends, nil
}
