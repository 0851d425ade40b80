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
	// mandateRetry is the polling interval while the mandate is missing.
	mandateRetry = 20 * time.Millisecond
	// commitIdle is how long the read session for commits stays open without a message from the server.
	commitIdle = 30 * time.Second
	// maxHandOffs is how many queues that another gateway now owns are closed concurrently.
	// handOffTimeout bounds each close, because the new owner waits no longer.
	maxHandOffs    = 64
	handOffTimeout = time.Second
)

// Key returns a name for the queue that is unique in its database.
func (s *Spec) Key() string { return s.Topic + "@" + s.Consumer }

// SplitKey returns the topic and the consumer of a Key.
func SplitKey(key string) (topic, consumer string, ok bool) {
	i := strings.LastIndexByte(key, '@') // the topic path may contain @ too
	if i < 0 {
		return "", "", false
	}
	return key[:i], key[i+1:], true
}

// homeReader is the prefix of the reader names of gateways in cluster mode.
const homeReader = "home/"

// mandate decides whether this process may serve a queue in cluster mode. It only keeps gateways from
// competing; safety comes from the journal's fence.
type mandate struct {
	home  Home // nil = the read session decides
	queue string
}

// clustered reports whether a Home, not a read session, decides which gateway serves the queue.
func (m mandate) clustered() bool { return m.home != nil }

// here reports whether this process may serve the queue at all.
func (m mandate) here() bool { return !m.clustered() || m.home.Here(m.queue) }

// held reports whether the queue's journal may be fenced, and served from, now.
func (m mandate) held() bool { return !m.clustered() || m.home.Mandate(m.queue) }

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

// readerName returns the reader name of the queue's read session for the gateway at address.
func (m mandate) readerName(address string) string {
	if m.clustered() {
		return homeReader + address
	}
	return address
}

// Move closes a queue that another gateway now owns, if it is open here, and waits until it is closed.
func (c *Consumer) Move(topic, consumer string) {
	key := queueKey{topic, consumer}
	c.mu.Lock()
	c.awaitDrop(key)
	c.mu.Unlock()
	c.handOff(key)
}

// handOff closes a queue that another gateway now owns, if it is open. Its journal gets a final
// snapshot, and waiting calls fail with ErrMoved.
func (c *Consumer) handOff(key queueKey) {
	c.mu.Lock()
	if c.queues[key] != nil {
		c.awaitDrop(key) // it was reopened while closing, and has not started yet
	}
	q := c.queues[key]
	if q == nil || c.closed || c.here(q.spec) {
		c.mu.Unlock()
		return
	}
	done := c.beginDrop(key)
	c.mu.Unlock()
	c.metrics.handedOff.Inc()
	q.stopWithin(ErrMoved, handOffTimeout)
	c.endDrop(key, done)
}

// here reports whether this process may serve the queue at all.
func (c *Consumer) here(spec *Spec) bool { return mandate{c.opts.Home, spec.Key()}.here() }

// serveClustered serves all partitions of the queue until the queue is stopped, its topic is deleted,
// or its journal must be recreated.
func (q *Queue) serveClustered(ctx context.Context) (opened bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	both, preparing := errgroup.WithContext(ctx)
	both.Go(func() error { return q.prepare(preparing) })
	both.Go(func() error { return q.client.checkTopic(preparing) })
	if err := both.Wait(); err != nil {
		return false, err
	}
	if reader := q.assignment.foreignReader(); reader != "" {
		return false, fmt.Errorf("standalone gateway %q serves the queue; stop it first", reader)
	}
	if err := q.mandate.await(ctx); err != nil {
		return false, err
	}
	q.mandate.home.Release(ctx, q.mandate.queue)
	s := q.newSession(ctx, cancel)
	s.start(q.stopping)
	defer s.finish()
	s.accept()
	s.startOwners(ctx)
	return true, s.keepCommitting(ctx)
}

// keepCommitting keeps a read session open while there is something to commit. It returns when the
// queue has stopped or its topic is deleted.
func (s *session) keepCommitting(ctx context.Context) error {
	for {
		if s.spec.relayed() {
			s.needStream() // no request would reveal a new partition, but the session does
		}
		select {
		case <-s.behind:
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := s.commitUntilIdle(ctx); err != nil {
			return err
		}
		select {
		case <-s.behind: // requested while that session was being opened
		default:
		}
		for _, o := range s.assignment.serving() {
			o.mailbox.poke() // an owner that still has offsets to commit asks again
		}
	}
}

// commitUntilIdle reopens the read session until one ends for being idle.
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
		case first && opened: // the topic may have been dropped, which the next attempt will show
		case line.News(err):
			s.log.Warn("failed to commit offsets; retrying", slog.Any("error", err), slog.Int("attempt", attempt))
		}
		if !retry.Wait(ctx, backOff(attempt), nil) {
			return ctx.Err()
		}
	}
}

// commitStream runs one read session, only for commits. It returns nil if the session ended for being
// idle.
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
	keep := commitIdle
	if s.spec.relayed() {
		keep = relayLinger
	}
	idle := time.AfterFunc(keep, cancel)
	defer idle.Stop()
	if err := s.awaitInit(); err != nil {
		return false, err
	}
	if err := s.client.checkTopic(ctx); err != nil {
		return false, err
	}
	idle.Reset(keep)
	if err = s.serve(ctx, func() { idle.Reset(keep) }); ctx.Err() != nil {
		err = nil
	}
	return true, err
}

// needStream requests a read session because there is something to commit.
func (s *session) needStream() {
	select {
	case s.behind <- struct{}{}:
	default:
	}
}

// grant records the partition session in which a partition's offsets can be committed. assignment.mu
// is held.
func (s *session) grant(o *owner, partition, id, committed int64) {
	s.granted[partition] = id
	if o == nil {
		s.refreshTopology() // it may be new
		return
	}
	o.committed.Store(max(committed, o.committed.Load()))
	s.assignment.bind(o, id)
}

// withdraw records that the server has revoked a partition session.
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

// watchHome closes the queues that other gateways come to own, until the Consumer is closed.
func (c *Consumer) watchHome() {
	for {
		changed := c.opts.Home.Changed()
		c.handOffMoved()
		select {
		case <-changed:
		case <-c.closing:
			return
		}
	}
}

// handOffMoved closes the queues that this process no longer owns, maxHandOffs at a time. A queue
// whose ownership returns before its turn stays open.
func (c *Consumer) handOffMoved() {
	var list []queueKey
	c.mu.Lock()
	for key := range c.closedQueues {
		if !c.here(&Spec{Topic: key.topic, Consumer: key.consumer}) {
			delete(c.closedQueues, key) // another gateway serves it now
		}
	}
	for key, q := range c.queues {
		if !c.here(q.spec) {
			list = append(list, key)
		}
	}
	c.mu.Unlock()
	var leaving errgroup.Group
	leaving.SetLimit(maxHandOffs)
	for _, key := range list {
		leaving.Go(func() error {
			c.handOff(key)
			return nil
		})
	}
	_ = leaving.Wait() // there are no errors
}
