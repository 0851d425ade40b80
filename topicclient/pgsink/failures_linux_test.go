package pgsink_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicclient"
)

// These are the subtests of TestSink in which a message or a connection fails.

func (f *fixture) awaitLog(texts ...string) string {
	f.t.Helper()
	isLogged := func() bool { return f.log.Count(texts...) > 0 }
	testcheck.Eventually(f.t, patience, fmt.Sprintf("the log has %q", texts), isLogged)
	return f.log.Lines(texts...)[0]
}

// hold takes connections from the pool, so that each is another one.
func (f *fixture) hold(count int) (held []*pgxpool.Conn) {
	for range count {
		conn, err := f.pool.Acquire(f.t.Context())
		testcheck.Must(f.t, err)
		f.t.Cleanup(conn.Release)
		held = append(held, conn)
	}
	return held
}

func testWrongMigration(t *testing.T, f *fixture) {
	opts := f.options(orders, "one")
	opts.Reject = nil
	var reader atomic.Pointer[topicclient.Reader]
	opts.Opened = reader.Store
	f.write(orders, 0, "a", "bad", "b")
	testcheck.Must(t, f.Control.Split(orders, 0))
	f.write(orders, 1, "c")
	f.start(opts)
	f.awaitLog("its partition waits", "offset=1", "23514")
	isBlocked := func() bool { return reader.Load().Stats().Blocked == 1 }
	testcheck.Eventually(t, patience, "the partition counts as blocked", isBlocked)
	f.wantStored("one", "a")

	f.exec("ALTER TABLE events DROP CONSTRAINT good")
	f.awaitCommits(opts)
	f.wantStored("one", "a bad b c")
	f.want("SELECT error FROM sqsgate_rejects", "")
}

// In the first partition, no message precedes the bad one, so there is no position yet. Both sinks wait at the same
// offsets.
func testSkipStatement(t *testing.T, f *fixture) {
	const topic = "/local/two.fifo"
	f.createTopic(topic, 2)
	f.write(topic, 0, "bad first", "a")
	f.write(topic, 1, "b", "bad second", "c", "bad third")
	opts, other := f.options(topic, "one"), f.options(topic, "two")
	opts.Reject = nil
	other.Reject = nil
	f.start(opts)
	f.start(other)

	statementPattern := regexp.MustCompile(`skip_sql="(UPDATE sqsgate_positions [^;]*;)"`)
	var statements []string
	for _, place := range []string{"partition=0 offset=0", "partition=1 offset=1"} {
		f.awaitLog("skip_sql", "consumer=two", place)
		line := f.awaitLog("skip_sql", "consumer=one", place)
		statements = append(statements, statementPattern.FindStringSubmatch(line)[1])
	}
	for range 2 { // The second time is late.
		f.exec(strings.Join(slices.Repeat(statements, 2), ""))
		testcheck.Eventually(t, patience, "the sink goes on", func() (done bool) {
			row := f.pool.QueryRow(t.Context(), "SELECT count(*) >= 3 FROM events WHERE sink = 'one'")
			testcheck.Must(t, row.Scan(&done))
			return done
		})
	}

	f.exec("ALTER TABLE events DROP CONSTRAINT good")
	f.awaitCommits(opts)
	f.awaitCommits(other)
	f.want("SELECT body FROM events WHERE sink = 'one' ORDER BY 1", "a b bad third c")
	f.want("SELECT count(*)::text FROM events WHERE sink = 'two'", "6")
	if f.log.Has("restored") {
		t.Errorf("got the log %s, want no restore", &f.log)
	}
}

func testOwnStatementsNeverReject(t *testing.T, f *fixture) {
	opts := f.options(orders, "one")
	opts.Reject = func(err error) bool {
		t.Errorf("Reject has got %v", err)
		return true
	}
	f.write(orders, 0, "a")
	f.drain(opts)
	f.exec("ALTER TABLE sqsgate_deduplication ADD CONSTRAINT broken CHECK (false) NOT VALID")
	f.write(orders, 0, "b")
	f.start(opts)
	if line := f.awaitLog("broken"); strings.Contains(line, "skip_sql") {
		t.Errorf("got the line %s, want no statement", line)
	}
	f.exec("ALTER TABLE sqsgate_deduplication DROP CONSTRAINT broken")
	f.awaitCommits(opts)
	f.wantStored("one", "a b")
}

func testLogOfRejects(t *testing.T, f *fixture) {
	const count = 30
	var bodies []string
	for i := range count {
		bodies = append(bodies, fmt.Sprint("bad", i))
	}
	f.write(orders, 0, bodies...)
	opts := f.options(orders, "one")
	var reader atomic.Pointer[topicclient.Reader]
	opts.Opened = reader.Store
	f.drain(opts)

	lines := f.log.Count("rejected a message", "consumer=one", "23514")
	logged := lines
	for _, line := range f.log.Lines("rejected further messages") {
		_, number, _ := strings.Cut(line, "messages=")
		further, err := strconv.Atoi(number)
		testcheck.Must(t, err)
		logged += further
	}
	if skipped := reader.Load().Stats().Skipped; lines < 10 || lines == count || logged != count || skipped != count {
		t.Errorf("of %d rejects, %d are counted, and the log is %s", count, skipped, &f.log)
	}
}

func testNoBodiesInTheLog(t *testing.T, f *fixture) {
	f.write(orders, 0, "secret one", "secret two")
	for name, argument := range map[string]func([]string) any{
		"int4[]": func(bodies []string) any { return []any{struct{ Bodies []string }{bodies}} },
		"int8":   func(bodies []string) any { return bodies },
		"uuid":   func(bodies []string) any { return bodies[0] },
	} {
		opts := f.options(orders, strings.Trim(name, "[]"))
		opts.Reject = func(error) bool { return true }
		opts.Handler = func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
			var bodies []string
			for _, m := range batch {
				bodies = append(bodies, string(m.Body))
			}
			_, err := tx.Exec(ctx, "SELECT $1::"+name, argument(bodies))
			return err
		}
		f.drain(opts)
	}
	if f.log.Has("secret") || f.log.Count("rejected a message") != 6 {
		t.Errorf("got the log %s, want six rejects without their bodies", &f.log)
	}
}

func testResetSequence(_ *testing.T, f *fixture) {
	opts := f.options(orders, "one")
	f.write(orders, 0, "bad one")
	f.drain(opts)
	f.exec("ALTER TABLE sqsgate_rejects ALTER id RESTART")
	f.write(orders, 0, "bad two")
	f.drain(opts)
	f.want("SELECT message_offset::text FROM sqsgate_rejects ORDER BY id", "0 1")
}

// insertNumbers stores the bodies in the table "numbers", and clears the batch as a handler may.
func insertNumbers(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
	defer clear(batch)
	for _, m := range batch {
		n, _ := strconv.ParseInt(string(m.Body), 10, 64) // All bodies are numbers.
		if _, err := tx.Exec(ctx, "INSERT INTO numbers VALUES ($1)", n); err != nil {
			return err
		}
	}
	return nil
}

func testWidenedColumn(t *testing.T, f *fixture) {
	f.exec("CREATE TABLE numbers (n integer)")
	opts := f.options(orders, "one")
	opts.Reject = nil
	opts.Handler = insertNumbers
	bystander := f.hold(1)[0]
	connection := bystander.Conn()
	f.write(orders, 0, "1", "3000000000", "2")
	f.start(opts)
	f.awaitLog("its partition waits", "greater than maximum value for int4")
	f.exec("ALTER TABLE numbers ALTER n TYPE bigint")
	f.awaitCommits(opts)
	f.want("SELECT n::text FROM numbers", "1 3000000000 2")

	bystander.Release()
	idle := f.pool.AcquireAllIdle(t.Context())
	if !slices.ContainsFunc(idle, func(c *pgxpool.Conn) bool { return c.Conn() == connection }) {
		t.Error("the pool has lost another user's connection")
	}
	for _, conn := range idle {
		conn.Release()
	}
}

// The large number is a batch of its own, so no failing batch has replaced the connection before.
func testWidenedColumnRejectsNothing(_ *testing.T, f *fixture) {
	f.exec("CREATE TABLE numbers (n integer)")
	opts := f.options(orders, "one")
	opts.Handler = insertNumbers
	opts.Batch.MaxMessages = 1
	f.hold(int(f.pool.Config().MaxConns) - 1) // The sink always gets the same connection.
	f.write(orders, 0, "1")
	f.drain(opts)

	f.exec("ALTER TABLE numbers ALTER n TYPE bigint")
	f.write(orders, 0, "3000000000", "2")
	f.drain(opts)
	f.want("SELECT n::text FROM numbers", "1 3000000000 2")
	f.want("SELECT error FROM sqsgate_rejects", "")
}

func testRetryAfterWidenedColumn(t *testing.T, f *fixture) {
	f.exec("CREATE TABLE numbers (n integer)")
	opts := f.options(orders, "one")
	opts.Handler = insertNumbers
	f.hold(int(f.pool.Config().MaxConns) - 1) // The sink always gets the same connection.
	f.write(orders, 0, "3000000000", "1")
	f.drain(opts)

	f.exec("ALTER TABLE numbers ALTER n TYPE bigint")
	stored, bad, err := f.sink(opts).Retry(t.Context())
	if stored != 1 || bad != 0 || err != nil {
		t.Errorf("got %d stored and %d bad messages and the error %v, want one stored message", stored, bad, err)
	}
	f.want("SELECT n::text FROM numbers", "1 3000000000")
}

func testUnencodableValueCostsOneConnection(t *testing.T, f *fixture) {
	f.exec("CREATE TABLE numbers (n integer)")
	bodies := []string{"3000000000"}
	for i := range 100 {
		bodies = append(bodies, strconv.Itoa(i))
	}
	f.write(orders, 0, bodies...)
	f.hold(int(f.pool.Config().MaxConns) - 1) // The sink has one connection at a time.

	opts := f.options(orders, "one")
	used := map[*pgx.Conn]bool{}
	opts.Handler = func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error {
		used[tx.Conn()] = true
		return insertNumbers(ctx, tx, batch)
	}
	f.drain(opts)
	f.want("SELECT convert_from(body, 'UTF8') FROM sqsgate_rejects", "3000000000")
	f.want("SELECT count(*)::text FROM numbers", "100")
	if len(used) > 2 {
		t.Errorf("the handler has got %d connections, want at most two", len(used))
	}
}

// All connections of the pool are read-only, as if they led to the former primary server, and new ones are not.
func testReadOnlyConnections(t *testing.T, f *fixture) {
	opts := f.options(orders, "one")
	f.write(orders, 0, "a")
	f.start(opts)
	f.awaitCommits(opts)
	for _, conn := range f.hold(int(f.pool.Config().MaxConns)) {
		_, err := conn.Exec(t.Context(), "SET default_transaction_read_only = on")
		testcheck.Must(t, err)
		conn.Release()
	}

	f.write(orders, 0, "b")
	f.awaitCommits(opts)
	f.wantStored("one", "a b")
	if f.log.Has("waits") {
		t.Errorf("got the log %s, want no wait", &f.log)
	}
}
