package consumer

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
)

// With a Home (docs/adr/0016-a-queue-has-one-home.md), the gateway that owns a queue serves all its
// partitions. It claims a partition by fencing its journal, and fences only with a mandate, so that
// two gateways do not fence each other in turn. A read session is used only to commit offsets, and
// partitions are still served when it ends.

// Home tells which queues this process owns. Queues are named by Spec.Key. Except for Release, its
// methods are called with locks held and must not block.
type Home interface {
	// Here reports whether this process owns the queue in its current view.
	Here(queue string) bool
	// Mandate reports whether that view is recent enough to fence the queue's journal now.
	Mandate(queue string) bool
	// Release asks other gateways to close the queue and waits briefly for them, so that their
	// last records and snapshots are in the journals.
	Release(ctx context.Context, queue string)
	// Changed returns a channel that is closed when the results of Here may have changed.
	Changed() <-chan struct{}
}

const (
	// mandateRetry is the pause before a mandate that is missing is asked for again.
	mandateRetry = 20 * time.Millisecond
	// commitIdle is after how long without a word of the server the read session for commits ends.
	commitIdle = 30 * time.Second
	// leavingAtOnce is how many queues that have another home are ended at a time, and
	// leavingTimeout is what each may take: the new home waits no longer.
	leavingAtOnce  = 64
	leavingTimeout = time.Second
)

// Key names the queue among those of a database.
func (s *Spec) Key() string { return s.Topic + "@" + s.Consumer }

// SplitKey is the topic and the consumer of a Key.
func SplitKey(key string) (topic, consumer string, ok bool) {
	i := strings.LastIndexByte(key, '@') // a topic may have one in its path
	if i < 0 {
		return "", "", false
	}
	return key[:i], key[i+1:], true
}

// homeReader begins the reader names of gateways that have homes.
const homeReader = "home/"

// mandate says whether this process serves a queue, where it is one of several.
type mandate struct {
	home  Home // nil: the read session of the queue's consumer says it
	queue string
}

// atHome reports whether a home, not a read session, decides which gateway serves.
func (m mandate) atHome() bool { return m.home != nil }

// here reports whether this process may serve the queue at all.
func (m mandate) here() bool { return !m.atHome() || m.home.Here(m.queue) }

// held reports whether the queue's journal may be fenced, and served from, now.
func (m mandate) held() bool { return !m.atHome() || m.home.Mandate(m.queue) }

// await waits until the queue's journal may be fenced or served from. Failing and reopening the
// partition instead would add load to a process that is probably overloaded.
func (m mandate) await(ctx context.Context) error {
	for !m.held() {
		if !m.here() {
			return ErrMoved
		}
		if !retry.Wait(ctx, mandateRetry, nil) {
			return ctx.Err()
		}
	}
	return nil
}

// readerName is the name that the queue's read session shows, of a gateway at address.
func (m mandate) readerName(address string) string {
	if m.atHome() {
		return homeReader + address
	}
	return address
}

// Move ends a queue that has another home by now, if it is open here, and returns when it has
// ended.
func (c *Consumer) Move(topic, consumer string) {
	key := queueKey{topic, consumer}
	c.mu.Lock()
	c.awaitDrop(key)
	c.mu.Unlock()
	c.moveAway(key)
}

// moveAway ends a queue that has another home, if it is open: its journal gets a last snapshot, and
// calls that wait are answered with ErrMoved.
func (c *Consumer) moveAway(key queueKey) {
	c.mu.Lock()
	if c.queues[key] != nil {
		c.awaitDrop(key) // it was opened again while it ended, and has yet to begin
	}
	q := c.queues[key]
	if q == nil || c.closed || c.here(q.spec) {
		c.mu.Unlock()
		return
	}
	done := c.beginDrop(key)
	c.mu.Unlock()
	c.metrics.movedAway.Inc()
	q.stopWithin(ErrMoved, leavingTimeout)
	c.endDrop(key, done)
}

// here reports whether this process may serve the queue at all.
func (c *Consumer) here(spec *Spec) bool { return mandate{c.opts.Home, spec.Key()}.here() }

// serveAtHome serves the partitions of the queue until it is stopped, its topic is gone, or its
// journal has to be made again.
func (q *Queue) serveAtHome(ctx context.Context) (opened bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := q.prepare(ctx); err != nil {
		return false, err
	}
	if err := q.remote.checkTopic(ctx); err != nil {
		return false, err
	}
	if reader := q.assignment.foreignReader(); reader != "" {
		return false, fmt.Errorf("a gateway that knows nothing of others, %q, serves the queue: stop it first", reader)
	}
	if err := q.mandate.await(ctx); err != nil {
		return false, err
	}
	q.mandate.home.Release(ctx, q.mandate.queue)
	s := q.newSession(ctx, cancel)
	s.start(q.stopping)
	defer s.finish()
	q.assignment.opened(s)
	s.adopt(ctx)
	return true, s.keepCommitting(ctx)
}

// keepCommitting has a read session open while there is something to commit. It returns when the
// queue has ended or its topic is gone.
func (s *session) keepCommitting(ctx context.Context) error {
	for {
		select {
		case <-s.behind:
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := s.commitUntilIdle(ctx); err != nil {
			return err
		}
		select {
		case <-s.behind: // asked for while that session was being opened
		default:
		}
		for _, o := range s.assignment.serving() {
			o.mailbox.poke() // one that is still behind asks again
		}
	}
}

// commitUntilIdle opens read sessions until one has ended for being idle.
func (s *session) commitUntilIdle(ctx context.Context) error {
	var line repeats.Line
	for attempt, first := 0, true; ; attempt, first = attempt+1, false {
		opened, err := s.commitStream(ctx)
		if opened {
			attempt = 0
			line.Over()
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil, isGone(err):
			return err
		case first && opened: // as when its topic is dropped: the next one tells
		case line.News(err):
			s.log.Warn("offsets are not committed at present", slog.Any("error", err), slog.Int("attempt", attempt))
		}
		if !retry.Wait(ctx, backOff(attempt), nil) {
			return ctx.Err()
		}
	}
}

// commitStream is one read session, for committing only. The error is nil when it was idle.
func (s *session) commitStream(ctx context.Context) (opened bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := s.open(ctx)
	if err != nil {
		return false, err
	}
	defer func() {
		s.withdrawAll()
		cancel()
		stream.close()
	}()
	idle := time.AfterFunc(commitIdle, cancel)
	defer idle.Stop()
	opened, err = s.serve(ctx, func(bool) { idle.Reset(commitIdle) })
	if opened && ctx.Err() != nil {
		err = nil
	}
	return opened, err
}

// needStream asks for a read session: there is something to commit.
func (s *session) needStream() {
	select {
	case s.behind <- struct{}{}:
	default:
	}
}

// grant notes that offsets of a partition can be committed. assignment.mu is held.
func (s *session) grant(o *owner, partition, id, committed int64) {
	s.granted[partition] = id
	if o == nil {
		s.refreshTopology() // it may be new
		return
	}
	o.committed.Store(max(committed, o.committed.Load()))
	s.assignment.bind(o, id)
}

// withdraw notes that the server has taken a partition session away.
func (s *session) withdraw(id int64) {
	s.assignment.mu.Lock()
	defer s.assignment.mu.Unlock()
	for partition, granted := range s.granted {
		if granted == id {
			delete(s.granted, partition)
		}
	}
	if o := s.assignment.sessions[id]; o != nil {
		o.partitionSession.CompareAndSwap(id, noSession)
		delete(s.assignment.sessions, id)
	}
}

// withdrawAll notes that the read session has ended.
func (s *session) withdrawAll() {
	s.stream.Store(nil)
	s.assignment.mu.Lock()
	defer s.assignment.mu.Unlock()
	clear(s.granted)
	for id, o := range s.assignment.sessions {
		o.partitionSession.CompareAndSwap(id, noSession)
	}
	clear(s.assignment.sessions)
}

// followHome ends the queues that have another home, until the consumer is closed.
func (c *Consumer) followHome() {
	for {
		changed := c.opts.Home.Changed()
		c.leaveMoved()
		select {
		case <-changed:
		case <-c.closing:
			return
		}
	}
}

// leaveMoved ends the queues whose home is not here, some at a time. One that comes back before its
// turn goes on.
func (c *Consumer) leaveMoved() {
	var list []queueKey
	c.mu.Lock()
	for key := range c.closedQueues {
		if !c.here(&Spec{Topic: key.topic, Consumer: key.consumer}) {
			delete(c.closedQueues, key) // another one serves it meanwhile
		}
	}
	for key, q := range c.queues {
		if !c.here(q.spec) {
			list = append(list, key)
		}
	}
	c.mu.Unlock()
	var leaving errgroup.Group
	leaving.SetLimit(leavingAtOnce)
	for _, key := range list {
		leaving.Go(func() error {
			c.moveAway(key)
			return nil
		})
	}
	_ = leaving.Wait() // there are no errors
}
