//go:build e2e

package e2e

import (
	"context"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicclient"
)

// outboxRelay writes the events of its own customers with package topicclient. It marks its rows as sent one round
// late, so it writes each of them twice.
type outboxRelay struct {
	b        *billing
	driver   *ydb.Driver
	writer   *topicclient.Writer
	unmarked []topicclient.Message
}

func (b *billing) openRelay() *outboxRelay {
	driver, err := ydb.Open(b.t.Context(), b.fleet.dsn, topicclient.DriverOptions())
	if err != nil {
		b.t.Fatalf("connecting the relay: %v", err)
	}
	writer, err := topicclient.OpenWriter(b.t.Context(), topicclient.WriterOptions{Driver: driver, Topic: billingQueue})
	if err != nil {
		b.t.Fatalf("opening the relay: %v", err)
	}
	return &outboxRelay{b: b, driver: driver, writer: writer}
}

// write stores the last round's rows again, and then a number of new ones.
func (r *outboxRelay) write(count int) {
	var rows []topicclient.Message
	r.b.mu.Lock()
	for range count {
		customerNumber := billingCustomers + r.b.random.IntN(relayCustomers)
		customer, event, body := r.b.nextEvent(&r.b.good, customerNumber, "storage", 100)
		rows = append(rows, topicclient.Message{Body: []byte(body), GroupID: customer, DeduplicationID: event})
	}
	r.b.mu.Unlock()

	ctx, cancel := context.WithTimeout(r.b.t.Context(), 2*time.Minute)
	defer cancel()
	if err := r.writer.Write(ctx, append(r.unmarked, rows...)...); err != nil && r.b.t.Context().Err() == nil {
		r.b.t.Errorf("the relay has failed: %v", err)
	}
	r.unmarked = rows
}

func (r *outboxRelay) close() {
	_ = r.writer.Close(r.b.t.Context()) // Write has reported all results.
	_ = r.driver.Close(r.b.t.Context())
}
