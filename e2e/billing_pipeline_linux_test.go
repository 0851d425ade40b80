//go:build e2e

package e2e

import (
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
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/internal/testing/testcheck"
)

const (
	billingQueue       = "billing.fifo"
	billingDeadLetters = "billing-dlq.fifo"
	billingCustomers   = 1000
)

// billingSinks are the commands of the example's sinks, and also their tables.
var billingSinks = []string{"charges", "ledger"}

// recordArrivals lets the test see every committed insert, including those that a unique key has ignored.
const recordArrivals = `
CREATE TABLE arrivals (id serial, sink text, event text, batch xid8 DEFAULT pg_current_xact_id(), at timestamptz DEFAULT now());
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
	'BEGIN INSERT INTO arrivals (sink, event) VALUES (TG_TABLE_NAME, NEW.customer || chr(47) || NEW.number); RETURN NEW; END';
CREATE TRIGGER note BEFORE INSERT ON charges FOR EACH ROW EXECUTE FUNCTION note();
CREATE TRIGGER note BEFORE INSERT ON ledger FOR EACH ROW EXECUTE FUNCTION note();`

// billing is the programs of examples/billing, with two gateways behind a load balancer, and PostgreSQL.
type billing struct {
	t        *testing.T
	program  string
	pg       *postgres
	fleet    *fleet
	topics   *ydb.Driver
	balancer string // URL
	log      tail   // of the example's programs
	sinks    map[string][]*proc
	producer *proc

	mu      sync.Mutex // guards what follows
	input   io.WriteCloser
	random  *rand.Rand
	numbers [billingCustomers]int // of each customer's last event
	good    []string              // as in "c17/3", in the order of sending
	bad     []string
}

func newBilling(t *testing.T) *billing {
	b := &billing{t: t, program: filepath.Join(t.TempDir(), "billing"), sinks: map[string][]*proc{}, random: rand.New(rand.NewPCG(1, 2))}
	if out, err := exec.CommandContext(t.Context(), "go", "-C", "../examples", "build", "-o", b.program, "./billing").CombinedOutput(); err != nil {
		t.Fatalf("building the example: %v\n%s", err, out)
	}

	b.pg = newPostgres(t)
	schema, err := os.ReadFile("../examples/billing/schema.sql")
	testcheck.Must(t, err)
	b.pg.query(string(schema) + recordArrivals)

	t.Setenv("SQSGATE_E2E_PROFILE", "cloud")
	var topicAddress string
	b.fleet, topicAddress = newEmptyFleet(t)
	b.topics = (&Deployment{last: addresses{Topic: topicAddress}}).YDB(t)
	b.fleet.with = []string{"--config", "../examples/billing/sqsgate.yaml"}
	b.fleet.start("a")
	b.fleet.start("b")
	b.fleet.agree(2)
	b.startBalancer()

	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the example's log:\n%s", &b.log)
		}
	})
	for _, sink := range billingSinks {
		b.sinks[sink] = []*proc{b.start(b.command(sink)), b.start(b.command(sink))}
	}

	producer := b.command("produce")
	b.input, err = producer.StdinPipe()
	testcheck.Must(t, err)
	b.producer = b.start(producer)
	return b
}

// gateways returns those that are running.
func (b *billing) gateways() []*proc {
	return slices.DeleteFunc([]*proc{b.fleet.proc("a"), b.fleet.proc("b")}, func(p *proc) bool { return p == nil })
}

// startBalancer passes each request to a random gateway.
func (b *billing) startBalancer() {
	server := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			gateways := b.gateways()
			r.SetURL(&url.URL{Scheme: "http", Host: gateways[rand.IntN(len(gateways))].addr.SQS})
		},
		Transport:    &http.Transport{MaxIdleConnsPerHost: 300},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	})
	b.t.Cleanup(server.Close)
	b.balancer = server.URL
}

func (b *billing) command(name string) *exec.Cmd {
	cmd := exec.Command(b.program, "-ydb", b.fleet.dsn, name)
	cmd.Env = append(os.Environ(), "DATABASE_URL="+b.pg.url, "AWS_ENDPOINT_URL="+b.balancer,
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

// replace ends an instance of a sink, and starts a new one in its place.
func (b *billing) replace(sink string, instance int, end func(*proc)) {
	end(b.sinks[sink][instance])
	b.sinks[sink][instance] = b.start(b.command(sink))
}

// sendSteadily sends 50 events per second until stop is called. The first customer has every tenth, the second every
// fiftieth, and all the others share the rest.
func (b *billing) sendSteadily() (stop func()) {
	ctx, cancel := context.WithCancel(b.t.Context())
	var sending sync.WaitGroup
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
	b.send(&b.bad, b.random.IntN(billingCustomers), "support", 100)
	b.send(&b.bad, b.random.IntN(billingCustomers), "storage", 1<<40)
}

// send gives the producer a customer's next event, and adds that to list. The note makes the traffic enough for a split.
func (b *billing) send(list *[]string, customer int, product string, cents int64) (event string) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.numbers[customer]++
	event = fmt.Sprintf("c%d/%d", customer, b.numbers[customer])
	*list = append(*list, event)
	_, err := fmt.Fprintf(b.input, `{"customer": "c%d", "number": %d, "product": %q, "cents": %d, "note": "%0500d"}`+"\n",
		customer, b.numbers[customer], product, cents, 0)
	if err != nil && b.t.Context().Err() == nil {
		b.t.Errorf("writing to the producer: %v", err)
	}
	return event
}

// sent returns the good events so far.
func (b *billing) sent() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.good)
}

// arrivals returns the events of a sink's committed inserts, in their order.
func (b *billing) arrivals(sink string) []string {
	return b.pg.query("SELECT event FROM arrivals WHERE sink = '" + sink + "' ORDER BY id")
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

// awaitStored waits until both sinks have stored the good events so far, and count further ones.
func (b *billing) awaitStored(when string, further int) {
	b.t.Helper()
	count := len(b.sent()) + further
	testcheck.Eventually(b.t, 2*time.Minute, "the producer takes events", func() bool { return len(b.sent()) >= count })

	b.await(when, b.unstored(b.sent()))
}

// unstored returns a function that lists the events which a sink still lacks.
func (b *billing) unstored(events []string) func() []string {
	return func() (missing []string) {
		for _, sink := range billingSinks {
			missing = append(missing, without(events, b.arrivals(sink))...)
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
