//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testpostgres"
)

const (
	billingQueue       = "billing.fifo"
	billingDeadLetters = "billing-dlq.fifo"
	billingCustomers   = 1000 // of the producer
	relayCustomers     = 20   // They follow those of the producer.
)

// The sinks have the names of their tables. The two ledgers use package pgsink.
var (
	billingLedgers = []string{"ledger", "audit"}
	billingSinks   = append([]string{"charges"}, billingLedgers...)
)

// recordArrivals adds the second ledger, and lets the test see every committed insert, including those that a unique key has ignored.
const recordArrivals = `
CREATE TABLE audit (LIKE ledger INCLUDING ALL, FOREIGN KEY (product) REFERENCES products);
CREATE TABLE arrivals (id serial, sink text, event text, batch xid8 DEFAULT pg_current_xact_id(), at timestamptz DEFAULT now());
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
	'BEGIN INSERT INTO arrivals (sink, event) VALUES (TG_TABLE_NAME, NEW.customer || chr(47) || NEW.number); RETURN NEW; END';
CREATE TRIGGER note BEFORE INSERT ON charges FOR EACH ROW EXECUTE FUNCTION note();
CREATE TRIGGER note BEFORE INSERT ON audit FOR EACH ROW EXECUTE FUNCTION note();
CREATE TRIGGER note BEFORE INSERT ON ledger FOR EACH ROW EXECUTE FUNCTION note();`

// billing is the programs of examples/billing, with two gateways behind a load balancer, and PostgreSQL.
type billing struct {
	t          *testing.T
	program    string
	pg         *testpostgres.Server
	pgName     *relay // leads the sinks to PostgreSQL
	topicd     *proc
	topicFlags []string
	dataDir    string
	fleet      *fleet
	balancer   string             // URL
	log        tail               // of the example's programs
	sinks      map[string][]*proc // those that run
	skipped    []string           // the events that an operator has let "ledger" pass
	waiting    string             // the ledger that starts without the option Reject, if any
	producer   *proc

	inputMu sync.Mutex // keeps the events in order
	input   io.WriteCloser

	mu      sync.Mutex // guards what follows
	random  *rand.Rand
	numbers [billingCustomers + relayCustomers]int // of each customer's last event
	good    []string                               // as in "c17/3", in the order of sending
	bad     []string
}

func newBilling(t *testing.T, program string, topicFlags []string) *billing {
	b := &billing{
		t: t, program: program, pg: testpostgres.New(t), topicFlags: topicFlags, dataDir: filepath.Join(t.TempDir(), "data"),
		fleet: &fleet{t: t, procs: map[string]*proc{}}, sinks: map[string][]*proc{}, random: rand.New(rand.NewPCG(1, 2)),
	}
	schema, err := os.ReadFile("../examples/billing/schema.sql")
	testcheck.Must(t, err)
	b.pg.Query(string(schema) + recordArrivals)
	b.pgName = newRelay(t, b.pg.Address())

	b.startServer(ownLoopback() + ":0")
	t.Cleanup(func() {
		for _, p := range append(b.gateways(), b.topicd) {
			p.kill()
		}
		if t.Failed() {
			t.Logf("the servers' log:\n%s\nthe example's log:\n%s", &b.fleet.log, &b.log)
		}
	})
	b.fleet.with = []string{"--config", b.configFile()}
	b.fleet.start("a")
	b.fleet.start("b")
	b.fleet.agree(2)
	b.startBalancer()

	producer := b.command("produce", "")
	b.input, err = producer.StdinPipe()
	testcheck.Must(t, err)
	b.producer = b.start(producer)
	return b
}

// configFile returns the example's file. If the server imitates the cloud, it shortens the retention, as the file advises.
func (b *billing) configFile() string {
	const example = "../examples/billing/sqsgate.yaml"
	if !slices.Contains(b.topicFlags, "cloud") {
		return example
	}
	text, err := os.ReadFile(example)
	testcheck.Must(b.t, err)
	shortened := filepath.Join(b.t.TempDir(), "sqsgate.yaml")
	testcheck.Must(b.t, os.WriteFile(shortened, bytes.ReplaceAll(text, []byte("604800"), []byte("86400")), 0o600))
	return shortened
}

func (b *billing) startServer(address string) {
	b.topicd = launch(b.t, "topicd", &b.fleet.log, append([]string{"topicd", "--data-dir", b.dataDir, "--topic-listen", address}, b.topicFlags...)...)
	b.fleet.dsn = "grpc://" + b.topicd.addr.Topic + "/local"
}

func (b *billing) stopGateways() {
	for _, p := range b.gateways() {
		testcheck.Must(b.t, b.fleet.take(p.name).stopWithin(handOffTimeout))
	}
}

// gateways returns those that are running.
func (b *billing) gateways() []*proc {
	return slices.DeleteFunc([]*proc{b.fleet.proc("a"), b.fleet.proc("b")}, func(p *proc) bool { return p == nil })
}

// startBalancer passes each request to a random gateway.
func (b *billing) startBalancer() {
	server := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Host = "" // The request fails if no gateway runs.
			if gateways := b.gateways(); len(gateways) > 0 {
				r.SetURL(&url.URL{Scheme: "http", Host: gateways[rand.IntN(len(gateways))].addr.SQS})
			}

			// The server closes the incoming body when the response begins, and a late read of it would cut that response short.
			if r.Out.Body != nil {
				body, _ := io.ReadAll(r.Out.Body) // The transport rejects a body that is too short.
				r.Out.Body = io.NopCloser(bytes.NewReader(body))
			}
		},
		Transport:    &http.Transport{MaxIdleConnsPerHost: 300},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	})
	b.t.Cleanup(server.Close)
	b.balancer = server.URL
}

func (b *billing) command(name, ledger string) *exec.Cmd {
	database := strings.Replace(b.pg.URL, b.pg.Address(), b.pgName.address, 1)
	if name == "charges" { // The ledgers must survive a failover without this advice of the page.
		database += "&target_session_attrs=read-write"
	}
	cmd := exec.Command(b.program, "-ydb", b.fleet.dsn, "-ledger", ledger, fmt.Sprint("-reject=", ledger != b.waiting), name)
	cmd.Env = append(os.Environ(), "DATABASE_URL="+database, "AWS_ENDPOINT_URL="+b.balancer,
		"AWS_ACCESS_KEY_ID=any", "AWS_SECRET_ACCESS_KEY=any", "AWS_REGION=us-east-1")
	endWithTests(cmd)
	return cmd
}

func (b *billing) start(cmd *exec.Cmd) *proc {
	p, err := startProcess(cmd.Args[len(cmd.Args)-1], cmd, &b.log)
	testcheck.Must(b.t, err)
	b.t.Cleanup(p.kill)
	return p
}

func (b *billing) startInstance(sink string) *proc {
	if sink == "charges" {
		return b.start(b.command(sink, ""))
	}
	return b.start(b.command("ledger", sink))
}

func (b *billing) startSink(sink string) {
	b.sinks[sink] = []*proc{b.startInstance(sink), b.startInstance(sink)}
}

// stopSink ends all instances gracefully.
func (b *billing) stopSink(sink string) {
	for _, p := range b.sinks[sink] {
		testcheck.Must(b.t, p.stopWithin(time.Minute))
	}
	delete(b.sinks, sink)
}

// replace ends an instance of a sink, and starts a new one in its place.
func (b *billing) replace(sink string, instance int, end func(*proc)) {
	end(b.sinks[sink][instance])
	b.sinks[sink][instance] = b.startInstance(sink)
}

// sendSteadily sends 50 events per second until stop is called. The first customer has every tenth, the second every
// fiftieth, and all the others share the rest. The relay adds ten.
func (b *billing) sendSteadily() (stop func()) {
	ctx, cancel := context.WithCancel(b.t.Context())
	var sending sync.WaitGroup
	relay := b.openRelay()
	sending.Go(func() {
		defer relay.close()
		for ticks := time.Tick(500 * time.Millisecond); ctx.Err() == nil; <-ticks {
			relay.write(5)
		}
	})
	sending.Go(func() {
		ticks := time.Tick(20 * time.Millisecond)
		for i := 0; ctx.Err() == nil; i++ {
			switch {
			case i%10 == 0:
				b.sendGood(0)
			case i%50 == 1:
				b.sendGood(1)
			default:
				b.sendGood(2 + i*7%(billingCustomers-2))
			}
			<-ticks
		}
	})

	stop = func() {
		cancel()
		sending.Wait()
	}
	b.t.Cleanup(func() {
		b.producer.kill() // A write to its input may be blocked.
		stop()
	})
	return stop
}

func (b *billing) sendGood(customer int) string { return b.send(&b.good, customer, "storage", 100) }

// sendBad sends three events that the database rejects until it is repaired. One is the busiest customer's.
func (b *billing) sendBad() {
	b.send(&b.bad, 0, "support", 100)
	b.send(&b.bad, rand.IntN(billingCustomers), "support", 100)
	b.send(&b.bad, rand.IntN(billingCustomers), "storage", 1<<40)
}

// send gives the producer a customer's next event, and adds that to list.
func (b *billing) send(list *[]string, customer int, product string, cents int64) string {
	b.inputMu.Lock()
	defer b.inputMu.Unlock()
	b.mu.Lock()
	_, event, body := b.nextEvent(list, customer, product, cents)
	b.mu.Unlock()

	if _, err := fmt.Fprintln(b.input, body); err != nil && b.t.Context().Err() == nil {
		b.t.Errorf("writing to the producer: %v", err)
	}
	return event
}

// nextEvent adds a customer's next event to list. The note makes the traffic enough for a split. The mutex is held.
func (b *billing) nextEvent(list *[]string, customer int, product string, cents int64) (name, event, body string) {
	b.numbers[customer]++
	name = fmt.Sprint("c", customer)
	event = fmt.Sprint(name, "/", b.numbers[customer])
	*list = append(*list, event)
	body = fmt.Sprintf(`{"customer": %q, "number": %d, "product": %q, "cents": %d, "note": "%0500d"}`, name, b.numbers[customer], product, cents, 0)
	return name, event, body
}

// owed returns the events that a sink must store.
func (b *billing) owed(sink string, events []string) []string {
	if sink == "ledger" {
		return without(events, b.skipped)
	}
	return events
}

// sent returns the good events so far.
func (b *billing) sent() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.good)
}

// arrivals returns the events of a sink's committed inserts, in their order.
func (b *billing) arrivals(sink string) []string {
	return b.pg.Query("SELECT event FROM arrivals WHERE sink = '" + sink + "' ORDER BY id")
}

// await waits until missing returns no events. It fails only if their number stops falling, so a slow machine passes.
func (b *billing) await(what string, missing func() []string) {
	b.t.Helper()
	const patience = 2 * time.Minute
	began := time.Now()
	progressed := began
	fewest := missing()
	for len(fewest) > 0 {
		if time.Since(progressed) > patience {
			b.t.Fatalf("%s: no progress for %s, with %d events missing, such as %s", what, patience, len(fewest), fewest[0])
		}
		pass(b.t, 500*time.Millisecond)
		if left := missing(); len(left) < len(fewest) {
			fewest = left
			progressed = time.Now()
		}
	}
	b.t.Logf("%s: waited %.1f s", what, time.Since(began).Seconds())
}

// awaitStored waits until the running sinks have stored the good events so far, and count further ones.
func (b *billing) awaitStored(when string, further int) {
	b.t.Helper()
	count := len(b.sent()) + further
	testcheck.Eventually(b.t, 2*time.Minute, "the producer takes events", func() bool { return len(b.sent()) >= count })

	b.await(when, b.unstored(b.sent()))
}

// unstored returns a function that lists the events which a running sink still lacks.
func (b *billing) unstored(events []string) func() []string {
	return func() (missing []string) {
		for sink := range b.sinks {
			missing = append(missing, without(b.owed(sink, events), b.arrivals(sink))...)
		}
		return missing
	}
}

// without returns the events that are not among others.
func without(events, others []string) []string {
	excluded := map[string]bool{}
	for _, event := range others {
		excluded[event] = true
	}
	return slices.DeleteFunc(slices.Clone(events), func(event string) bool { return excluded[event] })
}
