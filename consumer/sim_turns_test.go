package consumer_test

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/turns"
)

const (
	cancelledTurn = "expire and cancel a turn"
	// hungReadsStep is the number of faults after which large reads hang.
	hungReadsStep = 3
)

// hungReads is a fault in which the messages of some topics look large, and do not arrive.
type hungReads struct {
	topics []string
	over   chan struct{}
}

// hangingRead is a read session that is subject to the hungReads of its wire.
type hangingRead struct {
	Ydb_Topic_V1.TopicService_StreamReadClient
	w       *wire
	ended   <-chan struct{}
	limited bool // it rejects a large response, as samples and canary reads do
	path    string
	early   bool // it was opened before the fault
}

func (s *hangingRead) Send(m *Ydb_Topic.StreamReadMessage_FromClient) error {
	if request := m.GetInitRequest(); request != nil {
		s.path = request.GetTopicsReadSettings()[0].GetPath()
		s.early = s.w.hung.Load() == nil
	}
	return s.TopicService_StreamReadClient.Send(m)
}

func (s *hangingRead) Recv() (*Ydb_Topic.StreamReadMessage_FromServer, error) {
	m, err := s.TopicService_StreamReadClient.Recv()
	hung := s.w.hung.Load()
	if hung == nil || m.GetReadResponse() == nil || !slices.Contains(hung.topics, s.path) {
		return m, err
	}
	if s.limited {
		return nil, status.Error(codes.ResourceExhausted, "the response is too large")
	}
	if s.early { // Only a session that opens with unread messages takes a turn.
		return nil, status.Error(codes.Unavailable, "the session has failed")
	}

	select {
	case <-hung.over:
		return m, nil
	case <-s.ended:
		return nil, context.Canceled
	}
}

// hangLargeReads makes the reads of the queues overdue, while other backlogs need their room.
func (f *faults) hangLargeReads(ctx context.Context) {
	w := f.w
	w.h.note("large reads hang")
	w.h.silenceReads()
	hung := &hungReads{topics: []string{w.queues[0].topic, w.queues[1].topic}, over: make(chan struct{})}

	var competitors sync.WaitGroup
	for _, g := range w.gateways {
		g.wire.hung.Store(hung)
		competitors.Go(func() { g.competeForTurns(ctx) })
	}
	competitors.Wait()

	for _, g := range w.gateways {
		g.wire.hung.Store(nil)
	}
	close(hung.over)
	w.h.note("end of: large reads hang")
}

// competeForTurns reads two other backlogs. The first hangs, so the second has room only if an overdue read of a queue is cancelled.
func (g *gateway) competeForTurns(ctx context.Context) {
	before := g.reads.Stats().Cancelled
	var own int64 // The Budget's lock guards it until both turns have ended.
	other := turns.Read{Topic: "other", Bytes: ydb.BacklogBytes, Cancel: func() { own++ }}

	first := g.reads.Request(other, func() {})
	sleep(ctx, 2*turns.Timeout+time.Second)
	g.reads.Request(other, func() {}).End()
	first.End()

	g.w.hit(cancelledTurn, "", int(g.reads.Stats().Cancelled-before-own))
}
