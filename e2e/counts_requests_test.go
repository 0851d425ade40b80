//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/testing/testcheck"
)

func (r *countRun) dial(address string) net.Conn {
	r.Helper()
	c, err := net.Dial("tcp", address)
	testcheck.Must(r, err)
	r.Cleanup(func() { _ = c.Close() }) // the server may have closed it
	return c
}

// statusOf sends a raw request and returns the status of its response.
func statusOf(c net.Conn, request string) (int, error) {
	if err := c.SetDeadline(time.Now().Add(countTimeout)); err != nil {
		return 0, err
	}
	_, _ = io.WriteString(c, request) // the server may respond before it has read everything
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

func (r *countRun) wantStatus(c net.Conn, request string, want int) {
	r.Helper()
	if got, err := statusOf(c, request); got != want {
		r.Errorf("a request of %d bytes: status %d (%v), want %d", len(request), got, err, want)
	}
}

func countBodyBytes(r *countRun, values []int) {
	address, size := r.d.addresses().SQS, values[0]
	r.wantStatus(r.dial(address), post("ListQueues", size)+"{"+strings.Repeat(" ", size-2)+"}", http.StatusOK)
	r.wantStatus(r.dial(address), post("ListQueues", size+1)+"{"+strings.Repeat(" ", size-1)+"}", http.StatusRequestEntityTooLarge)
}

func countHeaderBytes(r *countRun, values []int) {
	const tolerance = 4 << 10
	request := func(size int) string {
		head := strings.TrimSuffix(post("ListQueues", 2), "\r\n") + "X-Padding: "
		return head + strings.Repeat("x", size-len(head)-4) + "\r\n\r\n{}"
	}
	r.wantStatus(r.dial(r.d.addresses().SQS), request(values[0]), http.StatusOK)
	r.wantStatus(r.dial(r.d.addresses().SQS), request(values[0]+tolerance+1), http.StatusRequestHeaderFieldsTooLarge)
}

// from returns a client that connects from the address 127.0.0.host.
func (r *countRun) from(host int) *sqs.Conn {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(host))}}
	return r.connect(r.endpoint.Through(func(ctx context.Context) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", r.d.addresses().SQS)
	}))
}

// connectionLimit returns the stated limit, and skips the test if this system cannot reach it.
func (r *countRun) connectionLimit() int {
	r.Helper()
	skipUnlessLinux(r, moreLoopback)

	limit := statedValues(r, "limits.connections:")[0]
	var files syscall.Rlimit
	testcheck.Must(r, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files))
	if files.Max < uint64(2*limit) {
		r.Skipf("the test needs %d open files", 2*limit)
	}
	return limit
}

// connectAll opens n connections, each with a valid request, so that the gateway does not evict them.
func (r *countRun) connectAll(n int, host func(i int) int) []*sqs.Conn {
	r.Helper()
	conns := make([]*sqs.Conn, n)
	for i := range conns {
		conns[i] = r.from(host(i))
		if err := conns[i].Call("ListQueues", map[string]any{}, nil); err != nil {
			r.Fatalf("connection %d of %d: %v", i+1, n, err)
		}
	}
	return conns
}

// countConnections has a long poll waiting on every connection, and then gives each of them a message.
func countConnections(r *countRun, _ []int) {
	n := r.connectionLimit() - 2 // without the small queue's and r.conn
	q := r.create("polled", attributes{"VisibilityTimeout": "3600"})
	var polls errgroup.Group
	for _, conn := range r.connectAll(n, func(i int) int { return 2 + i%4 }) {
		polls.Go(func() error {
			for range 6 {
				if got, err := conn.Receive(q, 1, 20*time.Second, nil); err != nil || len(got) > 0 {
					return err
				}
			}
			return errors.New("a long poll got no message")
		})
	}
	testcheck.Eventually(r, time.Minute, "all long polls are waiting", func() bool {
		r.smallQueueWorks()
		return r.gauge("sqsgate_gateway_in_flight_requests") >= n
	})
	r.rejected(r.from(6).Call("ListQueues", map[string]any{}, nil), "connection")
	r.smallQueueWorks()
	for range (n + 9) / 10 {
		testcheck.Must(r, sendTen(r.conn, q))
	}
	testcheck.Must(r, polls.Wait())
}

func countConnectionsPerAddress(r *countRun, _ []int) {
	if _, text := limitRow(r, "limits.connections_per_address:"); text != "Half of limits.connections" {
		r.Fatalf("the page now states %q", text)
	}
	r.connectAll(r.connectionLimit()/2, func(int) int { return 2 })
	r.rejected(r.from(2).Call("ListQueues", map[string]any{}, nil), "connection")
	testcheck.Must(r, r.from(3).Call("ListQueues", map[string]any{}, nil))
	r.smallQueueWorks()
}

func countAdminConnections(r *countRun, values []int) {
	address := r.d.addresses().Admin
	request := fmt.Sprintf("GET /healthz HTTP/1.1\r\nHost: %s\r\n\r\n", address)
	conns := make([]net.Conn, values[0])
	for i := range conns {
		conns[i] = r.dial(address)
	}
	for _, c := range conns {
		r.wantStatus(c, request, http.StatusOK)
	}
	r.smallQueueWorks()
	r.wantStatus(r.dial(address), request, http.StatusOK)
	if _, err := conns[0].Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		r.Errorf("the oldest connection is still open: %v", err)
	}
}
