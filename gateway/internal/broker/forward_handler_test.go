package broker

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/homes"
	"sqsgate/gateway/internal/operator"
	"sqsgate/internal/format"
	"sqsgate/internal/testserver"
	"sqsgate/topicd"
)

// laggingBroker returns a broker whose catalog records the latest level once raise is closed. Another
// gateway owns its queues, so an operation that it admits ends with "elsewhere".
func laggingBroker(t *testing.T, raise <-chan struct{}) *Broker {
	t.Helper()
	conn := testserver.Start(t, topicd.Options{}).Conn
	backend := new(Backend)
	var err error
	backend.Catalog, err = catalog.New(catalog.Options{
		Topics: conn.Topics(), Scheme: conn.Scheme(), RecordSettings: true, Level: backend.level,
		AwaitLevel: func(ctx context.Context, _ format.Level) (format.Level, bool) {
			select {
			case <-raise:
			case <-ctx.Done():
			}
			return format.Latest, ctx.Err() == nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	backend.Homes = homes.New(remoteCluster{}, idleConns{}, nil, slog.New(slog.DiscardHandler), nil)
	stopped := make(chan error, 1)
	go func() { stopped <- backend.Catalog.Run(t.Context()) }()
	t.Cleanup(func() {
		backend.Homes.Close()
		if err := <-stopped; err != nil {
			t.Error(err)
		}
	})
	return &Broker{Backend: backend, queues: queueCache{parsed: map[string]*Queue{}}}
}

func TestForwardedOperationWaitsForItsLevel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		raise := make(chan struct{})
		b := laggingBroker(t, raise)
		q, _, err := b.Catalog.Create(t.Context(), catalog.CreateRequest{Name: "q"})
		if err != nil {
			t.Fatal(err)
		}
		const deadline = catalogWait / 2
		serve := func(op *operation) (admitted bool, took time.Duration, err error) {
			ctx, cancel := context.WithTimeout(t.Context(), deadline)
			defer cancel()
			began := time.Now()
			o, elsewhere := b.performFor(ctx, &forward.Operation{Queue: q.Name, Incarnation: q.Incarnation}, op)
			return elsewhere, time.Since(began), o.err
		}
		edit := &operation{kind: opEdit, edit: &forward.Edit{Action: operator.Actions()[0].Name}}

		if admitted, took, err := serve(&operation{kind: opDelete}); !admitted || took != 0 {
			t.Errorf("a delete: admitted %v after %v, error %v", admitted, took, err)
		}
		if admitted, took, err := serve(edit); admitted || took != deadline || !errors.Is(err, consumer.ErrMoved) {
			t.Errorf("an edit below its level: admitted %v after %v, error %v", admitted, took, err)
		}
		const lag = deadline / 5
		time.AfterFunc(lag, func() { close(raise) })
		if admitted, took, err := serve(edit); !admitted || took < lag || took >= deadline {
			t.Errorf("an edit while the level rises: admitted %v after %v, error %v", admitted, took, err)
		}
	})
}
