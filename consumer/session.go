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

// session is one period of serving a queue's partitions, with their owners and shared state.
// Standalone, it lasts as long as one read session of the queue's consumer, which is the claim to the
// partitions. For cluster mode, see home.go.
type session struct {
	parts
	cancel context.CancelFunc
	spawn  func(func(context.Context)) // starts a goroutine that ends with the session
	wait   func()                      // waits for those goroutines
	stream atomic.Pointer[readStream]
	// granted maps partitions to their partition sessions. assignment.mu guards it.
	granted map[int64]int64

	accepted chan struct{} // closed by accept
	// behind signals that there is something to commit.
	behind chan struct{}

	openings  chan struct{} // bounds how many partitions are opened at a time
	scans     *scans
	refreshes *ondemand.Task // refreshes the topology
	// refreshWaiters wait for the next refresh that begins.
	refreshMu      sync.Mutex
	refreshWaiters []chan<- error
}

const (
	// refreshRetry is the delay before a failed topology refresh is retried.
	refreshRetry = 500 * time.Millisecond
	// noSession stands for the partition session of an adopted partition.
	noSession = -1
)

// spawner returns a function that starts goroutines that end with ctx, and one that waits for them.
func spawner(ctx context.Context) (spawn func(func(context.Context)), wait func()) {
	var tasks sync.WaitGroup
	return func(f func(context.Context)) { tasks.Go(func() { f(ctx) }) }, tasks.Wait
}

// session opens the read session and serves it until it ends. opened reports whether the server
// accepted it.
func (q *Queue) session(ctx context.Context) (opened bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := q.newSession(ctx, cancel)
	stream, err := s.open(ctx)
	if err != nil {
		return false, err
	}
	defer stream.close()
	if err := q.prepare(ctx); err != nil {
		return false, err
	}
	s.start(q.stopping)
	defer s.finish()
	if err := s.awaitInit(); err != nil {
		return false, err
	}
	// Owners take their journals over while the topic is checked, and then wait for the check.
	rejected := make(chan error, 1)
	s.spawn(func(ctx context.Context) {
		if err := s.client.checkTopic(ctx); err != nil {
			rejected <- err
			stream.cancel()
			return
		}
		s.accept()
	})
	err = s.serve(ctx, func() {})
	select {
	case <-s.accepted:
		return true, err
	case err = <-rejected:
	default:
	}
	return false, err
}

// accept lets the owners serve, once the topic is known to be the queue's.
func (s *session) accept() {
	s.assignment.opened(s)
	close(s.accepted)
}

// awaitAccepted waits for accept.
func (s *session) awaitAccepted(ctx context.Context) error {
	select {
	case <-s.accepted:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *parts) newSession(ctx context.Context, cancel context.CancelFunc) *session {
	spawn, wait := spawner(ctx)
	s := &session{
		spawn: spawn, wait: wait,
		parts: *p, cancel: cancel, granted: make(map[int64]int64), behind: make(chan struct{}, 1),
		openings: make(chan struct{}, maxOpenings), scans: &scans{client: p.client}, accepted: make(chan struct{}),
	}
	s.refreshes = ondemand.New(func() { s.updateTopology(ctx) })
	return s
}

// open starts to open the read session. awaitInit waits for the response.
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
	return r, nil
}

// start starts the session's shared goroutines, including the one that stops it gracefully when the
// queue is stopped.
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

// finish stops and joins the goroutines of the session and its owners.
func (s *session) finish() {
	s.cancel()
	s.refreshes.Close() // it may start owners
	s.wait()
	s.assignment.dropOwners()
}

// awaitInit waits until the server has accepted the read session.
func (s *session) awaitInit() error {
	stream := s.stream.Load()
	err := ydb.Await(stream.cancel, func() error {
		msg, err := stream.receive()
		if err == nil && msg.GetInitResponse() == nil {
			err = ydb.ErrNoInit
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("read session: %w", err)
	}
	return nil
}

// serve handles the server's messages until the read session ends. It calls heard after each message.
func (s *session) serve(ctx context.Context, heard func()) error {
	stream := s.stream.Load()
	watchdog := ydb.NewWatchdog(stream.stream, func() bool { return s.probe(stream) }, stream.cancel)
	defer watchdog.Stop()
	for {
		watchdog.Waiting()
		msg, err := stream.receive()
		if err := watchdog.Heard(err); err != nil {
			return fmt.Errorf("read session: %w", err)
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
		heard()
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
	if s.mandate.clustered() || s.unused() || !a.lacksPartitionSession() {
		return false // in cluster mode, commitIdle ends a silent session
	}
	for id := range a.sessions {
		stream.queue(outgoing{msg: ydb.StatusRequest(id)})
		break
	}
	return true
}

// begin handles the assignment of a partition. The partition session starts after the last message and
// never requests data, so later messages stay on the server.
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
	s.log.Debug("partition assigned", slog.Int64("partition", partition), slog.Int64("committed", start.GetCommittedOffset()))
	s.assignment.mu.Lock()
	defer s.assignment.mu.Unlock()
	s.assignment.noteEnd(partition, end)
	before := s.assignment.owners[partition]
	if s.mandate.clustered() {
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
	s.spawn(func(context.Context) { // the previous owner must stop first
		before.abort()
		o.start()
	})
}

// end releases a partition at the server's request.
func (s *session) end(stop *Ydb_Topic.StreamReadMessage_StopPartitionSessionRequest) {
	if s.mandate.clustered() {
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

// stopped confirms to the server that a partition session has stopped.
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

// send queues a message if a read session is open. Recv reports any failure.
func (s *session) send(msg *Ydb_Topic.StreamReadMessage_FromClient) {
	if r := s.stream.Load(); r != nil {
		r.queue(outgoing{msg: msg})
	}
}

func sortOwners(list []*owner) {
	slices.SortFunc(list, func(a, b *owner) int { return int(a.partition - b.partition) })
}
