package topicd

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"sqsgate/topicd/internal/ingress"
)

const (
	// delayedBytes bounds the delayed responses of one stream. With a latency of 40 ms it allows 800 MiB/s.
	delayedBytes = 32 << 20
	// delayedOverhead is charged for each delayed response in addition to its encoded size.
	delayedOverhead = 256
)

// withLatency wraps a service so that every response reaches the client later by latency. Requests are not
// delayed. Clients cannot tell that from a network that delays each direction by half, except by the server's
// timestamps.
func withLatency(desc *grpc.ServiceDesc, latency time.Duration) *grpc.ServiceDesc {
	out := *desc
	out.Methods = slices.Clone(desc.Methods)
	for i := range out.Methods {
		serve := out.Methods[i].Handler
		out.Methods[i].Handler = func(srv any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
			reply, err := serve(srv, ctx, decode, intercept)
			if err := sleep(ctx, latency); err != nil {
				return nil, err
			}
			return reply, err
		}
	}
	out.Streams = slices.Clone(desc.Streams)
	for i := range out.Streams {
		serve := out.Streams[i].Handler
		out.Streams[i].Handler = func(srv any, stream grpc.ServerStream) error {
			s := &delayedStream{
				ServerStream: stream, latency: latency, room: ingress.NewGate(delayedBytes),
				queued: make(chan struct{}, 1), done: make(chan struct{}),
			}
			go s.deliver()
			err := serve(srv, s)
			s.ended.Store(true)
			s.push(delayedResponse{})
			<-s.done
			return err
		}
	}
	return &out
}

// delayedStream is a stream whose responses wait in a queue, so that the delay of one does not add to the next.
type delayedStream struct {
	grpc.ServerStream
	latency time.Duration
	room    *ingress.Gate
	queued  chan struct{} // signals that the queue has grown
	done    chan struct{} // closed when deliver returns
	ended   atomic.Bool   // the handler has returned

	mu    sync.Mutex
	queue []delayedResponse
}

type delayedResponse struct {
	message any // nil for the end of the stream
	size    int64
	due     time.Time
}

// SendMsg queues a response. It blocks only while the queue is full.
func (s *delayedStream) SendMsg(m any) error {
	size := int64(delayedOverhead)
	if message, ok := m.(proto.Message); ok {
		size += int64(proto.Size(message))
	}
	if err := s.room.Acquire(s.Context(), s.done, size); err != nil {
		return err
	}
	s.push(delayedResponse{message: m, size: size})
	return nil
}

// RecvMsg discards the requests of a client that has not yet received the end of the stream.
func (s *delayedStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	if err == nil && s.ended.Load() {
		return io.EOF
	}
	return err
}

func (s *delayedStream) push(r delayedResponse) {
	s.mu.Lock()
	r.due = time.Now().Add(s.latency)
	s.queue = append(s.queue, r)
	s.mu.Unlock()
	select {
	case s.queued <- struct{}{}:
	default:
	}
}

// deliver sends each response when it is due, until the stream ends.
func (s *delayedStream) deliver() {
	defer close(s.done)
	for range s.queued {
		s.mu.Lock()
		queue := s.queue
		s.queue = nil
		s.mu.Unlock()
		for _, r := range queue {
			if sleep(s.Context(), time.Until(r.due)) != nil || r.message == nil || s.ServerStream.SendMsg(r.message) != nil {
				return
			}
			s.room.Free(r.size)
		}
	}
}

// sleep waits for d, or until ctx ends.
func sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return nil
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
