package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/internal/ydb"
)

// A pool with Options.Application does some checks that a gateway does not need. No catalog tells it of a recreated
// topic. Its caller also gets one result for a whole call, and repeats the whole call after a failure.

// staleLimit is how long a description may show an older topic before that topic counts as restored from a backup.
const staleLimit = 30 * time.Second

// confirmIdentity checks that a session that has just opened belongs to the topic of the partition map. A session names
// its topic only by path, so it also opens on a recreated topic, whose partitions have other key ranges.
func (t *topic) confirmIdentity(ctx context.Context) error {
	if !t.pool.opts.Application {
		return nil
	}

	opened := time.Now()
	fresh := func() bool {
		t.mu.RLock()
		defer t.mu.RUnlock()
		return !t.checked.Before(opened)
	}
	for !fresh() { // A check may join a describe call that began earlier.
		if err := t.checkLayout(ctx, fresh); err != nil {
			return err
		}
	}
	return nil
}

// checkIdentity returns an error if a description with this topic ID does not belong to the topic of the partition map.
// That is ErrReplaced, unless the description is stale.
func (t *topic) checkIdentity(topicID string) error {
	m := t.known()
	switch {
	case !t.pool.opts.Application, m == nil, ydb.SameTopic(topicID, m.topicID):
		t.staleSince.Store(nil)
		return nil
	case ydb.Predates(topicID, m.topicID) && t.noteStale() < staleLimit:
		return fmt.Errorf("%w: the description of %s is that of a deleted topic", errMap, t.path)
	}
	return ErrReplaced
}

// noteStale records a description of an older topic, and returns how long all descriptions have shown one.
func (t *topic) noteStale() time.Duration {
	since := cmp.Or(t.staleSince.Load(), new(time.Now()))
	t.staleSince.Store(since)
	return time.Since(*since)
}

// continuesCall reports whether the next queued message must wait, because its call has a request in flight. The server
// can reject that request and still store the next one. mu is held, and the queue is not empty.
func (pr *producer) continuesCall() bool {
	if !pr.w.topic.pool.opts.Application {
		return false
	}

	next := pr.queue.at(0)
	for i := pr.inFlight.len() - 1; i >= 0; i-- {
		if pr.inFlight.at(i).call == next.call {
			return true
		}
	}
	return false
}

// CheckCodecs returns ErrRejected if the topic does not allow the codec of one of the messages. It describes the topic
// again before it does so, because the codec may just have been allowed. The other errors are those of Map.
func (p *Pool) CheckCodecs(ctx context.Context, path string, msgs []Message) error {
	m, err := p.Map(ctx, path)
	if err != nil || m.checkCodecs(msgs) == nil {
		return err
	}

	if _, err := p.topic(path).refresh(ctx, m); err != nil && !errors.Is(err, ErrReplaced) {
		return fmt.Errorf("%w; describing the topic again: %w", m.checkCodecs(msgs), err)
	}
	m, err = p.Map(ctx, path)
	if err != nil {
		return err
	}
	return m.checkCodecs(msgs)
}

func (m *Map) checkCodecs(msgs []Message) error {
	if len(m.codecs) == 0 {
		return nil
	}

	for i := range msgs {
		if c := msgs[i].Record.Codec; !slices.Contains(m.codecs, c) {
			return fmt.Errorf("message %d: %w: it needs codec %d, but the topic allows only %v", i, ErrRejected, c, m.codecs)
		}
	}
	return nil
}
