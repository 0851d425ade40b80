package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/internal/retry"
)

const (
	// mandateRetry is the polling interval while the mandate is missing.
	mandateRetry = 20 * time.Millisecond
	// commitIdle is how long the read session for commits stays open without a message from the server.
	commitIdle = 30 * time.Second
	// homeReader is the prefix of the reader names of gateways that have a Home.
	homeReader = "home/"
)

// errOutdatedSession ends a read session that has not named the children of a split.
var errOutdatedSession = errors.New("the read session lacks a new partition")

// homeOwnership serves all partitions of a queue that Options.Home gives to this process (ADR 16). It
// claims a partition by fencing its journal, and fences only with a mandate, so that two gateways do not
// fence each other in turn. A read session is used only to commit offsets, and partitions are still
// served when it ends.
type homeOwnership struct {
	home    Home
	queue   string // Spec.Key
	address string
}

func (homeOwnership) claims(partition int64, partitions topology, _ map[int64]*owner) bool {
	return !partitions[partition].finished()
}

// awaitMandate polls for the mandate. Failing and reopening the partition instead would add load to a
// process that is probably overloaded.
func (m homeOwnership) awaitMandate(ctx context.Context) error {
	for !m.home.Mandate(m.queue) {
		if !m.home.Here(m.queue) {
			return ErrMoved
		}
		if !retry.Wait(ctx, mandateRetry, nil) {
			return ctx.Err()
		}
	}
	return nil
}

func (homeOwnership) partitionStarted(_ context.Context, s *session, p partitionStart) {
	if !s.assignment.grant(p) {
		s.refreshTopology() // it may be new
	}
}

func (homeOwnership) partitionStopped(s *session, partitionSession int64, graceful bool) {
	s.assignment.revoke(func(id int64) bool { return id == partitionSession })
	if graceful {
		s.stopped(partitionSession)
	}
}

func (homeOwnership) mayRetry(context.Context, *owner) bool { return true }

// serve serves all partitions of the queue until the queue is stopped, its topic is deleted,
// or its journal must be recreated.
func (m homeOwnership) serve(ctx context.Context, s *session) (opened bool, err error) {
	both, preparing := errgroup.WithContext(ctx)
	both.Go(func() error { return s.prepare(preparing) })
	both.Go(func() error { return s.client.checkTopic(preparing) })
	if err := both.Wait(); err != nil {
		return false, err
	}
	if reader := s.assignment.foreignReader(); reader != "" {
		return false, fmt.Errorf("standalone gateway %q serves the queue; stop it first", reader)
	}
	if err := m.awaitMandate(ctx); err != nil {
		return false, err
	}
	m.home.Release(ctx, m.queue)
	s.start()
	defer s.finish()
	s.accept()
	s.startOwners(ctx)
	return true, m.keepCommitting(ctx, s)
}

// keepCommitting keeps a read session open while there is something to commit. It returns when the
// queue has stopped or its topic is deleted.
func (m homeOwnership) keepCommitting(ctx context.Context, s *session) error {
	for {
		if s.spec.keptOpen() {
			s.needStream() // no request would reveal a new partition, but the session does
		}
		select {
		case <-s.behind:
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := m.commitUntilIdle(ctx, s); err != nil {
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
func (m homeOwnership) commitUntilIdle(ctx context.Context, s *session) error {
	retries := retrier{log: s.log, message: "failed to commit offsets; retrying"}
	for first := true; ; first = false {
		opened, err := m.commitStream(ctx, s)
		if opened {
			retries.succeeded()
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil, isGone(err):
			return err
		case errors.Is(err, errOutdatedSession):
			err = nil
		case first && opened:
			err = nil // The topic may have been dropped, which the next attempt will show.
		}
		if !retries.failed(ctx, err, nil) {
			return ctx.Err()
		}
	}
}

// commitStream runs one read session, only for commits. It returns nil if the session ended for being
// idle.
func (m homeOwnership) commitStream(ctx context.Context, s *session) (opened bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := s.open(ctx, homeReader+m.address)
	if err != nil {
		return false, err
	}
	defer func() {
		s.stream.Store(nil)
		s.assignment.revoke(func(int64) bool { return true })
		cancel()
		stream.close()
		if stream.outdated.Load() {
			err = errOutdatedSession
		}
	}()
	keep := commitIdle
	if s.spec.keptOpen() {
		keep = keptOpenLinger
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
	if err = s.serve(ctx, func() { idle.Reset(keep) }, func() bool { return false }); ctx.Err() != nil {
		err = nil
	}
	return true, err
}
