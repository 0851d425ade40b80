package teststack

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Gate is a simulated network link. Shutting it delays messages, and cutting it aborts the calls
// that use it.
type Gate struct {
	Lag atomic.Int64 // delay of the topic server's stream messages, in ns
	// Broken counts the calls and connections that cuts have ended.
	Broken atomic.Int64
	// filter sees every request to the topic server and every stream message; see intercept.
	filter atomic.Pointer[filter]

	mu   sync.Mutex
	shut chan struct{} // closed when it opens; nil while it is open
	hit  func()        // called for each message that waits for shut
	life context.Context
	kill context.CancelFunc
	open map[*gatedStream]string // the method of each stream to the topic server
}

func NewGate() *Gate {
	g := &Gate{open: make(map[*gatedStream]string)}
	g.life, g.kill = context.WithCancel(context.Background())
	return g
}

// Hold shuts the gate until the returned function is called.
func (g *Gate) Hold() (open func()) { return g.HoldCounting(func() {}) }

// HoldCounting shuts the gate until open is called, and calls hit for each message that it delays.
func (g *Gate) HoldCounting(hit func()) (open func()) {
	shut := make(chan struct{})
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut != nil {
		return func() {} // already held by another fault
	}
	g.shut, g.hit = shut, hit
	return sync.OnceFunc(func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.shut = nil
		close(shut)
	})
}

func (g *Gate) Cut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.kill()
}

func (g *Gate) Mend() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.life.Err() != nil {
		g.life, g.kill = context.WithCancel(context.Background())
	}
}

func (g *Gate) now() context.Context {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.life
}

// track lists a stream as open until the returned function is called.
func (g *Gate) track(s *gatedStream, method string) (remove func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open[s] = method
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.open, s)
	}
}

// Sessions counts the streams of a method that the gateway keeps open, by topic.
func (g *Gate) Sessions(method string) map[string]int {
	g.mu.Lock()
	defer g.mu.Unlock()
	counts := make(map[string]int)
	for s, m := range g.open {
		if path := s.path.Load(); m == method && path != nil && s.ctx.Err() == nil {
			counts[*path]++
		}
	}
	return counts
}

// isClear reports whether the gate has no fault, so that a message may take the direct path around it.
func (g *Gate) isClear(life context.Context) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return life.Err() == nil && g.shut == nil && g.Lag.Load() == 0 && g.filter.Load() == nil
}

var ErrGateCut = status.Error(codes.Unavailable, "the wire is cut")

// pass waits until the gate lets through a message that was sent in the given life of the gate.
func (g *Gate) pass(ctx, life context.Context) error {
	for {
		g.mu.Lock()
		shut, hit := g.shut, g.hit
		g.mu.Unlock()
		switch {
		case life.Err() != nil:
			g.Broken.Add(1)
			return ErrGateCut
		case shut == nil:
			return ctx.Err()
		}
		hit()
		select {
		case <-shut:
		case <-life.Done():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// BehindGate registers services whose calls go through a gate. before is called ahead of each.
type BehindGate struct {
	grpc.ServiceRegistrar
	G      *Gate
	Before func()
}

// RegisterService implements grpc.ServiceRegistrar.
func (b BehindGate) RegisterService(of *grpc.ServiceDesc, impl any) {
	desc := *of
	desc.Methods, desc.Streams = slices.Clone(of.Methods), slices.Clone(of.Streams)
	for i := range desc.Methods {
		serve := of.Methods[i].Handler
		desc.Methods[i].Handler = func(srv any, ctx context.Context, dec func(any) error, by grpc.UnaryServerInterceptor) (any, error) {
			life := b.G.now()
			b.Before()
			if err := b.G.pass(ctx, life); err != nil {
				return nil, err
			}
			response, err := serve(srv, ctx, func(m any) error { return cmp.Or(dec(m), b.G.inspect(ctx, "", m)) }, by)
			if lost := b.G.pass(ctx, life); lost != nil {
				return nil, lost
			}
			return response, err
		}
	}
	for i := range desc.Streams {
		serve := of.Streams[i].Handler
		desc.Streams[i].Handler = func(srv any, stream grpc.ServerStream) error {
			life := b.G.now()
			b.Before()
			if err := b.G.pass(stream.Context(), life); err != nil {
				return err
			}
			served := make(chan error, 1)
			ctx, cancel := context.WithCancel(stream.Context())
			defer cancel()
			gated := &gatedStream{ServerStream: stream, g: b.G, ctx: ctx, life: life, sending: make(chan struct{}, 1)}
			defer b.G.track(gated, of.Streams[i].StreamName)()
			if direct, ok := grpc.ServerTransportStreamFromContext(ctx).(interface{ Filter(func(any) bool) }); ok {
				direct.Filter(func(any) bool { return b.G.isClear(life) })
			}
			go func() { served <- serve(srv, gated) }()
			select {
			case err := <-served:
				if lost := b.G.pass(ctx, life); lost != nil {
					return lost
				}
				if gated.overloaded.Load() {
					return stream.SendMsg(&Ydb_Topic.StreamWriteMessage_FromServer{Status: Ydb.StatusIds_OVERLOADED})
				}
				return err
			case <-life.Done():
				b.G.Broken.Add(1)
				// Ending a stream waits for a send in progress on a mutex, which would stop virtual time.
				gated.sending <- struct{}{}
				<-gated.sending
				return ErrGateCut
			}
		}
	}
	b.ServiceRegistrar.RegisterService(&desc, impl)
}

type gatedStream struct {
	grpc.ServerStream
	g          *Gate
	ctx, life  context.Context
	path       atomic.Pointer[string] // of the init request
	overloaded atomic.Bool
	sending    chan struct{} // full during a send
}

// Context ends with the life of the gate.
func (s *gatedStream) Context() context.Context { return s.ctx }

func (s *gatedStream) inspect(m any) error {
	return s.g.inspect(s.ctx, *cmp.Or(s.path.Load(), new(string)), m)
}

// SendMsg implements grpc.ServerStream.
func (s *gatedStream) SendMsg(m any) error {
	if lag := s.g.Lag.Load(); lag > 0 {
		Rest(s.ctx, time.Duration(lag))
	}
	if err := cmp.Or(s.inspect(m), s.g.pass(s.ctx, s.life)); err != nil {
		return err
	}
	s.sending <- struct{}{}
	defer func() { <-s.sending }()
	return s.ServerStream.SendMsg(m)
}

// RecvMsg implements grpc.ServerStream.
func (s *gatedStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	if path := initPath(m); path != "" {
		s.path.Store(&path)
	}
	if err := s.inspect(m); err != nil {
		s.overloaded.Store(errors.Is(err, ErrOverloaded))
		return err
	}
	return s.g.pass(s.ctx, s.life)
}

// filter may delay a message between one gateway and the topic server, or end its call with an error.
// path is the topic of a stream, and "" in a unary call.
type filter func(ctx context.Context, path string, m any) error

// ErrOverloaded is the error with which a filter makes the server reject a write request.
var ErrOverloaded = errors.New("the write is rejected")

// Intercept replaces the gate's filter until the returned function is called.
func (g *Gate) Intercept(f filter) (remove func()) {
	g.filter.Store(&f)
	return func() { g.filter.CompareAndSwap(&f, nil) }
}

func (g *Gate) inspect(ctx context.Context, path string, m any) error {
	if f := g.filter.Load(); f != nil {
		return (*f)(ctx, path, m)
	}
	return nil
}

// initPath returns the topic that an init request names, or "" for any other message.
func initPath(m any) string {
	switch m := m.(type) {
	case *Ydb_Topic.StreamWriteMessage_FromClient:
		return m.GetInitRequest().GetPath()
	case *Ydb_Topic.StreamReadMessage_FromClient:
		if topics := m.GetInitRequest().GetTopicsReadSettings(); len(topics) > 0 {
			return topics[0].GetPath()
		}
	}
	return ""
}

// Rest sleeps in virtual time. It returns false if ctx ended first.
func Rest(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
