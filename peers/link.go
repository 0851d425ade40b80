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

// maxUnsent bounds the requests to a gateway that are not sent yet, bytes.
const maxUnsent = 64 << 20

// errSilent ends a connection.
var errSilent = errors.New("nothing comes through the connection")

// link is the connection to one gateway, with one stream at a time.
type link struct {
	address string
	conn    *grpc.ClientConn
	failed  atomic.Pointer[error] // how the last attempt to connect ended
	raw     atomic.Pointer[heardConn]

	mu      sync.Mutex
	stream  *stream  // nil while there is none
	opening *attempt // that is under way
}

func (l *link) note(err error) {
	if err == nil {
		l.failed.Store(nil)
	} else {
		l.failed.Store(&err)
	}
}

func (l *link) do(ctx context.Context, request []byte, late func([]byte)) ([]byte, error) {
	s, err := l.open(ctx)
	if err != nil {
		return nil, err
	}
	return s.do(ctx, request, late)
}

// attempt is one to open a stream.
type attempt struct {
	done chan struct{}
	s    *stream
	err  error
}

// open returns the stream. All callers wait for one attempt, each as long as it may.
func (l *link) open(ctx context.Context) (*stream, error) {
	l.mu.Lock()
	s, a := l.stream, l.opening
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

// connect opens a stream. It lasts no longer than the greeting may, and ends when the
// connection is closed.
func (l *link) connect(a *attempt) {
	defer close(a.done)
	s, err := newStream(l)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.opening = nil
	if err == nil {
		l.stream, a.s = s, s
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

// silent ends a connection through which nothing comes, and begins to open another one.
func (l *link) silent(conn *heardConn) {
	l.note(errSilent)
	_ = conn.Close() // nothing is expected of it any more
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if l.conn.WaitForStateChange(ctx, connectivity.Ready) {
		l.conn.Connect() // requests may go another way until this one is open again
	}
}

// drop forgets a stream that has ended.
func (l *link) drop(s *stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stream == s {
		l.stream = nil
	}
}

// stream carries requests to a gateway and their answers back.
type stream struct {
	l   *link
	out *outbox

	mu      sync.Mutex
	next    uint64
	waiting map[uint64]waiter
	bytes   int   // of the requests of those
	err     error // why it has ended
}

// waiter is whom an answer is for.
type waiter struct {
	answered chan entry
	late     func([]byte) // set when the caller has left
	bytes    int          // of the request
}

// remove takes a waiter out. s.mu is held.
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

// watch ends the connection when requests wait and nothing comes.
func (s *stream) watch(ctx context.Context, conn *heardConn) {
	tick := time.NewTicker(pingPause)
	defer tick.Stop()
	for silence := (silence{conn: conn}); ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		s.mu.Lock()
		waits, large := len(s.waiting) > 0, s.bytes/patientBytes
		s.mu.Unlock()
		if silence.pause(waits) >= clientPatience+large {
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
		if err := eachEntry(frame, s.answer); err != nil {
			return err
		}
	}
}

func (s *stream) answer(e entry) {
	s.mu.Lock()
	waiting, _ := s.remove(e.id)
	s.mu.Unlock()
	switch {
	case waiting.late != nil && e.kind == entryAnswer:
		go waiting.late(e.data)
	case waiting.answered != nil:
		waiting.answered <- e
	}
}

// end answers all that wait.
func (s *stream) end(err error) {
	s.l.drop(s)
	s.mu.Lock()
	s.err = err
	waiting := s.waiting
	s.waiting = nil
	s.mu.Unlock()
	for _, w := range waiting {
		if w.answered != nil {
			close(w.answered)
		}
	}
}

func (s *stream) do(ctx context.Context, request []byte, late func([]byte)) ([]byte, error) {
	answered := make(chan entry, 1)
	s.mu.Lock()
	if s.err != nil {
		defer s.mu.Unlock()
		return nil, fmt.Errorf("%w: %w", ErrNotSent, s.err)
	}
	if len(s.waiting) >= maxRequests {
		s.mu.Unlock()
		return nil, fmt.Errorf("%w: %d requests have no answer", ErrNotSent, maxRequests)
	}
	s.next++
	id := s.next
	s.waiting[id] = waiter{answered: answered, bytes: len(request)}
	s.bytes += len(request)
	s.mu.Unlock()
	if !s.out.put(entry{kind: entryRequest, id: id, data: request}, maxUnsent) {
		s.forget(id)
		return nil, fmt.Errorf("%w: too many requests wait to be sent", ErrNotSent)
	}
	select {
	case e, ok := <-answered:
		switch {
		case !ok:
			return nil, fmt.Errorf("%w: %w", ErrUnanswered, s.err)
		case e.kind == entryRefusal:
			return nil, fmt.Errorf("%w: %s", ErrNotSent, e.data)
		case e.kind != entryAnswer:
			return nil, fmt.Errorf("%w: %s", ErrUnanswered, e.data)
		}
		return e.data, nil
	case <-ctx.Done():
		if e, ok := s.giveUp(id, answered, late); ok {
			return e.data, nil
		}
		s.out.put(entry{kind: entryCancel, id: id}, maxUnsent)
		return nil, fmt.Errorf("%w: %w", ErrUnanswered, context.Cause(ctx))
	}
}

// giveUp leaves the answer to late. True: it has come.
func (s *stream) giveUp(id uint64, answered chan entry, late func([]byte)) (e entry, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, waits := s.remove(id); waits {
		if late != nil {
			s.waiting[id] = waiter{late: late}
		}
		return entry{}, false
	}
	e, ok = <-answered // it has come, or is about to
	return e, ok && e.kind == entryAnswer
}

func (s *stream) forget(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(id)
}
