package topicd

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"google.golang.org/protobuf/proto"

	"sqsgate/topicd/internal/coordination"
	"sqsgate/topicd/store"
)

const (
	// nodeRequestWindow bounds the requests in flight on a stream. Further requests are not read.
	nodeRequestWindow = 32
	// smallResponseBytes is the size up to which a response is queued even if its pool is full.
	smallResponseBytes = 1 << 10
)

// nodeStream is the stream of a coordination session. It has four goroutines: send (the handler), receive, submit
// and supervise. A session therefore expires even while a send is blocked, and pongs count while the store is busy.
type nodeStream struct {
	node    *node
	id      coordination.Stream
	window  chan struct{} // holds a token for each request in flight
	ops     chan *nodeOp  // from receive to submit; as large as the window
	awaited atomic.Uint64 // the ping that has no pong yet, or 0

	streamState
	outbox []queuedResponse // still sent after the stream has ended, before its status
}

// queuedResponse is an entry of the outbox. One without a message marks the end of a request's responses.
type queuedResponse struct {
	message *sessionResponse
	size    int64
}

func newNodeStream(n *node) *nodeStream {
	return &nodeStream{
		node: n, id: coordination.Stream(n.srv.cookie.Add(1)),
		window: make(chan struct{}, nodeRequestWindow), ops: make(chan *nodeOp, nodeRequestWindow),
		wake: make(chan struct{}, 1), ending: make(chan struct{}),
	}
}

// receive reads requests until the stream ends.
func (s *nodeStream) receive(ctx context.Context, stream sessionStream) {
	defer close(s.ops)
	for {
		req, err := stream.Recv()
		if err != nil {
			s.end(nil)
			return
		}
		if pong := req.GetPong(); pong == nil {
			if !s.serve(ctx, req) {
				return
			}
		} else if !s.awaited.CompareAndSwap(pong.GetOpaque(), 0) {
			s.end(badRequest("the pong does not match the ping"))
			return
		}
	}
}

// serve starts to serve a request as soon as the window has room. It returns false if the stream ends first.
func (s *nodeStream) serve(ctx context.Context, req *sessionRequest) bool {
	n := s.node
	size := proto.Size(req)
	free := n.srv.ingress.Hold(ctx, int64(size))
	select {
	case s.window <- struct{}{}:
	case <-s.ending:
		free()
		return false
	}
	done := func(err error) {
		free()
		if err != nil {
			s.end(err)
		}
		s.queue(nil)
	}
	if ping := req.GetPing(); ping != nil {
		s.queue(&sessionResponse{Response: &Ydb_Coordination.SessionResponse_Pong{Pong: &Ydb_Coordination.SessionResponse_PingPong{Opaque: ping.GetOpaque()}}})
		done(nil)
		return true
	}
	op := &nodeOp{node: n, room: store.RoomNone, size: size, done: done, step: func(*store.Batch) { n.state.Handle(time.Now(), s.id, req) }}
	if req.GetAcquireSemaphore() != nil || req.GetCreateSemaphore() != nil || req.GetUpdateSemaphore() != nil {
		op.room = n.room
	}
	s.ops <- op
	return true
}

// submit passes requests on to the store. None follows one that the store did not accept.
func (s *nodeStream) submit(ctx context.Context) {
	var err error
	for op := range s.ops {
		if err == nil {
			err = s.node.srv.store.Submit(ctx, op)
		}
		if err != nil {
			op.done(err)
		}
	}
}

// supervise pings until the stream ends, and then detaches it from its session.
func (s *nodeStream) supervise(ctx context.Context, period time.Duration) {
	n := s.node
	timer := time.NewTimer(period)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			if s.awaited.Load() != 0 {
				s.end(statusf(Ydb.StatusIds_TIMEOUT, "no pong within %v", period))
			}
			s.ping()
			timer.Reset(period)
		case <-ctx.Done():
			s.end(nil)
		case <-n.srv.closed:
			s.end(errShutdown())
		case <-n.srv.store.Failed():
			s.end(n.srv.store.Err())
		case <-s.ending:
			// An error means that the store is closed or has failed.
			_ = n.run(context.WithoutCancel(ctx), store.RoomNone, func(*store.Batch) {
				n.state.Detach(time.Now(), s.id)
				delete(n.streams, s.id)
			})
			return
		}
	}
}

func (s *nodeStream) ping() {
	opaque := rand.Uint64() | 1
	s.awaited.Store(opaque)
	s.queue(&sessionResponse{Response: &Ydb_Coordination.SessionResponse_Ping{Ping: &Ydb_Coordination.SessionResponse_PingPong{Opaque: opaque}}})
}

// deliver queues an event of the node.
func (s *nodeStream) deliver(m *sessionResponse) {
	if f := m.GetFailure(); f != nil {
		s.end(statusf(f.GetStatus(), "%s", f.GetIssues()[0].GetMessage()))
		return
	}
	s.queue(m)
	if m.GetSessionStopped() != nil {
		s.end(nil)
	}
}

// queue adds to the outbox without blocking. The window bounds the number of entries: all but one ping belong to a
// request in flight, a watch or a waiter.
func (s *nodeStream) queue(m *sessionResponse) {
	size := int64(proto.Size(m))
	queued := &s.node.pool.responses
	if size > smallResponseBytes && queued.Load()+size > nodeResponseBytes {
		s.end(statusf(Ydb.StatusIds_OVERLOADED, "coordination clients have not read %d bytes of responses", queued.Load()))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return
	}
	queued.Add(size)
	s.outbox = append(s.outbox, queuedResponse{m, size})
	s.signal()
}

// send sends the outbox until the stream has ended, and returns its status.
func (s *nodeStream) send(stream sessionStream) error {
	for {
		r, ok := s.next()
		if !ok {
			return s.endErr
		}
		if r.message == nil {
			<-s.window
			continue
		}
		err := stream.Send(r.message)
		s.node.pool.responses.Add(-r.size)
		if err != nil {
			return nil // the client has disconnected
		}
	}
}

// next waits for an entry of the outbox. It returns false once the stream has ended and the outbox is empty.
func (s *nodeStream) next() (queuedResponse, bool) {
	for {
		s.mu.Lock()
		if len(s.outbox) > 0 {
			r := s.outbox[0]
			s.outbox[0] = queuedResponse{}
			s.outbox = s.outbox[1:]
			s.mu.Unlock()
			return r, true
		}
		ended := s.ended
		s.mu.Unlock()
		if ended {
			return queuedResponse{}, false
		}
		select {
		case <-s.wake:
		case <-s.ending:
		}
	}
}

// discard ends the stream and frees the responses that were not sent.
func (s *nodeStream) discard() {
	s.end(nil)
	for r, ok := s.next(); ok; r, ok = s.next() {
		s.node.pool.responses.Add(-r.size)
	}
}
