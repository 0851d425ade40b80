package topicd

import (
	"context"
	"time"

	"google.golang.org/grpc"
)

// direct is the transport of a stream whose client is in this process and passes messages by function calls.
// Offer delivers a message if the client can accept it immediately. Take registers f, which is called with each
// client message that arrives while none is queued. f must not block, and reports whether it consumed the
// message.
type direct interface {
	Offer(m any) bool
	Take(f func(m any) bool)
}

// directOf returns nil if the client is in another process, or must behave as if it were.
func (s *Server) directOf(ctx context.Context) direct {
	if s.opts.Latency > 0 {
		return nil
	}
	d, _ := grpc.ServerTransportStreamFromContext(ctx).(direct)
	return d
}

// take serves a write request in the client's goroutine if that requires no waiting. Any other message,
// including an invalid one, is left to the receiver.
func (s *writeSession) take(m any) bool {
	in, ok := m.(*writeFromClient)
	if !ok || s.topic.srv.opts.Control.intercepts() {
		return false
	}
	request := in.GetWriteRequest()
	if request == nil || request.GetTx() != nil {
		return false
	}
	op, err := s.newWriteOp(request)
	if err != nil {
		return false
	}
	n := int64(op.size)
	if !s.flow.TryAcquire(n) {
		return false
	}
	if !s.part.inflight.TryAcquire(n) {
		s.flow.Free(n)
		return false
	}
	s.expectResponse()
	if srv := s.topic.srv; s.passQuota(op) && srv.store.Submit(srv.noWait, op) == nil {
		return true
	}
	s.mu.Lock()
	s.pending--
	s.mu.Unlock()
	s.flow.Free(n)
	s.part.inflight.Free(n)
	return false
}

// passQuota is the non-blocking form of throttle. If the store's queue is full afterwards, which is rare, the
// request is charged twice.
func (s *writeSession) passQuota(op *writeOp) bool {
	if !s.topic.srv.opts.EnforceQuota {
		return true
	}
	if s.topic.srv.limitsIDs() {
		return false // only throttle charges two quotas together
	}
	cfg := s.topic.config.Load()
	return s.part.quota.pass(time.Now(), int64(op.charge), cfg.WriteSpeed, cfg.WriteBurst)
}

// offer delivers a response directly to an in-process client, unless earlier responses are still queued. It runs
// in the store's finisher.
func (s *writeSession) offer(m *writeFromServer) bool {
	if s.direct == nil || s.topic.srv.opts.Control.intercepts() {
		return false
	}
	s.mu.Lock()
	if s.sending || s.ended || len(s.outbox) > 0 {
		s.mu.Unlock()
		return false
	}
	s.sending = true
	s.mu.Unlock()
	taken := s.direct.Offer(m)
	s.mu.Lock()
	s.sending = false
	s.mu.Unlock()
	return taken
}

// cancelledContext returns a context that is already cancelled.
func cancelledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}
