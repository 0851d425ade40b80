package consumer_test

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"sqsgate/internal/ydb"
)

// wire is one gateway's connection to the topic server. It can be cut, which ends its streams, or
// stalled, which holds traffic in both directions. To the server, a stalled connection looks like a
// paused process.
type wire struct {
	conn func() *ydb.Conn // the server is replaced after a crash
	tap  tap
	// hit is called for each message that a fault of the wire holds or fails, and uses for each request
	// to a topic.
	hit  func(fault string)
	uses func(path string)
	// hung is nil unless large reads hang.
	hung atomic.Pointer[hungReads]

	mu      sync.Mutex
	down    bool
	cause   string          // the fault that last cut the wire
	life    context.Context // context of the open calls; a cut cancels it
	kill    context.CancelFunc
	stalled chan struct{} // closed when a stall ends; nil if not stalled
}

func newWire(conn func() *ydb.Conn, tap tap) *wire {
	w := &wire{conn: conn, tap: tap, hit: func(string) {}, uses: func(string) {}}
	w.life, w.kill = context.WithCancel(context.Background())
	return w
}

// cut ends all open calls. Nothing that the server sends on them arrives afterwards.
func (w *wire) cut(cause string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.down, w.cause = true, cause
	w.kill()
}

func (w *wire) restore() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.down {
		w.down = false
		w.life, w.kill = context.WithCancel(context.Background())
	}
}

// stall holds all traffic until the returned function is called.
func (w *wire) stall() (goOn func()) {
	gate := make(chan struct{})
	w.mu.Lock()
	w.stalled = gate
	w.mu.Unlock()
	return sync.OnceFunc(func() {
		w.mu.Lock()
		if w.stalled == gate {
			w.stalled = nil
		}
		w.mu.Unlock()
		close(gate)
	})
}

// clear reports whether messages pass at once.
func (w *wire) clear() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.down && w.stalled == nil
}

var errCut = status.Error(codes.Unavailable, "the wire is cut")

// pass waits until a message of the connection that life belongs to may pass.
func (w *wire) pass(ctx, life context.Context) error {
	for {
		w.mu.Lock()
		gate, cause := w.stalled, w.cause
		w.mu.Unlock()
		if life.Err() != nil {
			w.hit(cause)
			return errCut
		}
		if gate == nil {
			return ctx.Err()
		}
		w.hit("stall a gateway")
		select {
		case <-gate:
		case <-ctx.Done():
		case <-life.Done():
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// open begins a call. The caller must call cancel when it is done.
func (w *wire) open(ctx context.Context) (callCtx, life context.Context, cancel func(), err error) {
	w.mu.Lock()
	life = w.life
	w.mu.Unlock()
	if err := w.pass(ctx, life); err != nil {
		return nil, nil, nil, err
	}
	callCtx, stop := context.WithCancel(ctx)
	detach := context.AfterFunc(life, stop)
	return callCtx, life, func() { detach(); stop() }, nil
}

func invoke[C, Q, R any](ctx context.Context, w *wire, client C, in *Q, method func(C, context.Context, *Q, ...grpc.CallOption) (*R, error)) (*R, error) {
	callCtx, life, cancel, err := w.open(ctx)
	if err != nil {
		return nil, err
	}
	defer cancel()
	if request, ok := any(in).(interface{ GetPath() string }); ok {
		w.uses(request.GetPath())
	}
	out, err := method(client, callCtx, in)
	if err := w.pass(ctx, life); err != nil {
		return nil, err
	}
	return out, err
}

// topics is the topic service over the wire. It implements only the calls that the gateway makes.
func (w *wire) topics() Ydb_Topic_V1.TopicServiceClient { return &wiredTopics{w: w} }

type wiredTopics struct {
	Ydb_Topic_V1.TopicServiceClient
	w *wire
}

type topicService = Ydb_Topic_V1.TopicServiceClient

func (t *wiredTopics) DescribeTopic(ctx context.Context, in *Ydb_Topic.DescribeTopicRequest, _ ...grpc.CallOption) (*Ydb_Topic.DescribeTopicResponse, error) {
	return invoke(ctx, t.w, t.w.conn().Topics(), in, topicService.DescribeTopic)
}

func (t *wiredTopics) DescribeConsumer(ctx context.Context, in *Ydb_Topic.DescribeConsumerRequest, _ ...grpc.CallOption) (*Ydb_Topic.DescribeConsumerResponse, error) {
	return invoke(ctx, t.w, t.w.conn().Topics(), in, topicService.DescribeConsumer)
}

func (t *wiredTopics) CreateTopic(ctx context.Context, in *Ydb_Topic.CreateTopicRequest, _ ...grpc.CallOption) (*Ydb_Topic.CreateTopicResponse, error) {
	return invoke(ctx, t.w, t.w.conn().Topics(), in, topicService.CreateTopic)
}

func (t *wiredTopics) DropTopic(ctx context.Context, in *Ydb_Topic.DropTopicRequest, _ ...grpc.CallOption) (*Ydb_Topic.DropTopicResponse, error) {
	return invoke(ctx, t.w, t.w.conn().Topics(), in, topicService.DropTopic)
}

func (t *wiredTopics) AlterTopic(ctx context.Context, in *Ydb_Topic.AlterTopicRequest, _ ...grpc.CallOption) (*Ydb_Topic.AlterTopicResponse, error) {
	return invoke(ctx, t.w, t.w.conn().Topics(), in, topicService.AlterTopic)
}

func (t *wiredTopics) CommitOffset(ctx context.Context, in *Ydb_Topic.CommitOffsetRequest, _ ...grpc.CallOption) (*Ydb_Topic.CommitOffsetResponse, error) {
	return invoke(ctx, t.w, t.w.conn().Topics(), in, topicService.CommitOffset)
}

func (t *wiredTopics) StreamRead(ctx context.Context, opts ...grpc.CallOption) (Ydb_Topic_V1.TopicService_StreamReadClient, error) {
	return openWired[*Ydb_Topic.StreamReadMessage_FromClient, *Ydb_Topic.StreamReadMessage_FromServer](ctx, t.w,
		func(ctx context.Context) (Ydb_Topic_V1.TopicService_StreamReadClient, error) {
			s, err := t.w.conn().Topics().StreamRead(ctx)
			return &hangingRead{TopicService_StreamReadClient: s, w: t.w, ended: ctx.Done(), limited: len(opts) > 0}, err
		})
}

func (t *wiredTopics) StreamWrite(ctx context.Context, _ ...grpc.CallOption) (Ydb_Topic_V1.TopicService_StreamWriteClient, error) {
	s, err := openWired[*Ydb_Topic.StreamWriteMessage_FromClient, *Ydb_Topic.StreamWriteMessage_FromServer](ctx, t.w,
		func(ctx context.Context) (Ydb_Topic_V1.TopicService_StreamWriteClient, error) {
			return t.w.conn().Topics().StreamWrite(ctx)
		})
	if err != nil {
		return nil, err
	}
	return &tappedWrite{TopicService_StreamWriteClient: s, tap: t.w.tap, clear: func() bool {
		t.w.mu.Lock()
		defer t.w.mu.Unlock()
		return t.w.stalled == nil && s.life.Err() == nil
	}}, nil
}

type stream[Q, R any] interface {
	Send(Q) error
	Recv() (R, error)
	grpc.ClientStream
}

type wiredStream[Q, R any] struct {
	stream[Q, R]
	w         *wire
	ctx, life context.Context
	cancel    func()
	path      string // of a write session
}

// openWired opens a stream. Its context ends with the caller's or when the wire is cut.
func openWired[Q, R any, S stream[Q, R]](ctx context.Context, w *wire, open func(context.Context) (S, error)) (*wiredStream[Q, R], error) {
	callCtx, life, cancel, err := w.open(ctx)
	if err != nil {
		return nil, err
	}
	s, err := open(callCtx)
	if err != nil {
		cancel()
		return nil, err
	}
	return &wiredStream[Q, R]{stream: s, w: w, ctx: ctx, life: life, cancel: cancel}, nil
}

func (s *wiredStream[Q, R]) Send(m Q) error {
	if err := s.w.pass(s.ctx, s.life); err != nil {
		return err
	}
	if write, ok := any(m).(*Ydb_Topic.StreamWriteMessage_FromClient); ok {
		s.path = cmp.Or(write.GetInitRequest().GetPath(), s.path)
		s.w.uses(s.path)
	}
	return s.stream.Send(m)
}

func (s *wiredStream[Q, R]) Recv() (R, error) {
	m, err := s.stream.Recv()
	if passed := s.w.pass(s.ctx, s.life); passed != nil {
		var none R
		m, err = none, passed
	}
	if err != nil {
		s.cancel()
	}
	return m, err
}

// scheme is the scheme service over the wire.
func (w *wire) scheme() Ydb_Scheme_V1.SchemeServiceClient { return &wiredScheme{w: w} }

type wiredScheme struct {
	Ydb_Scheme_V1.SchemeServiceClient
	w *wire
}

func (s *wiredScheme) MakeDirectory(ctx context.Context, in *Ydb_Scheme.MakeDirectoryRequest, _ ...grpc.CallOption) (*Ydb_Scheme.MakeDirectoryResponse, error) {
	return invoke(ctx, s.w, s.w.conn().Scheme(), in, Ydb_Scheme_V1.SchemeServiceClient.MakeDirectory)
}

func (s *wiredScheme) RemoveDirectory(ctx context.Context, in *Ydb_Scheme.RemoveDirectoryRequest, _ ...grpc.CallOption) (*Ydb_Scheme.RemoveDirectoryResponse, error) {
	return invoke(ctx, s.w, s.w.conn().Scheme(), in, Ydb_Scheme_V1.SchemeServiceClient.RemoveDirectory)
}

func (s *wiredScheme) ListDirectory(ctx context.Context, in *Ydb_Scheme.ListDirectoryRequest, _ ...grpc.CallOption) (*Ydb_Scheme.ListDirectoryResponse, error) {
	return invoke(ctx, s.w, s.w.conn().Scheme(), in, Ydb_Scheme_V1.SchemeServiceClient.ListDirectory)
}
