package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"sqsgate/gateway/catalog/internal/scheme"
)

// The server drops a topic by path, unconditionally. A gateway that stalls between describing a topic and dropping it
// could therefore drop the topic of a later queue with the same name. To prevent that, one gateway at a time announces
// the drop in the catalog log. That gateway has dropTime for the drop, counted from when it began to write the
// announcement. If it fails, the name stays reserved, and no gateway announces another attempt until takeoverTime after
// it read the previous announcement. This relies on the rate of clocks, not on their agreement. See
// docs/adr/0017-announce-drops.md.
const (
	dropTime     = 2 * time.Second
	takeoverTime = 2 * dropTime
)

// removeJournalTime bounds one attempt to remove a journal.
const removeJournalTime = 5 * time.Second

var errDropping = errors.New("another gateway is dropping the topic of the previous queue with this name")

// Delete removes the queue and returns its last state. The delete record removes the queue for
// all gateways. Delete then drops the topic, or only the consumer (see OutlivedByTopic),
// and removes the journal. If that fails, the queue stays deleted, and a scan or the next Create of
// the name completes the cleanup. While the database does not accept writes, the data is dropped
// first and the record follows. It returns the same errors as Get.
//
// If another application's topic is to stay, the consumer is dropped before the record is written. After an error, the
// queue may therefore have lost its consumer, and the call can be repeated. A non-default consumer that is discovered
// and unused is not dropped at all.
func (c *Catalog) Delete(ctx context.Context, name string) (Queue, error) {
	return c.deleteNamed(ctx, name, c.keepsTopic)
}

// DeleteSparingTopic is like Delete, but keeps every topic that another application may have created, even with
// Options.DropExistingTopics.
func (c *Catalog) DeleteSparingTopic(ctx context.Context, name string) (Queue, error) {
	return c.deleteNamed(ctx, name, func(e *entry) bool { return !e.OnOwnTopic() })
}

func (c *Catalog) deleteNamed(ctx context.Context, name string, sparesTopic func(*entry) bool) (Queue, error) {
	e, err := c.catchUpAndResolve(ctx, name)
	if err != nil {
		return Queue{}, err
	}

	keepsConsumer, err := c.keepsConsumer(ctx, &e.Queue)
	if err != nil {
		return Queue{}, fmt.Errorf("deleting queue %s: %w", e.Name, err)
	}
	if keepsConsumer {
		return c.unlist(ctx, e)
	}

	looksForeign, err := c.topicLooksForeign(ctx, &e)
	if err != nil {
		return Queue{}, fmt.Errorf("deleting queue %s: %w", e.Name, err)
	}
	e.spareTopic = (sparesTopic(&e) || looksForeign) && !e.neverDropsTopic()
	return c.delete(ctx, e)
}

// topicLooksForeign reports whether the topic of a queue that release 0.1 or 0.2 stored must stay. Those releases did
// not record who created a topic, so it stays unless it has the autopartitioning settings that sqsgate gives its own.
func (c *Catalog) topicLooksForeign(ctx context.Context, e *entry) (bool, error) {
	if e.FlatJournal || e.OnOwnTopic() || e.sns != nil || c.opts.DropExistingTopics {
		return false, nil
	}
	t, err := c.server.Describe(ctx, e.Topic)
	if err != nil {
		return false, asUnavailable(err)
	}
	return t != nil && !managesThreshold(&e.Queue, t), nil
}

// keepsConsumer reports whether deleting q must leave its consumer in place, because it may belong to another
// application: it is not the default consumer, and sqsgate has neither added it nor read with it.
func (c *Catalog) keepsConsumer(ctx context.Context, q *Queue) (bool, error) {
	if !c.hasNamedConsumer(q) {
		return false, nil
	}
	onlyFound, err := c.CheckOnlyFound(ctx, q)
	return onlyFound, asUnavailable(err)
}

// unlist takes e out of the catalog, and leaves its topic and consumer unchanged. It writes no delete record, because
// any gateway would complete that by dropping the consumer.
func (c *Catalog) unlist(ctx context.Context, e entry) (Queue, error) {
	// Left makes a scan remove the journal, in case a concurrent receive is creating one.
	o, err := c.write(ctx, record{Op: opForget, Name: e.Name, Incarnation: e.Incarnation, Time: c.ServerTime().Unix(), Left: true})
	if err == nil && o.verdict != applied {
		err = ErrNotFound
	}
	if err != nil {
		return Queue{}, fmt.Errorf("deleting queue %s: %w", e.Name, err)
	}

	if c.opts.Deleting != nil {
		c.opts.Deleting(ctx)
	}
	c.logger.LogAttrs(ctx, slog.LevelInfo, "deleted a discovered, unused queue; its consumer stays, because it may belong to another application",
		slog.String("queue", e.Name), slog.String("topic", e.Topic), slog.String("consumer", e.Consumer))
	return o.entry.Queue, nil
}

// dropConsumerFirst protects the topic of a queue that is about to be deleted, by dropping the queue's consumer. Any
// gateway may complete the deletion, and the delete record cannot tell it to keep the topic. But no release drops a
// topic that lacks the queue's consumer.
func (c *Catalog) dropConsumerFirst(ctx context.Context, e entry) error {
	d := drop{c: c, e: e, keepTopic: true}
	err := scheme.Retry(ctx, func() error {
		// No delete record reserves the name yet, so confirm that the queue has not been recreated meanwhile.
		if _, err := c.confirmIncarnation(ctx, e); err != nil {
			return err
		}
		return d.attempt(ctx)
	})
	if errors.Is(err, ErrNotFound) {
		return err
	}
	return asUnavailable(err)
}

// delete deletes the queue e, but never a later queue of the same name. It returns ErrNotFound if e is no
// longer in the catalog.
func (c *Catalog) delete(ctx context.Context, e entry) (Queue, error) {
	unlock, err := c.keys.Lock(ctx, e.Name)
	if err != nil {
		return Queue{}, unavailable(err)
	}
	defer unlock()

	if e.spareTopic {
		if err := c.dropConsumerFirst(ctx, e); err != nil {
			return Queue{}, fmt.Errorf("deleting queue %s: %w", e.Name, err)
		}
	}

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
	o.entry.spareTopic = e.spareTopic

	if c.opts.Deleting != nil {
		c.opts.Deleting(ctx)
	}
	defer c.fitAfterDelete(ctx, &o.entry)
	if o.entry.onlyCursor() {
		return o.entry.Queue, nil
	}

	// Another gateway may be dropping the same topic without a delete record, because it could not write one
	// (marker.go). In that case, keep the name reserved, and leave the rest to finishDelete.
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

// finishDelete removes what remains of a queue whose delete record is in the catalog log. It is idempotent and may run
// on any gateway. If another gateway may be dropping the topic, finishDelete waits for that attempt if the block flag
// is set, and otherwise returns at once.
func (c *Catalog) finishDelete(ctx context.Context, e entry, block bool) error {
	for n := 0; ; n++ {
		now, wait, there := c.droppable(e)
		switch {
		case !there:
			return nil // the deletion was completed meanwhile
		case wait <= 0:
			if err := c.announceDrop(ctx, now); !errors.Is(err, errDropping) {
				return err
			}
		case !block:
			return nil
		}
		if !scheme.Backoff(ctx, n) {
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
		return nil // the deletion was completed meanwhile
	}
	return c.dropUntil(ctx, o.entry, announced.Add(dropTime))
}

// awaitDrops completes the pending deletions of other queues on the topic of e, so that none drops the topic later.
// Call it once e is in the catalog, because deletions that begin after that keep the topic.
func (c *Catalog) awaitDrops(ctx context.Context, e entry) error {
	if e.sns != nil && !e.isSNSTopic() {
		return nil // the SNS topic's own consumer prevents a drop of the YDB topic
	}
	if err := c.awaitMarked(ctx, e); err != nil {
		return err
	}
	c.mu.RLock()
	deleting := slices.Collect(maps.Values(c.state.deleting))
	c.mu.RUnlock()
	for i := range deleting {
		if other := &deleting[i]; other.Topic == e.Topic && other.mayCreateOrDropTopic() {
			if err := c.finishDelete(ctx, *other, true); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropUntil removes the topic or consumer and the journal of a deleted queue, and records that the deletion is
// complete.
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
	return asUnavailable(c.removeJournal(ctx, e))
}

func (c *Catalog) removeJournal(ctx context.Context, e entry) error {
	if c.opts.RemoveState == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, removeJournalTime)
	defer cancel()
	return c.opts.RemoveState(ctx, e.Queue)
}
