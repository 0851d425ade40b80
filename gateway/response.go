package gateway

import (
	"net/http"
	"time"

	"sqsgate/gateway/api"
)

const (
	// Responses of up to smallResponse bytes are not counted against the memory budget. Most of them are written
	// immediately, and the connection limit bounds their number.
	smallResponse = 64 << 10
	// Responses above smallResponse are written in chunks of that size. After responseGrace, the client must read
	// them at an average of at least responseRate bytes per second. Otherwise its connection is closed and the
	// messages become visible again.
	responseRate  = 64 << 10
	responseGrace = 10 * time.Second
)

// responses bounds the memory of the responses being written. Each holds up to 10 MiB of
// messages, so slow readers could otherwise exhaust the memory.
type responses struct{ *budget }

// full reports whether there is no room for another large response. Receives are then rejected.
func (a responses) full() bool { return a.used.Load() > a.limit.Load()*3/4 }

// hold reserves memory for a response until done is called. ok is false if the budget is exhausted.
func (a responses) hold(r *http.Request, size int) (done func(), ok bool) {
	n := int64(size)
	if n <= smallResponse {
		return func() {}, true
	}
	if a.takeFreely(n) {
		return func() { a.used.Add(-n) }, true
	}
	address := addressOf(r)
	if !a.take(address, n) {
		return nil, false
	}
	return func() { a.give(address, n) }, true
}

// writePaced writes a response and returns how many bytes the connection accepted. It fails if the
// client reads a large response too slowly.
func writePaced(w http.ResponseWriter, body []byte) (int, error) {
	if len(body) <= smallResponse {
		return w.Write(body)
	}
	control := http.NewResponseController(w)
	begin := time.Now()
	for written := 0; written < len(body); {
		piece := body[written:min(len(body), written+smallResponse)]
		// The error is ignored: only a ResponseWriter without a network connection lacks deadlines.
		_ = control.SetWriteDeadline(begin.Add(responseGrace + time.Duration(written)*time.Second/responseRate))
		n, err := w.Write(piece)
		written += n
		if err != nil {
			return written, err
		}
	}
	return len(body), nil
}

// buffered is how many bytes of a response net/http may buffer until it is flushed.
const buffered = 8 << 10

// respond writes a successful response that takes size bytes of memory, or returns errOverload. It flushes the response
// of a receive. If the write or the flush fails, it makes the messages visible again.
func (s *Server) respond(x *exchange, body []byte, size int) error {
	undelivered := x.call.Undelivered
	done, ok := s.responses.hold(x.call.HTTP, size)
	if !ok {
		if undelivered != nil {
			undelivered(nil)
		}
		return errOverload
	}
	defer done()
	if x.call.ListScope != "" {
		x.Header().Set(api.ListHeader, x.call.ListScope)
	}
	s.write(x, http.StatusOK, body)
	if undelivered == nil {
		return nil
	}
	if x.call.Event.Unsent != nil {
		undelivered(body[:x.call.Event.Written])
		return nil
	}
	x.call.Event.Unsent = http.NewResponseController(x).Flush()
	if x.call.Event.Unsent != nil {
		undelivered(body[:max(0, len(body)-buffered)])
	}
	return nil
}
