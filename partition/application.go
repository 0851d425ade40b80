package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/internal/ydb"
	"sqsgate/partition/sessions"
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

// ApplicationRequestMessages is the most messages in a request of an application's pool. It exceeds maxRequestMessages
// because such a call has only one request in flight, so a round trip would limit its rate.
const ApplicationRequestMessages = 4000

func (o *Options) requestMessages() int {
	if o.Application {
		return ApplicationRequestMessages
	}
	return maxRequestMessages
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

// awaitTurn waits until Options.Sessions has room for the producer's next session. Call release when that has ended.
func (pr *producer) awaitTurn(ctx context.Context) (release func(), err error) {
	o := &pr.w.topic.pool.opts
	if o.Sessions == nil {
		return func() {}, nil
	}
	slot, err := o.Sessions.Acquire(ctx, o.MaxSessions, pr.wakeUp)
	if err != nil {
		return nil, err
	}

	pr.setSlot(slot)
	return func() {
		pr.setSlot(nil)
		slot.Release()
	}, nil
}

func (pr *producer) setSlot(slot *sessions.Slot) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	pr.slot = slot
}

// yields reports whether the session must make room for another one. It first sends one request, so that every turn
// makes progress. mu is held.
func (pr *producer) yields() bool {
	return pr.slot.Wanted() && (pr.sent > 0 || pr.queue.len() == 0)
}

// savesSession reports whether the partition should do without the second session that a split needs. That is so if the
// topic's sessions would otherwise have to take turns, until the partition is throttled. The caller holds topic.mu.
func (w *writer) savesSession() bool {
	o := &w.topic.pool.opts
	if o.Sessions == nil || 2*len(w.topic.current.Active()) <= cmp.Or(o.MaxSessions, sessions.InitialLimit) {
		return false
	}
	delayed, _ := w.gate.lastDelayed()
	return time.Since(delayed) > balanceSpan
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

// AllowsCodec reports whether the topic allowed a codec when it was described.
func (m *Map) AllowsCodec(codec int32) bool {
	return len(m.codecs) == 0 || slices.Contains(m.codecs, codec)
}

func (m *Map) checkCodecs(msgs []Message) error {
	for i := range msgs {
		if c := msgs[i].Record.Codec; !m.AllowsCodec(c) {
			return fmt.Errorf("message %d: %w: it needs codec %d, but the topic allows only %v", i, ErrRejected, c, m.codecs)
		}
	}
	return nil
}
