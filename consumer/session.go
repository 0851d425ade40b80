package consumer

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer/journal"
	"sqsgate/internal/ondemand"
	"sqsgate/internal/ydb"
)

// session is one period of serving a queue's partitions: their owners, the topology, and the read session
// that commits their offsets. Its ownership mode runs it.
type session struct {
	log        *slog.Logger
	spec       *Spec
	client     *topicClient
	ownership  ownership
	assignment *assignment
	window     *window
	lineage    *lineage
	watermarks *watermarks
	pace       *snapshotPace
	metrics    *metrics
	newEpoch   func(*owner) *epoch

	cancel    context.CancelFunc
	spawn     func(func(context.Context)) // starts a goroutine that ends with the session
	wait      func()                      // waits for those goroutines
	stream    atomic.Pointer[readStream]
	stopping  <-chan struct{} // the queue's
	accepted  chan struct{}   // closed by accept
	behind    chan struct{}   // signals that there is something to commit but no partition session
	openings  chan struct{}   // bounds how many partitions are opened at a time
	refreshes *ondemand.Task  // refreshes the topology

	mu             sync.Mutex
	scans          map[int64]*journal.Scan // by journal partition
	refreshWaiters []chan<- error          // they wait for the next refresh that begins
}

const (
	// refreshRetry is the delay before a failed topology refresh is retried.
	refreshRetry = 500 * time.Millisecond
	// noSession stands for the partition session of a partition that the read session does not have.
	noSession = -1
)

// spawner returns a function that starts goroutines that end with ctx, and one that waits for them.
func spawner(ctx context.Context) (spawn func(func(context.Context)), wait func()) {
	var tasks sync.WaitGroup
	return func(f func(context.Context)) { tasks.Go(func() { f(ctx) }) }, tasks.Wait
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

// prepare describes the partitions of the data topic and ensures that the journal topic exists. The
// journal is created only once the data topic has been found, so that a deleted queue leaves none.
func (s *session) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	s.assignment.reset()
	s.window.reset()
	s.lineage.reset()
	var described *Ydb_Topic.DescribeTopicResult
	var describing sync.WaitGroup
	describing.Go(func() { described, _ = s.client.journals.Describe(ctx, s.client.journalTopic) }) // EnsureSized tries again
	err := s.loadTopology(ctx)
	if err != nil {
		cancel()
	}
	if describing.Wait(); err != nil {
		return err
	}
	info, err := s.client.journals.EnsureSized(ctx, s.client.journalTopic, s.spec.newJournalPartitions(), described)
	if err != nil {
		return err
	}
	s.client.journalRetention = info.Kept
	s.pace.setSpeed(info.Speed)
	return s.client.setJournalPartitions(info.Partitions)
}

// open starts to open the read session. awaitInit waits for the response.
func (s *session) open(ctx context.Context, readerName string) (*readStream, error) {
	named, err := s.client.partitionsToName(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var r *readStream
	err = ydb.Await(cancel, func() error {
		stream, err := s.client.topics.StreamRead(ctx)
		r = newReadStream(stream, cancel)
		return err
	})
	if err != nil {
		cancel()
		return nil, fmt.Errorf("opening the read session: %w", err)
	}
	r.named = named
	s.stream.Store(r)
	s.send(&Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_InitRequest{
			InitRequest: &Ydb_Topic.StreamReadMessage_InitRequest{
				TopicsReadSettings:      []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: s.spec.Topic, PartitionIds: named}},
				Consumer:                s.spec.Consumer,
				ReaderName:              readerName,
				AutoPartitioningSupport: true,
			},
		},
	})
	return r, nil
}

// start starts the session's shared goroutines, including the one that stops it gracefully when the
// queue is stopped.
func (s *session) start() {
	if s.spec.FIFO {
		s.spawn(s.window.fill)
	}
	s.spawn(func(ctx context.Context) {
		select {
		case <-s.stopping:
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

// serve handles the server's messages until the read session ends. It calls received after each
// message. A silent session is replaced if a commit has no response, or if expecting returns true.
func (s *session) serve(ctx context.Context, received func(), expecting func() bool) error {
	stream := s.stream.Load()
	watchdog := ydb.NewWatchdog(stream.stream, func() bool { return stream.unconfirmed(s.assignment.bySession) || expecting() }, stream.cancel)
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
			stop := msg.GetStopPartitionSessionRequest()
			s.ownership.partitionStopped(s, stop.GetPartitionSessionId(), stop.GetGraceful())
		case msg.GetCommitOffsetResponse() != nil:
			for _, p := range msg.GetCommitOffsetResponse().GetPartitionsCommittedOffsets() {
				if o := s.assignment.bySession(p.GetPartitionSessionId()); o != nil {
					o.committed.Store(p.GetCommittedOffset())
				}
			}
		}
		received()
	}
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
	s.assignment.noteEnd(partition, end)
	s.ownership.partitionStarted(ctx, s, partitionStart{partition, id, start.GetCommittedOffset()})
}

// startOwners starts an owner for each partition that is claimed and has none, once the session is accepted.
func (s *session) startOwners(ctx context.Context) {
	for _, o := range s.assignment.addClaimed(s, s.ownership.claims, func(id int64) *owner { return s.newOwner(ctx, id) }) {
		o.start()
	}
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
	var wg sync.WaitGroup
	for _, o := range s.assignment.all() {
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

// needPartitionSession signals that a partition has something to commit. A read session that named
// its partitions before this one existed is ended, so that it is opened again.
func (s *session) needPartitionSession(partition int64) {
	if r := s.stream.Load(); r != nil && len(r.named) > 0 && partition > r.named[len(r.named)-1] {
		r.outdated.Store(true)
		r.cancel()
	}
	s.needStream()
}

// needStream signals that there is something to commit. It matters only to homeOwnership.
func (s *session) needStream() {
	select {
	case s.behind <- struct{}{}:
	default:
	}
}
