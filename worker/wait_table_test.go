package worker_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/publisher"
	"sqsgate/worker"
)

// sink is a queue with three attempts, and a database whose every error the handler answers with Wait. The messages are
// numbered, and take turns among the groups.
type sink struct {
	*stack
	kind, url string
	server    worker.SQS
	begin     time.Time
	publisher *publisher.Publisher

	// A scenario may change these before it starts a Worker.
	groups, bulkSize int
	latency, outage  time.Duration
	visibility       time.Duration
	maxCount         int                       // the highest receive count that a stored message may have
	delay            func(n int) time.Duration // how much longer a call with that message takes now
	fails            func(n int) bool          // whether a call with that message fails now
	isFiltered       func(n int) bool          // whether the handler acknowledges it unseen

	mu          sync.Mutex
	sent        []time.Duration
	stored      map[int]time.Duration
	lastOfGroup map[string]int
}

func newSink(s *stack, kind, queue string) *sink {
	never := func(int) bool { return false }
	c := &sink{
		stack: s, kind: kind, url: s.createLimited(queue, 3), server: s.client, begin: time.Now(),
		groups: 1 << 20, bulkSize: 100, latency: 20 * time.Millisecond, fails: never, isFiltered: never,
		visibility: 10 * time.Minute, maxCount: 1, delay: func(int) time.Duration { return 0 },
		outage: 3 * time.Minute, stored: map[int]time.Duration{}, lastOfGroup: map[string]int{},
	}
	if kind == "BulkHandler" && queue == "q.fifo" { // An hour takes seconds of CPU time, so only one case has it.
		c.outage = time.Hour
	}

	var err error
	c.publisher, err = publisher.Open(s.t.Context(), publisher.Options{Client: s.client, QueueURL: c.url})
	testcheck.Must(s.t, err)
	return c
}

func (c *sink) now() time.Duration { return time.Since(c.begin) }

func (c *sink) add(count int) {
	list := make([]publisher.Message, count)
	for i := range list {
		list[i].Body = strconv.Itoa(len(c.sent))
		if strings.HasSuffix(c.url, ".fifo") {
			list[i].GroupID = fmt.Sprint("g", len(c.sent)%c.groups)
		}
		c.sent = append(c.sent, c.now())
	}
	_, err := c.publisher.PublishAll(c.t.Context(), slices.Values(list))
	testcheck.Must(c.t, err)
}

// trickle sends count messages in each interval.
func (c *sink) trickle(count int, interval, total time.Duration) {
	for range total / interval {
		c.add(count)
		testcheck.Sleep(interval)
	}
}

// store fails the whole call if one of its messages fails.
func (c *sink) store(batch []worker.Message, broken bool) worker.Outcome {
	numbers := make([]int, len(batch))
	var delay time.Duration
	for i, m := range batch {
		numbers[i], _ = strconv.Atoi(m.Body)
		delay = max(delay, c.delay(numbers[i]))
	}
	testcheck.Sleep(c.latency + delay)

	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range numbers {
		if !c.isFiltered(n) && (broken || c.fails(n)) {
			return worker.Wait(errDown)
		}
	}

	for i, n := range numbers {
		group := batch[i].GroupID
		if _, isRepeated := c.stored[n]; isRepeated {
			c.t.Errorf("message %d is repeated", n)
		}
		if group != "" && n < c.lastOfGroup[group] {
			c.t.Errorf("message %d is overtaken", n)
		}
		if count := batch[i].ReceiveCount; count > c.maxCount {
			c.t.Errorf("message %d has the receive count %d, want at most %d", n, count, c.maxCount)
		}
		c.stored[n] = c.now()
		c.lastOfGroup[group] = n
	}
	return worker.Ack()
}

// start runs an instance. A broken one cannot reach the database.
func (c *sink) start(broken bool) *running {
	o := worker.Options{Client: c.server, QueueURL: c.url, Visibility: c.visibility}
	store := func(_ context.Context, batch []worker.Message) worker.Outcome { return c.store(batch, broken) }
	handlerKinds[c.kind](&o, store)
	if o.BulkHandler != nil {
		o.BulkSize = c.bulkSize
	}
	return c.run(o)
}

// expectStored waits for limit. Each message that does not fail must have been stored within limit of its send, or
// of repaired.
func (c *sink) expectStored(repaired, limit time.Duration) {
	c.t.Helper()
	testcheck.Sleep(max(repaired-c.now(), 0) + limit)
	c.checkStored(repaired, limit)
	c.expect(c.deadLetters(), "0", "0")
}

func (c *sink) deadLetters() string {
	name := strings.LastIndexByte(c.url, '/') + 1
	return c.url[:name] + "dead-" + c.url[name:]
}

// checkStored is like expectStored, but does not wait, and allows dead letters.
func (c *sink) checkStored(repaired, limit time.Duration) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()

	var slowest time.Duration
	missing := 0
	for n, sent := range c.sent {
		if at, ok := c.stored[n]; ok {
			slowest = max(slowest, at-max(sent, repaired))
		} else if !c.fails(n) {
			missing++
		}
	}
	c.t.Logf("the slowest message took %s", slowest)
	if missing > 0 {
		c.t.Errorf("%d of %d messages are missing", missing, len(c.sent))
	}
	if slowest > limit {
		c.t.Errorf("the slowest message took %s, want at most %s", slowest, limit)
	}
}

// restarts replaces one of the instances ten times during an outage.
func (c *sink) restarts(instances int, outage time.Duration) {
	c.groups = 10
	c.fails = func(int) bool { return c.now() < outage }
	c.add(20)
	fleet := make([]*running, instances)
	for i := range fleet {
		fleet[i] = c.start(false)
	}

	for i := range 10 {
		testcheck.Sleep(outage / 11)
		if instances > 1 { // In a rolling deploy, the successor starts first.
			fleet = append(fleet, c.start(false))
		}
		testcheck.Must(c.t, fleet[i].end())
		if instances == 1 {
			fleet = append(fleet, c.start(false))
		}
	}
	c.expectStored(outage, 10*time.Second)
}

func (c *sink) badRows(messages int, limit time.Duration, isBad func(int) bool) *running {
	c.fails = isBad
	c.add(messages)
	r := c.start(false)
	c.expectStored(0, limit)
	return r
}

// brokenInstance starts the broken one first, so that it takes what it can.
func (c *sink) brokenInstance() {
	c.groups = 40
	c.start(true)
	c.add(200)
	testcheck.Sleep(time.Second)
	c.start(false)
	c.trickle(1, 2*time.Second, time.Minute)
	c.expectStored(0, time.Minute)
}

// partialOutage fails the messages that isDown selects, and that the handler does not filter.
func (c *sink) partialOutage(isDown func(n int) bool) {
	c.fails = func(n int) bool { return isDown(n) && c.now() < c.outage }
	c.start(false)
	c.trickle(10, c.outage/20, c.outage)
	c.expectStored(c.outage, time.Minute)
}

func (c *sink) unreliable(fails func() bool) {
	const repaired = 2 * time.Minute
	c.groups = 20
	c.fails = func(int) bool { return c.now() < repaired && fails() }
	c.add(100)
	c.start(false)
	c.trickle(1, 2*time.Second, repaired)
	c.expectStored(repaired, time.Minute)
}

var waitScenarios = map[string]func(*sink){
	"restarts":       func(c *sink) { c.restarts(1, c.outage) },
	"rolling deploy": func(c *sink) { c.restarts(2, c.outage) },
	"one in 20":      func(c *sink) { c.badRows(400, 15*time.Second, func(n int) bool { return n%20 == 0 }) },
	"one of 500": func(c *sink) {
		c.bulkSize = 500
		c.badRows(500, 15*time.Second, func(n int) bool { return n == 250 })
	},
	"first 40": func(c *sink) { c.badRows(140, 2*time.Minute, func(n int) bool { return n < 40 }) },
	"first 40 of slow calls": func(c *sink) {
		c.latency = time.Second
		c.badRows(140, 2*time.Minute, func(n int) bool { return n < 40 })
	},
	"broken instance": (*sink).brokenInstance,
	"broken instance in a backlog": func(c *sink) {
		c.latency, c.bulkSize = 2*time.Second, 2
		c.add(300) // a minute of work for ten handlers
		c.start(true)
		c.start(false)
		c.expectStored(time.Minute, 30*time.Second)
	},
	"tenant": func(c *sink) { c.partialOutage(func(n int) bool { return n%10 == 0 }) },
	"filter": func(c *sink) {
		c.isFiltered = func(n int) bool { return n%10 != 0 }
		c.partialOutage(func(int) bool { return true })
	},
	"half fail": func(c *sink) { c.unreliable(func() bool { return rand.N(2) == 0 }) },
	"flaps":     func(c *sink) { c.unreliable(func() bool { return c.now()/(3300*time.Millisecond)%2 == 0 }) },

	"kills":                    (*sink).kills,
	"shared backlog":           (*sink).sharedBacklog,
	"5000 fail":                func(c *sink) { c.manyFail(5000, false) },
	"200 fail after a restart": func(c *sink) { c.manyFail(200, true) },
	"bad head":                 func(c *sink) { c.badHead(0) },
	"bad head with deploys":    func(c *sink) { c.badHead(20) },
}

func forEachSink(t *testing.T, name string, scenario func(*sink)) {
	t.Helper()
	for kind := range handlerKinds {
		for _, queue := range []string{"q", "q.fifo"} {
			bubbleCase(t, name+"/"+kind+"/"+queue, func(_ *testing.T, s *stack) { scenario(newSink(s, kind, queue)) })
		}
	}
}

func TestWaitIsHarmlessInEveryCase(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	for name, scenario := range waitScenarios {
		forEachSink(t, name, scenario)
	}
}

func TestRestartsInAnOutageCostNoAttempt(t *testing.T) {
	testsize.Slow(t)
	bubble(t, func(_ *testing.T, s *stack) { newSink(s, "BulkHandler", "q.fifo").restarts(1, 33*time.Second) })
}

func TestBrokenInstanceLeavesItsGroupsToAnother(t *testing.T) {
	bubble(t, func(_ *testing.T, s *stack) {
		c := newSink(s, "BulkHandler", "q.fifo")
		c.groups = 20
		c.start(true)
		c.add(40)
		testcheck.Sleep(time.Second)
		c.start(false)
		c.expectStored(0, 40*time.Second)
	})
}

func TestFailingMessagesAreNamedAndHoldUpNoOthers(t *testing.T) {
	t.Parallel()
	for kind, queue := range map[string]string{"Handler": "q.fifo", "BulkHandler": "q"} {
		bubbleCase(t, kind, func(t *testing.T, s *stack) {
			c := newSink(s, kind, queue)
			c.fails = func(n int) bool { return n%5 == 0 }
			c.add(60)
			r := c.start(false)
			c.trickle(1, time.Second, 9*time.Second)
			c.expectStored(0, 15*time.Second)

			logged := r.log.Count("WARN", "fails while others succeed", "message_id", errDown.Error())
			if logged < 12 || logged > 14 {
				t.Errorf("%d messages were named, want the 12 of the backlog, and at most the later two", logged)
			}
			r.expectMetric("failing_messages_total", logged)
		})
	}
}

// Its successes hide that it is broken.
func TestInstanceThatFiltersLeavesItsMessagesToOthers(t *testing.T) {
	testsize.Slow(t)
	bubble(t, func(_ *testing.T, s *stack) {
		c := newSink(s, "Handler", "q")
		c.isFiltered = func(n int) bool { return n%10 != 0 }
		c.start(true)
		c.start(false)
		c.trickle(10, 2*time.Second, time.Minute)
		c.expectStored(0, time.Minute)
	})
}

// From some time on, each failing call takes ten seconds, so the retries and the redeliveries could occupy all
// handlers.
func TestMessagesFlowBesideAThousandThatWait(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	for kind, queue := range map[string]string{"Handler": "q.fifo", "BulkHandler": "q"} {
		bubbleCase(t, kind, func(_ *testing.T, s *stack) {
			const hangs, repaired = 30 * time.Second, 3 * time.Minute
			c := newSink(s, kind, queue)
			c.fails = func(n int) bool { return n < 2000 && n%2 == 1 && c.now() < repaired }
			c.delay = func(n int) time.Duration {
				if c.fails(n) && c.now() > hangs {
					return 10 * time.Second
				}
				return 0
			}
			c.add(2000)
			c.start(false)
			c.trickle(1, 5*time.Second, repaired)

			c.expectStored(repaired, time.Minute)
			for n := 2002; n < len(c.sent); n++ {
				if took := c.stored[n] - c.sent[n]; took > 5*time.Second {
					c.t.Errorf("message %d took %s", n, took)
				}
			}
		})
	}
}
