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
	// confirmations is how often a queue's topic, or its consumer, is looked for in vain
	// before the queue is forgotten, Options.LookAgain apart: servers know for a while
	// what was true before.
	confirmations = 3
	// keptState is how long the journal of a forgotten queue stays. A queue whose topic and
	// consumer return by then is recalled with its attributes, tags and journal.
	keptState = time.Hour
)

// missing is a queue whose topic, or consumer, was not there when it was looked for last.
type missing struct {
	incarnation uint64
	looks       int
	last        time.Time
}

// errMissing is ErrNotFound of a queue that is not forgotten yet.
var errMissing = fmt.Errorf("%w: its topic or consumer is not there", ErrNotFound)

// lookedInVain counts a look, and reports whether there were enough of them.
func (c *Catalog) lookedInVain(ctx context.Context, e entry, why string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	m := c.missing[e.Name]
	if m == nil || m.incarnation != e.Incarnation {
		m = &missing{incarnation: e.Incarnation}
		c.missing[e.Name] = m
		c.logger.LogAttrs(ctx, slog.LevelWarn, "a queue has nothing to serve; it is forgotten if that stays so",
			slog.String("queue", e.Name), slog.String("topic", e.Topic), slog.String("reason", why))
	}
	if m.looks == 0 || now.Sub(m.last) >= c.opts.LookAgain {
		m.looks, m.last = m.looks+1, now
	}
	return m.looks >= confirmations
}

// found notes that a queue's topic and consumer are there.
func (c *Catalog) found(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.missing, name)
}

// forget takes the queue out of the catalog. Its journal stays for keptState, and until then the
// queue is recalled if its topic and consumer return.
func (c *Catalog) forget(ctx context.Context, e entry, why string) error {
	o, err := c.write(ctx, record{
		Op: opForget, Name: e.Name, Incarnation: e.Incarnation, Time: time.Now().Unix(), Left: e.bound, Recall: true,
	})
	if err != nil || o.verdict != applied {
		return err
	}
	c.found(e.Name)
	c.logger.LogAttrs(ctx, slog.LevelWarn, "a queue is gone that nobody has deleted here",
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
		if f.Name == name && f.TopicCreated == identity && f.recall && (!ok || f.since > last.since) {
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
	r.Recall, r.Incarnation, r.Time, r.FIFO, r.Scope = true, f.Incarnation, f.Created, f.FIFO, f.DeduplicationScope
	r.Set, r.Tags = f.Attributes, f.Tags
	r.OwnJournal, r.FlatJournal, r.IDSalt = f.OwnJournal, f.FlatJournal, f.IDSalt
	r.ExpiredBefore, r.RetentionRaised = epochMillis(f.ExpiredBefore), epochMillis(f.RetentionRaised)
	c.logger.LogAttrs(ctx, slog.LevelWarn, "a queue is there again that was gone", slog.String("queue", r.Name))
	if f.IDSalt == 0 && f.Attributes[attrRetention] == "" {
		return // the topic's owner may have chosen how long it keeps messages
	}
	// A consumer that was added again has lost its availability period.
	if err := c.restoreConsumer(ctx, f.entry, t); err != nil {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "the topic of a recalled queue may not keep messages for the whole retention period",
			slog.String("queue", r.Name), slog.Any("error", err))
	}
}

// restoreConsumer gives the topic t the consumer that the forgotten queue e had.
func (c *Catalog) restoreConsumer(ctx context.Context, e entry, t *Ydb_Topic.DescribeTopicResult) error {
	s, err := settingsOf(e.Attributes, c.opts.TopicRetention)
	if err == nil {
		_, err = c.keepLongEnough(ctx, t, e, s)
	}
	return err
}

// removeForgotten removes the journals of queues that are forgotten for long enough. Any
// gateway does, and any number of times.
func (c *Catalog) removeForgotten(ctx context.Context) (failed []error) {
	if c.opts.RemoveState == nil {
		return nil
	}
	c.mu.RLock()
	list := slices.Collect(maps.Values(c.state.forgotten))
	c.mu.RUnlock()
	for i := range list {
		f := &list[i]
		if time.Since(time.Unix(f.since, 0)) < keptState {
			continue
		}
		err := c.recallIfBack(ctx, f)
		if err == nil {
			err = c.removeJournal(ctx, f)
		}
		if err == nil {
			continue
		}
		if failed = append(failed, fmt.Errorf("removing the journal of the forgotten queue %s: %w", f.Name, err)); ctx.Err() != nil {
			break
		}
	}
	return failed
}

// recallIfBack recalls the queue if its topic and consumer have returned. A refresh finds only
// queues of the default consumer, and not at once.
func (c *Catalog) recallIfBack(ctx context.Context, f *forgotten) error {
	unlock, err := c.keys.lock(ctx, f.Name)
	if err != nil {
		return unavailable(err)
	}
	defer unlock()
	if c.Has(f.Name) {
		return nil
	}
	t, err := c.server.describe(ctx, f.Topic)
	if _, ok := c.recallable(f.Name, t); !ok {
		return err
	}
	if _, _, err := c.adopt(ctx, f.Name, f.Topic, f.Consumer); !gone(err) {
		return err
	}
	return nil
}

// removeJournal removes the journal of a forgotten queue, unless the queue is recalled first. The log
// decides between the two.
func (c *Catalog) removeJournal(ctx context.Context, f *forgotten) error {
	if f.recall {
		o, err := c.write(ctx, record{Op: opReleasing, Name: f.Name, Incarnation: f.Incarnation})
		if err != nil || o.verdict != applied {
			return err
		}
	}
	if err := c.opts.RemoveState(ctx, f.Queue); err != nil {
		return err
	}
	if _, err := c.write(ctx, record{Op: opReleased, Name: f.Name, Incarnation: f.Incarnation}); err != nil {
		return err
	}
	c.logger.LogAttrs(ctx, slog.LevelInfo, "removed the journal of a queue that is gone", slog.String("queue", f.Name))
	return nil
}
