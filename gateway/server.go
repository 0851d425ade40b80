package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/browser"
	"sqsgate/gateway/sigv4"
	"sqsgate/gateway/wire"
)

// Server answers the SQS API. It is safe for concurrent use.
type Server struct {
	opts    Options
	metrics *metrics
	routes  map[string]route
	handler http.Handler
	queues  *queues
	purged  *cooldown
	deleted *cooldown
	// deadlines are those of requests that may wait so many seconds for messages.
	deadlines [api.MaxWaitSeconds + 1]deadlines
	// prefix is the path of PublicURL, which a proxy may pass on.
	prefix string
	// publicHost is the host of PublicURL with its port, if there is one.
	publicHost string
	origins    browser.Origins

	callers  atomic.Pointer[callers] // nil without authentication
	inFlight atomic.Int64
	// maxInFlight is Options.MaxInFlight, which SetLimits replaces.
	maxInFlight atomic.Int64
	draining    atomic.Bool
	bodies      bodies
	answers     answers
	recent      recentWrites
	unserved    *unserved
	// waits ends with EndWaits.
	waits    context.Context
	endWaits context.CancelFunc
	overload overload
	dates    dates
	encoders sync.Pool // of *wire.Encoder
}

// New makes a Server.
func New(opts Options) (*Server, error) {
	opts = opts.withDefaults()
	if err := opts.validate(); err != nil {
		return nil, err
	}
	s := &Server{
		opts:    opts,
		queues:  newQueues(opts),
		bodies:  bodies{newBudget(opts.MaxInFlightBytes)},
		answers: answers{newBudget(opts.MaxAnswerBytes)},
		purged:  newCooldown(opts.PurgeCooldown, opts.Now),
		deleted: newCooldown(opts.DeleteCooldown, opts.Now),
	}
	s.unserved = newUnserved(opts.Logger, func() bool { return opts.Catalog.Ready() != nil })
	s.metrics = newMetrics(opts.Registerer, func() float64 { return float64(len(s.unserved.list(opts.Now()))) })
	s.waits, s.endWaits = context.WithCancel(context.Background())
	s.callers.Store(newCallers(opts.Auth, opts.KeyLimits, nil))
	s.maxInFlight.Store(int64(opts.MaxInFlight))
	for seconds := range s.deadlines {
		s.deadlines[seconds].timeout = opts.RequestTimeout + time.Duration(seconds)*time.Second
	}
	s.encoders.New = func() any { return new(wire.Encoder) }
	if u, err := url.Parse(opts.PublicURL); err == nil {
		s.prefix, s.publicHost = strings.TrimRight(u.Path, "/"), u.Host
	}
	var err error
	if s.origins, err = browser.NewOrigins(opts.Origins); err != nil {
		return nil, fmt.Errorf("gateway: origins: %w", err)
	}
	s.routes = s.table()
	s.handler = s.router()
	return s, nil
}

// Handler serves the SQS API.
func (s *Server) Handler() http.Handler { return s.handler }

// SetAuth replaces Options.Auth and KeyLimits for the requests that come from now on.
func (s *Server) SetAuth(v *sigv4.Verifier, limits map[string]KeyLimits) {
	s.callers.Store(newCallers(v, limits, s.callers.Load()))
}

// SetLimits replaces Options.MaxInFlight, MaxInFlightBytes and MaxAnswerBytes. What is
// above a limit that is lowered stays until it ends.
func (s *Server) SetLimits(maxInFlight int, maxInFlightBytes, maxAnswerBytes int64) {
	s.maxInFlight.Store(int64(maxInFlight))
	s.bodies.limit.Store(maxInFlightBytes)
	s.answers.limit.Store(maxAnswerBytes)
}

// Drain makes every answer ask for its connection to be closed, and Ready fail: the
// process is about to stop. Requests are served as before.
func (s *Server) Drain() { s.draining.Store(true) }

// Ready returns why requests are refused at present for lack of room, or will soon be;
// nil when they are not.
func (s *Server) Ready() error {
	switch {
	case s.draining.Load():
		return errors.New("the process is stopping")
	case s.inFlight.Load() >= s.maxInFlight.Load():
		return fmt.Errorf("%d requests are at work, as many as may be", s.inFlight.Load())
	case s.bodies.used.Load() > s.bodies.limit.Load()-maxBody:
		return fmt.Errorf("the memory for requests is used up: %d bytes", s.bodies.used.Load())
	case s.answers.full():
		return fmt.Errorf("the memory for answers is used up: %d bytes", s.answers.used.Load())
	}
	return nil
}

// encoder borrows an Encoder; release gives it back.
func (s *Server) encoder() *wire.Encoder {
	e, ok := s.encoders.Get().(*wire.Encoder)
	if !ok {
		e = new(wire.Encoder)
	}
	return e
}

func (s *Server) release(e *wire.Encoder) {
	// A buffer that held ten large messages is not kept for answers of 400 bytes.
	if e.Cap() <= 64<<10 {
		s.encoders.Put(e)
	}
}

// Actions names the actions that are served.
func (s *Server) Actions() []string { return actionNames(s.routes) }

func unsupported(action string) error {
	return api.Errorf(api.UnsupportedOperation, "The action %s is not supported by this server yet.", action)
}
