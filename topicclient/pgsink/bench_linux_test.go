package pgsink_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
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

// BenchmarkSink stores a backlog of random text in a table with a primary key, with one INSERT for each batch. It then
// inserts the same batches from memory with a bare pgx loop for each partition, on the same pool. "ratio" is the sink's
// share of that loop's rows per second. The topic server runs in this process, so it competes with PostgreSQL for the
// CPUs. "db-ns/row" is PostgreSQL's CPU time.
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

					var sink, bare cost
					for b.Loop() {
						var batches [][][]topicclient.Received
						f.measure(&sink, func() { batches = f.runSink(partitions, load.count) })
						f.measure(&bare, func() { f.runBareLoops(batches) })
					}
					b.ReportMetric(float64(b.N*load.count)/sink.wall.Seconds(), "rows/s")
					b.ReportMetric(bare.wall.Seconds()/sink.wall.Seconds(), "ratio")
					b.ReportMetric(float64(sink.database)/float64(b.N*load.count), "db-ns/row")
					b.ReportMetric(float64(bare.database)/float64(b.N*load.count), "bare-db-ns/row")
				})
			}
		}
	}
}

type cost struct{ wall, database time.Duration }

// measure adds the cost of storing all rows to total.
func (f *fixture) measure(total *cost, store func()) {
	f.exec("TRUNCATE bodies; DROP TABLE IF EXISTS sqsgate_deduplication")
	before, began := f.databaseCPU(), time.Now()
	store()
	total.wall += time.Since(began)
	total.database += f.databaseCPU() - before
}

// databaseCPU returns the CPU time of the server's processes for the pool's connections.
func (f *fixture) databaseCPU() (total time.Duration) {
	rows, _ := f.pool.Query(f.t.Context(), "SELECT pid FROM pg_stat_activity WHERE backend_type = 'client backend'")
	pids, err := pgx.CollectRows(rows, pgx.RowTo[int])
	testcheck.Must(f.t, err)
	for _, pid := range pids {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", pid))
		testcheck.Must(f.t, err)
		var used time.Duration
		_, err = fmt.Sscan(string(text), &used)
		testcheck.Must(f.t, err)
		total += used
	}
	return total
}

func (f *fixture) fill(partition int64, count, size int, ids bool) {
	var records []codec.Record
	for range count {
		var body strings.Builder
		for body.Len() < size {
			body.WriteString(rand.Text())
		}
		m := codec.Message{GroupID: fmt.Sprint(partition), DelaySeconds: -1, PrivateDeduplication: true}
		m.Body = []byte(body.String()[:size])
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

// execFunc is the method Exec of a pool or a transaction.
type execFunc func(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)

func insertBodies(ctx context.Context, exec execFunc, batch []topicclient.Received) error {
	bodies := make([]string, len(batch))
	for i := range batch {
		bodies[i] = string(batch[i].Body)
	}
	_, err := exec(ctx, "INSERT INTO bodies (body) SELECT unnest($1::text[])", bodies)
	return err
}

// runSink returns the batches of each partition.
func (f *fixture) runSink(partitions, count int) [][][]topicclient.Received {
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
	defer f.start(opts)()
	<-done
	return batches
}

func (f *fixture) runBareLoops(partitions [][][]topicclient.Received) {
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
}
