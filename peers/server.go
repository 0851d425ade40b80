package peers

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"sqsgate/internal/repeats"
)

const (
	// maxMessage bounds a frame, and so a request and an answer, bytes: ten messages of a MiB
	// with all that belongs to them, and room.
	maxMessage = 32 << 20
	// maxRequests bounds the requests at work of one stream, maxRequestBytes their bytes over
	// all connections, and maxAnswerBytes the answers of a stream that are not sent yet.
	maxRequests     = 16384
	maxRequestBytes = 256 << 20
	maxAnswerBytes  = 64 << 20
	// maxStreams bounds those of a connection; a client opens one.
	maxStreams = 4
	// window is what may be under way of a stream, bytes.
	window = 4 << 20

	pingEvery   = 10 * time.Second
	pingTimeout = 5 * time.Second
	// flushTimeout bounds how long a Stop waits for the last answers to go out.
	flushTimeout = 500 * time.Millisecond
)

// Handler answers a request of another gateway, which is called name. The error is for the
// caller's log only.
type Handler func(ctx context.Context, name string, request []byte) ([]byte, error)

// Server answers other gateways.
type Server struct {
	grpc    *grpc.Server
	handler Handler
	bytes   atomic.Int64
	atWork  atWork
	stopped chan struct{}
	metrics *serverMetrics
}

type serverMetrics struct {
	refused *prometheus.CounterVec
}

// NewServer makes a Server.
func NewServer(o Options, h Handler) (*Server, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	s := &Server{handler: h, stopped: make(chan struct{}), metrics: &serverMetrics{
		refused: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "sqsgate_peers_refused_total", Help: "What was refused on the port for other gateways, by reason: connections for database, protocol, secret, greeting, tls; frames and operations that cannot be read.",
		}, []string{"reason"}),
	}}
	if o.Registerer != nil {
		o.Registerer.MustRegister(s.metrics.refused)
	}
	var line repeats.Line
	log := o.logger()
	greeted := func(from net.Addr, err error) {
		var refused *RefusedError
		if !errors.As(err, &refused) {
			return
		}
		s.metrics.refused.WithLabelValues(refused.Reason).Inc()
		if line.News(err) {
			log.Warn("another gateway is refused", slog.String("from", from.String()), slog.Any("error", err))
		}
	}
	s.grpc = grpc.NewServer(
		grpc.Creds(newGreeter(&o, greeted)),
		grpc.ForceServerCodecV2(raw{}),
		grpc.MaxRecvMsgSize(maxMessage), grpc.MaxSendMsgSize(maxMessage),
		grpc.MaxConcurrentStreams(maxStreams), grpc.InitialWindowSize(window), grpc.InitialConnWindowSize(window),
		grpc.ConnectionTimeout(greetingTimeout),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: pingEvery, Timeout: pingTimeout}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: pingEvery / 2, PermitWithoutStream: true}),
	)
	s.grpc.RegisterService(&grpc.ServiceDesc{
		ServiceName: "sqsgate.Peers", HandlerType: (*any)(nil),
		Streams: []grpc.StreamDesc{{StreamName: "Do", Handler: s.serveStream, ServerStreams: true, ClientStreams: true}},
	}, s)
	return s, nil
}

// Serve serves a listener until Stop. Connections that have a method Known are told when they
// have proved that they are gateways.
func (s *Server) Serve(lis net.Listener) error { return s.grpc.Serve(lis) }

// Stop refuses further requests, lets those at work end until ctx does, and closes all.
// Call it once.
func (s *Server) Stop(ctx context.Context) {
	select {
	case <-s.atWork.drain():
	case <-ctx.Done():
	}
	close(s.stopped)
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.grpc.GracefulStop()
	}()
	flushed := time.NewTimer(flushTimeout)
	defer flushed.Stop()
	select {
	case <-done:
	case <-flushed.C:
		s.grpc.Stop()
		<-done
	}
}

// serveStream serves the requests of one connection.
func (s *Server) serveStream(_ any, stream grpc.ServerStream) error {
	p, _ := peer.FromContext(stream.Context())
	from, ok := p.AuthInfo.(caller)
	if !ok {
		return status.Error(codes.Unauthenticated, "there was no greeting") // not reached: the port begins with one
	}
	ctx, cancel := context.WithCancel(stream.Context())
	in := &incoming{s: s, name: from.name, ctx: ctx, out: newOutbox(), idle: make(chan func()), cancels: make(map[uint64]context.CancelFunc)}
	defer in.tasks.Wait()
	defer cancel()
	in.tasks.Go(func() {
		defer cancel()
		_ = in.out.run(ctx, func(frame []byte) error { return stream.SendMsg(&frame) }) // Recv sees it, too
	})
	received := make(chan error, 1)
	go func() { received <- in.receive(stream) }() // it ends with the stream
	tick := time.NewTicker(pingPause)
	defer tick.Stop()
	for silence := (silence{conn: from.conn}); ; {
		select {
		case err := <-received:
			return err
		case <-s.stopped: // what was sent goes out before the end of the stream does
			return status.Error(codes.Unavailable, "this gateway stops")
		case <-tick.C: // messages must not be handed to a gateway that has gone
			if silence.pause(in.works()) >= serverPatience {
				return status.Error(codes.Unavailable, errSilent.Error())
			}
		}
	}
}

// works tells whether requests are at work.
func (in *incoming) works() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return len(in.cancels) > 0
}

// incoming is the requests of one stream.
type incoming struct {
	s       *Server
	name    string
	ctx     context.Context // of the stream
	tasks   sync.WaitGroup
	out     *outbox
	idle    chan func()  // goroutines without a request wait here
	workers atomic.Int32 // goroutines that stay for further requests

	mu      sync.Mutex
	cancels map[uint64]context.CancelFunc // of the requests at work
}

func (in *incoming) receive(stream grpc.ServerStream) error {
	for {
		var frame []byte
		if err := stream.RecvMsg(&frame); err != nil {
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		if err := eachEntry(frame, func(e entry) { in.take(e.detached(len(frame))) }); err != nil {
			in.s.metrics.refused.WithLabelValues("frame").Inc()
			return status.Error(codes.InvalidArgument, err.Error())
		}
	}
}

func (in *incoming) take(e entry) {
	switch e.kind {
	case entryRequest:
		in.begin(e)
	case entryCancel:
		in.mu.Lock()
		cancel := in.cancels[e.id]
		in.mu.Unlock()
		if cancel != nil {
			cancel()
		}
	case entryPing:
		in.out.put(entry{kind: entryPing}, maxAnswerBytes)
	case entryAnswer, entryFailure, entryRefusal: // no client sends these
	}
}

// keptWorkers is how many goroutines of a stream wait for further requests. A new goroutine
// would grow its stack several times for each, which adds a seventh to what forwarding takes.
const keptWorkers = 64

// work runs a request in a goroutine that has no other.
func (in *incoming) work(request func()) {
	select {
	case in.idle <- request:
		return
	default:
	}
	in.tasks.Go(func() {
		request()
		defer in.workers.Add(-1)
		for stays := in.workers.Add(1) <= keptWorkers; stays; {
			select {
			case next := <-in.idle:
				next()
			case <-in.ctx.Done():
				return
			}
		}
	})
}

func (in *incoming) begin(e entry) {
	n := int64(len(e.data))
	in.mu.Lock()
	refused := len(in.cancels) >= maxRequests || in.cancels[e.id] != nil
	if in.s.bytes.Add(n) > maxRequestBytes || refused || !in.s.atWork.begin() {
		in.mu.Unlock()
		in.s.bytes.Add(-n)
		in.out.put(entry{kind: entryRefusal, id: e.id, data: []byte("too many requests are at work, or this gateway stops")}, maxAnswerBytes)
		return
	}
	ctx, cancel := context.WithCancel(in.ctx)
	in.cancels[e.id] = cancel
	in.mu.Unlock()
	in.work(func() {
		defer in.s.bytes.Add(-n)
		answer, err := in.s.handler(ctx, in.name, e.data)
		in.mu.Lock()
		delete(in.cancels, e.id)
		in.mu.Unlock()
		if err != nil && ctx.Err() == nil {
			in.s.metrics.refused.WithLabelValues("operation").Inc()
		}
		cancel()
		out := entry{kind: entryAnswer, id: e.id, data: answer, sent: in.s.atWork.end}
		if err != nil {
			out.kind, out.data = entryFailure, []byte(err.Error())
		}
		if !in.out.put(out, maxAnswerBytes) { // it reads nothing
			out.kind, out.data = entryFailure, []byte("too many answers are not read")
			if !in.out.put(out, 2*maxAnswerBytes) {
				out.over()
			}
		}
	})
}
