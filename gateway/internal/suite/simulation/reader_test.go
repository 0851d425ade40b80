package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"golang.org/x/sync/errgroup"

	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
)

const (
	bystanderConsumer = "bystander"
	// bystanderCredit is the buffer of the bystander in bytes. It holds a few messages.
	bystanderCredit = 1000
	// bystanderPace is the time that the bystander needs for a message. The senders are faster.
	bystanderPace = 100 * time.Millisecond
	// bystanderResponses exceeds the responses that a session can have waiting.
	bystanderResponses = 1000

	hitBystanderRestart = "restart the bystander"
)

// bystander is another application's Topic API reader, with a consumer of its own. It lags and restarts.
type bystander struct {
	w    *simulation
	path string
	rnd  *rand.Rand

	mu        sync.Mutex
	positions map[string]int // by body; see position
}

func newBystander(w *simulation, path string, rnd *rand.Rand) *bystander {
	return &bystander{w: w, path: path, rnd: rnd, positions: make(map[string]int)}
}

// position returns the rank of a message in the order of first sightings, from 1, or 0 if it has not been seen.
func (b *bystander) position(body string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.positions[body]
}

// count returns how many different messages have been seen.
func (b *bystander) count() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.positions)
}

func (b *bystander) see(body string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.positions[body] == 0 {
		b.positions[body] = len(b.positions) + 1
	}
}

// work reads in sessions of a few seconds, until ctx ends.
func (b *bystander) work(ctx context.Context) {
	for teststack.Sleep(ctx, time.Duration(b.rnd.IntN(2000))*time.Millisecond) {
		limited, cancel := context.WithTimeout(ctx, time.Duration(1000+b.rnd.IntN(12_000))*time.Millisecond)
		s := &bystanderSession{bystander: b, unaryCommits: b.rnd.IntN(2) == 0, held: make(map[int64]*heldPartition)}
		err := s.read(limited)
		cancel()

		b.w.h.note("the bystander has seen %d messages, and restarts: %v", b.count(), err)
		b.w.hit(hitBystanderRestart, 1)
	}
}

// bystanderSession is one read session of a bystander.
type bystanderSession struct {
	*bystander
	// unaryCommits selects CommitOffset, which also commits the ancestors of its partition.
	unaryCommits bool

	stream Ydb_Topic_V1.TopicService_StreamReadClient
	id     string
	held   map[int64]*heldPartition // by partition session
}

type heldPartition struct{ id, committed int64 }

// read returns why the session has ended.
func (s *bystanderSession) read(ctx context.Context) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if s.stream, err = s.w.Server.Conn.Topics().StreamRead(ctx); err != nil {
		return err
	}

	err = s.stream.Send(&Ydb_Topic.StreamReadMessage_FromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_InitRequest{
		InitRequest: &Ydb_Topic.StreamReadMessage_InitRequest{
			Consumer: bystanderConsumer, AutoPartitioningSupport: true,
			TopicsReadSettings: []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: s.path}},
		},
	}})
	if err != nil {
		return err
	}

	// An in-process stream has almost no buffer, so a client that only alternates can block the server and itself.
	responses := make(chan *Ydb_Topic.StreamReadMessage_FromServer, bystanderResponses)
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() error { return s.receive(ctx, responses) })
	both.Go(func() error {
		defer cancel()
		for m := range responses {
			if err := s.handle(ctx, m); err != nil {
				return err
			}
		}
		return nil
	})
	return both.Wait()
}

// receive passes the server's messages on until the session ends.
func (s *bystanderSession) receive(ctx context.Context, responses chan<- *Ydb_Topic.StreamReadMessage_FromServer) error {
	defer close(responses)
	for {
		m, err := s.stream.Recv()
		if err != nil {
			return err
		}

		select {
		case responses <- m:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s *bystanderSession) handle(ctx context.Context, m *Ydb_Topic.StreamReadMessage_FromServer) error {
	switch {
	case m.GetStatus() != Ydb.StatusIds_SUCCESS:
		return fmt.Errorf("%v: %v", m.GetStatus(), m.GetIssues())
	case m.GetInitResponse() != nil:
		s.id = m.GetInitResponse().GetSessionId()
		return s.grant(bystanderCredit)
	case m.GetStartPartitionSessionRequest() != nil:
		return s.start(m.GetStartPartitionSessionRequest())
	case m.GetStopPartitionSessionRequest().GetGraceful():
		return s.stream.Send(&Ydb_Topic.StreamReadMessage_FromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_StopPartitionSessionResponse{
			StopPartitionSessionResponse: &Ydb_Topic.StreamReadMessage_StopPartitionSessionResponse{
				PartitionSessionId: m.GetStopPartitionSessionRequest().GetPartitionSessionId(),
			},
		}})
	case m.GetReadResponse() != nil:
		return s.process(ctx, m.GetReadResponse())
	}
	return nil
}

func (s *bystanderSession) grant(bytes int64) error {
	return s.stream.Send(&Ydb_Topic.StreamReadMessage_FromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_ReadRequest{
		ReadRequest: &Ydb_Topic.StreamReadMessage_ReadRequest{BytesSize: bytes},
	}})
}

func (s *bystanderSession) start(request *Ydb_Topic.StreamReadMessage_StartPartitionSessionRequest) error {
	session := request.GetPartitionSession()
	s.held[session.GetPartitionSessionId()] = &heldPartition{id: session.GetPartitionId(), committed: request.GetCommittedOffset()}

	return s.stream.Send(&Ydb_Topic.StreamReadMessage_FromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_StartPartitionSessionResponse{
		StartPartitionSessionResponse: &Ydb_Topic.StreamReadMessage_StartPartitionSessionResponse{PartitionSessionId: session.GetPartitionSessionId()},
	}})
}

// process handles and commits the messages of a response, one at a time.
func (s *bystanderSession) process(ctx context.Context, response *Ydb_Topic.StreamReadMessage_ReadResponse) error {
	for _, data := range response.GetPartitionData() {
		for _, batch := range data.GetBatches() {
			for _, m := range batch.GetMessageData() {
				if !teststack.Sleep(ctx, bystanderPace) {
					return ctx.Err()
				}

				s.see(string(m.GetData()))
				if err := s.commit(ctx, data.GetPartitionSessionId(), m.GetOffset()+1); err != nil {
					return err
				}
			}
		}
	}
	return s.grant(response.GetBytesSize())
}

func (s *bystanderSession) commit(ctx context.Context, partitionSession, end int64) error {
	p := s.held[partitionSession]
	offsets := &Ydb_Topic.OffsetsRange{Start: p.committed, End: end}
	p.committed = end

	if s.unaryCommits {
		response, err := s.w.Server.Conn.Topics().CommitOffset(ctx, &Ydb_Topic.CommitOffsetRequest{
			Path: s.path, Consumer: bystanderConsumer, PartitionId: p.id, Offset: end, ReadSessionId: s.id,
		})
		return ydb.Operation(response.GetOperation(), err, nil)
	}
	return s.stream.Send(&Ydb_Topic.StreamReadMessage_FromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_CommitOffsetRequest{
		CommitOffsetRequest: &Ydb_Topic.StreamReadMessage_CommitOffsetRequest{
			CommitOffsets: []*Ydb_Topic.StreamReadMessage_CommitOffsetRequest_PartitionCommitOffset{
				{PartitionSessionId: partitionSession, Offsets: []*Ydb_Topic.OffsetsRange{offsets}},
			},
		},
	}})
}
