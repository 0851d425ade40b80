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
	"github.com/prometheus/client_golang/prometheus/promauto"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"sqsgate/internal/repeats"
)

const (
	// maxMessage bounds the bytes of a frame, and therefore of a request or response. It fits ten
	// 1 MiB messages with their metadata, with room to spare.
	maxMessage = 32 << 20
	// maxRequests bounds the in-flight requests per stream, maxRequestBytes their total size over
	// all connections, and maxResponseBytes the size of the unsent responses per stream.
	maxRequests      = 16384
	maxRequestBytes  = 256 << 20
	maxResponseBytes = 64 << 20
	// maxStreams bounds the streams per connection; a client opens one.
	maxStreams = 4
	// window is the HTTP/2 flow control window, in bytes.
	window = 4 << 20

	keepaliveInterval = 10 * time.Second
	keepaliveTimeout  = 5 * time.Second
	// flushTimeout bounds how long Stop waits for the last responses to be sent.
	flushTimeout = 500 * time.Millisecond
)

// Handler serves a request from the gateway with the given name. The text of an error is sent to
// that gateway, for logging only.
type Handler func(ctx context.Context, name string, request []byte) ([]byte, error)

// Server serves requests from other gateways.
type Server struct {
	grpc     *grpc.Server
	handler  Handler
	bytes    atomic.Int64
	inFlight inFlight
	stopped  chan struct{}
	rejected *prometheus.CounterVec
}

// NewServer returns a Server that passes requests to h.
func NewServer(o Options, h Handler) (*Server, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	s := &Server{handler: h, stopped: make(chan struct{})}
	s.rejected = promauto.With(o.Registerer).NewCounterVec(prometheus.CounterOpts{
		Name: "sqsgate_peers_refused_total",
		Help: "Rejections on the peer port, by reason: database, protocol, secret, `greeting` (malformed handshake) or tls for connections; frame or operation for malformed input. Alert above 0.",
	}, []string{"reason"})
	var line repeats.Line
	log := o.logger()
	onHandshake := func(from net.Addr, err error) {
		rejected, ok := errors.AsType[*RejectedError](err)
		if !ok {
			return
		}
		s.rejected.WithLabelValues(rejected.Reason).Inc()
		if line.ShouldLog(err) {
			log.Warn("rejected a peer connection", slog.String("from", from.String()), slog.Any("error", err))
		}
	}
	s.grpc = grpc.NewServer(
		grpc.Creds(newHandshaker(&o, onHandshake)),
		grpc.ForceServerCodecV2(raw{}),
		grpc.MaxRecvMsgSize(maxMessage), grpc.MaxSendMsgSize(maxMessage),
		grpc.MaxConcurrentStreams(maxStreams), grpc.InitialWindowSize(window), grpc.InitialConnWindowSize(window),
		grpc.ConnectionTimeout(handshakeTimeout),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: keepaliveInterval, Timeout: keepaliveTimeout}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: keepaliveInterval / 2, PermitWithoutStream: true}),
	)
	s.grpc.RegisterService(&grpc.ServiceDesc{
		ServiceName: "sqsgate.Peers", HandlerType: (*any)(nil),
		Streams: []grpc.StreamDesc{{StreamName: "Do", Handler: s.serveStream, ServerStreams: true, ClientStreams: true}},
	}, s)
	return s, nil
}

// Serve accepts connections until Stop. If lis belongs to a connlimit.Table, a successful handshake protects a
// connection from eviction.
func (s *Server) Serve(lis net.Listener) error { return s.grpc.Serve(lis) }

// Stop rejects new requests, waits for in-flight requests until ctx ends, and closes all
// connections. Call it once.
func (s *Server) Stop(ctx context.Context) {
	select {
	case <-s.inFlight.drain():
	case <-ctx.Done():
	}
	close(s.stopped)
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.grpc.GracefulStop()
	}()
	select {
	case <-done:
	case <-time.After(flushTimeout):
		s.grpc.Stop()
		<-done
	}
}

// serveStream serves the requests of one connection.
func (s *Server) serveStream(_ any, stream grpc.ServerStream) error {
	p, _ := peer.FromContext(stream.Context())
	from, ok := p.AuthInfo.(caller)
	if !ok {
		return status.Error(codes.Unauthenticated, "no peer handshake") // unreachable: every connection starts with one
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
	tick := time.NewTicker(pingInterval)
	defer tick.Stop()
	for silence := (silence{conn: from.conn}); ; {
		select {
		case err := <-received:
			return err
		case <-s.stopped: // gRPC flushes the sent frames before it ends the stream
			return status.Error(codes.Unavailable, "the gateway is shutting down")
		case <-tick.C: // messages must not be delivered to a dead gateway
			if silence.tick(in.busy()) >= serverSilenceLimit {
				return status.Error(codes.Unavailable, errSilent.Error())
			}
		}
	}
}

// busy reports whether any request is in flight.
func (in *incoming) busy() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return len(in.cancels) > 0
}

// incoming holds the server's state for one stream.
type incoming struct {
	s       *Server
	name    string
	ctx     context.Context // of the stream
	tasks   sync.WaitGroup
	out     *outbox
	idle    chan func()  // goroutines without a request wait here
	workers atomic.Int32 // goroutines that stay for further requests

	mu      sync.Mutex
	cancels map[uint64]context.CancelFunc // in-flight requests by ID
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
			in.s.rejected.WithLabelValues("frame").Inc()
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
		in.out.put(entry{kind: entryPing}, maxResponseBytes)
	case entryResponse, entryFailure, entryRejection: // no client sends these
	}
}

// keptWorkers bounds the goroutines per stream that are kept for reuse. A new goroutine per request
// would grow its stack several times, which adds about one seventh to the cost of forwarding.
const keptWorkers = 64

// work runs a request on an idle worker, or on a new goroutine if there is none.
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
	rejected := len(in.cancels) >= maxRequests || in.cancels[e.id] != nil
	if in.s.bytes.Add(n) > maxRequestBytes || rejected || !in.s.inFlight.begin() {
		in.mu.Unlock()
		in.s.bytes.Add(-n)
		in.out.put(entry{kind: entryRejection, id: e.id, data: []byte("too many requests are in flight, or the gateway is shutting down")}, maxResponseBytes)
		return
	}
	ctx, cancel := context.WithCancel(in.ctx)
	in.cancels[e.id] = cancel
	in.mu.Unlock()
	in.work(func() {
		defer in.s.bytes.Add(-n)
		response, err := in.s.handler(ctx, in.name, e.data)
		in.mu.Lock()
		delete(in.cancels, e.id)
		in.mu.Unlock()
		if err != nil && ctx.Err() == nil {
			in.s.rejected.WithLabelValues("operation").Inc()
		}
		cancel()
		out := entry{kind: entryResponse, id: e.id, data: response, sent: in.s.inFlight.end}
		if err != nil {
			out.kind = entryFailure
			out.data = []byte(err.Error())
		}
		if !in.out.put(out, maxResponseBytes) { // the client is not reading
			out.kind = entryFailure
			out.data = []byte("too many responses are unread")
			if !in.out.put(out, 2*maxResponseBytes) {
				out.over()
			}
		}
	})
}
