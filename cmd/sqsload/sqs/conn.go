package sqs

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"time"
)

const (
	contentType  = "application/x-amz-json-1.0"
	maxResponse  = 16 << 20 // bytes; ten messages of 1 MiB fit
	readBuffer   = 32 << 10
	maxExtraTime = 20 * time.Second // of a long poll, on top of the timeout
)

var errInterrupted = errors.New("connection interrupted")

// Conn is one keep-alive connection per endpoint. Each call picks a random endpoint. A connection is
// dialed on first use and again after a failure.
type Conn struct {
	// WantAttributes makes receives request the message attributes.
	WantAttributes bool

	links   []link
	*link   // of the current or last call
	timeout time.Duration
	sign    Signer
	digests digests

	payload  []byte // body of the request
	request  []byte // head and body
	response []byte // body of the response, valid until the next call

	mu          sync.Mutex // guards interrupted and the links' conns, because another goroutine calls Interrupt
	interrupted bool
}

// link is the connection to one endpoint.
type link struct {
	endpoint Endpoint
	in       *bufio.Reader
	broken   bool // the connection cannot be reused
	conn     net.Conn
}

// Signer appends authentication headers to the head of a request, as whole lines that end with CR LF.
type Signer func(head []byte, host, target string, payload []byte) ([]byte, error)

// NewConn creates a connection without dialing. timeout bounds dialing and each call, and a long
// poll's wait is added to it. sign may be nil. others are more endpoints of the same queues.
func NewConn(endpoint Endpoint, timeout time.Duration, sign Signer, others ...Endpoint) *Conn {
	c := &Conn{timeout: timeout, sign: sign, links: make([]link, 1+len(others))}
	c.links[0].endpoint = endpoint
	c.link = &c.links[0]
	for i, other := range others {
		c.links[1+i].endpoint = other
	}
	return c
}

// Interrupt fails the call in progress and all later ones. It may be called at any time, from any
// goroutine.
func (c *Conn) Interrupt() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.interrupted = true
	for i := range c.links {
		if conn := c.links[i].conn; conn != nil {
			_ = conn.SetDeadline(time.Unix(1, 0)) // An error means that the connection is already closed.
		}
	}
}

// Interrupted reports whether Interrupt was called.
func (c *Conn) Interrupted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.interrupted
}

// Close closes all connections.
func (c *Conn) Close() error {
	var errs []error
	for i := range c.links {
		errs = append(errs, c.disconnect(&c.links[i]))
	}
	return errors.Join(errs...)
}

func (c *Conn) disconnect(l *link) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l.conn == nil {
		return nil
	}
	err := l.conn.Close()
	l.conn = nil
	return err
}

// arm returns the connection with the deadline of the next call set, and dials
// when there is none.
func (c *Conn) arm(extra time.Duration) (net.Conn, error) {
	if len(c.links) > 1 {
		c.link = &c.links[rand.IntN(len(c.links))]
	}
	if c.broken {
		c.broken = false
		_ = c.disconnect(c.link) // it has failed already
	}
	c.mu.Lock()
	conn, stopped := c.conn, c.interrupted
	c.mu.Unlock()
	if stopped {
		return nil, errInterrupted
	}
	if conn == nil {
		ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
		defer cancel()
		dialled, err := c.endpoint.Dial(ctx)
		if err != nil {
			return nil, fmt.Errorf("connecting to %s: %w", c.endpoint, err)
		}
		conn = dialled
		if c.in == nil {
			c.in = bufio.NewReaderSize(conn, readBuffer)
		} else {
			c.in.Reset(conn)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conn = conn
	if c.interrupted {
		return nil, errInterrupted
	}
	return conn, conn.SetDeadline(time.Now().Add(c.timeout + min(extra, maxExtraTime)))
}

// call is exchange in the JSON protocol.
func (c *Conn) call(action string, extra time.Duration) ([]byte, error) {
	return c.exchange(action, extra, c.head)
}

// exchange sends c.payload and returns the response body. head writes the request's head into
// c.request. extra is added to the timeout.
func (c *Conn) exchange(action string, extra time.Duration, head func(action string) error) ([]byte, error) {
	conn, err := c.arm(extra)
	if err != nil {
		return nil, err
	}
	if err := head(action); err != nil {
		return nil, err
	}
	c.request = append(c.request, c.payload...)
	if _, err := conn.Write(c.request); err != nil {
		c.broken = true
		return nil, fmt.Errorf("sending %s: %w", action, err)
	}
	status, queryError, err := c.read()
	if err != nil {
		c.broken = true
		return nil, fmt.Errorf("reading the response to %s: %w", action, err)
	}
	if status != 200 {
		return nil, failure(status, queryError, c.response)
	}
	return c.response, nil
}

// commonHead starts a request with the lines that both protocols have.
func (c *Conn) commonHead(contentType string) []byte {
	h := append(c.request[:0], "POST / HTTP/1.1\r\nHost: "...)
	h = append(h, c.endpoint.host...)
	h = append(append(h, "\r\nContent-Type: "...), contentType...)
	h = append(h, "\r\nContent-Length: "...)
	h = strconv.AppendInt(h, int64(len(c.payload)), 10)
	return append(h, "\r\n"...)
}

func (c *Conn) head(action string) error {
	h := append(c.commonHead(contentType), "X-Amz-Target: AmazonSQS."...)
	h = append(append(h, action...), "\r\n"...)
	if c.sign != nil {
		signed, err := c.sign(h, c.endpoint.host, "AmazonSQS."+action, c.payload)
		if err != nil {
			return fmt.Errorf("signing %s: %w", action, err)
		}
		h = signed
	}
	c.request = append(h, "\r\n"...)
	return nil
}

// read reads one response into c.response.
func (c *Conn) read() (status int, queryError string, err error) {
	line, err := c.line()
	if err != nil {
		return 0, "", err
	}
	// HTTP/1.1 200 OK
	if len(line) < 12 || !bytes.HasPrefix(line, []byte("HTTP/1.")) || line[8] != ' ' {
		return 0, "", fmt.Errorf("%w: status line %q", errResponse, line)
	}
	if status, err = strconv.Atoi(string(line[9:12])); err != nil {
		return 0, "", fmt.Errorf("%w: status line %q", errResponse, line)
	}
	length := -1
	chunked := false
	for {
		line, err := c.line()
		if err != nil {
			return 0, "", err
		}
		if len(line) == 0 {
			break
		}
		name, value, _ := bytes.Cut(line, []byte(":"))
		value = bytes.TrimSpace(value)
		switch {
		case is(name, "content-length"):
			if length, err = strconv.Atoi(string(value)); err != nil || length < 0 {
				return 0, "", fmt.Errorf("%w: content length %q", errResponse, value)
			}
		case is(name, "transfer-encoding"):
			chunked = is(value, "chunked")
		case is(name, "connection"):
			c.broken = c.broken || is(value, "close")
		case is(name, "x-amzn-query-error"):
			queryError = string(value)
		}
	}
	c.response = c.response[:0]
	switch {
	case chunked:
		err = c.readChunks()
	case length >= 0:
		err = c.readBytes(length)
	default:
		err = fmt.Errorf("%w: neither Content-Length nor chunked encoding", errResponse)
	}
	return status, queryError, err
}

func (c *Conn) readChunks() error {
	for {
		line, err := c.line()
		if err != nil {
			return err
		}
		size, _, _ := bytes.Cut(line, []byte(";"))
		n, err := strconv.ParseUint(string(size), 16, 31)
		if err != nil {
			return fmt.Errorf("%w: chunk size %q", errResponse, size)
		}
		if n == 0 {
			break
		}
		if err := c.readBytes(int(n)); err != nil {
			return err
		}
		if line, err := c.line(); err != nil || len(line) != 0 {
			return fmt.Errorf("%w: no line end after a chunk", errResponse)
		}
	}
	for { // trailers
		if line, err := c.line(); err != nil || len(line) == 0 {
			return err
		}
	}
}

func (c *Conn) readBytes(n int) error {
	have := len(c.response)
	if n > maxResponse-have {
		return fmt.Errorf("%w: more than %d bytes", errResponse, maxResponse)
	}
	if cap(c.response) < have+n {
		c.response = append(make([]byte, 0, 2*(have+n)), c.response...)
	}
	c.response = c.response[:have+n]
	_, err := io.ReadFull(c.in, c.response[have:])
	return err
}

// line returns a line without its end, valid until the next read.
func (c *Conn) line() ([]byte, error) {
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	return bytes.TrimRight(line, "\r\n"), nil
}

func is(got []byte, want string) bool {
	return len(got) == len(want) && bytes.EqualFold(got, []byte(want))
}
