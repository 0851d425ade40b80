package peers

import (
	"net"
	"sync/atomic"
	"time"
)

// gRPC takes ten seconds or more to detect a dead connection, which is too long for a request.
// While a request is in flight, the client therefore sends a ping every pingInterval, and the server
// echoes it. Either side gives up after several consecutive intervals without traffic. It counts
// intervals, not elapsed time, so that a process that was stalled does not blame its peer.
const (
	pingInterval = 300 * time.Millisecond
	// These are the limits of silent intervals. The client's is lower, because it can retry its
	// requests on another gateway.
	clientSilenceLimit, serverSilenceLimit = 4, 7
	// The client allows one more interval for every bytesPerExtraInterval of in-flight requests, because
	// the server is silent while it receives a large request.
	bytesPerExtraInterval = 256 << 10
)

// largeWrite is the size from which a write counts as traffic; it exceeds the size of a ping. Once
// the network buffers are full, such a write succeeds only if the peer is reading.
const largeWrite = 4 << 10

// countingConn counts the bytes of all reads and of large writes on a connection.
type countingConn struct {
	net.Conn
	traffic atomic.Int64
}

// Read implements io.Reader.
func (c *countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.traffic.Add(int64(n))
	return n, err
}

// Write implements io.Writer.
func (c *countingConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if n >= largeWrite {
		c.traffic.Add(int64(n))
	}
	return n, err
}

// silence counts consecutive ping intervals without traffic.
type silence struct {
	conn      *countingConn
	last      int64
	intervals int
}

// tick ends an interval. It returns the number of consecutive intervals that had no traffic while
// requests were in flight.
func (s *silence) tick(waits bool) int {
	traffic := s.conn.traffic.Load()
	s.intervals++
	if traffic != s.last || !waits {
		s.last = traffic
		s.intervals = 0
	}
	return s.intervals
}
