package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// A topic is dropped by its path, and the server takes no condition: a gateway that is
// held up between looking at the topic and dropping it would drop the topic of the next
// queue of the name. So a drop is announced in the log, by one gateway at a time, and
// lasts dropTime at most, counted from before the announcement was written. If it fails
// the name stays taken, and no gateway announces another before takeoverTime after reading
// the first. Only the pace of clocks is relied on, not what they say. See
// docs/adr/0017-drops-are-announced.md.
const (
	dropTime     = 2 * time.Second
	takeoverTime = 2 * dropTime
)

// removeStateTime bounds one attempt to remove a journal.
const removeStateTime = 5 * time.Second

var errDropping = errors.New("another gateway is dropping the topic of the former queue")

// Delete removes the queue and returns what it was. From the record on the queue
// is gone everywhere; then its topic is dropped, or only its consumer when the
// topic has others, and its state removed. If that fails the deletion stands, and a
// refresh or the next Create of the name finishes it. While the database does not accept
// writes, the data is dropped first and the record follows. Errors as of Get.
func (c *Catalog) Delete(ctx context.Context, name string) (Queue, error) {
	if err := c.catchUp(ctx); err != nil {
		return Queue{}, err
	}
	e, err := c.get(ctx, name)
	if err != nil {
		return Queue{}, err
	}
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
		return Queue{}, fmt.Errorf("deleting queue %s: %w", name, err)
	}
	if c.opts.Deleting != nil {
		c.opts.Deleting(ctx)
	}
	if err := c.dropUntil(ctx, o.entry, announced.Add(dropTime)); err != nil {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "topic of a deleted queue is not dropped yet",
			slog.String("queue", e.Name), slog.Any("error", err))
	}
	return o.entry.Queue, nil
}

// finishDelete takes away what is left of a queue whose delete record is in the log.
// It may run anywhere and any number of times. When another gateway may be at it,
// patient waits until that is over, and otherwise nothing is done.
func (c *Catalog) finishDelete(ctx context.Context, e entry, patient bool) error {
	for n := 0; ; n++ {
		now, wait, there := c.droppable(e)
		switch {
		case !there:
			return nil // finished meanwhile
		case wait <= 0:
			if err := c.announceDrop(ctx, now); !errors.Is(err, errDropping) {
				return err
			}
		case !patient:
			return nil
		}
		if !sleep(ctx, n) {
			return unavailable(errDropping)
		}
	}
}

// droppable returns how long this gateway has to keep its hands off the topic of the
// deleted queue e, and whether it is there to be dropped still.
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

// dropUntil takes away topic or consumer of the deleted queue and its state, and
// records that this is done. A topic that was made later at the path is left alone.
func (c *Catalog) dropUntil(ctx context.Context, e entry, deadline time.Time) error {
	err := c.dropData(ctx, e, deadline)
	if err == nil {
		removal := ctx
		if !e.OwnJournal { // the next queue of the name may have its journal at the same path
			var cancel context.CancelFunc
			removal, cancel = context.WithDeadline(ctx, deadline)
			defer cancel()
		}
		err = c.removeState(removal, e)
	}
	if err != nil {
		return asUnavailable(err)
	}
	_, err = c.write(ctx, record{Op: opDeleted, Name: e.Name, Incarnation: e.Incarnation})
	return err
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
	return persist(ctx, func() error { return c.dropOnce(ctx, e, e.Changefeed) })
}

// dropOnce describes the topic before every attempt to drop it. With keepTopic it drops the consumer
// even if that is the last one.
func (c *Catalog) dropOnce(ctx context.Context, e entry, keepTopic bool) error {
	t, err := c.server.describe(ctx, e.Topic)
	if err != nil {
		return err
	}
	if consumerOf(t, e.Consumer) == nil || !ydb.SameTopic(e.TopicCreated, ydb.TopicID(t.GetSelf())) {
		return nil
	}
	if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) {
		return context.DeadlineExceeded // held up just now: the context may not know yet
	}
	if keepTopic || len(t.GetConsumers()) > 1 {
		err = c.server.alterOnce(ctx, &Ydb_Topic.AlterTopicRequest{Path: e.Topic, DropConsumers: []string{e.Consumer}})
		if ydb.Missing(err) {
			return nil
		}
		return err
	}
	switch err = c.server.dropOnce(ctx, e.Topic); {
	case err == nil:
		c.tidy(ctx, e, t.GetSelf().GetOwner())
	case ydb.Missing(err):
		// YDB responds the same way for a changefeed, which earlier versions did not record as one.
		return c.dropOnce(ctx, e, true)
	}
	return err
}

// tidy removes the directories that the queue has left empty; that they stay is no harm.
func (c *Catalog) tidy(ctx context.Context, e entry, owner string) {
	if err := c.server.removeEmpty(ctx, path.Dir(e.Topic), owner); err != nil {
		c.logger.LogAttrs(ctx, slog.LevelDebug, "directory of a deleted queue stays", slog.String("queue", e.Name), slog.Any("error", err))
	}
}

// discard has the topic dropped that a create made for e, whose queue had been deleted
// by then.
func (c *Catalog) discard(ctx context.Context, e entry, topicCreated string) {
	announced := time.Now()
	o, err := c.write(ctx, record{
		Op: opDiscard, Name: e.Name, Incarnation: newIncarnation(), TopicCreated: topicCreated,
	})
	if err == nil && o.verdict == applied {
		err = c.dropUntil(ctx, o.entry, announced.Add(dropTime))
	}
	if err != nil {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "topic made for a queue that was deleted meanwhile is not dropped yet",
			slog.String("queue", e.Name), slog.Any("error", err))
	}
}
