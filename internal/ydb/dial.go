package ydb

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Discovery_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Discovery"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
)

var errClosed = errors.New("connection is closed")

// ErrConnecting is the state before the first attempt has ended.
var ErrConnecting = errors.New("not connected yet")

// connectingError is the error of a call before that end: ErrConnecting with the status Unavailable.
type connectingError struct{ error }

func (e connectingError) Unwrap() error { return e.error }

func (e connectingError) GRPCStatus() *status.Status { return status.New(codes.Unavailable, e.Error()) }

// Dial returns a connection to the cluster of o.DSN. It fails only for options
// that can never work; a cluster that is down is tried again in the background
// until Close. Cancelling ctx later does not touch the connection.
func Dial(ctx context.Context, o Options) (*Conn, error) {
	o.withDefaults()
	t, driverOpts, err := o.checked()
	if err != nil {
		return nil, err
	}
	runCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l := &link{
		target: t,
		opts:   o,
		driver: driverOpts,
		log:    o.Logger.With(slog.String("cluster", t.String())),
		cancel: cancel,
		done:   make(chan struct{}),
	}
	l.why.Store(&ErrConnecting)
	go l.run(runCtx)
	return newConn(t.database, l, l), nil
}

// CheckOptions finds what Dial would find wrong with options, their files included, and
// connects to nothing.
func CheckOptions(o Options) error {
	o.withDefaults()
	_, _, err := o.checked()
	return err
}

// checked is what the options, which have their defaults, lead to.
func (o *Options) checked() (target, []sdk.Option, error) {
	if err := o.validate(); err != nil {
		return target{}, nil, fmt.Errorf("connecting to YDB: %w", err)
	}
	t, err := parseTarget(o.DSN)
	if err != nil {
		return target{}, nil, fmt.Errorf("connecting to YDB: %w", err)
	}
	driver, err := o.driverOptions(t.secure)
	if err != nil {
		return target{}, nil, fmt.Errorf("connecting to %s: %w", t, err)
	}
	return t, driver, nil
}

// link is a ClientConnInterface that exists before its driver does.
//
// run is its only goroutine. It alone sets conn and why; callers load them.
type link struct {
	target target
	opts   Options
	driver []sdk.Option
	log    *slog.Logger

	sdk  atomic.Pointer[sdk.Driver]               // nil until it is open
	conn atomic.Pointer[grpc.ClientConnInterface] // likewise
	why  atomic.Pointer[error]                    // nil while the cluster answers

	cancel  context.CancelFunc
	done    chan struct{} // closed when run has returned and the driver is closed
	closing sync.Once
}

func (l *link) state() error {
	if why := l.why.Load(); why != nil {
		return fmt.Errorf("%s: %w", l.target, *why)
	}
	return nil
}

func (l *link) close(ctx context.Context) error {
	first := false
	l.closing.Do(func() { first = true; l.cancel() })
	if !first {
		return nil
	}
	select {
	case <-l.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("closing the connection to %s: %w", l.target, ctx.Err())
	}
}

func (l *link) run(ctx context.Context) {
	defer close(l.done)
	driver := l.open(ctx)
	if driver == nil {
		l.why.Store(&errClosed)
		return
	}
	cc := sdk.GRPCConn(driver)
	l.sdk.Store(driver)
	l.conn.Store(&cc)
	l.why.Store(nil)
	l.watch(ctx, Ydb_Discovery_V1.NewDiscoveryServiceClient(cc))

	l.conn.Store(nil)
	l.why.Store(&errClosed)
	// The caller has gone: the driver gets a bounded time of its own.
	closeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), l.opts.ConnectTimeout)
	defer cancel()
	if err := driver.Close(closeCtx); err != nil {
		l.log.Warn("driver did not close cleanly", slog.Any("error", err))
	}
}

// open tries until the driver is open. It returns nil when ctx has ended.
func (l *link) open(ctx context.Context) *sdk.Driver {
	pauses := retry.Pauses{First: 100 * time.Millisecond, Last: l.opts.MaxBackoff}
	var line repeats.Line
	for failures := 0; ; failures++ {
		attempt, cancel := context.WithTimeout(ctx, l.opts.ConnectTimeout)
		driver, err := sdk.Open(attempt, l.target.String(), append(l.driver, traceStreamNodes())...)
		cancel()
		if err == nil {
			l.log.Info("connected to the cluster")
			return driver
		}
		if ctx.Err() != nil {
			return nil
		}
		err = reason(err)
		l.why.Store(&err)
		if line.News(err) {
			l.log.Warn("cluster cannot be reached, trying again", slog.Any("error", err))
		}
		if !pauses.Wait(ctx, failures) {
			return nil
		}
	}
}

// watch keeps why true to the facts until ctx ends. The SDK reconnects by
// itself; what it lacks is a way to ask whether it has.
func (l *link) watch(ctx context.Context, discovery Ydb_Discovery_V1.DiscoveryServiceClient) {
	for retry.Wait(ctx, jitter(l.opts.ProbeInterval), nil) {
		err := l.probe(ctx, discovery)
		if ctx.Err() != nil {
			return
		}
		was := l.why.Load()
		switch {
		case err == nil && was != nil:
			l.why.Store(nil)
			l.log.Info("cluster answers again")
		case err != nil && was == nil:
			l.why.Store(&err)
			l.log.Warn("cluster does not answer", slog.Any("error", err))
		case err != nil:
			l.why.Store(&err)
		}
	}
}

func (l *link) probe(ctx context.Context, discovery Ydb_Discovery_V1.DiscoveryServiceClient) error {
	ctx, cancel := context.WithTimeout(ctx, l.opts.ConnectTimeout)
	defer cancel()
	r, err := discovery.ListEndpoints(ctx, &Ydb_Discovery.ListEndpointsRequest{Database: l.target.database})
	if err != nil {
		return reason(err)
	}
	if code := r.GetOperation().GetStatus(); code != Ydb.StatusIds_SUCCESS {
		return Check(code, r.GetOperation().GetIssues())
	}
	return nil
}

// Invoke and NewStream pass to the driver, once there is one.

func (l *link) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	cc, err := l.ready()
	if err != nil {
		return err
	}
	if destroys(method) {
		return invokeInTime(ctx, cc, l.target.database, method, args, reply, opts...)
	}
	return cc.Invoke(ctx, method, args, reply, opts...)
}

func (l *link) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	cc, err := l.ready()
	if err != nil {
		return nil, err
	}
	return cc.NewStream(ctx, desc, method, opts...)
}

func (l *link) ready() (grpc.ClientConnInterface, error) {
	if cc := l.conn.Load(); cc != nil {
		return *cc, nil
	}
	reason := ErrConnecting
	if why := l.why.Load(); why != nil {
		reason = *why
	}
	if errors.Is(reason, ErrConnecting) {
		return nil, connectingError{fmt.Errorf("%s: %w", l.target, reason)}
	}
	return nil, status.Errorf(codes.Unavailable, "%s: %v", l.target, reason) // its own status is not the call's
}

// jitter spreads the clients of a cluster that comes back: 75-125 % of d.
func jitter(d time.Duration) time.Duration {
	return d*3/4 + rand.N(d/2+1)
}
