package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// The server drops a topic by path, unconditionally. A gateway that stalls between describing a
// topic and dropping it could therefore drop the topic of a later queue with the same name.
// To prevent that, one gateway at a time announces the drop in the log. The attempt ends
// dropTime after the gateway began to write the announcement. If it fails, the name stays
// reserved, and no gateway announces another attempt until takeoverTime after it read the first.
// This relies on the rate of clocks, not on their agreement. See
// docs/adr/0017-announce-drops.md.
const (
	dropTime     = 2 * time.Second
	takeoverTime = 2 * dropTime
)

// removeStateTime bounds one attempt to remove a journal.
const removeStateTime = 5 * time.Second

// errStaleConsumers is retryable.
var errStaleConsumers = fmt.Errorf("%w: %w", ydb.ErrUnconfirmed, &ydb.Error{Code: Ydb.StatusIds_UNAVAILABLE, Issues: "the description is stale"})

var errDropping = errors.New("another gateway is dropping the topic of the previous queue with this name")

// Delete removes the queue and returns its last state. The delete record removes the queue for
// all gateways. Delete then drops the topic, or only the consumer if the topic has other consumers,
// and removes the journal. If that fails, the queue stays deleted, and a scan or the next Create of
// the name completes the cleanup. While the database does not accept writes, the data is dropped
// first and the record follows. It returns the same errors as Get.
func (c *Catalog) Delete(ctx context.Context, name string) (Queue, error) {
	e, err := c.latest(ctx, name)
	if err != nil {
		return Queue{}, err
	}
	return c.delete(ctx, e)
}

// delete deletes the incarnation e. It returns ErrNotFound if that has left the catalog.
func (c *Catalog) delete(ctx context.Context, e entry) (Queue, error) {
	unlock, err := c.keys.lock(ctx, e.Name)
	if err != nil {
		return Queue{}, unavailable(err)
	}
	defer unlock()
	announced := time.Now()
	o, recorded, err := c.recordDeletion(ctx, e)
	if err == nil && !recorded {
		return e.Queue, nil
	}
	if err == nil && o.verdict != applied {
		err = ErrNotFound
	}
	if err != nil {
		return Queue{}, fmt.Errorf("deleting queue %s: %w", e.Name, err)
	}
	if c.opts.Deleting != nil {
		c.opts.Deleting(ctx)
	}
	defer c.fitAfterDelete(ctx, &o.entry)
	if o.entry.onlyCursor() {
		return o.entry.Queue, nil
	}
	// A gateway that has set a marker may still be dropping the topic. The name then stays reserved
	// until finishDelete takes over.
	marked := false
	if err = c.removeData(ctx, o.entry, announced.Add(dropTime)); err == nil {
		marked, err = c.marked(ctx, e)
	}
	if err == nil && !marked {
		err = c.recordDeleted(ctx, e)
	}
	if err != nil {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "cannot drop the topic of a deleted queue; will retry",
			slog.String("queue", e.Name), slog.Any("error", err))
	}
	return o.entry.Queue, nil
}

// finishDelete removes what remains of a queue whose delete record is in the log. It is idempotent
// and may run on any gateway. If another gateway may be dropping the topic, it waits for that
// attempt to end if block is set, and otherwise does nothing.
func (c *Catalog) finishDelete(ctx context.Context, e entry, block bool) error {
	for n := 0; ; n++ {
		now, wait, there := c.droppable(e)
		switch {
		case !there:
			return nil // finished meanwhile
		case wait <= 0:
			if err := c.announceDrop(ctx, now); !errors.Is(err, errDropping) {
				return err
			}
		case !block:
			return nil
		}
		if !backoff(ctx, n) {
			return unavailable(errDropping)
		}
	}
}

// droppable returns the current entry of the deleted queue e, how long this gateway must wait
// before it may drop the topic, and whether the deletion is still incomplete.
func (c *Catalog) droppable(e entry) (now entry, wait time.Duration, there bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	now, there = c.state.deleting[e.Name]
	if !there || now.Incarnation != e.Incarnation {
		return entry{}, 0, false
	}
	return now, time.Until(c.dropsRead[e.Name].Add(takeoverTime)), true
}

func (c *Catalog) announceDrop(ctx context.Context, e entry) error {
	announced := time.Now()
	o, err := c.write(ctx, record{Op: opDropping, Name: e.Name, Incarnation: e.Incarnation, Announced: e.announced})
	switch {
	case err != nil:
		return err
	case o.verdict == outdated:
		return errDropping
	case o.verdict != applied:
		return nil // finished meanwhile
	}
	return c.dropUntil(ctx, o.entry, announced.Add(dropTime))
}

// awaitDrops completes the deletions that could still drop the topic of e, whose create record has
// been applied. Deletions that are announced later see e and keep the topic.
func (c *Catalog) awaitDrops(ctx context.Context, e entry) error {
	if e.sns != nil && !e.isSNSTopic() {
		return nil // the consumer of its SNS topic keeps the topic
	}
	if err := c.awaitMarked(ctx, e); err != nil {
		return err
	}
	c.mu.RLock()
	deleting := slices.Collect(maps.Values(c.state.deleting))
	c.mu.RUnlock()
	for i := range deleting {
		if other := &deleting[i]; other.Topic == e.Topic && other.ownsTopic() {
			if err := c.finishDelete(ctx, *other, true); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropUntil is removeData, and records the completion.
func (c *Catalog) dropUntil(ctx context.Context, e entry, deadline time.Time) error {
	if err := c.removeData(ctx, e, deadline); err != nil {
		return err
	}
	return c.recordDeleted(ctx, e)
}

func (c *Catalog) recordDeleted(ctx context.Context, e entry) error {
	_, err := c.write(ctx, record{Op: opDeleted, Name: e.Name, Incarnation: e.Incarnation})
	return err
}

// removeData drops the topic or consumer of the deleted queue and removes its journal. It does not
// touch a later topic at the same path.
func (c *Catalog) removeData(ctx context.Context, e entry, deadline time.Time) error {
	if err := c.dropData(ctx, e, deadline); err != nil {
		return asUnavailable(err)
	}
	if !e.OwnJournal { // the next queue of the name may have its journal at the same path
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	return asUnavailable(c.removeState(ctx, e))
}

func (c *Catalog) removeState(ctx context.Context, e entry) error {
	if c.opts.RemoveState == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, removeStateTime)
	defer cancel()
	return c.opts.RemoveState(ctx, e.Queue)
}

// dropData drops the queue's topic, or only its consumer, before the deadline.
func (c *Catalog) dropData(ctx context.Context, e entry, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	// An entry that is being created on the topic may not have added its consumer yet.
	keepTopic := e.Changefeed || slices.ContainsFunc(c.entriesOn(e.Topic), func(other entry) bool { return !other.bound && other.Name != e.Name })
	return withRetry(ctx, func() error { return c.dropOnce(ctx, e, keepTopic) })
}

// dropOnce describes the topic before every attempt to drop it. With keepTopic it drops the consumer
// even if that is the last one. It succeeds only if the topic or the consumer is known to be gone, because
// a later queue would otherwise deliver the messages of e.
func (c *Catalog) dropOnce(ctx context.Context, e entry, keepTopic bool) error {
	t, err := c.server.describe(ctx, e.Topic)
	if err != nil {
		return err
	}
	if t == nil || predates(t, e.TopicCreated) {
		return c.confirmMissing(ctx, e)
	}
	id := ydb.TopicID(t.GetSelf())
	if !ydb.SameTopic(e.TopicCreated, id) {
		return nil
	}
	if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) {
		return context.DeadlineExceeded // after a stall, the context's timer may not have fired yet
	}
	if ydb.ConsumerOf(t, e.Consumer) == nil {
		return c.confirmNoConsumer(ctx, e)
	}
	if keepTopic || e.sharesTopic(t) {
		if err := c.dropConsumer(ctx, e); !ydb.Missing(err) {
			return err
		}
		return nil
	}
	err = ydb.DropTopic(ctx, c.server.topics, e.Topic, id)
	if err == nil {
		c.removeEmptyDirs(ctx, e, t.GetSelf().GetOwner())
	}
	if !errors.Is(err, ydb.ErrReportedMissing) || e.IDSalt != 0 { // a salt means that a gateway has created the topic
		return err
	}
	// YDB responds in this way for a changefeed, which earlier versions did not record as one.
	changefeed, parentErr := c.server.mayBeChangefeed(ctx, e.Topic)
	if !changefeed {
		return cmp.Or(parentErr, err)
	}
	return c.dropOnce(ctx, e, true)
}

func (c *Catalog) dropConsumer(ctx context.Context, e entry) error {
	_, err := c.server.alterOnce(ctx, &Ydb_Topic.AlterTopicRequest{Path: e.Topic, DropConsumers: []string{e.Consumer}})
	return err
}

// confirmMissing fails if a listing has the topic of e, although its description does not. The description
// is then stale, or the user may not describe the topic.
func (c *Catalog) confirmMissing(ctx context.Context, e entry) error {
	there, err := c.server.listedAs(ctx, e.Topic, func(child *Ydb_Scheme.Entry) bool {
		return isTopic(child) && ydb.SameTopic(e.TopicCreated, ydb.TopicID(child))
	})
	if there {
		return unavailable(&HiddenError{Queue: e.Name, Topic: e.Topic})
	}
	return err
}

// confirmNoConsumer asks the server to drop a consumer that the description lacks, because the description may be
// older than the consumer. Only the response that there is no such consumer ends the deletion.
func (c *Catalog) confirmNoConsumer(ctx context.Context, e entry) error {
	err := c.dropConsumer(ctx, e)
	switch {
	case ydb.Missing(err):
		return nil
	case ydb.Denied(err): // the topic's owner must remove the consumer, so only a description can tell
		return nil
	case err == nil:
		return fmt.Errorf("dropping consumer %s of topic %s: %w", e.Consumer, e.Topic, errStaleConsumers)
	}
	return err
}

// removeEmptyDirs removes the directories that the queue has left empty. A failure is harmless.
func (c *Catalog) removeEmptyDirs(ctx context.Context, e entry, owner string) {
	if err := c.server.removeEmpty(ctx, path.Dir(e.Topic), owner); err != nil {
		c.logger.LogAttrs(ctx, slog.LevelDebug, "cannot remove the directory of a deleted queue", slog.String("queue", e.Name), slog.Any("error", err))
	}
}
