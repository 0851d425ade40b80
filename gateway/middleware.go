package gateway

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"runtime/debug"
	"sync/atomic"

	"sqsgate/consumer"
	"sqsgate/gateway/internal/operator"
	"sqsgate/gateway/internal/pending"
	"sqsgate/gateway/peer"
	"sqsgate/gateway/sigv4"
	"sqsgate/gateway/wire"
	"sqsgate/internal/tracing"
)

// call holds the per-request state that an action needs.
type call struct {
	request *http.Request
	event   *event
	caller  *sigv4.Identity // nil without authentication
	input   *wire.Input
	use     *keyUse // usage of the caller's access key; nil if it has no limits
	body    []byte  // counted against the memory budget; nil once freed
	// undelivered, if set, is called if the response could not be written in full, and makes its messages visible
	// again. Its argument is the part that was written.
	undelivered func(written []byte)
	// received holds the messages of a receive. They count against the consumer's memory budget until
	// the response is encoded.
	received []consumer.Received
	traffic  requestTraffic
	// listScope is the value of the response header definition.ListHeader, or "" for none.
	listScope string
	// position is the catalog's position when the action began.
	position int64
	// unseen names the queue for which the action itself catches up with the catalog; see Server.mayUseSoFar.
	unseen   string
	need     pending.Need // what the action needs of a declared queue or SNS topic
	inFlight bool         // counted in Server.inFlight
	public   bool         // the request arrived on the SQS port

	newTopic bool // the queue that the call creates had no topic

	// Only the console sets these two fields. needsTopic keeps CreateQueue from creating a topic, and sendOutcome
	// receives the outcome of a send, for the console to show.
	needsTopic  bool
	sendOutcome *operator.SendOutcome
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
			// A chunked request may also have had a Content-Length, which net/http hides. Two parties could then
			// disagree on where the request ends, so the connection is not reused (RFC 9112, 6.3). Trusted proxies
			// send only one of Content-Length and Transfer-Encoding.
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
	binary.LittleEndian.PutUint64(b[:8], rand.Uint64())
	binary.LittleEndian.PutUint64(b[8:], rand.Uint64())
	b[6] = b[6]&0x0f | 0x40 // version 4
	b[8] = b[8]&0x3f | 0x80 // the variant of RFC 9562
	var t [36]byte
	hex.Encode(t[:8], b[:4])
	hex.Encode(t[9:13], b[4:6])
	hex.Encode(t[14:18], b[6:8])
	hex.Encode(t[19:23], b[8:10])
	hex.Encode(t[24:], b[10:])
	t[8] = '-'
	t[13] = '-'
	t[18] = '-'
	t[23] = '-'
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
