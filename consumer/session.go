package consumer

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ondemand"
	"sqsgate/internal/ydb"
)

// session is a time of serving a queue's partitions: its owners, and what they share. Where
// this process is the only gateway, it lasts as long as a read session of the queue's
// consumer, which is the claim to partitions; otherwise see home.go.
type session struct {
	parts
	cancel context.CancelFunc
	spawn  func(func(context.Context)) // starts a goroutine that ends with the session
	wait   func()                      // for all of them
	stream atomic.Pointer[readStream]
	// granted are the partition sessions of the read session, by partition. assignment.mu guards it.
	granted map[int64]int64

	// behind says that there is something to commit.
	behind chan struct{}

	openings  chan struct{} // bounds how many partitions are opened at a time
	scans     *scans
	refreshes *ondemand.Task // looks at the topic's partitions
	// refreshWaiters wait for the next look that begins.
	refreshMu      sync.Mutex
	refreshWaiters []chan<- error
}

const (
	// refreshRetry is the pause before a look at the partitions that failed is repeated.
	refreshRetry = 500 * time.Millisecond
	// noSession stands for the partition session of an adopted partition.
	noSession = -1
)

// spawner returns what starts goroutines that end with ctx, and what waits for them.
func spawner(ctx context.Context) (spawn func(func(context.Context)), wait func()) {
	var tasks sync.WaitGroup
	return func(f func(context.Context)) { tasks.Go(func() { f(ctx) }) }, tasks.Wait
}

// session opens the read session and serves it until it ends. opened tells
// whether the server accepted it.
func (q *Queue) session(ctx context.Context) (opened bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := q.prepare(ctx); err != nil {
		return false, err
	}
	s := q.newSession(ctx, cancel)
	stream, err := s.open(ctx)
	if err != nil {
		return false, err
	}
	defer stream.close()
	s.start(q.stopping)
	defer s.finish()
	return s.serve(ctx, func(accepted bool) {
		if accepted {
			q.assignment.opened(s)
		}
	})
}

func (p *parts) newSession(ctx context.Context, cancel context.CancelFunc) *session {
	spawn, wait := spawner(ctx)
	s := &session{
		spawn: spawn, wait: wait,
		parts: *p, cancel: cancel, granted: make(map[int64]int64), behind: make(chan struct{}, 1),
		openings: make(chan struct{}, maxOpenings), scans: &scans{remote: p.remote},
	}
	s.refreshes = ondemand.New(func() { s.lookAtTopology(ctx) })
	return s
}

// open opens the read session.
func (s *session) open(ctx context.Context) (*readStream, error) {
	ctx, cancel := context.WithCancel(ctx)
	var r *readStream
	err := ydb.Await(cancel, func() error {
		stream, err := s.opts.Topics.StreamRead(ctx)
		r = newReadStream(stream, cancel)
		return err
	})
	if err != nil {
		cancel()
		return nil, fmt.Errorf("opening the read session: %w", err)
	}
	s.stream.Store(r)
	return r, nil
}

// start starts what the owners share, and ends all gracefully when the queue is stopped.
func (s *session) start(stopping <-chan struct{}) {
	if s.spec.FIFO {
		s.spawn(s.window.fill)
	}
	s.spawn(func(ctx context.Context) {
		select {
		case <-stopping:
			s.releaseAll()
			if r := s.stream.Load(); r != nil {
				r.drain(ctx)
			}
			s.cancel()
		case <-ctx.Done():
		}
	})
}

// finish ends what start and the owners have started.
func (s *session) finish() {
	s.cancel()
	s.refreshes.Close() // it may start owners
	s.wait()
	s.assignment.dropOwners()
}

// serve takes what the server says until the read session ends. It calls heard behind each
// message; accepted: with that one the server has accepted the session.
func (s *session) serve(ctx context.Context, heard func(accepted bool)) (opened bool, err error) {
	stream := s.stream.Load()
	s.send(&Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_InitRequest{
			InitRequest: &Ydb_Topic.StreamReadMessage_InitRequest{
				TopicsReadSettings:      []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: s.spec.Topic}},
				Consumer:                s.spec.Consumer,
				ReaderName:              s.mandate.readerName(s.opts.Address),
				AutoPartitioningSupport: true,
			},
		},
	})
	err = ydb.Await(stream.cancel, func() error {
		msg, err := stream.receive()
		if err == nil && msg.GetInitResponse() == nil {
			err = ydb.ErrNoInit
		}
		return err
	})
	if err != nil {
		return false, fmt.Errorf("read session: %w", err)
	}
	if err := s.remote.checkTopic(ctx); err != nil {
		return false, err
	}
	heard(true)
	watchdog := ydb.NewWatchdog(stream.stream, func() bool { return s.probe(stream) }, stream.cancel)
	defer watchdog.Stop()
	for {
		watchdog.Waiting()
		msg, err := stream.receive()
		if err := watchdog.Heard(err); err != nil {
			return true, fmt.Errorf("read session: %w", err)
		}
		switch {
		case msg.GetStartPartitionSessionRequest() != nil:
			s.begin(ctx, msg.GetStartPartitionSessionRequest())
		case msg.GetStopPartitionSessionRequest() != nil:
			s.end(msg.GetStopPartitionSessionRequest())
		case msg.GetCommitOffsetResponse() != nil:
			for _, p := range msg.GetCommitOffsetResponse().GetPartitionsCommittedOffsets() {
				if o := s.assignment.bySession(p.GetPartitionSessionId()); o != nil {
					o.committed.Store(p.GetCommittedOffset())
				}
			}
		}
		heard(false)
	}
}

// probe reports whether the server owes the silent read session a message: the response to a commit,
// or a partition. Another gateway may hold that partition, so a session that has one requests its
// status, and a session that has none is simply replaced. Otherwise silence is harmless.
func (s *session) probe(stream *readStream) bool {
	a := s.assignment
	a.mu.Lock()
	defer a.mu.Unlock()
	if stream.unconfirmed(a.sessions) {
		return true
	}
	if s.mandate.atHome() || s.unused() || !a.lacksPartitionSession() {
		return false // at home, commitIdle ends a silent session
	}
	for id := range a.sessions {
		stream.queue(outgoing{msg: ydb.StatusRequest(id)})
		break
	}
	return true
}

// begin takes a partition over. The session itself starts behind the last
// message: it is never asked for data, and what is written later stays with the
// server.
func (s *session) begin(ctx context.Context, start *Ydb_Topic.StreamReadMessage_StartPartitionSessionRequest) {
	id := start.GetPartitionSession().GetPartitionSessionId()
	end := start.GetPartitionOffsets().GetEnd()
	s.send(&Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_StartPartitionSessionResponse{
			StartPartitionSessionResponse: &Ydb_Topic.StreamReadMessage_StartPartitionSessionResponse{
				PartitionSessionId: id, ReadOffset: &end,
			},
		},
	})
	partition := start.GetPartitionSession().GetPartitionId()
	s.log.Debug("partition taken", slog.Int64("partition", partition), slog.Int64("committed", start.GetCommittedOffset()))
	s.assignment.mu.Lock()
	defer s.assignment.mu.Unlock()
	s.assignment.noteEnd(partition, end)
	before := s.assignment.owners[partition]
	if s.mandate.atHome() {
		s.grant(before, partition, id, start.GetCommittedOffset())
		return
	}
	if before != nil && before.partitionSession.Load() == noSession { // adopted
		before.committed.Store(start.GetCommittedOffset())
		s.assignment.bind(before, id)
		return
	}
	o := newOwner(ctx, s, partition, id)
	o.committed.Store(start.GetCommittedOffset())
	s.assignment.owners[partition], s.assignment.sessions[id], s.assignment.view = o, o, nil
	if before == nil {
		o.start()
		return
	}
	s.spawn(func(context.Context) { // the one that was taken away has to end first
		before.abort()
		o.start()
	})
}

// end gives a partition back because the server wants it.
func (s *session) end(stop *Ydb_Topic.StreamReadMessage_StopPartitionSessionRequest) {
	if s.mandate.atHome() {
		s.withdraw(stop.GetPartitionSessionId())
		if stop.GetGraceful() {
			s.stopped(stop.GetPartitionSessionId())
		}
		return
	}
	o := s.assignment.bySession(stop.GetPartitionSessionId())
	if o == nil {
		return
	}
	s.spawn(func(context.Context) {
		if stop.GetGraceful() {
			o.release()
		} else {
			o.abort()
		}
		s.assignment.mu.Lock()
		if s.assignment.owners[o.partition] == o {
			delete(s.assignment.owners, o.partition)
		}
		delete(s.assignment.sessions, stop.GetPartitionSessionId())
		orphans := s.assignment.orphans()
		s.assignment.notify()
		s.assignment.mu.Unlock()
		for _, o := range orphans {
			if stop.GetGraceful() {
				o.release()
			} else {
				o.abort()
			}
		}
		if stop.GetGraceful() {
			s.stopped(stop.GetPartitionSessionId())
		}
	})
}

// stopped tells the server that a partition is given back.
func (s *session) stopped(partitionSession int64) {
	s.send(&Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_StopPartitionSessionResponse{
			StopPartitionSessionResponse: &Ydb_Topic.StreamReadMessage_StopPartitionSessionResponse{
				PartitionSessionId: partitionSession,
			},
		},
	})
}

// commit tells the server that [from, to) of a partition is finished.
func (s *session) commit(partitionSession, from, to int64) {
	stream := s.stream.Load()
	if stream == nil {
		return
	}
	stream.noteCommit(partitionSession, to)
	stream.queue(outgoing{msg: &Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_CommitOffsetRequest{
			CommitOffsetRequest: &Ydb_Topic.StreamReadMessage_CommitOffsetRequest{
				CommitOffsets: []*Ydb_Topic.StreamReadMessage_CommitOffsetRequest_PartitionCommitOffset{{
					PartitionSessionId: partitionSession,
					Offsets:            []*Ydb_Topic.OffsetsRange{{Start: from, End: to}},
				}},
			},
		},
	}})
}

// releaseAll ends every owner gracefully.
func (s *session) releaseAll() {
	s.assignment.mu.Lock()
	owners := make([]*owner, 0, len(s.assignment.owners))
	for _, o := range s.assignment.owners {
		owners = append(owners, o)
	}
	s.assignment.mu.Unlock()
	var wg sync.WaitGroup
	for _, o := range owners {
		wg.Go(o.release)
	}
	wg.Wait()
}

// send sends a message, where a read session is open. What fails is seen by Recv.
func (s *session) send(msg *Ydb_Topic.StreamReadMessage_FromClient) {
	if r := s.stream.Load(); r != nil {
		r.queue(outgoing{msg: msg})
	}
}

func sortOwners(list []*owner) {
	slices.SortFunc(list, func(a, b *owner) int { return int(a.partition - b.partition) })
}
