package ydb

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// errRevoked ends a CommitSession when the server revokes one of its partitions. That happens when another session
// wants the partition, when its offset is committed outside the session, and when the server's balancer restarts.
var errRevoked = errors.New("the server revoked a partition")

// CommitRequest says what a CommitSession commits.
type CommitRequest struct {
	Path, Consumer, ReaderName string
	// Partitions must not be empty. It must not include both a partition and its ancestor, because YDB then delays
	// the partition's commits until the session has read the ancestor to its end.
	Partitions []int64
	// Changed is called when CommitSession.Progress may have new offsets or an error to return. It must not block.
	Changed func()
}

// CommitSession is a consumer's read session that only commits offsets. It grants no flow-control
// credit, so it receives no messages.
//
// It sets no read offset, because the newest YDB code may commit all of a split partition once a session starts reading
// at its end. It does not announce support for autopartitioning, so the server does not assign it the children of a
// split partition.
//
// One goroutine at a time may use it. After an error, close it and open another.
type CommitSession struct {
	stream  Ydb_Topic_V1.TopicService_StreamReadClient
	cancel  context.CancelFunc
	changed func()
	done    chan struct{} // closed when the receiver has ended

	// mu guards what the receiving goroutine records. That goroutine never sends, because it would deadlock if the
	// server were blocked in a send too.
	mu          sync.Mutex
	byPartition map[int64]*partitionSession
	byID        map[int64]*partitionSession
	unconfirmed []int64         // IDs of partition sessions whose start request is not confirmed yet
	progress    map[int64]int64 // by partition
	err         error
}

// partitionSession is a partition that the server has assigned to a CommitSession.
type partitionSession struct {
	id, partition int64
	committed     int64 // as the server last reported it
	sent          int64 // end offset of the last commit sent, which is in flight while sent > committed
}

// OpenCommitSession opens a session and waits until the server has accepted it. The session ends with ctx.
func OpenCommitSession(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, req CommitRequest) (*CommitSession, error) {
	if len(req.Partitions) == 0 {
		return nil, errors.New("a commit session must name its partitions")
	}
	ctx, cancel := context.WithCancel(ctx)
	s := &CommitSession{
		cancel:      cancel,
		changed:     req.Changed,
		done:        make(chan struct{}),
		byPartition: make(map[int64]*partitionSession),
		byID:        make(map[int64]*partitionSession),
		progress:    make(map[int64]int64),
	}
	if err := Await(cancel, func() error { return s.open(ctx, topics, &req) }); err != nil {
		cancel()
		return nil, fmt.Errorf("opening the commit session: %w", err)
	}
	go s.run()
	return s, nil
}

func (s *CommitSession) open(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, req *CommitRequest) error {
	stream, err := topics.StreamRead(ctx)
	if err != nil {
		return err
	}
	s.stream = stream
	settings := &Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{Path: req.Path, PartitionIds: req.Partitions}
	s.send(&Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_InitRequest{
			InitRequest: &Ydb_Topic.StreamReadMessage_InitRequest{
				TopicsReadSettings: []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{settings},
				Consumer:           req.Consumer,
				ReaderName:         req.ReaderName,
			},
		},
	})
	msg, err := receiveRead(s.stream)
	if err == nil && msg.GetInitResponse() == nil {
		return ErrNoInit
	}
	return err
}

// Close ends the session and waits for its goroutine. A commit in flight may still take effect.
func (s *CommitSession) Close() {
	s.cancel()
	<-s.done
}

// Progress returns, by partition, the committed offsets that the server has reported since the last call. The server
// reports an offset when it assigns a partition, and after each commit. The error is why the session has ended.
func (s *CommitSession) Progress() (map[int64]int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.progress) == 0 {
		return nil, s.err
	}
	progress := s.progress
	s.progress = make(map[int64]int64)
	return progress, s.err
}

// Commit confirms the partitions that the server has assigned, and commits up to the given offsets. It skips a
// partition that is not assigned yet or has a commit in flight, so call it again after each call of
// CommitRequest.Changed. It does not wait for responses, and fails only if the server accepts no requests.
func (s *CommitSession) Commit(offsets map[int64]int64) error {
	requests := s.takeRequests(offsets)
	if len(requests) == 0 {
		return nil
	}
	return Await(s.cancel, func() error {
		for _, request := range requests {
			s.send(request)
		}
		return nil
	})
}

func (s *CommitSession) takeRequests(offsets map[int64]int64) (requests []*Ydb_Topic.StreamReadMessage_FromClient) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range s.unconfirmed {
		requests = append(requests, &Ydb_Topic.StreamReadMessage_FromClient{
			ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_StartPartitionSessionResponse{
				StartPartitionSessionResponse: &Ydb_Topic.StreamReadMessage_StartPartitionSessionResponse{PartitionSessionId: id},
			},
		})
	}
	s.unconfirmed = nil
	var commits []*Ydb_Topic.StreamReadMessage_CommitOffsetRequest_PartitionCommitOffset
	for _, partition := range slices.Sorted(maps.Keys(offsets)) {
		p := s.byPartition[partition]
		if p == nil || p.sent > p.committed || offsets[partition] <= p.committed {
			continue
		}
		p.sent = offsets[partition]
		commits = append(commits, &Ydb_Topic.StreamReadMessage_CommitOffsetRequest_PartitionCommitOffset{
			PartitionSessionId: p.id,
			Offsets:            []*Ydb_Topic.OffsetsRange{{Start: p.committed, End: p.sent}}, // a commit that leaves a gap has no effect
		})
	}
	if len(commits) == 0 {
		return requests
	}
	return append(requests, &Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_CommitOffsetRequest{
			CommitOffsetRequest: &Ydb_Topic.StreamReadMessage_CommitOffsetRequest{CommitOffsets: commits},
		},
	})
}

func (s *CommitSession) send(msg *Ydb_Topic.StreamReadMessage_FromClient) {
	_ = s.stream.Send(msg) // Recv reports the cause.
}

func (s *CommitSession) run() {
	defer close(s.done)
	for {
		msg, err := receiveRead(s.stream)
		s.mu.Lock()
		if err == nil {
			err = s.handle(msg)
		}
		if err != nil {
			s.err = fmt.Errorf("commit session: %w", err)
		}
		s.mu.Unlock()
		s.changed()
		if err != nil {
			return
		}
	}
}

// handle records one message. s.mu is held.
func (s *CommitSession) handle(msg *Ydb_Topic.StreamReadMessage_FromServer) error {
	if msg.GetStopPartitionSessionRequest() != nil {
		return errRevoked
	}
	if start := msg.GetStartPartitionSessionRequest(); start != nil {
		p := &partitionSession{
			id:        start.GetPartitionSession().GetPartitionSessionId(),
			partition: start.GetPartitionSession().GetPartitionId(),
			committed: start.GetCommittedOffset(),
		}
		s.byID[p.id] = p
		s.byPartition[p.partition] = p
		s.unconfirmed = append(s.unconfirmed, p.id)
		s.progress[p.partition] = p.committed
	}
	for _, commit := range msg.GetCommitOffsetResponse().GetPartitionsCommittedOffsets() {
		p := s.byID[commit.GetPartitionSessionId()]
		if p != nil && commit.GetCommittedOffset() > p.committed {
			p.committed = commit.GetCommittedOffset()
			s.progress[p.partition] = p.committed
		}
	}
	return nil
}
