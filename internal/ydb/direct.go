package ydb

import (
	"context"
	"sync"

	"google.golang.org/grpc"
)

// Direct is a fast path for a stream whose other end is in this process. The sender calls the
// receiver's function in its own goroutine, which saves the two goroutine switches of a channel.
// Messages stay in order across both paths. Each end has its own Direct; a server finds it as the
// [grpc.ServerTransportStream] of the call's context.
type Direct struct{ out, in *direction }

// DirectOf returns the client's Direct for a stream, or nil if the server is remote or does not
// use the fast path. The server decides this before its first response.
func DirectOf(stream grpc.ClientStream) *Direct {
	d, _ := stream.Context().Value(directKey{}).(*Direct)
	if d == nil || !d.out.served() {
		return nil
	}
	return d
}

type directKey struct{}

// Offer delivers m if the other end accepts it immediately, and reports whether it did. Like
// SendMsg, it must not be called concurrently with SendMsg or with itself.
func (d *Direct) Offer(m any) bool { return d.out.offer(m) }

// Take sets the function that receives the messages that the other end passes to Offer. f is called only while no
// earlier message is pending. It must not block, and returns whether it accepted the message. After Take(nil)
// returns, f is no longer running.
func (d *Direct) Take(f func(m any) bool) { d.in.serve(f) }

// Filter restricts Offer, in both directions, to the messages for which allow returns true. Offer bypasses the
// wrappers of a stream, so a wrapper that must see or delay every message must also call Filter. allow must not
// block.
func (d *Direct) Filter(allow func(m any) bool) {
	for _, l := range []*direction{d.out, d.in} {
		l.mu.Lock()
		l.allow = allow
		l.mu.Unlock()
	}
}

// direction is the state of one direction of an in-process stream: client to server, or server to client.
type direction struct {
	mu         sync.Mutex
	take       func(m any) bool
	allow      func(m any) bool // set by Direct.Filter; nil lets every message use the fast path
	pending    int              // messages sent on the stream that the receiver has not finished with
	processing bool             // the receiver has taken a message and not yet asked for the next
}

func (l *direction) serve(f func(m any) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.take = f
}

func (l *direction) served() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.take != nil
}

func (l *direction) offer(m any) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.take == nil || l.pending != 0 {
		return false
	}
	if l.allow != nil && !l.allow(m) {
		return false
	}
	return l.take(m)
}

func (l *direction) send(send func(m any) error, m any) error {
	l.mu.Lock()
	l.pending++
	l.mu.Unlock()
	return send(m)
}

func (l *direction) receive(receive func(m any) error, m any) error {
	l.mu.Lock()
	if l.processing {
		l.pending--
		l.processing = false
	}
	l.mu.Unlock()
	err := receive(m)
	if err == nil {
		l.mu.Lock()
		l.processing = true
		l.mu.Unlock()
	}
	return err
}

// directClient is the client's end of an in-process stream that has the Direct fast path.
type directClient struct {
	grpc.ClientStream
	direct *Direct
}

func (s *directClient) SendMsg(m any) error { return s.direct.out.send(s.ClientStream.SendMsg, m) }
func (s *directClient) RecvMsg(m any) error { return s.direct.in.receive(s.ClientStream.RecvMsg, m) }

// directServer is the server's end of an in-process stream that has the Direct fast path.
type directServer struct {
	grpc.ServerStream
	direct *Direct
	ctx    context.Context // returned by Context
}

func (s *directServer) Context() context.Context { return s.ctx }
func (s *directServer) SendMsg(m any) error      { return s.direct.out.send(s.ServerStream.SendMsg, m) }

func (s *directServer) RecvMsg(m any) error { return s.direct.in.receive(s.ServerStream.RecvMsg, m) }

// directTransport lets a server get its end of the Direct fast path from grpc.ServerTransportStreamFromContext.
type directTransport struct {
	grpc.ServerTransportStream
	*Direct
}

// withDirect registers services whose streams have the Direct fast path.
type withDirect struct{ Channel }

func (r withDirect) RegisterService(desc *grpc.ServiceDesc, service any) {
	out := *desc
	out.Streams = append([]grpc.StreamDesc(nil), desc.Streams...)
	for i := range out.Streams {
		serve := out.Streams[i].Handler
		out.Streams[i].Handler = func(service any, stream grpc.ServerStream) error {
			ctx := stream.Context()
			client, ok := r.ClientContext(ctx).Value(directKey{}).(*Direct)
			if !ok {
				return serve(service, stream)
			}
			direct := &Direct{out: client.in, in: client.out}
			ctx = grpc.NewContextWithServerTransportStream(ctx, directTransport{grpc.ServerTransportStreamFromContext(ctx), direct})
			return serve(service, &directServer{ServerStream: stream, direct: direct, ctx: ctx})
		}
	}
	r.Channel.RegisterService(&out, service)
}
