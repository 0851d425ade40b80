package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/gateway/api"
	"sqsgate/internal/retry"
)

const (
	// movedTag holds the moveRecord of a FIFO queue of the target.
	movedTag = "sqsimport-moved"
	// recordFormat is that of a moveRecord with copies. Without any, it is only the first number.
	recordFormat = "%d planned:%d copies:%d"
	// maxUndeleted is how many messages of a queue a killed run can leave at both servers.
	maxUndeleted = maxWorkers * api.MaxBatchEntries
)

var errWouldReorder = errors.New("nothing was moved, because the target's FIFO queue has had messages from another sender, " +
	"which would precede the older ones of their groups; to accept that order, add --allow-reordering")

var errReordered = errors.New("other messages reached the target's FIFO queue during the move, and may precede older ones of their groups")

// moveRecord is what a run leaves for the next one.
type moveRecord struct {
	// moved is how many of the target's messages are known to have been sent by a move and deleted at the source.
	moved int64
	// planned is moved plus the messages at the source. Moving a message does not change that sum, so it shows how far a
	// killed run got.
	planned int64
	// copies is the most messages that can be at both servers.
	copies int64
}

func parseMoveRecord(text string) (r moveRecord) {
	_, _ = fmt.Sscanf(text, recordFormat, &r.moved, &r.planned, &r.copies) // A missing number is 0.
	return r
}

func (r moveRecord) String() string {
	if r.copies == 0 {
		return strconv.FormatInt(r.moved, 10)
	}
	return fmt.Sprintf(recordFormat, r.moved, r.planned, r.copies)
}

// orderCheck detects the messages that other senders put into a FIFO queue of the target before or during its move. The SQS
// API does not show their groups, so it compares the number of the queue's messages with the number that were moved.
//
// A message that is at both servers does not count as moved. The target deduplicates it when it is sent again, so that the
// numbers agree in the end. Another sender's message leaves a surplus.
type orderCheck struct {
	target *endpoint
	name   string
	// earlier is the record at the start of this run. Its copies are the surplus that the target had then.
	earlier moveRecord
	// sends counts the messages that the target may have stored. inDoubt means that it may still store one.
	sends   atomic.Int64
	inDoubt atomic.Bool
}

// beginOrderCheck returns errWouldReorder if the queue has had more messages than earlier runs can have sent.
func (m *move) beginOrderCheck(ctx context.Context) (*orderCheck, error) {
	c := &orderCheck{target: m.target, name: m.name}
	written, _, err := c.written(ctx)
	if err != nil {
		return nil, err
	}

	var found moveRecord
	if written > 0 {
		tags, err := m.target.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: m.target.urls[m.name]})
		if err != nil {
			return nil, fmt.Errorf("looking for an earlier move at the target: %w", err)
		}
		found = parseMoveRecord(tags.Tags[movedTag])
	}

	atSource := int64(m.counted)
	moved := min(max(found.moved, found.planned-atSource), written)
	c.earlier = moveRecord{moved: moved, planned: moved + atSource, copies: written - moved}
	if c.earlier.copies > found.copies {
		return nil, errWouldReorder
	}

	// An interruption must not leave it open whether the tag is set.
	tagging, release := retry.WithGrace(ctx, interruptGrace)
	defer release()
	ifKilled := c.earlier
	ifKilled.copies += maxUndeleted
	if err := c.tag(tagging, ifKilled); err != nil {
		return nil, err
	}
	return c, nil
}

// noteSend records the result of a message's sends. c may be nil.
func (c *orderCheck) noteSend(d *delivery) {
	if c == nil || (!d.confirmed && !d.inDoubt) {
		return
	}

	c.sends.Add(1)
	if !d.confirmed {
		c.inDoubt.Store(true)
	}
}

// end returns errReordered if the queue has had messages that the moves cannot account for, and leaves the record for the
// next run. moved is how many messages this run has deleted at the source.
func (c *orderCheck) end(ctx context.Context, moved int64, complete bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()

	record := moveRecord{moved: c.earlier.moved + moved, planned: c.earlier.planned}
	if !complete {
		record.copies = c.earlier.copies + c.sends.Load() - moved
	}

	written, exact, err := c.written(ctx)
	surplus := max(written-record.moved, 0)
	switch {
	case surplus > record.copies && c.earlier.copies > 0:
		err = fmt.Errorf("%w; there are %d, of which up to %d can instead be duplicates, if the previous run ended more than five minutes ago",
			errReordered, surplus-record.copies, min(surplus-record.copies, c.earlier.copies))
	case surplus > record.copies:
		err = errReordered
	case exact && !c.inDoubt.Load():
		record.copies = surplus
	}

	// An inexact count falls as workers delete messages, so a lasting record would hide those of other senders.
	if complete && !exact && err == nil {
		return c.untag(ctx)
	}
	return errors.Join(err, c.tag(ctx, record))
}

// written returns how many messages the queue has had. Unless the target reports that, it returns how many the queue has,
// which omits those that a worker has deleted, and exact is false.
func (c *orderCheck) written(ctx context.Context) (count int64, exact bool, err error) {
	if c.target.kind == sqsgateServer {
		written, err := c.target.topicSetting(ctx, c.name, api.AttrWrittenMessages)
		if !isUnknownAttribute(err) {
			return int64(written), err == nil, explainCount(err)
		}
	}

	visible, inFlight, delayed, err := c.target.counts(ctx, c.name)
	return int64(visible + inFlight + delayed), false, explainCount(err)
}

func explainCount(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("checking whether the target's FIFO queue has had other messages: %w", err)
}

func (c *orderCheck) tag(ctx context.Context, record moveRecord) error {
	_, err := c.target.TagQueue(ctx, &sqs.TagQueueInput{QueueUrl: c.target.urls[c.name], Tags: map[string]string{movedTag: record.String()}})
	if err != nil {
		return fmt.Errorf("recording the state of the move at the target: %w", err)
	}
	return nil
}

func (c *orderCheck) untag(ctx context.Context) error {
	_, err := c.target.UntagQueue(ctx, &sqs.UntagQueueInput{QueueUrl: c.target.urls[c.name], TagKeys: []string{movedTag}})
	if err != nil {
		return fmt.Errorf("all messages were moved, but the tag %s stays at the target: %w", movedTag, err)
	}
	return nil
}
