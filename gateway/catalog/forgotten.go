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
	// keptState is how long the journal of a forgotten queue stays. A queue whose topic,
	// and no other one, is there again by then comes back with attributes and journal.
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

// forget takes the queue out of the catalogue. Its journal, unless it may have none, stays
// for a while; recall tells that the queue is to come back if its topic does.
func (c *Catalog) forget(ctx context.Context, e entry, why string, recall bool) error {
	o, err := c.write(ctx, record{
		Op: opForget, Name: e.Name, Incarnation: e.Incarnation, Time: time.Now().Unix(),
		Left: e.bound && e.OwnJournal, Recall: recall,
	})
	if err != nil || o.verdict != applied {
		return err
	}
	c.found(e.Name)
	c.logger.LogAttrs(ctx, slog.LevelWarn, "a queue is gone that nobody has deleted here",
		slog.String("queue", e.Name), slog.String("reason", why))
	return nil
}

// recalled finds the forgotten queue that had just this topic: it was forgotten because the
// topic could not be seen.
func (c *Catalog) recalled(name string, t *Ydb_Topic.DescribeTopicResult) (forgotten, bool) {
	identity := ydb.TopicID(t.GetSelf())
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, f := range c.state.forgotten {
		if f.Name == name && identity != "" && f.TopicCreated == identity && f.recall {
			return f, true
		}
	}
	return forgotten{}, false
}

// recall turns the create record of an adopted topic into one that restores the queue that was
// forgotten with this topic, if there is one.
func (c *Catalog) recall(ctx context.Context, r *record, t *Ydb_Topic.DescribeTopicResult) {
	f, ok := c.recalled(r.Name, t)
	if !ok {
		return
	}
	r.Incarnation, r.Time, r.FIFO, r.Scope = f.Incarnation, f.Created, f.FIFO, f.DeduplicationScope
	r.Set, r.Tags = f.Attributes, f.Tags
	r.OwnJournal, r.FlatJournal, r.IDSalt = f.OwnJournal, f.FlatJournal, f.IDSalt
	r.ExpiredBefore, r.RetentionRaised = epochMillis(f.ExpiredBefore), epochMillis(f.RetentionRaised)
	c.logger.LogAttrs(ctx, slog.LevelWarn, "a queue is there again that was gone", slog.String("queue", r.Name))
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
	for _, f := range list {
		if time.Since(time.Unix(f.since, 0)) < keptState {
			continue
		}
		err := c.opts.RemoveState(ctx, f.Queue)
		if err == nil {
			_, err = c.write(ctx, record{Op: opReleased, Name: f.Name, Incarnation: f.Incarnation})
		}
		if err == nil {
			c.logger.LogAttrs(ctx, slog.LevelInfo, "removed the journal of a queue that is gone", slog.String("queue", f.Name))
			continue
		}
		if failed = append(failed, fmt.Errorf("removing the journal of the forgotten queue %s: %w", f.Name, err)); ctx.Err() != nil {
			break
		}
	}
	return failed
}
