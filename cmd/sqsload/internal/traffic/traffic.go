package traffic

import (
	"context"
	"crypto/rand"
	"encoding/base32"
	"fmt"
	mathrand "math/rand/v2"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/sqs"
)

// Clients opens connections to one server.
type Clients struct {
	Endpoint sqs.Endpoint
	Timeout  time.Duration // of each request
}

// Each calls use concurrently on n new connections. The first error interrupts the others.
func (c Clients) Each(ctx context.Context, n int, use func(ctx context.Context, conn *sqs.Conn, i int) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for i := range n {
		group.Go(func() error {
			conn, closeConn := Connect(ctx, c.Endpoint, c.Timeout)
			defer closeConn()
			return use(ctx, conn, i)
		})
	}
	return group.Wait()
}

// Connect returns a connection whose calls fail when ctx ends. timeout bounds each request.
func Connect(ctx context.Context, endpoint sqs.Endpoint, timeout time.Duration) (conn *sqs.Conn, closeConn func()) {
	conn = sqs.NewConn(endpoint, timeout, nil)
	stop := context.AfterFunc(ctx, conn.Interrupt)
	return conn, func() {
		stop()
		_ = conn.Close() // No request is in flight.
	}
}

// WholeBatch returns an error unless a batch call and all its entries succeeded.
func WholeBatch(rejected []sqs.Rejection, err error) error {
	if err == nil && len(rejected) > 0 {
		return fmt.Errorf("an entry was rejected with %s", rejected[0].Code)
	}
	return err
}

// Text is random letters and digits, which bodies are cut from.
type Text []byte

// NewText returns a Text that is longer than the given number of bytes.
func NewText(bytes int) Text {
	random := make([]byte, bytes)
	_, _ = rand.Read(random) // it never fails
	return base32.StdEncoding.WithPadding(base32.NoPadding).AppendEncode(nil, random)
}

// Body returns size bytes from a random position. The text must be longer than that.
func (t Text) Body(size int) []byte { return t[mathrand.IntN(len(t)-size):][:size] }
