package topicclient_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	topicapi "sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicclient/metrics"
	"sqsgate/topicd"
)

// wantBatches reads for a minute, and compares the batches, with their bodies joined.
func (e events) wantBatches(r *topicclient.Reader, opts topicclient.BatchOptions, want ...string) {
	e.t.Helper()
	var got []string
	for batch, err := range r.Batches(e.within(time.Minute), opts) {
		switch {
		case errors.Is(err, topicclient.ErrUndecodable):
			got = append(got, fmt.Sprintf("%d undecodable at %d", len(batch), batch[0].Offset))
		case err == nil:
			got = append(got, strings.Join(bodiesOf(batch), " "))
		case !errors.Is(err, context.DeadlineExceeded):
			e.t.Fatal(err)
		}
	}
	if !slices.Equal(got, want) {
		e.t.Errorf("got the batches %q, want %q", got, want)
	}
}

func TestBatchesKeepTheirLimits(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(_ *testing.T, e events) {
		r := e.open(topicclient.ReaderOptions{})
		e.write(0, "a", "b", "c", "d", "e")
		e.wantBatches(r, topicclient.BatchOptions{MaxMessages: 2, MaxWait: time.Second}, "a b", "c d", "e")

		e.write(0, "aa", "bb", "c", "too large", "d")
		testcheck.Elapse(time.Millisecond) // The first message alone would make a batch due.
		e.wantBatches(r, topicclient.BatchOptions{MaxBytes: 4, MaxWait: time.Second}, "aa bb", "c", "too large", "d")

		e.write(0, "a", "b")
		e.writeCorrupt(0)
		e.write(0, "c")
		e.wantBatches(r, topicclient.BatchOptions{MaxWait: time.Second}, "a b", "1 undecodable at 12", "c")
		if s := r.Stats(); s.Handled != 13 || s.Skipped != 1 || s.HandledBytes != 23 || s.BufferedBytes != 0 || s.Partitions != 1 {
			t.Errorf("got the statistics %+v", s)
		}
		e.close(r)
		e.wantUnread(topicclient.ReaderOptions{})
	})
}

func TestBatchWaitsUntilItIsFullOrDue(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		opts   topicclient.BatchOptions
		buffer int64
		count  int
		after  time.Duration
	}{
		"no wait":     {topicclient.BatchOptions{}, 0, 1, 0},
		"due":         {topicclient.BatchOptions{MaxWait: 2500 * time.Millisecond}, 0, 3, 2500 * time.Millisecond},
		"count":       {topicclient.BatchOptions{MaxWait: time.Hour, MaxMessages: 4}, 0, 4, 3 * time.Second},
		"bytes":       {topicclient.BatchOptions{MaxWait: time.Hour, MaxBytes: 200}, 0, 2, time.Second},
		"full buffer": {topicclient.BatchOptions{MaxWait: time.Hour}, 2000, 3, 2 * time.Second},
	} {
		runEvents(t, topicd.Options{}, 2, func(t *testing.T, e events) {
			r := e.open(topicclient.ReaderOptions{BufferBytes: c.buffer})
			testcheck.Elapse(time.Second)
			began := time.Now()
			for i := range int64(5) {
				time.AfterFunc(time.Duration(i)*time.Second, func() { e.write(i%2, strings.Repeat("x", 100)) })
			}
			for batch, err := range r.Batches(e.within(time.Minute), c.opts) {
				testcheck.Must(t, err)
				if took := time.Since(began).Truncate(100 * time.Millisecond); len(batch) != c.count || took != c.after {
					t.Errorf("%s: got %d messages after %v, want %d after %v", name, len(batch), took, c.count, c.after)
				}
				break
			}
			testcheck.Elapse(time.Minute)
		})
	}
}

func TestBatchIsCommittedOnlyWhenTheLoopContinues(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		began := time.Now()
		e.write(0, "a", "b", "c", "d", "e")
		r := e.open(topicclient.ReaderOptions{})
		for range 2 {
			for batch, err := range r.Batches(e.within(time.Minute), topicclient.BatchOptions{MaxMessages: 2}) {
				testcheck.Must(t, err)
				testcheck.Elapse(time.Second)
				if m := batch[0]; m.Offset == 2 && string(m.Body) == "c" && m.WrittenAt.Sub(began).Abs() < time.Second {
					clear(batch)
					break
				}
			}
		}
		if s := r.Stats(); s.Handled != 2 || s.Lag < 2*time.Second || s.BufferedBytes < 300 || s.BufferedBytes > 400 {
			t.Errorf("got the statistics %+v", s)
		}
		registry := prometheus.NewPedanticRegistry()
		testcheck.Must(t, registry.Register(metrics.NewReaderCollector(r)))
		for name, want := range map[string]float64{"messages_total": 2, "handled_bytes_total": 2, "partitions": 1, "buffered_bytes": float64(r.Stats().BufferedBytes), "lag_seconds": r.Stats().Lag.Seconds()} {
			if got := testcheck.MetricSum(t, registry, "sqsgate_topicclient_reader_"+name); got != want {
				t.Errorf("the metric %s is %v, want %v", name, got, want)
			}
		}
		e.close(r)
		e.wantUnread(topicclient.ReaderOptions{}, "c", "d", "e")
	})
}

func TestLargeBatchesCommitExactlyWhatIsFinished(t *testing.T) {
	t.Parallel()
	testcheck.AroundBatchSize(t, 1000, func(t *testing.T, size int) {
		runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
			e.fill(1, 2*size+3, 1)
			r := e.open(topicclient.ReaderOptions{})
			for batch, err := range r.Batches(e.within(time.Minute), topicclient.BatchOptions{MaxMessages: max(4, size), MaxWait: time.Second}) {
				testcheck.Must(t, err)
				testcheck.Elapse(time.Second)
				committed, err := topicapi.Committed(t.Context(), e.Conn.Topics(), eventsTopic, "analytics", 0)
				testcheck.Must(t, err)
				if committed != batch[0].Offset {
					t.Errorf("the committed offset is %d during the batch from %d", committed, batch[0].Offset)
				}
				if batch[len(batch)-1].Offset == int64(2*size+2) {
					break
				}
			}
		})
	})
}

func TestExistingConsumerIgnoresALaterStartInTheSameSecond(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(_ *testing.T, e events) {
		e.close(e.open(topicclient.ReaderOptions{StartAt: time.Now()}))
		e.write(0, "a")
		testcheck.Elapse(100 * time.Millisecond)
		e.wantUnread(topicclient.ReaderOptions{StartAt: time.Now()}, "a")
	})
}

func TestReaderUsesTheDecodersOfItsOptions(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		testserver.Write(t, e.Conn, eventsTopic, 0, "", codec.Record{Codec: 10001, Data: []byte("custom")})
		decoder := func(r io.Reader) (io.Reader, error) { return io.LimitReader(r, 3), nil }
		e.wantUnread(topicclient.ReaderOptions{Decoders: map[int32]codec.NewReader{10001: decoder}}, "cus")
		e.wantRefused(topicclient.ReaderOptions{Decoders: map[int32]codec.NewReader{codec.Zstd: decoder}}, "not a custom one")
	})
}

func TestCommitsKeepUpWithADistantServer(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{Latency: 100 * time.Millisecond}, 1, func(t *testing.T, e events) {
		e.fill(1, 200, 1)
		r := e.open(topicclient.ReaderOptions{})
		for m, err := range r.Messages(e.within(time.Minute)) {
			testcheck.Must(t, err)
			testcheck.Sleep(time.Millisecond)
			if m.Offset == 199 {
				break
			}
		}
		e.close(r)
		e.wantUnread(topicclient.ReaderOptions{}, " ")
	})
}

func TestReadingEndsWithItsCause(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		wantEnd := func(r *topicclient.Reader, opts topicclient.BatchOptions, cause string) {
			t.Helper()
			var errs []error
			for _, err := range r.Batches(e.within(time.Hour), opts) {
				errs = append(errs, err)
			}
			handler := func(context.Context, []topicclient.Received) error { return nil }
			errs = append(errs, r.Consume(e.within(time.Hour), topicclient.ConsumeOptions{Handler: handler, Batch: opts}))
			if len(errs) != 2 || strings.Count(fmt.Sprint(errs), cause) < 2 {
				t.Errorf("got %v, want two errors with %q", errs, cause)
			}
		}
		r := e.open(topicclient.ReaderOptions{})
		wantEnd(r, topicclient.BatchOptions{MaxWait: -1}, "must not be negative")
		e.close(r)
		wantEnd(r, topicclient.BatchOptions{}, "the reader is closed")
		if err := r.Consume(t.Context(), topicclient.ConsumeOptions{Handler: slowHandler(nil, 0)}); !errors.Is(err, topicclient.ErrClosed) {
			t.Errorf("got %v, want ErrClosed", err)
		}

		e.Control.Fail("StreamRead", 2, Ydb.StatusIds_BAD_REQUEST) // A node does not know the consumer yet.
		e.write(0, "a")
		logger, log := newLogger()
		e.wantUnread(topicclient.ReaderOptions{Logger: logger}, "a")
		if log.String() != "" {
			t.Errorf("got the log %s", log)
		}

		db := e.connect(func(conn net.Conn) (net.Conn, error) { return conn, nil })
		r = e.open(topicclient.ReaderOptions{Driver: db})
		testcheck.Elapse(time.Second)
		testcheck.Must(t, db.Close(t.Context()))
		wantEnd(r, topicclient.BatchOptions{}, topicclient.ErrDriverClosed.Error())

		r = e.open(topicclient.ReaderOptions{})
		testcheck.Elapse(time.Second)
		testcheck.Must(t, e.db.Topic().Alter(t.Context(), eventsTopic, topicoptions.AlterWithDropConsumers("analytics")))
		wantEnd(r, topicclient.BatchOptions{}, "analytics")
	})
}
