package consumer_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
)

// ledger records the responses that the clients of the crash test received. A response counts only if
// it was recorded before the power failure.
type ledger struct {
	t      *testing.T
	fifo   bool
	events *testfault.Events

	mu      sync.Mutex
	failed  bool // the power has failed, so later responses do not count
	entries map[string]*entry
}

type entry struct {
	until    time.Time // the lease holds until then
	count    int
	asked    bool // a delete was requested
	deleted  bool // the delete was acknowledged
	received bool
	story    []string
}

// tell adds an event to the story of a message, and to the history of the test.
func (l *ledger) tell(body, format string, args ...any) {
	event := fmt.Sprintf(format, args...)
	l.events.Notef("%s: %s", body, event)

	e := l.entries[body]
	e.story = append(e.story, time.Now().Format("15:04:05.000 ")+event)
}

// violation reports a broken invariant. l.mu is held.
func (l *ledger) violation(body string, format string, args ...any) {
	what := fmt.Sprintf(format, args...)
	l.events.Notef("%s: violation: %s", body, what)
	l.t.Errorf("%s: %s\n  %s", body, what, strings.Join(l.entries[body].story, "\n  "))
}

// received checks the response to a receive against the ledger. It returns the messages that the
// client has certainly received.
func (l *ledger) received(got []consumer.Received, visibility time.Duration) []consumer.Received {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed {
		l.events.Notef("received %v after the power failure", bodies(got))
		return nil
	}
	now := time.Now()
	for _, m := range got {
		body := string(m.Record.Data)
		e := l.entries[body]
		l.tell(body, "received, count %d, for %v, by the owner of handle %s", m.ReceiveCount, visibility, m.Handle)
		switch {
		case e.deleted:
			l.violation(body, "came back after its delete was answered")
		case now.Before(e.until):
			l.violation(body, "came %v before its lease ended", e.until.Sub(now))
		case m.ReceiveCount <= e.count:
			l.violation(body, "the count was %d before", e.count)
		}
		e.until, e.count, e.received = now.Add(visibility), m.ReceiveCount, true
		if !l.fifo {
			continue
		}
		group, n := splitBody(body)
		for i := range n {
			before := fmt.Sprintf("%s/%d", group, i)
			if o := l.entries[before]; o != nil && !o.asked && !slices.ContainsFunc(got, func(m consumer.Received) bool { return string(m.Record.Data) == before }) {
				l.violation(body, "came before %s", before)
			}
		}
	}
	return got
}

func splitBody(body string) (group string, n int) {
	group, number, _ := strings.Cut(body, "/")
	if _, err := fmt.Sscan(number, &n); err != nil {
		panic(err)
	}
	return group, n
}

// ask records a request about a message before it is sent. The returned function records its outcome.
func (l *ledger) ask(body, what string, change func(e *entry, answered bool)) func(error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[body]
	l.tell(body, "%s asked", what)
	change(e, false)
	return func(err error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if err != nil || l.failed {
			l.tell(body, "%s: %v, after the power failure: %v", what, err, l.failed)
			return
		}
		l.tell(body, "%s answered", what)
		change(e, true)
	}
}

// work runs one client, which receives and settles messages until the server stops.
func (l *ledger) work(q *consumer.Queue, rnd *rand.Rand) {
	for range 3 {
		visibility := time.Duration(5+rnd.IntN(20)) * time.Second
		got, err := q.Receive(l.t.Context(), consumer.ReceiveRequest{Max: 1 + rnd.IntN(4), Visibility: visibility})
		if err != nil {
			l.events.Notef("receive: %v", err)
			return
		}
		for _, m := range l.received(got, visibility) {
			body := string(m.Record.Data)
			switch rnd.IntN(6) {
			case 0:
				continue
			case 1:
				extended := time.Duration(rnd.IntN(3)) * 15 * time.Second // 0 releases it
				until := time.Now().Add(extended)
				done := l.ask(body, "visibility "+extended.String(), func(e *entry, answered bool) {
					if answered || until.Before(e.until) {
						e.until = until
					}
				})
				done(q.ChangeVisibility(l.t.Context(), []consumer.VisibilityChange{{Handle: m.Handle, Timeout: extended}})[0])
			default:
				done := l.ask(body, "delete", func(e *entry, answered bool) {
					e.asked, e.deleted = true, e.deleted || answered
				})
				done(q.Delete(l.t.Context(), []string{m.Handle})[0])
			}
		}
	}
}

// The power fails repeatedly while clients receive, delete, extend and release messages. Every earlier
// response still holds afterwards, however much unsynced data the disk has kept.
func TestPowerFailures(t *testing.T) {
	testsize.Long(t)
	const rounds, clients = 40, 4
	// Each mode has its own history, so that a failure prints the events that led to it.
	for _, test := range []struct {
		fifo bool
		mode mode
	}{{false, soleMode}, {false, homeMode}, {true, soleMode}, {true, homeMode}} {
		fifo := test.fifo
		t.Run(fmt.Sprintf("fifo=%v,mode=%s", fifo, test.mode), func(t *testing.T) {
			seed := rand.Uint64()
			t.Logf("seed %d", seed)
			events := testfault.RecordEvents(t)
			bubbleIn(t, test.mode, 2, func(t *testing.T, s *stack) {
				rnd := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // not for security
				l := &ledger{t: t, fifo: fifo, events: events, entries: map[string]*entry{}}
				next := map[string]int{}
				for round := range rounds {
					events.Notef("round %d", round)
					for p := range int64(2) {
						var batch []message
						for g := range 2 {
							group := fmt.Sprintf("g%d-%d", p, g)
							for range rnd.IntN(4) {
								body := fmt.Sprintf("%s/%d", group, next[group])
								next[group]++
								batch = append(batch, message{body: body, group: group, deduplication: body})
								l.entries[body] = &entry{}
								l.tell(body, "write to partition %d", p)
							}
						}
						if len(batch) > 0 {
							s.write(p, batch...)
						}
					}
					q := s.c.Queue(spec(fifo))
					if round%3 == 0 {
						s.receiveNothing(q) // so that this round begins with open partitions
					}
					var running sync.WaitGroup
					for c := range clients {
						own := rand.New(rand.NewPCG(seed, uint64(round*clients+c+1))) //nolint:gosec // not for security
						running.Go(func() { l.work(q, own) })
					}
					for range rnd.IntN(2000) {
						runtime.Gosched()
					}
					l.mu.Lock()
					l.failed = true
					kept := rnd.IntN(101)
					events.Notef("the power fails, and the disk keeps %d%% of the unsynced data", kept)
					disk := s.powerFailure(vfs.CrashCloneCfg{UnsyncedDataPercent: kept, RNG: rnd})
					l.mu.Unlock()
					running.Wait()
					s.goOn(disk)
					events.Notef("restarted")
					l.failed = false
					testcheck.Elapse(time.Duration(rnd.IntN(8000)) * time.Millisecond)
				}
				events.Notef("draining the queue")
				drain(s, l, s.c.Queue(spec(fifo)))
			})
		})
	}
}

// receiveNothing opens the queue.
func (s *stack) receiveNothing(q *consumer.Queue) {
	s.t.Helper()
	if _, err := q.Counts(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
}

// drain deletes every message that arrives within the longest lease, and checks for missing ones.
func drain(s *stack, l *ledger, q *consumer.Queue) {
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); {
		got := l.received(s.receive(q, 5*time.Second), time.Minute)
		for _, m := range got {
			l.ask(string(m.Record.Data), "delete", func(e *entry, answered bool) { e.asked, e.deleted = true, e.deleted || answered })(nil)
		}
		s.delete(q, got...)
	}
	total := 0
	for body, e := range l.entries {
		total++
		if !e.received && !e.asked {
			l.violation(body, "was lost")
		}
	}
	s.wantCounts(q, 0, 0, 0)
	s.t.Logf("%d messages", total)
}
