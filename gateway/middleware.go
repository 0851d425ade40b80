package gateway

import (
	"encoding/hex"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"runtime/debug"
	"strconv"
	"sync/atomic"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/peer"
	"sqsgate/gateway/sigv4"
	"sqsgate/gateway/wire"
	"sqsgate/internal/sns"
	"sqsgate/internal/tracing"
)

// call holds the per-request state that an action needs.
type call struct {
	request *http.Request
	event   *event
	caller  *sigv4.Identity // nil without authentication
	input   *wire.Input
	use     *keyUse // usage of the caller's access key; nil if it has no limits
	body    []byte  // counted against the budget; nil once released
	// undelivered, if set, releases the messages of a response that could not be written in
	// full. written is the part that was written.
	undelivered func(written []byte)
	// encoded, if set, releases the memory of the received records once the response is encoded.
	encoded func()
}

// exchange wraps the ResponseWriter and carries the per-request state through the middleware,
// which avoids copying the request to attach a context value.
type exchange struct {
	http.ResponseWriter
	event event
	call  call
	wrote bool
	// draining points to Server.draining.
	draining *atomic.Bool
	// headers is the backing array of single-valued response headers.
	headers [4]string
}

// Indexes into exchange.headers.
const (
	headerRequestID = iota
	headerContentType
	headerContentLength
	headerDate
)

// set sets a response header without allocating.
func (x *exchange) set(key string, place int, value string) {
	x.headers[place] = value
	x.Header()[key] = x.headers[place : place+1 : place+1]
}

// Unwrap returns the underlying writer for http.ResponseController.
func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

// WriteHeader records the status and adds Connection: close if the server is draining. The check
// is made here because draining may begin during a long poll, and a kept-alive connection would
// then be closed while its client sends the next request.
func (x *exchange) WriteHeader(status int) {
	if x.draining.Load() {
		x.Header()["Connection"] = []string{"close"}
	}
	x.wrote = true
	x.event.status = status
	x.ResponseWriter.WriteHeader(status)
}

// exchangeOf returns the exchange in which observe wrapped the writer.
func exchangeOf(w http.ResponseWriter) *exchange {
	x, ok := w.(*exchange)
	if !ok {
		panic("gateway: a handler runs outside observe")
	}
	return x
}

// observe assigns the request ID, and logs and measures the request when it finishes.
func (s *Server) observe(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		x := &exchange{ResponseWriter: w, draining: &s.draining}
		x.event.start = s.opts.Now()
		if s.opts.Tracer != nil {
			x.event.trace = tracing.Begin(r.Header)
			x.event.trace.ErrorCode = waitErrorType
		}
		x.event.requestID = newRequestID()
		x.event.format = wire.FormatOf(r.Header)
		x.set("X-Amzn-Requestid", headerRequestID, x.event.requestID)
		if len(r.TransferEncoding) > 0 && !peer.Of(r.Context()).Proxy() {
			// A chunked request may also have had a Content-Length, which net/http hides. Two parties
			// could then disagree on where the request ends, so the connection is not reused
			// (RFC 9112, 6.3). Trusted proxies send only one of the two headers.
			x.Header()["Connection"] = []string{"close"}
		}
		s.metrics.inFlight.Inc()
		defer func() {
			s.metrics.inFlight.Dec()
			s.finish(r, &x.event)
		}()
		next.ServeHTTP(x, r)
	})
}

// newRequestID returns a random UUID. It identifies a request in logs and need not be unpredictable.
func newRequestID() string {
	var b [16]byte
	for i, v := 0, rand.Uint64(); i < 8; i++ {
		b[i] = byte(v >> (8 * i))
	}
	for i, v := 0, rand.Uint64(); i < 8; i++ {
		b[8+i] = byte(v >> (8 * i))
	}
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	var t [36]byte
	hex.Encode(t[:8], b[:4])
	hex.Encode(t[9:13], b[4:6])
	hex.Encode(t[14:18], b[6:8])
	hex.Encode(t[19:23], b[8:10])
	hex.Encode(t[24:], b[10:])
	t[8], t[13], t[18], t[23] = '-', '-', '-', '-'
	return string(t[:])
}

// recoverPanics turns a panic into an InternalFailure.
func (s *Server) recoverPanics(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			p := recover()
			if p == nil {
				return
			}
			if err, ok := p.(error); ok && errors.Is(err, http.ErrAbortHandler) {
				panic(p)
			}
			x := exchangeOf(w)
			s.metrics.panics.Inc()
			s.opts.Logger.LogAttrs(r.Context(), slog.LevelError, "panic in a request",
				slog.String("request_id", x.event.requestID), slog.String("action", x.event.action),
				slog.Any("panic", p), slog.String("stack", string(debug.Stack())))
			if x.wrote {
				panic(http.ErrAbortHandler)
			}
			s.fail(x, nil, errPanic)
		}()
		next.ServeHTTP(w, r)
	})
}

var errPanic = errors.New("panic in a request")

// serve authenticates and routes a request, runs its action and writes the response.
func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	x := exchangeOf(w)
	var claimed sigv4.Claimed
	callers := s.callers.Load()
	if callers != nil {
		var err error
		if claimed, err = callers.verifier.Check(r, s.opts.Now()); err != nil {
			if r.ContentLength < 0 || r.ContentLength > smallBody {
				x.Header().Set("Connection", "close") // do not read a large unauthenticated body
			}
			s.fail(x, nil, err)
			return
		}
		x.event.sns = claimed.Service() == sns.Service && x.event.format != wire.JSON
	}
	body, err := s.bodies.read(x, r)
	if err != nil {
		// Close the connection instead of reading the rest of a rejected body.
		x.Header().Set("Connection", "close")
		s.fail(x, nil, err)
		return
	}
	c := &x.call
	c.body = body
	defer func() { s.bodies.release(c.body) }()
	if s.inFlight.Add(1) > s.maxInFlight.Load() {
		s.inFlight.Add(-1)
		s.fail(x, nil, errOverload)
		return
	}
	defer s.inFlight.Add(-1)
	x.event.bytesIn = len(body)
	caller, err := authenticate(callers, r, body, claimed, &x.event)
	if err != nil {
		s.fail(x, nil, err)
		return
	}
	peer.Known(r.Context())
	if caller != nil {
		if c.use = callers.use[caller.AccessKeyID]; c.use != nil {
			if err := c.use.admit(int64(cap(body)), x.event.start); err != nil {
				s.fail(x, nil, err)
				return
			}
			defer func() { c.use.leave(int64(cap(c.body))) }()
		}
	}
	var in *wire.Input
	if x.event.format == wire.JSON {
		in, err = wire.NewJSON(r.Header, body)
	} else {
		in, err = wire.NewQuery(r.URL.RawQuery, body)
	}
	if err != nil {
		s.fail(x, nil, err)
		return
	}
	c.request, c.event, c.caller, c.input = r, &x.event, caller, in
	rt, err := s.route(r, x, in)
	if (err != nil || rt.alsoSNS) && s.isSNS(c) {
		s.serveSNS(x, claimed.Service())
		return
	}
	if err == nil && in.Action != getCallerIdentity {
		err = checkService(claimed.Service(), "sqs")
	}
	if err != nil {
		s.fail(x, in, err)
		return
	}
	x.event.action = in.Action
	out := s.encoder()
	defer s.release(out)
	out.Reset(x.event.format, in.Action, x.event.requestID)
	if err := s.mayCall(c); err != nil {
		s.fail(x, in, err)
		return
	}
	err = rt.run(c.traced(r.Context()), c, in, out)
	if c.encoded != nil {
		c.encoded()
	}
	if err != nil {
		s.fail(x, in, s.recheckQueue(c, err))
		return
	}
	done, ok := s.responses.hold(r, out.Cap())
	if !ok {
		if c.undelivered != nil {
			c.undelivered(nil)
		}
		s.fail(x, in, errOverload)
		return
	}
	defer done()
	if c.undelivered != nil {
		s.deliver(x, out.Bytes(), c.undelivered)
		return
	}
	s.write(x, http.StatusOK, out.Bytes())
}

// route finds the action in the table.
func (s *Server) route(r *http.Request, x *exchange, in *wire.Input) (route, error) {
	rt, known := s.routes[in.Action]
	if x.event.format == wire.JSON {
		if !known {
			return route{}, invalidAction(in.Action)
		}
		return rt, nil
	}
	if in.Action == getCallerIdentity {
		return route{run: s.callerIdentity}, nil
	}
	if in.Action == "" {
		return route{}, api.Errorf(api.UnknownOperation, "The request does not specify an action.")
	}
	if _, address := s.nameOfPath(r.URL.Path); !known || rt.notAtQueue && address {
		return route{}, invalidAction(in.Action)
	}
	return rt, nil
}

func invalidAction(name string) error {
	return api.Errorf(api.InvalidAction, "The action %.256s is not valid for this endpoint.", name)
}

// fail writes an error response. in is nil if the request could not be decoded.
func (s *Server) fail(x *exchange, in *wire.Input, err error) {
	if x.event.sns {
		s.failSNS(x, err)
		return
	}
	action := "Unknown" // the undecoded request may still name one
	if in != nil {
		action = in.Action
	}
	e := toAPIError(err)
	if e.Kind == api.UnknownOperation {
		x.event.format = wire.XML // regardless of the Accept header
	}
	f := fault(e, x.event.format)
	f.Message += canonicalStrings(err, x.event.format)
	x.event.code = f.Code
	x.event.cause = err
	if x.event.format == wire.JSON {
		x.Header()["X-Amzn-Query-Error"] = []string{f.QueryError()}
	}
	out := s.encoder()
	defer s.release(out)
	out.Reset(x.event.format, action, x.event.requestID)
	out.Fault(&f)
	s.write(x, f.Status, out.Bytes())
}

func (s *Server) write(x *exchange, status int, body []byte) {
	x.set("Content-Type", headerContentType, x.event.format.ContentType())
	x.set("Content-Length", headerContentLength, strconv.Itoa(len(body)))
	x.set("Date", headerDate, s.dates.of(time.Now()))
	x.event.bytesOut = len(body)
	x.WriteHeader(status)
	x.event.written, x.event.unsent = writePaced(x, body)
}
