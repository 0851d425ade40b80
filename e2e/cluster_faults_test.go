//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	sqsload "sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
	"sqsgate/cmd/sqsload/sqs"
)

// recoveryBound is how soon after a fault every queue must serve again.
const recoveryBound = 15 * time.Second

// TestClusterFaults runs sqsload on a standard and a FIFO queue with dead-letter queues through
// `serve --ydb`, while the topic server stalls, throttles and cuts sessions. The ledger must be clean,
// which includes that no throttled send is stored, and every queue must recover within recoveryBound.
//
// Faults follow each other for SQSGATE_E2E_FAULTS (default 15s), and at least until each kind has
// occurred. SQSGATE_E2E_SEED (default 1) chooses them.
func TestClusterFaults(t *testing.T) {
	t.Parallel()
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("SQSGATE_E2E_FAULTS"), "15s"))
	if err != nil {
		t.Fatalf("SQSGATE_E2E_FAULTS: %v", err)
	}
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("SQSGATE_E2E_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("SQSGATE_E2E_SEED: %v", err)
	}
	t.Logf("seed %d", seed)

	server := startFaultyServer(t, seed)
	var log tail
	gateway := launch(t, "gateway", &log, "serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
		"--ydb", server.dsn(), "--queue-root", faultQueueRoot, "--state-root", faultStateRoot)
	t.Cleanup(func() {
		gateway.kill()
		if t.Failed() {
			t.Logf("gateway log:\n%s", &log)
		}
	})
	endpoint, err := sqs.ParseEndpoint("http://"+gateway.addr.SQS, false)
	if err != nil {
		t.Fatal(err)
	}
	loads := []*watchedLoad{
		startWatchedLoad(t, sqsload.Options{Endpoint: endpoint, Seed: seed, Queue: "standard", Partitions: 2}),
		startWatchedLoad(t, sqsload.Options{Endpoint: endpoint, Seed: seed, Queue: "ordered.fifo", Partitions: 2, FIFO: true}),
	}

	recovered := awaitRecovery(t, loads, "the start")
	order := rand.New(rand.NewPCG(seed, 0))
	kinds := server.faultKinds()
	order.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	end := time.Now().Add(duration)
	for round := 0; recovered && (round < len(kinds) || time.Now().Before(end)); round++ {
		variants := kinds[round%len(kinds)]
		inject := variants[0]
		if round >= len(kinds) {
			inject = variants[order.IntN(len(variants))]
		}
		recovered = awaitRecovery(t, loads, inject())
	}

	for _, l := range loads {
		l.enough.Store(true)
	}
	for _, l := range loads {
		l.check(t, recovered)
	}
}

// watchedLoad is a run of sqsload whose intervals can be read while it runs.
type watchedLoad struct {
	queue  string
	enough atomic.Bool // ends the load

	done   chan struct{} // closed when report and err are set
	report *report.Run
	err    error

	mu        sync.Mutex
	intervals []interval
}

// interval is one second of a load.
type interval struct {
	from, to time.Time
	series.Point
}

// startWatchedLoad starts a light load in which about one message in fifty fails twice and is dead-lettered.
func startWatchedLoad(t *testing.T, o sqsload.Options) *watchedLoad {
	l := &watchedLoad{queue: o.Queue, done: make(chan struct{})}
	o.Scenario, o.Messages, o.Connections, o.BodyBytes = sqsload.Backlog, 10, 6, 300
	o.Work = 50 * time.Millisecond // paces the load without a schedule to catch up with after a fault
	o.Fail, o.MaxReceives, o.Visibility = 0.15, 2, time.Second
	o.Duration = 24 * time.Hour
	o.Enough = func(series.Snapshot) bool { return l.enough.Load() }
	o.Watch = func(s series.Snapshot) {
		now := time.Now()
		length := time.Duration((s.Point.To - s.Point.From) * float64(time.Second))
		l.mu.Lock()
		defer l.mu.Unlock()
		l.intervals = append(l.intervals, interval{from: now.Add(-length), to: now, Point: s.Point})
	}
	go func() {
		defer close(l.done)
		l.report, l.err = sqsload.Run(t.Context(), o)
	}()
	t.Cleanup(func() { <-l.done })
	return l
}

// serving returns the ends of the first intervals after since in which the queue and its dead-letter
// queue served, or zero times. The queue serves when sends, receives and deletes succeed without any
// error, and most of the messages delivered were sent after since. The dead-letter queue serves when it
// delivers a message from then on.
func (l *watchedLoad) serving(since time.Time) (queue, deadLetters time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, in := range l.intervals {
		if in.from.Before(since) {
			continue
		}
		delivery := in.Calls["delivery"]
		fresh := delivery.Messages > 0 && delivery.P50MS < float64(in.from.Sub(since).Milliseconds())
		failed := false
		for code := range in.Errors {
			failed = failed || !strings.HasPrefix(code, "dead letter")
		}
		if queue.IsZero() && fresh && !failed && in.Calls["send"].Messages > 0 && in.Calls["delete"].Messages > 0 {
			queue = in.to
		}
		if !queue.IsZero() && in.Calls["dead letter"].Messages > 0 {
			return queue, in.to
		}
	}
	return queue, time.Time{}
}

// awaitRecovery is called at the end of a fault. It waits until every queue serves and reports whether all
// did in time.
func awaitRecovery(t *testing.T, loads []*watchedLoad, fault string) (ok bool) {
	t.Helper()
	since := time.Now()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	ok = true
	var took []string
	for _, l := range loads {
		queue, deadLetters := l.serving(since)
		for deadLetters.IsZero() && time.Since(since) <= recoveryBound {
			<-tick.C
			queue, deadLetters = l.serving(since)
		}
		switch {
		case queue.IsZero() || queue.Sub(since) > recoveryBound:
			t.Errorf("queue %s did not serve within %v after %s:\n%s", l.queue, recoveryBound, fault, l.history(since))
			ok = false
		case deadLetters.IsZero() || deadLetters.Sub(since) > recoveryBound:
			t.Errorf("the dead-letter queue of %s did not serve within %v after %s:\n%s", l.queue, recoveryBound, fault, l.history(since))
			ok = false
		default:
			took = append(took, fmt.Sprintf("%s %.0f s, its dead letters %.0f s", l.queue, queue.Sub(since).Seconds(), deadLetters.Sub(since).Seconds()))
		}
	}
	t.Logf("%s, after %s: %s", since.Format(time.TimeOnly), fault, strings.Join(took, "; "))
	return ok
}

// history describes the intervals after since, one per line.
func (l *watchedLoad) history(since time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var b strings.Builder
	for _, in := range l.intervals {
		if in.to.After(since) {
			fmt.Fprintf(&b, "%4.1f s: sent %d, delivered %d (median age %.0f ms), deleted %d, dead letters %d, backlog %d, errors %v\n",
				in.to.Sub(since).Seconds(), in.Calls["send"].Messages, in.Calls["delivery"].Messages, in.Calls["delivery"].P50MS,
				in.Calls["delete"].Messages, in.Calls["dead letter"].Messages, in.Backlog, in.Errors)
		}
	}
	return b.String()
}

// check waits for the end of the load and checks its ledger. complete says that all faults were injected.
func (l *watchedLoad) check(t *testing.T, complete bool) {
	t.Helper()
	<-l.done
	if l.err != nil {
		t.Errorf("load on %s: %v", l.queue, l.err)
	}
	if l.report == nil {
		return
	}
	ledger := l.report.Ledger
	t.Logf("%s: %+v; errors %v", l.queue, ledger, l.report.Errors)
	if ledger.Broken() > 0 || ledger.Foreign > 0 {
		t.Errorf("the ledger of %s is not clean: %+v", l.queue, ledger)
	}
	if complete && l.report.Errors["send: RequestThrottled"] == 0 {
		t.Errorf("no send to %s was throttled, so the run does not show that such sends are not stored", l.queue)
	}
}
