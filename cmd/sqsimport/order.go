package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/gateway/api"
	"sqsgate/internal/definition"
	"sqsgate/internal/retry"
)

const (
	// movedTag marks a FIFO queue of the target whose move is unfinished. Between runs, its value is how many messages the
	// queue may have had from moves. During a run, and so after one that was killed, it is plannedPrefix and the number
	// that the queue would have had at the end.
	movedTag      = "sqsimport-moved"
	plannedPrefix = "planned:"
	// maxUndeleted is how many messages of a queue a killed run can leave at both servers.
	maxUndeleted = maxWorkers * api.MaxBatchEntries
)

var errWouldReorder = errors.New("nothing was moved, because the target's FIFO queue has had messages from another sender, " +
	"which would precede the older ones of their groups; to accept that order, add --allow-reordering")

var errReordered = errors.New("other messages reached the target's FIFO queue during the move, and may precede older ones of their groups")

// orderCheck detects the messages that other senders put into a FIFO queue of the target before or during its move. The SQS
// API does not show their groups, so it compares the number of the queue's messages with the number of the moves' sends.
type orderCheck struct {
	target *endpoint
	name   string
	// own is the most messages that the queue can have had from moves. A send counts even if it has failed or was a duplicate.
	own atomic.Int64
}

// beginOrderCheck returns errWouldReorder if the queue has had messages that no unfinished move has sent.
func (m *move) beginOrderCheck(ctx context.Context) (*orderCheck, error) {
	c := &orderCheck{target: m.target, name: m.name}
	written, err := c.written(ctx)
	if err != nil {
		return nil, err
	}
	planned := written + int64(m.counted)

	state := ""
	if written > 0 {
		tags, err := m.target.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: m.target.urls[m.name]})
		if err != nil {
			return nil, fmt.Errorf("looking for an unfinished move at the target: %w", err)
		}
		state = tags.Tags[movedTag]
	}

	number, wasKilled := strings.CutPrefix(state, plannedPrefix)
	recorded, _ := strconv.ParseInt(number, 10, 64) // 0 without the tag
	switch surplus := planned - recorded; {
	case !wasKilled && written > recorded, wasKilled && surplus > maxUndeleted:
		return nil, errWouldReorder
	case wasKilled && surplus > 0:
		m.progress.printf("note: queue %q: the servers have %d more messages than a killed run had counted; they are copies from that run, "+
			"unless a producer has sent them, which can reorder their groups", m.name, surplus)
	}
	c.own.Store(written)

	// An interruption must not leave it open whether the tag is set.
	tagging, release := retry.WithGrace(ctx, interruptGrace)
	defer release()
	if err := c.tag(tagging, plannedPrefix+strconv.FormatInt(planned, 10)); err != nil {
		return nil, err
	}
	return c, nil
}

// noteSend counts a send that the target may have stored.
func (c *orderCheck) noteSend() { c.own.Add(1) }

// end returns errReordered if the queue has had more messages than the moves have sent. Unless the move is complete, it
// leaves their number for the next run.
func (c *orderCheck) end(ctx context.Context, complete bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()

	own := c.own.Load()
	written, err := c.written(ctx)
	if written > own {
		err = errReordered
	}
	if !complete {
		return errors.Join(err, c.tag(ctx, strconv.FormatInt(own, 10)))
	}

	_, untagErr := c.target.UntagQueue(ctx, &sqs.UntagQueueInput{QueueUrl: c.target.urls[c.name], TagKeys: []string{movedTag}})
	if untagErr != nil {
		return errors.Join(err, fmt.Errorf("all messages were moved, but the tag %s stays at the target: %w", movedTag, untagErr))
	}
	return err
}

// written returns how many messages the queue has had. Unless the target reports that, it returns how many the queue has,
// which omits those that a worker has deleted.
func (c *orderCheck) written(ctx context.Context) (int64, error) {
	if c.target.kind == sqsgateWithShards {
		written, err := c.target.topicSetting(ctx, c.name, definition.WrittenAttribute)
		if !isUnknownAttribute(err) {
			return int64(written), explainCount(err)
		}
	}

	visible, inFlight, delayed, err := c.target.counts(ctx, c.name)
	return int64(visible + inFlight + delayed), explainCount(err)
}

func explainCount(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("checking whether the target's FIFO queue has had other messages: %w", err)
}

func (c *orderCheck) tag(ctx context.Context, value string) error {
	_, err := c.target.TagQueue(ctx, &sqs.TagQueueInput{QueueUrl: c.target.urls[c.name], Tags: map[string]string{movedTag: value}})
	if err != nil {
		return fmt.Errorf("recording the state of the move at the target: %w", err)
	}
	return nil
}
