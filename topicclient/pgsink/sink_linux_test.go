package pgsink_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testpostgres"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicclient"
	"sqsgate/topicclient/pgsink"
	"sqsgate/topicd"
)

// The subtests share one PostgreSQL server, which takes a second to create.
func TestSink(t *testing.T) {
	testsize.Slow(t)
	pg := testpostgres.New(t)
	for name, test := range map[string]func(*testing.T, *fixture){
		"sinks share a database":      testSinksShareADatabase,
		"tables by hand":              func(t *testing.T, f *fixture) { testTablesByHand(t, f, pg.URL) },
		"repeated writes":             testRepeatedWrites,
		"old keys":                    testOldKeys,
		"key reused during deletion":  testKeyReusedDuringDeletion,
		"rejects":                     testRejects,
		"binary names":                testBinaryNames,
		"no prepared statements":      func(t *testing.T, f *fixture) { testNoPreparedStatements(t, f, pg.URL) },
		"outage of a table":           testOutageOfATable,
		"stalled instance":            testStalledInstance,
		"restore within a batch":      testRestoreWithinABatch,
		"follow and rewind":           testFollowAndRewind,
		"position of another schema":  testImportedPosition,
		"wrong migration":             testWrongMigration,
		"skip statement":              testSkipStatement,
		"own statements never reject": testOwnStatementsNeverReject,
		"log of rejects":              testLogOfRejects,
		"no bodies in the log":        testNoBodiesInTheLog,
		"reset sequence":              testResetSequence,
		"widened column":              testWidenedColumn,
		"widened column with Reject":  testWidenedColumnRejectsNothing,
		"widened column and Retry":    testRetryAfterWidenedColumn,
		"unencodable value":           testUnencodableValueCostsOneConnection,
		"read-only connections":       testReadOnlyConnections,
		"drop":                        testDrop,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, pg, topicd.Options{})
			f.createTopic(orders, 1)
			test(t, f)
		})
	}
}

func testSinksShareADatabase(t *testing.T, f *fixture) {
	f.createTopic("/local/other.fifo", 1)
	f.write(orders, 0, "a", "b")
	f.write("/local/other.fifo", 0, "a", "c", "d")
	sinks := []pgsink.Options{
		f.options(orders, "one"),
		f.options(orders, "one"),
		f.options(orders, "two"),
		f.options("/local/other.fifo", "one"),
	}
	for _, opts := range sinks { // They all create the tables at once.
		f.start(opts)
	}
	for _, opts := range sinks {
		f.awaitCommits(opts)
	}
	f.want("SELECT sink || body FROM events ORDER BY 1", "onea onea oneb onec oned twoa twob")
	if f.log.String() != "" {
		t.Errorf("got the log %s, want none", &f.log)
	}
}

func testTablesByHand(t *testing.T, f *fixture, superuser string) {
	address, err := url.Parse(superuser)
	testcheck.Must(t, err)
	address.User = url.UserPassword(f.schema, "secret")
	f.exec(fmt.Sprintf("CREATE USER %s PASSWORD 'secret'", f.schema))
	f.exec(fmt.Sprintf("GRANT USAGE ON SCHEMA %s TO %[1]s", f.schema))
	f.exec("GRANT ALL ON events_id_seq TO " + f.schema)
	opts := f.options(orders, "one")
	opts.Pool = f.connect(address.String())
	if err := f.sink(opts).Run(t.Context()); err == nil || !strings.Contains(err.Error(), "schema.sql") {
		t.Fatalf("got %v, want the advice to apply the schema", err)
	}

	f.exec(pgsink.Schema)
	f.exec(fmt.Sprintf("GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA %s TO %[1]s", f.schema))
	f.write(orders, 0, "a", "bad", "a", "b")
	f.drain(opts)
	f.wantStored("one", "a b")
}

func testRepeatedWrites(t *testing.T, f *fixture) {
	opts := f.options(orders, "one")
	f.write(orders, 0, "a", "b", "a", "bad")
	f.drain(opts)
	f.write(orders, 0, "b", "bad", "c")
	testcheck.Must(t, f.Control.Split(orders, 0))
	f.write(orders, 1, "a", "c", "d")
	f.drain(opts)
	f.wantStored("one", "a b c d")
	f.want("SELECT message_offset::text FROM sqsgate_rejects", "3")

	f.exec("UPDATE sqsgate_deduplication SET written_at = written_at - interval '5 minutes'")
	f.write(orders, 1, "a", "a")
	f.drain(opts)
	f.write(orders, 1, "a")
	f.drain(opts)
	f.wantStored("one", "a b c d a")

	// A recreated queue and a standard queue deliver them all.
	testcheck.Must(t, f.db.Topic().Drop(t.Context(), orders))
	for topic, want := range map[string]string{orders: "a", "/local/standard": "a a"} {
		f.exec("TRUNCATE events")
		f.createTopic(topic, 1)
		f.write(topic, 0, "a", "a")
		f.drain(f.options(topic, "one"))
		f.wantStored("one", want)
	}
}

func testOldKeys(t *testing.T, f *fixture) {
	opts := f.options(orders, "one")
	f.write(orders, 0, "a", "b", "c")
	f.drain(opts)
	awaitKeys := func(count int) {
		defer f.start(opts)()
		testcheck.Eventually(t, patience, "the sink deletes old keys", func() (done bool) {
			row := f.pool.QueryRow(t.Context(), "SELECT count(*) <= $1 FROM sqsgate_deduplication", count)
			testcheck.Must(t, row.Scan(&done))
			return done
		})
	}
	f.exec("UPDATE sqsgate_deduplication SET written_at = written_at - (7 - 2 * message_offset) * interval '1 minute'")
	awaitKeys(2)
	f.want("SELECT message_offset::text FROM sqsgate_deduplication ORDER BY 1", "1 2")

	f.exec("UPDATE sqsgate_positions SET updated_at = now() - interval '15 days'")
	awaitKeys(0)
}

func testKeyReusedDuringDeletion(t *testing.T, f *fixture) {
	opts := f.options(orders, "one")
	var hangs atomic.Bool
	slow := opts
	awake := make(chan struct{})
	slow.Handler = func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
		if batch[0].Offset == 1 {
			hangs.Store(true)
			<-awake
		}
		return opts.Handler(ctx, tx, batch)
	}
	f.write(orders, 0, "a")
	f.start(slow)
	f.awaitCommits(opts)
	f.exec("UPDATE sqsgate_deduplication SET written_at = written_at - interval '7 minutes'")
	f.write(orders, 0, "a")
	testcheck.Eventually(t, patience, "the handler hangs", hangs.Load)

	awaitDeletions := func(condition string) {
		testcheck.Eventually(t, patience, "the deletions have "+condition, func() (done bool) {
			const isDeleting = "state = 'active' AND query LIKE 'DELETE FROM sqsgate_deduplication%'"
			sql := "SELECT " + condition + " FROM pg_stat_activity WHERE " + isDeleting
			testcheck.Must(t, f.pool.QueryRow(t.Context(), sql).Scan(&done))
			return done
		})
	}
	f.createTopic("/local/other", 1)
	f.start(f.options("/local/other", "one")) // Each sink deletes the old keys of all.
	awaitDeletions("count(*) FILTER (WHERE wait_event_type = 'Lock') > 0")
	close(awake)
	awaitDeletions("count(*) = 0")

	f.write(orders, 0, "a")
	f.awaitCommits(opts)
	f.wantStored("one", "a a")
}

// PostgreSQL's text can have neither a NUL nor invalid UTF-8.
func testBinaryNames(_ *testing.T, f *fixture) {
	for _, text := range []string{"\x00", "\xff"} {
		record, err := codec.Encode(&codec.Message{
			Body: []byte("bad"), GroupID: text, DeduplicationID: text, DelaySeconds: -1, PrivateDeduplication: true,
			Attributes: []codec.Attribute{{Name: text, DataType: "String." + text, Value: []byte(text)}},
		})
		testcheck.Must(f.t, err)
		record.Metadata = append(record.Metadata, codec.Item{Key: "\x00", Value: []byte(text)})
		testserver.Write(f.t, f.Conn, orders, 0, "", record)
	}
	f.drain(f.options(orders, "one"))
	f.want("SELECT message_offset::text FROM sqsgate_rejects ORDER BY id", "0 1")
}

// These modes are usual behind a connection pooler.
func testNoPreparedStatements(t *testing.T, f *fixture, address string) {
	f.write(orders, 0, "a", "bad", "a", "b")
	for name, mode := range map[string]string{
		"exec":     "exec",
		"simple":   "simple_protocol",
		"uncached": "exec&statement_cache_capacity=0&description_cache_capacity=0",
	} {
		opts := f.options(orders, name)
		opts.Pool = f.connect(address + "&default_query_exec_mode=" + mode)
		f.drain(opts)
		f.wantStored(name, "a b")
		if _, bad, err := f.sink(opts).Retry(t.Context()); bad != 1 || err != nil {
			t.Errorf("Retry: got %d bad messages and %v, want 1", bad, err)
		}
	}
}

func testRejects(t *testing.T, f *fixture) {
	const custom = 10001
	bad := topicclient.Message{
		Body: []byte("bad one"), GroupID: "g", DeduplicationID: "id",
		Attributes:     map[string]string{"binary": "\x00\xff", "count": "1"},
		AttributeTypes: map[string]string{"count": "Number"},
	}
	w, err := topicclient.OpenWriter(t.Context(), topicclient.WriterOptions{Driver: f.db, Topic: orders})
	testcheck.Must(t, err)
	testcheck.Must(t, w.Write(t.Context(), bad))
	testcheck.Must(t, w.Close(t.Context()))
	f.write(orders, 0, "a", "unparsable", "deferred", "b")
	header := []codec.Item{{Key: "header", Value: []byte("value")}}
	testserver.Write(t, f.Conn, orders, 0, "",
		codec.Record{Codec: custom, Data: []byte("encoded"), Metadata: header},
		codec.Record{Codec: codec.Zstd, Data: []byte("corrupt")})
	f.exec("INSERT INTO events (sink, body) VALUES ('', 'deferred')")
	f.exec("ALTER TABLE events ADD CONSTRAINT once UNIQUE (body) INITIALLY DEFERRED")

	opts := f.options(orders, "one")
	insert := opts.Handler
	opts.Handler = func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
		for _, m := range batch {
			if string(m.Body) == "unparsable" {
				return fmt.Errorf("%w: \x00\xff", topicclient.ErrBadMessage)
			}
		}
		return insert(ctx, tx, batch)
	}
	f.drain(opts)
	f.wantStored("one", "a b")
	const selectBodies = "SELECT convert_from(body, 'UTF8') FROM sqsgate_rejects ORDER BY id"
	f.want(selectBodies, "bad one unparsable deferred encoded corrupt")
	f.want("SELECT message_offset::text FROM sqsgate_rejects WHERE error LIKE '%violates%' ORDER BY id", "0 3")

	retry := func(opts pgsink.Options, wantStored, wantBad int) {
		t.Helper()
		if stored, bad, err := f.sink(opts).Retry(t.Context()); stored != wantStored || bad != wantBad || err != nil {
			t.Errorf("Retry: got %d stored, %d bad and %v, want %d and %d", stored, bad, err, wantStored, wantBad)
		}
	}
	retry(opts, 0, 5)
	retry(f.options(orders, "two"), 0, 0)

	f.exec("ALTER TABLE events DROP CONSTRAINT good, DROP CONSTRAINT once")
	var got []topicclient.Message
	decode := func(io.Reader) (io.Reader, error) { return strings.NewReader("decoded"), nil }
	opts.Reader.Decoders = map[int32]codec.NewReader{custom: decode}
	opts.Handler = func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
		got = append(got, batch[0].Message)
		return insert(ctx, tx, batch)
	}
	retry(opts, 4, 1)
	retry(opts, 0, 1)
	f.wantStored("one", "a b bad one unparsable deferred decoded")
	want := []topicclient.Message{bad, {Body: []byte("decoded"), Attributes: map[string]string{"header": "value"}}}
	if diff := cmp.Diff(want, []topicclient.Message{got[0], got[3]}); diff != "" {
		t.Errorf("the repaired messages (-want +got):\n%s", diff)
	}
}

func testOutageOfATable(t *testing.T, f *fixture) {
	opts := f.options(orders, "one")
	f.write(orders, 0, "bad")
	f.drain(opts)
	f.exec("ALTER TABLE events RENAME TO away")
	f.write(orders, 0, "a", "b")
	f.start(opts)
	testcheck.Eventually(t, patience, "the sink fails", func() bool { return f.log.Has("does not exist") })
	if _, _, err := f.sink(opts).Retry(t.Context()); err == nil {
		t.Error("Retry has succeeded during an outage")
	}

	f.exec("ALTER TABLE away RENAME TO events")
	f.awaitCommits(opts)
	f.wantStored("one", "a b")
	f.want("SELECT message_offset::text FROM sqsgate_rejects", "0")
}

// The first instance hangs in its transaction, as a frozen process does, and ignores its context.
func testStalledInstance(t *testing.T, f *fixture) {
	opts := f.options(orders, "one")
	stalled := opts
	stalled.Timeout = time.Second
	var hangs atomic.Bool
	awake, late := make(chan struct{}), make(chan error, 1)
	stalled.Handler = func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
		if hangs.Swap(true) {
			return errors.New("frozen")
		}
		<-awake
		ctx = context.WithoutCancel(ctx)
		late <- errors.Join(opts.Handler(ctx, tx, batch), tx.Commit(ctx))
		return nil
	}
	var reader atomic.Pointer[topicclient.Reader]
	stalled.Opened = reader.Store
	f.write(orders, 0, "a", "b")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- f.sink(stalled).Run(ctx) }()
	testcheck.Eventually(t, patience, "the handler hangs", hangs.Load)
	testcheck.Must(t, reader.Load().Close(t.Context())) // The server sees a frozen process leave.

	f.drain(opts)
	close(awake)
	if err := <-late; err == nil {
		t.Error("the stalled instance has committed")
	}
	t.Log("the stalled instance has ended with the error", <-ended) // Its Reader was closed, so any result is right.
	f.wantStored("one", "a b")
}

// The position changes between the Reader's look at it and the transaction.
func testRestoreWithinABatch(t *testing.T, f *fixture) {
	for i, restore := range []string{"DELETE FROM sqsgate_positions", "UPDATE sqsgate_positions SET next = 0"} {
		opts := f.options(orders, fmt.Sprint("sink", i))
		f.write(orders, 0, fmt.Sprint("early", i))
		f.drain(opts)
		f.exec("TRUNCATE events")

		config := f.pool.Config()
		config.ConnConfig.Tracer = beforeQuery(func(sql string) {
			if strings.HasPrefix(sql, "INSERT INTO sqsgate_positions") {
				f.exec(restore)
			}
		})
		pool, err := pgxpool.NewWithConfig(t.Context(), config)
		testcheck.Must(t, err)
		t.Cleanup(pool.Close)
		opts.Pool = pool
		f.write(orders, 0, fmt.Sprint("late", i))
		f.wantPositionError(opts, "the database was restored")
		f.wantStored(opts.Reader.Consumer, "")
	}
}

type beforeQuery func(sql string)

func (b beforeQuery) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	b(data.SQL)
	return ctx
}

func (beforeQuery) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func (f *fixture) wantPositionError(opts pgsink.Options, text string) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	defer cancel()
	if err := f.sink(opts).Run(ctx); !errors.Is(err, topicclient.ErrPosition) || !strings.Contains(err.Error(), text) {
		f.t.Fatalf("got %v, want ErrPosition with %q", err, text)
	}
	f.awaitStopped(opts)
}

func testFollowAndRewind(t *testing.T, f *fixture) {
	opts := f.options(orders, "one")
	f.write(orders, 0, "bad early", "a", "bad late")
	f.drain(opts)
	f.write(orders, 0, "skipped", "b")
	f.seek(opts, 0, 4)
	f.wantPositionError(opts, "call Follow")
	testcheck.Must(t, f.sink(opts).Follow(t.Context()))
	f.drain(opts)
	f.wantStored("one", "a b")

	f.exec("TRUNCATE events; ALTER TABLE events DROP CONSTRAINT good")
	f.seek(opts, 0, 1)
	testcheck.Must(t, f.sink(opts).Rewind(t.Context()))
	f.drain(opts)
	f.wantStored("one", "a bad late skipped b")
	f.want("SELECT message_offset::text FROM sqsgate_rejects", "0")
}

// An application moves its own positions and rejects into the sink's tables, with only the columns that it knows.
func testImportedPosition(t *testing.T, f *fixture) {
	f.write(orders, 0, "rejected", "stored", "a")
	f.exec(pgsink.Schema)
	f.exec(`INSERT INTO sqsgate_positions (topic, consumer, partition, next)
		VALUES ('/local/orders.fifo', 'one', 0, 2)`)
	f.exec(`INSERT INTO sqsgate_rejects (topic, consumer, partition, message_offset, body, error)
		VALUES ('/local/orders.fifo', 'one', 0, 0, 'rejected', '')`)
	opts := f.options(orders, "one")
	f.drain(opts)
	f.seek(opts, 0, 2)
	testcheck.Must(t, f.sink(opts).Rewind(t.Context())) // It keeps the earlier reject.
	_, _, err := f.sink(f.options("orders.fifo", "one")).Retry(t.Context())
	testcheck.Must(t, err)
	f.wantStored("one", "a rejected")
}

func TestSinkWaitsForPostgreSQL(t *testing.T) {
	testsize.Slow(t)
	pg := testpostgres.New(t)
	f := newFixture(t, pg, topicd.Options{})
	f.createTopic(orders, 1)
	f.write(orders, 0, "a")
	pg.Stop()
	opts := f.options(orders, "one")
	f.start(opts)
	isLogged := func() bool { return f.log.Has("cannot reach PostgreSQL") }
	testcheck.Eventually(t, patience, "the sink logs its wait", isLogged)
	pg.Start()
	f.awaitCommits(opts)
	f.pool.Reset()
	f.wantStored("one", "a")
}
