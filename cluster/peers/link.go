package peers

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
)

// maxUnsent bounds the bytes of requests queued for one peer.
const maxUnsent = 64 << 20

// errSilent is the reason for closing a connection whose pings time out.
var errSilent = errors.New("peer connection timed out")

// link is the connection to one gateway, with one stream at a time.
type link struct {
	address string
	conn    *grpc.ClientConn
	failed  atomic.Pointer[error] // error of the last connection attempt
	raw     atomic.Pointer[countingConn]

	mu      sync.Mutex
	stream  *stream  // nil while there is none
	opening *attempt // nil unless a stream is being opened
}

func (l *link) note(err error) {
	if err == nil {
		l.failed.Store(nil)
	} else {
		l.failed.Store(&err)
	}
}

// attempt is an attempt to open a stream.
type attempt struct {
	done chan struct{}
	s    *stream
	err  error
}

// open returns the stream. Concurrent callers share one attempt, and each waits until its ctx ends.
func (l *link) open(ctx context.Context) (*stream, error) {
	l.mu.Lock()
	s := l.stream
	a := l.opening
	if s == nil && a == nil {
		a = &attempt{done: make(chan struct{})}
		l.opening = a
		go l.connect(a)
	}
	l.mu.Unlock()
	if s != nil {
		return s, nil
	}
	select {
	case <-a.done:
		return a.s, a.err
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", ErrNotSent, ctx.Err())
	}
}

// connect opens a stream. It is bounded by the handshake timeout, and ends if the connection is
// closed.
func (l *link) connect(a *attempt) {
	defer close(a.done)
	if l.failed.Load() == nil { // gRPC reports an earlier failure until a moment after a successful handshake.
		l.leaves(connectivity.TransientFailure)
	}
	s, err := newStream(l)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.opening = nil
	if err == nil {
		l.stream = s
		a.s = s
		return
	}
	if failed := l.failed.Load(); failed != nil {
		err = *failed
	}
	a.err = fmt.Errorf("%w: %w", ErrNotSent, err)
	if errors.Is(err, syscall.ECONNREFUSED) {
		a.err = fmt.Errorf("%w: %s", ErrNobodyListens, l.address)
	}
}

// silent closes a connection that has timed out, and starts to reconnect.
func (l *link) silent(conn *countingConn) {
	l.note(errSilent)
	_ = conn.Close() // the connection is already considered dead
	if l.leaves(connectivity.Ready) {
		l.conn.Connect() // reconnect now: requests may be routed elsewhere until this succeeds
	}
}

// leaves waits up to a second until the connection is in another state, and reports whether it is.
func (l *link) leaves(state connectivity.State) bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return l.conn.WaitForStateChange(ctx, state)
}

// drop forgets a stream that has ended.
func (l *link) drop(s *stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stream == s {
		l.stream = nil
	}
}

// stream carries requests to a peer and their responses back.
type stream struct {
	l   *link
	out *outbox

	mu      sync.Mutex
	next    uint64
	waiting map[uint64]waiter
	bytes   int   // total size of the requests in waiting
	err     error // why the stream ended
}

// waiter is the recipient of a response.
type waiter struct {
	response chan entry
	late     func([]byte) // set after the caller has stopped waiting
	bytes    int          // size of the request
}

// remove removes and returns a waiter. s.mu is held.
func (s *stream) remove(id uint64) (w waiter, waits bool) {
	w, waits = s.waiting[id]
	delete(s.waiting, id)
	s.bytes -= w.bytes
	return w, waits
}

func newStream(l *link) (*stream, error) {
	ctx, cancel := context.WithCancel(context.Background())
	client, err := l.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		cancel()
		return nil, err
	}
	// This disables gRPC's transparent retry, which would move the stream to a connection that is not
	// watched, and block the sender while it connects.
	_ = client.Context()
	s := &stream{l: l, out: newOutbox(), waiting: make(map[uint64]waiter)}
	go func() {
		if err := s.out.run(ctx, func(frame []byte) error { return client.SendMsg(&frame) }); err != nil {
			cancel()
		}
	}()
	if conn := l.raw.Load(); conn != nil {
		go s.watch(ctx, conn)
	}
	go func() {
		defer cancel()
		s.end(s.receive(client))
	}()
	return s, nil
}

// watch sends pings while requests are in flight, and closes the connection if it stays silent.
func (s *stream) watch(ctx context.Context, conn *countingConn) {
	tick := time.NewTicker(pingInterval)
	defer tick.Stop()
	for silence := (silence{conn: conn}); ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		s.mu.Lock()
		waits := len(s.waiting) > 0
		large := s.bytes / bytesPerExtraInterval
		s.mu.Unlock()
		if silence.tick(waits) >= clientSilenceLimit+large {
			s.l.silent(conn)
			return
		}
		if waits {
			s.out.put(entry{kind: entryPing}, maxUnsent)
		}
	}
}

func (s *stream) receive(client grpc.ClientStream) error {
	for {
		var frame []byte
		if err := client.RecvMsg(&frame); err != nil {
			return err
		}
		if err := eachEntry(frame, s.deliver); err != nil {
			return err
		}
	}
}

func (s *stream) deliver(e entry) {
	s.mu.Lock()
	waiting, _ := s.remove(e.id)
	s.mu.Unlock()
	switch {
	case waiting.late != nil && e.kind == entryResponse:
		go waiting.late(e.data)
	case waiting.response != nil:
		waiting.response <- e
	}
}

// end fails all in-flight requests.
func (s *stream) end(err error) {
	s.l.drop(s)
	s.mu.Lock()
	s.err = err
	waiting := s.waiting
	s.waiting = nil
	s.mu.Unlock()
	for _, w := range waiting {
		if w.response != nil {
			close(w.response)
		}
	}
}

func (s *stream) do(ctx context.Context, request []byte, late func([]byte)) ([]byte, error) {
	response := make(chan entry, 1)
	s.mu.Lock()
	if s.err != nil {
		defer s.mu.Unlock()
		return nil, fmt.Errorf("%w: %w", ErrNotSent, s.err)
	}
	if len(s.waiting) >= maxRequests {
		s.mu.Unlock()
		return nil, fmt.Errorf("%w: the limit of %d in-flight requests is reached", ErrNotSent, maxRequests)
	}
	s.next++
	id := s.next
	s.waiting[id] = waiter{response: response, bytes: len(request)}
	s.bytes += len(request)
	s.mu.Unlock()
	if !s.out.put(entry{kind: entryRequest, id: id, data: request}, maxUnsent) {
		s.forget(id)
		return nil, fmt.Errorf("%w: the send queue is full", ErrNotSent)
	}
	select {
	case e, ok := <-response:
		switch {
		case !ok:
			return nil, fmt.Errorf("%w: %w", ErrNoResponse, s.err)
		case e.kind == entryRejection:
			return nil, fmt.Errorf("%w: %s", ErrNotSent, e.data)
		case e.kind != entryResponse:
			return nil, fmt.Errorf("%w: %s", ErrNoResponse, e.data)
		}
		return e.data, nil
	case <-ctx.Done():
		if e, ok := s.giveUp(id, response, late); ok {
			return e.data, nil
		}
		s.out.put(entry{kind: entryCancel, id: id}, maxUnsent)
		return nil, fmt.Errorf("%w: %w", ErrNoResponse, context.Cause(ctx))
	}
}

// giveUp stops waiting and directs the response to late. If the response has already arrived, it
// returns it with ok set.
func (s *stream) giveUp(id uint64, response chan entry, late func([]byte)) (e entry, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, waits := s.remove(id); waits {
		if late != nil {
			s.waiting[id] = waiter{late: late}
		}
		return entry{}, false
	}
	e, ok = <-response // the response has been sent on the channel, or is about to be
	return e, ok && e.kind == entryResponse
}

func (s *stream) forget(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(id)
}
