package gateway

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/request"
)

const (
	// maxBody bounds a request body, in bytes. A request holds up to 1 MiB of messages, JSON
	// escaping can turn each byte into six (\u0026), and the other fields need room too.
	maxBody = 6<<20 + 512<<10
	// maxDrained is how much of an oversized body is read before the response is sent, so that
	// clients that write the whole request first can read the error.
	maxDrained = 16 << 20

	// firstPiece is the initial buffer size of a body when memory is short. The buffer doubles
	// as data arrives.
	firstPiece = 8 << 10
	// A body larger than smallBody is read in chunks of at most that size. Each chunk must arrive
	// within bodyGrace plus its transfer time at bodyRate bytes per second. Smaller bodies are
	// subject only to the read timeout of the whole request.
	smallBody = 64 << 10
	bodyGrace = 10 * time.Second
	bodyRate  = 16 << 10
)

var errOverload = api.Errorf(api.ServiceUnavailable, "The server is handling too many requests. Try again later.")

// bodies reads request bodies and bounds their total memory. While at least three quarters of the budget are free, a
// body is allocated at its Content-Length. Otherwise it is allocated as data arrives, so that a large Content-Length
// alone reserves nothing.
type bodies struct{ *budget }

// read returns the whole body in a new buffer, which the decoded request refers to. The caller
// must pass the body to free.
func (b bodies) read(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	if r.ContentLength > maxBody {
		drain(w, r)
		return nil, tooLarge()
	}
	if r.ContentLength == 0 {
		return nil, nil
	}
	if r.ContentLength > 0 && b.takeFreely(r.ContentLength) {
		body := make([]byte, r.ContentLength)
		if err := readFull(w, r, body); err != nil {
			b.free(body)
			return nil, err
		}
		return body, nil
	}
	return b.readPieces(w, r)
}

// free returns the memory of a body to the budget.
func (b bodies) free(body []byte) { b.used.Add(-int64(cap(body))) }

// smallPoll is the size up to which a long poll's request body stays in memory without counting
// against the memory budget.
const smallPoll = 2 << 10

// freeBody returns the request body of a long poll to the memory budget before the poll waits. A small body stays in
// memory uncounted, and MaxInFlight bounds the number of such bodies. For a large body, the decoded fields are copied
// so that the body can be garbage collected.
func (s *Server) freeBody(c *request.Call, r *api.ReceiveMessageRequest) {
	if cap(c.Body) > smallPoll {
		r.QueueURL = strings.Clone(r.QueueURL)
		r.AttemptID.Value = strings.Clone(r.AttemptID.Value)
		for _, names := range [][]string{r.AttributeNames, r.SystemAttributeNames, r.MessageAttributeNames} {
			for i, name := range names {
				names[i] = strings.Clone(name)
			}
		}
		c.Action = strings.Clone(c.Action)
		c.Event.Queue = strings.Clone(c.Event.Queue)
		c.Input.Forget()
	}
	s.bodies.free(c.Body)
	c.Use.Leave(int64(cap(c.Body)))
	c.Body = nil
}

// readPieces reads a body into a growing buffer. It is used when memory is short or the length is unknown.
func (b bodies) readPieces(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	address := addressOf(r)
	size := int64(firstPiece)
	if r.ContentLength > 0 {
		size = min(size, r.ContentLength)
	}
	if !b.take(address, size) {
		return nil, errOverload
	}
	body := make([]byte, 0, size)

	for {
		n, err := b.more(w, r, body)
		body = body[:n]
		switch {
		case errors.Is(err, io.EOF):
			b.debit(address, int64(cap(body)))
			return body, nil
		case err != nil:
			b.give(address, int64(cap(body)))
			return nil, err
		}

		// The buffer is full. One byte beyond maxBody is enough to detect a body that is too large.
		grown := int64(2 * cap(body))
		if r.ContentLength > 0 {
			grown = min(grown, r.ContentLength)
		}
		grown = min(grown, maxBody+1)
		switch {
		case len(body) > maxBody:
			b.give(address, int64(cap(body)))
			drain(w, r)
			return nil, tooLarge()
		case !b.take(address, grown): // both buffers exist during the copy
			b.give(address, int64(cap(body)))
			return nil, errOverload
		}

		old := int64(cap(body))
		body = append(make([]byte, 0, grown), body...)
		b.give(address, old)
	}
}

// more reads until the body's capacity is full. It returns io.EOF at the end of the body.
func (b bodies) more(w http.ResponseWriter, r *http.Request, body []byte) (n int, err error) {
	room := body[len(body):cap(body)]
	if r.ContentLength > 0 {
		err = readFull(w, r, room)
		if err == nil && int64(cap(body)) == r.ContentLength {
			err = io.EOF
		}
		return cap(body), err
	}
	end := pace(w, min(len(room), smallBody))
	defer end(w)
	for n = len(body); len(room) > 0; {
		read, err := r.Body.Read(room)
		n += read
		room = room[read:]
		if errors.Is(err, io.EOF) {
			return n, io.EOF
		}
		if err != nil {
			return n, incomplete(err)
		}
	}
	return n, nil
}

// readFull fills piece from a body of known length.
func readFull(w http.ResponseWriter, r *http.Request, piece []byte) error {
	for len(piece) > 0 {
		n := min(len(piece), smallBody)
		end := func(http.ResponseWriter) {}
		if r.ContentLength > smallBody {
			end = pace(w, n)
		}
		_, err := io.ReadFull(r.Body, piece[:n])
		end(w)
		if err != nil {
			return incomplete(err)
		}
		piece = piece[n:]
	}
	return nil
}

// pace sets a read deadline for the next n bytes. The returned function clears it.
func pace(w http.ResponseWriter, n int) (end func(http.ResponseWriter)) {
	// The error is ignored: only a ResponseWriter without a network connection lacks deadlines.
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyGrace + time.Duration(n/bodyRate)*time.Second))
	return func(w http.ResponseWriter) { _ = http.NewResponseController(w).SetReadDeadline(time.Time{}) }
}

// drain discards the start of an oversized body, unless the client is waiting for 100 Continue.
func drain(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Expect") != "" {
		return
	}
	c := http.NewResponseController(w)
	_ = c.SetReadDeadline(time.Now().Add(bodyGrace))
	_, _ = io.CopyN(io.Discard, r.Body, maxDrained) // closing the connection discards the rest
	_ = c.SetReadDeadline(time.Time{})
}

func tooLarge() error {
	return api.Errorf(api.RequestTooLarge, "The request is larger than %d bytes.", maxBody)
}

func incomplete(err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	return api.Errorf(api.Serialization, "The request body is incomplete.")
}
