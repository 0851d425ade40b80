package peers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/keepalive"
)

// Errors of Conns.Do.
var (
	// ErrNotSent means that the peer has not executed the request, so it is safe to retry.
	ErrNotSent = errors.New("the other gateway cannot be reached")
	// ErrNobodyListens is an ErrNotSent for a refused TCP connection, which shows that the
	// peer's process is not running.
	ErrNobodyListens = fmt.Errorf("%w: connection refused", ErrNotSent)
	// ErrNoResponse means that the peer may or may not have executed the request.
	ErrNoResponse = errors.New("the other gateway did not respond")
)

const dialTimeout = time.Second

// Conns is a pool of connections to other gateways, one per address, opened on first use.
type Conns struct {
	opts Options

	closing sync.WaitGroup // connections that are being closed

	mu     sync.Mutex
	closed bool
	by     map[string]*link
}

// NewConns returns an empty pool. The caller must close it.
func NewConns(o Options) (*Conns, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	return &Conns{opts: o, by: make(map[string]*link)}, nil
}

// Do sends a request and waits for the response. If ctx ends first, Do sends a cancellation to the
// peer. If a response still arrives, it is passed to late, unless late is nil.
func (c *Conns) Do(ctx context.Context, address string, request []byte, late func([]byte)) ([]byte, error) {
	to, err := c.to(address)
	if err != nil {
		return nil, err
	}
	s, err := to.open(ctx)
	if err != nil {
		return nil, err
	}
	return s.do(ctx, request, late)
}

// LastError returns the error of the last attempt to connect to an address. It returns nil if that
// attempt succeeded or there was none.
func (c *Conns) LastError(address string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if to := c.by[address]; to != nil {
		if err := to.failed.Load(); err != nil {
			return *err
		}
	}
	return nil
}

// Keep closes the connections to all but these addresses.
func (c *Conns) Keep(addresses []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for a, to := range c.by {
		if !slices.Contains(addresses, a) {
			delete(c.by, a)
			// Closing can take seconds during a network partition. Do it in the background,
			// because requests to other peers need the lock.
			c.closing.Go(func() { _ = to.conn.Close() })
		}
	}
}

// Close ends all requests.
func (c *Conns) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.Keep(nil)
	c.closing.Wait()
}

func (c *Conns) to(address string) (*link, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, fmt.Errorf("%w: the connections are closed", ErrNotSent)
	}
	if to := c.by[address]; to != nil {
		return to, nil
	}
	to := &link{address: address}
	handshaker := newHandshaker(&c.opts, func(_ net.Addr, err error) { to.note(err) })
	handshaker.connected = to.raw.Store
	client, err := grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(handshaker),
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := c.opts.dial(ctx, address)
			if err != nil {
				to.note(err)
			}
			return conn, err
		}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 2, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: handshakeTimeout,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveInterval, Timeout: keepaliveTimeout, PermitWithoutStream: true}),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(raw{}), grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
		grpc.WithInitialWindowSize(window), grpc.WithInitialConnWindowSize(window),
		grpc.WithDisableServiceConfig(), grpc.WithDisableRetry(), grpc.WithIdleTimeout(0),
	)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	to.conn = client
	c.by[address] = to
	c.opts.logger().Debug("connecting to a new peer", slog.String("peer", address))
	return to, nil
}
