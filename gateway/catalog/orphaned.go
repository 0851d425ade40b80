package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// A queue is orphaned once another application has dropped its topic or consumer. Its name is free, but its journal stays
// for a while, so that the queue can be restored. The stored records call these steps "forget" and "recall".

const (
	// confirmations is how many checks, Options.LookAgain apart, must fail to find a queue's topic or consumer before
	// the queue is removed from the catalog. A single response may come from a stale cache.
	confirmations = 3
	// keptState is how long the journal of a queue is kept after another application has dropped its topic or
	// consumer. A queue whose topic and consumer return by then is restored with its attributes, tags and journal.
	keptState = time.Hour
)

// missing tracks a queue whose topic or consumer was not found by the last check.
type missing struct {
	incarnation uint64
	checks      int
	last        time.Time
}

// errMissing means that a queue's topic or consumer was not found, but too few checks have confirmed that to remove the
// queue from the catalog. It wraps ErrNotFound.
var errMissing = fmt.Errorf("%w: its topic or consumer was not found", ErrNotFound)

// recordMiss counts a check that did not find the topic or consumer of e, and reports whether enough checks have
// now confirmed the loss.
func (c *Catalog) recordMiss(ctx context.Context, e entry, why string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	m := c.missing[e.Name]
	if m == nil || m.incarnation != e.Incarnation {
		m = &missing{incarnation: e.Incarnation}
		c.missing[e.Name] = m
		c.logger.LogAttrs(ctx, slog.LevelWarn, "queue's topic or consumer not found; the queue will be removed if this persists",
			slog.String("queue", e.Name), slog.String("topic", e.Topic), slog.String("reason", why))
	}
	if m.checks == 0 || now.Sub(m.last) >= c.opts.LookAgain {
		m.checks++
		m.last = now
	}
	return m.checks >= confirmations
}

func (c *Catalog) clearMisses(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.missing, name)
}

// forget removes a queue from the catalog because its topic or consumer has disappeared. The queue's state is kept for
// keptState, and is restored if both return in that time. A queue that a client deleted while the database accepted no
// writes (marker.go) is never restored.
func (c *Catalog) forget(ctx context.Context, e entry, why string) error {
	deleted, err := c.marked(ctx, e)
	if err != nil {
		return err
	}
	if deleted {
		why = "it was deleted while the database did not accept writes"
	}
	o, err := c.write(ctx, record{
		Op: opForget, Name: e.Name, Incarnation: e.Incarnation, Time: c.ServerTime().Unix(), Left: e.bound, Restore: !deleted,
	})
	if err != nil || o.verdict != applied {
		return err
	}
	c.clearMisses(e.Name)
	c.logger.LogAttrs(ctx, slog.LevelWarn, "queue removed because its topic or consumer was changed externally",
		slog.String("queue", e.Name), slog.String("reason", why))
	return nil
}

// restorable finds the latest queue of this name that left the catalog because the topic t or its consumer was missing,
// and that can still be restored.
func (c *Catalog) restorable(name string, t *Ydb_Topic.DescribeTopicResult) (last orphaned, ok bool) {
	identity := ydb.TopicID(t.GetSelf())
	if identity == "" {
		return orphaned{}, false
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, f := range c.state.orphaned {
		matches := f.Name == name && f.TopicCreated == identity && f.restore
		if matches && (!ok || f.since > last.since) {
			last, ok = f, true
		}
	}
	return last, ok
}

// restoreOrphaned checks whether a queue on the topic t was removed because its topic or consumer was missing. If so,
// it makes the create record r restore that queue with its attributes, tags and message state.
func (c *Catalog) restoreOrphaned(ctx context.Context, r *record, t *Ydb_Topic.DescribeTopicResult) {
	f, ok := c.restorable(r.Name, t)
	if !ok {
		return
	}
	r.Restore = true
	r.Incarnation = f.Incarnation
	r.Time = f.Created
	r.FIFO = f.FIFO
	r.Scope = f.ConfirmedScope
	r.Set = f.Attributes
	r.Tags = f.Tags
	r.OwnJournal = f.OwnJournal
	r.FlatJournal = f.FlatJournal
	r.IDSalt = f.IDSalt
	r.ExpiredBefore = epochMillis(f.ExpiredBefore)
	r.RetentionRaised = epochMillis(f.RetentionRaised)
	c.logger.LogAttrs(ctx, slog.LevelWarn, "restoring a removed queue because its topic and consumer exist again", slog.String("queue", r.Name))
}

// ruleOutRestore prevents the restore of a queue that has lost its topic or consumer.
func (c *Catalog) ruleOutRestore(ctx context.Context, f *orphaned) error {
	_, err := c.write(ctx, record{Op: opFreeing, Name: f.Name, Incarnation: f.Incarnation})
	return err
}

// restoreConsumer adds the consumer of the orphaned queue e to its topic again.
func (c *Catalog) restoreConsumer(ctx context.Context, e *entry) error {
	n, err := c.needOf(e)
	if err == nil {
		_, err = c.addConsumer(ctx, e.Topic, n)
	}
	return err
}

// removeOrphaned removes the journals of queues that lost their topic or consumer at least keptState ago. It is
// idempotent, and every gateway runs it.
func (c *Catalog) removeOrphaned(ctx context.Context) (failed []error) {
	if c.opts.RemoveState == nil {
		return nil
	}
	c.mu.RLock()
	list := slices.Collect(maps.Values(c.state.orphaned))
	c.mu.RUnlock()
	for i := range list {
		f := &list[i]
		if c.opts.Clock.Now().Sub(time.Unix(f.since, 0)) < keptState {
			continue
		}
		err := c.restoreIfBack(ctx, f)
		if err == nil {
			err = c.removeOrphanedJournal(ctx, f)
		}
		if err == nil {
			continue
		}
		failed = append(failed, fmt.Errorf("removing the journal of the removed queue %s: %w", f.Name, err))
		if ctx.Err() != nil {
			break
		}
	}
	return failed
}

// restoreIfBack restores the queue if its topic and consumer exist again. The scan alone is not
// enough: it finds only queues of the default consumer, and with a delay.
func (c *Catalog) restoreIfBack(ctx context.Context, f *orphaned) error {
	unlock, err := c.keys.Lock(ctx, f.Name)
	if err != nil {
		return unavailable(err)
	}
	defer unlock()
	if c.Has(f.Name) {
		return nil
	}
	t, err := c.server.Describe(ctx, f.Topic)
	if _, ok := c.restorable(f.Name, t); !ok {
		return err
	}
	if _, err := c.adopt(ctx, f.Name, f.Topic, f.Consumer); !gone(err) {
		return err
	}
	return nil
}

// removeOrphanedJournal removes the journal of an orphaned queue, unless the queue is restored first. If the removal
// and the restore race, the first record in the catalog log wins.
func (c *Catalog) removeOrphanedJournal(ctx context.Context, f *orphaned) error {
	if f.restore {
		o, err := c.write(ctx, record{Op: opFreeing, Name: f.Name, Incarnation: f.Incarnation})
		if err != nil || o.verdict != applied {
			return err
		}
	}
	if err := c.opts.RemoveState(ctx, f.Queue); err != nil {
		return err
	}
	if _, err := c.write(ctx, record{Op: opFreed, Name: f.Name, Incarnation: f.Incarnation}); err != nil {
		return err
	}
	c.logger.LogAttrs(ctx, slog.LevelInfo, "removed the journal of a queue that no longer exists", slog.String("queue", f.Name))
	return nil
}
