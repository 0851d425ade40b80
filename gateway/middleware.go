package gateway

import (
	"errors"
	"log/slog"
	"net/http"
	"runtime/debug"
	"sync/atomic"
	"uuid"

	"sqsgate/gateway/request"
	"sqsgate/gateway/wire"
	"sqsgate/internal/connlimit"
	"sqsgate/internal/tracing"
)

// exchange wraps the ResponseWriter and carries the per-request state through the middleware,
// which avoids copying the request to attach a context value.
type exchange struct {
	http.ResponseWriter
	call  request.Call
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
	x.call.Event.Status = status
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
		x.call.Start = s.opts.Now()
		if s.opts.Tracer != nil {
			x.call.Event.Trace = tracing.Begin(r.Header)
			x.call.Event.Trace.ErrorCode = waitErrorType
		}
		x.call.Event.RequestID = newRequestID()
		x.call.Event.Format = wire.FormatOf(r.Header)
		x.set("X-Amzn-Requestid", headerRequestID, x.call.Event.RequestID)
		if len(r.TransferEncoding) > 0 && !connlimit.Of(r.Context()).Proxy() {
			// A chunked request may also have had a Content-Length, which net/http hides. Two parties could then
			// disagree on where the request ends, so the connection is not reused (RFC 9112, 6.3). Trusted proxies
			// send only one of Content-Length and Transfer-Encoding.
			x.Header()["Connection"] = []string{"close"}
		}
		s.metrics.inFlight.Inc()
		defer func() {
			s.metrics.inFlight.Dec()
			s.finish(r, &x.call)
		}()
		next.ServeHTTP(x, r)
	})
}

func newRequestID() string { return uuid.NewV4().String() }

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
				slog.String("request_id", x.call.Event.RequestID), slog.String("action", x.call.Action),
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
