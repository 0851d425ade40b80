package catalog

import (
	"context"
	"log/slog"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"golang.org/x/time/rate"

	"sqsgate/internal/repeats"
	"sqsgate/internal/ydb"
)

const (
	walkTimeout = time.Minute
	// halfMade is how long a queue may be without a topic before another gateway
	// than its creator makes it.
	halfMade = time.Minute
	// listRate bounds the directories that walks list a second.
	listRate = 500
	// maxRest is how many walks a topic without the consumer is left alone, at
	// most, before it is described again.
	maxRest = 32
)

// walker looks for topics that others made or dropped.
type walker struct {
	c     *Catalog
	walks int
	// plain remembers the topics that are no queues, so that a database full of
	// other topics is not described again in every walk. It holds no topic that
	// the last walk did not see.
	plain map[string]resting
	// bare remembers, the same way, directories below which the last walk saw no topics.
	bare map[string]resting
	// tables holds the tables below the queue root, by path, until a description finds them gone.
	tables map[string]table
	pace   *rate.Limiter // of listings
}

type resting struct {
	identity string
	until    int // the walk that looks again
	rest     int
}

// longer is the next rest, from the walk now on.
func (r resting) longer(now int) resting {
	rest := min(max(1, 2*r.rest), maxRest)
	return resting{identity: r.identity, until: now + rest, rest: rest}
}

// refresh walks the queue root until ctx ends, at once and then every
// RefreshInterval.
func (c *Catalog) refresh(ctx context.Context) {
	if c.await(ctx) != nil {
		return
	}
	w := walker{
		c: c, plain: map[string]resting{}, bare: map[string]resting{}, tables: map[string]table{},
		pace: rate.NewLimiter(listRate, listRate),
	}
	ticker := time.NewTicker(c.opts.RefreshInterval)
	defer ticker.Stop()
	var line repeats.Line
	for {
		failed := w.walk(ctx)
		switch {
		case len(failed) == 0:
			line.Over()
		case ctx.Err() == nil:
			c.metrics.failures.Inc()
			for _, err := range failed {
				if line.News(err) {
					c.logger.LogAttrs(ctx, slog.LevelWarn, "looking for new topics failed", slog.Any("error", err))
				}
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// walk returns what failed: one queue's trouble does not keep it from the others.
func (w *walker) walk(ctx context.Context) (failed []error) {
	ctx, cancel := context.WithTimeout(ctx, walkTimeout)
	defer cancel()
	w.walks++
	topics, err := w.topics(ctx)
	if err != nil {
		return []error{err}
	}
	failed = w.addChangefeeds(ctx, topics)
	return slices.Concat(failed, w.finishDeletes(ctx), w.checkKnown(ctx, topics), w.adoptNew(ctx, topics), w.c.removeForgotten(ctx))
}

// topics lists every topic below the queue root, with its identity where the
// listing tells it. Directories without topics are looked into ever more seldom.
func (w *walker) topics(ctx context.Context) (map[string]string, error) {
	topics, seen := map[string]string{}, map[string]resting{}
	if _, err := w.list(ctx, w.c.names.root, topics, seen); err != nil {
		maps.Copy(w.bare, seen) // so that the next walk gets farther
		return nil, err
	}
	w.bare = seen
	return topics, nil
}

// list adds the topics below dir to topics, and to seen the directories below which
// there are none. found tells whether there were any.
func (w *walker) list(ctx context.Context, dir string, topics map[string]string, seen map[string]resting) (found bool, err error) {
	before := w.bare[dir]
	if w.walks < before.until {
		seen[dir] = before
		return false, nil
	}
	if err := w.pace.Wait(ctx); err != nil {
		return false, unavailable(err)
	}
	children, err := w.c.server.list(ctx, dir)
	if err != nil {
		return false, err
	}
	for _, child := range children {
		p := path.Join(dir, child.GetName())
		if hidden(child.GetName()) || within(p, w.c.names.state) {
			continue
		}
		switch child.GetType() { //nolint:exhaustive // every other kind holds no topics
		case Ydb_Scheme.Entry_DIRECTORY:
			below, err := w.list(ctx, p, topics, seen)
			if err != nil {
				return false, err
			}
			found = found || below
		case Ydb_Scheme.Entry_TABLE:
			found = w.noteTable(p) || found
		case Ydb_Scheme.Entry_TOPIC, Ydb_Scheme.Entry_PERS_QUEUE_GROUP:
			topics[p], found = ydb.TopicID(child), true
		}
	}
	if !found && dir != w.c.names.root {
		seen[dir] = before.longer(w.walks)
	}
	return found, nil
}

func (w *walker) finishDeletes(ctx context.Context) (failed []error) {
	w.c.mu.RLock()
	var left []string
	for name := range w.c.state.deleting {
		left = append(left, name)
	}
	w.c.mu.RUnlock()
	for _, name := range left {
		err := w.locked(ctx, name, func() error {
			if e, ok := w.c.leaving(name); ok {
				return w.c.finishDelete(ctx, e, false)
			}
			return nil
		})
		if failed = add(failed, err); ctx.Err() != nil {
			break
		}
	}
	return failed
}

// add adds an error. That a queue is gone is none.
func add(failed []error, err error) []error {
	if err == nil || gone(err) {
		return failed
	}
	return append(failed, err)
}

// checkKnown forgets queues whose topic is gone or another one, and finishes
// those that were left half made.
func (w *walker) checkKnown(ctx context.Context, topics map[string]string) (failed []error) {
	w.c.mu.RLock()
	var doubtful []string
	for name, e := range w.c.state.queues {
		identity, listed := topics[e.Topic]
		_, missing := w.c.missing[name]
		if _, hidden := w.c.hidden[name]; hidden || missing || !e.bound || !listed || !ydb.SameTopic(identity, e.TopicCreated) {
			doubtful = append(doubtful, name)
		}
	}
	w.c.mu.RUnlock()
	for _, name := range doubtful {
		err := w.locked(ctx, name, func() error {
			e, ok := w.c.known(name)
			switch {
			case !ok:
				return nil
			case e.bound:
				_, err := w.c.verify(ctx, e)
				return err
			case time.Since(time.Unix(e.Created, 0)) < halfMade:
				return nil
			default:
				_, err := w.c.materialize(ctx, e)
				return err
			}
		})
		if failed = add(failed, err); ctx.Err() != nil {
			break
		}
	}
	return failed
}

// adoptNew makes queues of topics that have the default consumer.
func (w *walker) adoptNew(ctx context.Context, topics map[string]string) (failed []error) {
	for topic := range w.plain {
		if _, ok := topics[topic]; !ok {
			delete(w.plain, topic)
		}
	}
	for topic, identity := range topics {
		before, ok := w.plain[topic]
		if ok && before.identity == identity && w.walks < before.until {
			continue
		}
		name, parsed, consumer, err := w.c.names.parse(w.c.names.name(topic))
		if err != nil || parsed != topic {
			continue // its name cannot be a queue's
		}
		if _, ok := w.c.known(name); ok {
			continue
		}
		err = w.locked(ctx, name, func() error {
			if _, ok := w.c.known(name); ok {
				return nil
			}
			_, _, err := w.c.adopt(ctx, name, topic, consumer)
			return err
		})
		switch {
		case gone(err):
			before.identity = identity
			w.plain[topic] = before.longer(w.walks)
		case err == nil:
			delete(w.plain, topic)
		}
		if failed = add(failed, err); ctx.Err() != nil {
			break
		}
	}
	return failed
}

func (w *walker) locked(ctx context.Context, name string, f func() error) error {
	unlock, err := w.c.keys.lock(ctx, name)
	if err != nil {
		return unavailable(err)
	}
	defer unlock()
	return f()
}
