package pgsink_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sync/errgroup"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testpostgres"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// BenchmarkSink stores a backlog of random text in a table with a primary key, with one INSERT for each batch. It then inserts
// the same batches from memory with a bare pgx loop for each partition, on the same pool. "ratio" is the sink's share of that
// loop's rows per second. The topic server runs in this process, so it competes with PostgreSQL for the CPUs.
func BenchmarkSink(b *testing.B) {
	pg := testpostgres.New(b)
	for _, load := range []struct{ size, count int }{{200, 128_000}, {5 << 10, 12_800}} {
		for _, partitions := range []int{1, 32} {
			for _, ids := range []bool{false, true} {
				b.Run(fmt.Sprintf("bytes=%d/partitions=%d/ids=%t", load.size, partitions, ids), func(b *testing.B) {
					f := newFixture(b, pg, topicd.Options{})
					f.createTopic(orders, int64(partitions))
					for partition := range partitions {
						f.fill(int64(partition), load.count/partitions, load.size, ids)
					}
					f.exec("CREATE TABLE bodies (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, body text)")

					var sink, bare time.Duration
					for b.Loop() {
						batches, took := f.timeSink(partitions, load.count)
						sink += took
						bare += f.timeBareLoops(batches)
					}
					b.ReportMetric(float64(b.N*load.count)/sink.Seconds(), "rows/s")
					b.ReportMetric(bare.Seconds()/sink.Seconds(), "ratio")
				})
			}
		}
	}
}

func (f *fixture) fill(partition int64, count, size int, ids bool) {
	var records []codec.Record
	for range count {
		var body strings.Builder
		for body.Len() < size {
			body.WriteString(rand.Text())
		}
		m := codec.Message{Body: []byte(body.String()[:size]), GroupID: fmt.Sprint(partition), DelaySeconds: -1, PrivateDeduplication: true}
		if ids {
			m.DeduplicationID = rand.Text()
		}
		record, err := codec.Encode(&m)
		testcheck.Must(f.t, err)
		records = append(records, record)
	}
	for chunk := range slices.Chunk(records, 1000) {
		testserver.Write(f.t, f.Conn, orders, partition, codec.LibraryProgram+"/"+rand.Text(), chunk...)
	}
}

func insertBodies(ctx context.Context, exec func(context.Context, string, ...any) (pgconn.CommandTag, error), batch []topicclient.Received) error {
	bodies := make([]string, len(batch))
	for i := range batch {
		bodies[i] = string(batch[i].Body)
	}
	_, err := exec(ctx, "INSERT INTO bodies (body) SELECT unnest($1::text[])", bodies)
	return err
}

// timeSink returns the batches of each partition, and the time from the sink's start to its last insert.
func (f *fixture) timeSink(partitions, count int) ([][][]topicclient.Received, time.Duration) {
	f.exec("TRUNCATE bodies; DROP TABLE IF EXISTS sqsgate_deduplication")
	batches := make([][][]topicclient.Received, partitions)
	var stored atomic.Int64
	done := make(chan struct{})
	opts := f.options(orders, "c"+rand.Text())
	opts.Handler = func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
		batches[batch[0].Partition] = append(batches[batch[0].Partition], batch)
		err := insertBodies(ctx, tx.Exec, batch)
		if stored.Add(int64(len(batch))) == int64(count) {
			close(done)
		}
		return err
	}
	var began time.Time
	opts.Opened = func(*topicclient.Reader) { began = time.Now() }
	defer f.start(opts)()
	<-done
	return batches, time.Since(began)
}

func (f *fixture) timeBareLoops(partitions [][][]topicclient.Received) time.Duration {
	f.exec("TRUNCATE bodies")
	began := time.Now()
	var loops errgroup.Group
	for _, batches := range partitions {
		loops.Go(func() (err error) {
			for i := 0; i < len(batches) && err == nil; i++ {
				err = insertBodies(f.t.Context(), f.pool.Exec, batches[i])
			}
			return err
		})
	}
	testcheck.Must(f.t, loops.Wait())
	return time.Since(began)
}
