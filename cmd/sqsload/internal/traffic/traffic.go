package traffic

import (
	"context"
	"crypto/rand"
	"encoding/base32"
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
			conn := sqs.NewConn(c.Endpoint, c.Timeout, nil)
			defer func() { _ = conn.Close() }() // no request is in flight
			defer context.AfterFunc(ctx, conn.Interrupt)()
			return use(ctx, conn, i)
		})
	}
	return group.Wait()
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
