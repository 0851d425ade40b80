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

const (
	// confirmations is how many checks, Options.LookAgain apart, must fail to find a queue's topic
	// or consumer before the queue is forgotten. A single response may come from a stale cache.
	confirmations = 3
	// keptState is how long the journal of a forgotten queue stays. A queue whose topic and
	// consumer return by then is recalled with its attributes, tags and journal.
	keptState = time.Hour
)

// missing tracks a queue whose topic or consumer was not found by the last check.
type missing struct {
	incarnation uint64
	checks      int
	last        time.Time
}

// errMissing means that a queue's topic or consumer was not found, but too few checks have confirmed that to forget
// the queue. It wraps ErrNotFound.
var errMissing = fmt.Errorf("%w: its topic or consumer was not found", ErrNotFound)

// recordMiss counts a failed check, and reports whether the loss is now confirmed.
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

// clearMisses resets the count of failed checks for a queue.
func (c *Catalog) clearMisses(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.missing, name)
}

// forget takes the queue out of the catalog. Its journal stays for keptState, and until then the
// queue is recalled if its topic and consumer return, unless a marker shows that it was deleted.
func (c *Catalog) forget(ctx context.Context, e entry, why string) error {
	deleted, err := c.marked(ctx, e)
	if err != nil {
		return err
	}
	if deleted {
		why = "it was deleted while the database did not accept writes"
	}
	o, err := c.write(ctx, record{
		Op: opForget, Name: e.Name, Incarnation: e.Incarnation, Time: c.ServerTime().Unix(), Left: e.bound, Recall: !deleted,
	})
	if err != nil || o.verdict != applied {
		return err
	}
	c.clearMisses(e.Name)
	c.logger.LogAttrs(ctx, slog.LevelWarn, "queue removed because its topic or consumer was changed externally",
		slog.String("queue", e.Name), slog.String("reason", why))
	return nil
}

// recallable returns the queue of this name that was last forgotten with the topic t.
func (c *Catalog) recallable(name string, t *Ydb_Topic.DescribeTopicResult) (last forgotten, ok bool) {
	identity := ydb.TopicID(t.GetSelf())
	if identity == "" {
		return forgotten{}, false
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, f := range c.state.forgotten {
		matches := f.Name == name && f.TopicCreated == identity && f.recall
		if matches && (!ok || f.since > last.since) {
			last, ok = f, true
		}
	}
	return last, ok
}

// recall turns the create record of an adopted topic into one that restores the queue that was
// forgotten with this topic, if there is one.
func (c *Catalog) recall(ctx context.Context, r *record, t *Ydb_Topic.DescribeTopicResult) {
	f, ok := c.recallable(r.Name, t)
	if !ok {
		return
	}
	r.Recall = true
	r.Incarnation = f.Incarnation
	r.Time = f.Created
	r.FIFO = f.FIFO
	r.Scope = f.DeduplicationScope
	r.Set = f.Attributes
	r.Tags = f.Tags
	r.OwnJournal = f.OwnJournal
	r.FlatJournal = f.FlatJournal
	r.IDSalt = f.IDSalt
	r.ExpiredBefore = epochMillis(f.ExpiredBefore)
	r.RetentionRaised = epochMillis(f.RetentionRaised)
	c.logger.LogAttrs(ctx, slog.LevelWarn, "restoring a removed queue because its topic and consumer exist again", slog.String("queue", r.Name))
}

// endRecall prevents the recall of a forgotten queue.
func (c *Catalog) endRecall(ctx context.Context, f *forgotten) error {
	_, err := c.write(ctx, record{Op: opFreeing, Name: f.Name, Incarnation: f.Incarnation})
	return err
}

// restoreConsumer adds the consumer of the forgotten queue e to its topic again.
func (c *Catalog) restoreConsumer(ctx context.Context, e *entry) error {
	n, err := c.needOf(e)
	if err == nil {
		_, err = c.addConsumer(ctx, e.Topic, n)
	}
	return err
}

// removeForgotten removes the journals of queues that were forgotten at least keptState ago.
// It is idempotent, and every gateway runs it.
func (c *Catalog) removeForgotten(ctx context.Context) (failed []error) {
	if c.opts.RemoveState == nil {
		return nil
	}
	c.mu.RLock()
	list := slices.Collect(maps.Values(c.state.forgotten))
	c.mu.RUnlock()
	for i := range list {
		f := &list[i]
		if c.opts.Clock.Now().Sub(time.Unix(f.since, 0)) < keptState {
			continue
		}
		err := c.recallIfBack(ctx, f)
		if err == nil {
			err = c.removeForgottenJournal(ctx, f)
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

// recallIfBack recalls the queue if its topic and consumer exist again. The scan alone is not
// enough: it finds only queues of the default consumer, and with a delay.
func (c *Catalog) recallIfBack(ctx context.Context, f *forgotten) error {
	unlock, err := c.keys.Lock(ctx, f.Name)
	if err != nil {
		return unavailable(err)
	}
	defer unlock()
	if c.Has(f.Name) {
		return nil
	}
	t, err := c.server.Describe(ctx, f.Topic)
	if _, ok := c.recallable(f.Name, t); !ok {
		return err
	}
	if _, err := c.adopt(ctx, f.Name, f.Topic, f.Consumer); !gone(err) {
		return err
	}
	return nil
}

// removeForgottenJournal removes the journal of a forgotten queue, unless the queue is recalled first. The log
// decides between the two.
func (c *Catalog) removeForgottenJournal(ctx context.Context, f *forgotten) error {
	if f.recall {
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
