package peers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/keepalive"
)

// Errors of Conns.Do.
var (
	// ErrNotSent: the other gateway was not reached; it knows nothing of the request.
	ErrNotSent = errors.New("the other gateway cannot be reached")
	// ErrNobodyListens is an ErrNotSent: its address refuses connections, so that its process
	// is not there.
	ErrNobodyListens = fmt.Errorf("%w: nobody listens", ErrNotSent)
	// ErrUnanswered: whether the request was carried out is not known.
	ErrUnanswered = errors.New("the other gateway did not answer")
)

const dialTimeout = time.Second

// Conns are connections to other gateways, one for each address, opened when they are used.
type Conns struct {
	opts Options

	closing sync.WaitGroup // connections that are being closed

	mu     sync.Mutex
	closed bool
	by     map[string]*link
}

// NewConns makes Conns. Close them.
func NewConns(o Options) (*Conns, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	return &Conns{opts: o, by: make(map[string]*link)}, nil
}

// Do sends a request and waits for the answer. When ctx ends before, the other gateway is told,
// and late, if it is not nil, gets the answer that comes all the same.
func (c *Conns) Do(ctx context.Context, address string, request []byte, late func([]byte)) ([]byte, error) {
	to, err := c.to(address)
	if err != nil {
		return nil, err
	}
	return to.do(ctx, request, late)
}

// Trouble tells why an address cannot be reached, as last tried; nil when it can, or was not.
func (c *Conns) Trouble(address string) error {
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
	keep := make(map[string]bool, len(addresses))
	for _, a := range addresses {
		keep[a] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for a, to := range c.by {
		if !keep[a] {
			delete(c.by, a)
			// Closing takes seconds where nothing gets through. It is not waited for: requests to
			// others need the lock.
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
	greeter := newGreeter(&c.opts, func(_ net.Addr, err error) { to.note(err) })
	greeter.met = to.raw.Store
	client, err := grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(greeter),
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := c.opts.dial(ctx, address)
			if err != nil {
				to.note(err)
			}
			return conn, err
		}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 2, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: greetingTimeout,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingEvery, Timeout: pingTimeout, PermitWithoutStream: true}),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(raw{}), grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
		grpc.WithInitialWindowSize(window), grpc.WithInitialConnWindowSize(window),
		grpc.WithDisableServiceConfig(), grpc.WithDisableRetry(), grpc.WithIdleTimeout(0),
	)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	to.conn = client
	c.by[address] = to
	c.opts.logger().Debug("another gateway is asked for the first time", slog.String("peer", address))
	return to, nil
}
