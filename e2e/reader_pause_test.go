//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicclient"
)

// TestReaderPausesSlowPartition checks the server's part in how package topicclient isolates a slow partition. YDB 26.1 and
// later stop the partition at the session's limit. On earlier versions, the reader needs a hold.
func TestReaderPausesSlowPartition(t *testing.T) {
	const queue, backlog, step, groups = "paused.fifo", 1000, 100, 32
	eachDeployment(t, func(t *testing.T, d *Deployment) {
		db := d.YDB(t)
		d.Actions(t, jsonProtocol).Create(t, queue, attributes{"FifoQueue": "true", "YdbMinActivePartitions": "2", "YdbMaxActivePartitions": "2"})
		w, err := topicclient.OpenWriter(t.Context(), topicclient.WriterOptions{Driver: db, Topic: d.topicOf(queue)})
		testcheck.Must(t, err)
		defer func() { testcheck.Must(t, w.Close(t.Context())) }()

		var log testcheck.Log
		r, err := topicclient.OpenReader(t.Context(), topicclient.ReaderOptions{
			Driver: db, Topic: d.topicOf(queue), Consumer: "paused", AddConsumer: true, KeepUnread: time.Hour,
			BufferBytes: 64 << 10, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		testcheck.Must(t, err)
		defer func() { testcheck.Must(t, r.Close(t.Context())) }()

		// The slow partition gets one permit for each batch, until the channel is closed.
		permits := make(chan struct{}, 1)
		var slow, others atomic.Int64
		var next [2]atomic.Int64
		slow.Store(-1)
		ctx, stop := context.WithCancel(t.Context())
		consumed := make(chan error, 1)
		go func() {
			consumed <- r.Consume(ctx, topicclient.ConsumeOptions{Batch: topicclient.BatchOptions{MaxMessages: 10}, Handler: func(_ context.Context, batch []topicclient.Received) error {
				partition := batch[0].Partition
				slow.CompareAndSwap(-1, partition)
				if partition != slow.Load() {
					others.Add(1)
				} else {
					select {
					case <-permits:
					case <-ctx.Done():
					}
				}
				if want := next[partition].Swap(batch[len(batch)-1].Offset + 1); batch[0].Offset != want {
					t.Errorf("got offset %d of partition %d, want %d", batch[0].Offset, partition, want)
				}
				return nil
			}})
		}()
		defer func() {
			stop()
			testcheck.Must(t, <-consumed)
		}()

		for range backlog / step { // A cluster would return an existing backlog in one response.
			testcheck.Must(t, w.Write(t.Context(), slices.Repeat([]topicclient.Message{{GroupID: "slow", Body: make([]byte, 200)}}, step)...))
			pass(t, 200*time.Millisecond)
		}
		testcheck.Eventually(t, time.Minute, "the first batch", func() bool { return slow.Load() >= 0 })
		pass(t, 5*time.Second) // The reader holds a partition two seconds after it has exceeded its share.
		for i := range groups {
			testcheck.Must(t, w.Write(t.Context(), topicclient.Message{GroupID: fmt.Sprint("g", i)}))
		}
		testcheck.Eventually(t, 30*time.Second, "messages of the other partition", func() bool { return others.Load() > 0 })

		permits <- struct{}{}
		testcheck.Eventually(t, 30*time.Second, "a commit in the held partition", func() bool {
			described := describePartitions(t.Context(), t, db, d.topicOf(queue), "paused")
			return len(described) == 2 && described[slow.Load()].Committed > 0
		})
		close(permits)
		testcheck.Eventually(t, 2*time.Minute, "all messages", func() bool { return r.Stats().Handled >= backlog+groups })
		if log.String() != "" {
			t.Errorf("the reader has logged:\n%s", &log)
		}
	})
}
