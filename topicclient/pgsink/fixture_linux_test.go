package pgsink_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testpostgres"
	"sqsgate/internal/testing/testserver"
	topicapi "sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicclient/pgsink"
	"sqsgate/topicd"
)

const (
	orders   = "/local/orders.fifo"
	patience = time.Minute
)

// fixture is a topic server, and a schema whose table "events" rejects the bodies that begin with "bad". They run in
// real time.
type fixture struct {
	*testserver.Server
	t      testing.TB
	db     *ydb.Driver
	pool   *pgxpool.Pool
	schema string
	log    testcheck.Log
}

func newFixture(t testing.TB, pg *testpostgres.Server, opts topicd.Options) *fixture {
	opts.Profile = cmp.Or(opts.Profile, testserver.NoProfile)
	f := &fixture{Server: testserver.Start(t, opts), t: t, schema: "s" + strings.ToLower(rand.Text())}
	var err error
	f.db, err = ydb.Open(t.Context(), "grpc://"+f.Listen()+"/local", topicclient.DriverOptions())
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, f.db.Close(context.WithoutCancel(t.Context()))) })

	f.pool = f.connect(pg.URL)
	f.exec("CREATE SCHEMA " + f.schema)
	f.exec("CREATE TABLE events (id serial, sink text, body text CONSTRAINT good CHECK (body NOT LIKE 'bad%'))")
	return f
}

func (f *fixture) connect(url string) *pgxpool.Pool {
	pool, err := pgxpool.New(f.t.Context(), url+"&search_path="+f.schema)
	testcheck.Must(f.t, err)
	f.t.Cleanup(pool.Close)
	return pool
}

func (f *fixture) createTopic(path string, partitions int64) {
	writeSpeed := topictypes.AutoPartitioningWriteSpeedStrategy{
		StabilizationWindow:  time.Hour,
		UpUtilizationPercent: 100,
	}
	testcheck.Must(f.t, f.db.Topic().Create(f.t.Context(), path,
		topicoptions.CreateWithMinActivePartitions(partitions), topicoptions.CreateWithMaxActivePartitions(100),
		topicoptions.CreateWithAutoPartitioningSettings(topictypes.AutoPartitioningSettings{
			AutoPartitioningStrategy:           topictypes.AutoPartitioningStrategyScaleUp,
			AutoPartitioningWriteSpeedStrategy: writeSpeed,
		})))
}

func (f *fixture) exec(sql string) {
	f.t.Helper()
	_, err := f.pool.Exec(f.t.Context(), sql)
	testcheck.Must(f.t, err)
}

// want checks the result of a query for one column of text, joined by spaces.
func (f *fixture) want(sql, want string) {
	f.t.Helper()
	rows, _ := f.pool.Query(f.t.Context(), sql)
	values, err := pgx.CollectRows(rows, pgx.RowTo[string])
	testcheck.Must(f.t, err)
	if got := strings.Join(values, " "); got != want {
		f.t.Errorf("%s: got %q, want %q", sql, got, want)
	}
}

func (f *fixture) wantStored(sink, want string) {
	f.t.Helper()
	f.want("SELECT body FROM events WHERE sink = '"+sink+"' ORDER BY id", want)
}

// write stores messages of one group in a partition, as package topicclient does. Each body is its own deduplication
// ID.
func (f *fixture) write(topic string, partition int64, bodies ...string) {
	f.t.Helper()
	var records []codec.Record
	for _, body := range bodies {
		message := codec.Message{GroupID: "g", DeduplicationID: body, DelaySeconds: -1, PrivateDeduplication: true}
		message.Body = []byte(body)
		record, err := codec.Encode(&message)
		testcheck.Must(f.t, err)
		records = append(records, record)
	}
	testserver.Write(f.t, f.Conn, topic, partition, codec.LibraryProgram+"/"+rand.Text(), records...)
}

// options describes a sink that stores the bodies in the table "events", under its consumer's name. It rejects bad
// rows.
func (f *fixture) options(topic, consumer string) pgsink.Options {
	reader := topicclient.ReaderOptions{Driver: f.db, Topic: topic, Consumer: consumer, AddConsumer: true}
	reader.Logger = slog.New(slog.NewTextHandler(&f.log, nil))
	return pgsink.Options{
		Pool:   f.pool,
		Reject: pgsink.IsBadRow,
		Reader: reader,
		Handler: func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
			var bodies []string
			for _, m := range batch {
				bodies = append(bodies, string(m.Body))
			}
			_, err := tx.Exec(ctx, "INSERT INTO events (sink, body) SELECT $1, unnest($2::text[])", consumer, bodies)
			return err
		},
	}
}

func (f *fixture) sink(opts pgsink.Options) *pgsink.Sink {
	f.t.Helper()
	s, err := pgsink.New(opts)
	testcheck.Must(f.t, err)
	return s
}

// start runs a sink until stop is called or the test ends.
func (f *fixture) start(opts pgsink.Options) (stop func()) {
	ctx, cancel := context.WithCancel(f.t.Context())
	s := f.sink(opts)
	var running sync.WaitGroup
	running.Go(func() {
		if err := s.Run(ctx); err != nil {
			f.t.Errorf("the sink has failed: %v", err)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	f.t.Cleanup(stop)
	return stop
}

// await waits until no partition of a reader matches.
func (f *fixture) await(opts pgsink.Options, what string, matches func(topicapi.Partition) bool) {
	f.t.Helper()
	request := topicapi.DescribeRequest{Path: opts.Reader.Topic, Consumer: opts.Reader.Consumer}
	testcheck.Eventually(f.t, patience, what, func() bool {
		d, err := topicapi.Describe(f.t.Context(), f.Conn.Topics(), request)
		return err == nil && !slices.ContainsFunc(d.Partitions, matches)
	})
}

func (f *fixture) awaitCommits(opts pgsink.Options) {
	f.t.Helper()
	f.await(opts, "the sink commits everything", func(p topicapi.Partition) bool { return p.Committed < p.End })
}

// drain runs a sink until it has committed the whole topic.
func (f *fixture) drain(opts pgsink.Options) {
	f.t.Helper()
	stop := f.start(opts)
	f.awaitCommits(opts)
	stop()
	f.awaitStopped(opts)
}

func (f *fixture) awaitStopped(opts pgsink.Options) {
	f.t.Helper()
	f.await(opts, "the session ends", func(p topicapi.Partition) bool { return p.Reader != "" })
}

// seek moves a stopped reader in one partition.
func (f *fixture) seek(opts pgsink.Options, partition, offset int64) {
	f.t.Helper()
	err := f.db.Topic().CommitOffset(f.t.Context(), opts.Reader.Topic, partition, opts.Reader.Consumer, offset)
	testcheck.Must(f.t, err)
}
