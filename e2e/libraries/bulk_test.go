package libraries

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/worker"
)

var bulkSeeds = flag.Uint64("bulk.seeds", 2, "the number of seeds in TestBulkHandler")

const (
	bulkTimeout = 2 * time.Second
	// waitHit counts the messages for which the handler has returned Wait.
	waitHit = "wait"
)

// mishap is what a message does to a call of a BulkHandler.
type mishap string

const (
	retries      mishap = "retry"
	retriesLater mishap = "retry later"
	staysOpen    mishap = "unfinished"
	panics       mishap = "panic"
	timesOut     mishap = "timeout"
	miscounts    mishap = "malformed result"
)

var mishaps = []mishap{retries, retriesLater, staysOpen, panics, timesOut, miscounts}

// flaw makes a message fail its first attempts.
type flaw struct {
	mishap   mishap
	attempts int
}

// sink is a BulkHandler for messages with flaws. An attempt has failed if the handler has returned another outcome
// than Ack for the message, or if the message has ruined a call in which it was alone.
type sink struct {
	job   *job
	flaws map[int]flaw

	mu       sync.Mutex
	failures map[int]int
	highest  map[int]int // receive count
	downFor  int         // Unless it is 0, the sink's database is down for each message whose index is a multiple of it.
}

// Each seed chooses the flaws, the workers' options, when the workers restart and the faults hit, and the
// outages of the handler's database.
func TestBulkHandler(t *testing.T) {
	testsize.Slow(t)
	for seed := range *bulkSeeds {
		for _, q := range []queue{standard, fifo, shardedFIFO} {
			for _, noRedrive := range []bool{false, true} {
				for _, outages := range []bool{false, true} {
					t.Run(fmt.Sprintf("seed=%d/%s/redrive=%t/outages=%t", seed, q.name, !noRedrive, outages), func(t *testing.T) {
						runBulkJob(t, scenario{queue: q, noRedrive: noRedrive, outages: outages}, seed)
					})
				}
			}
		}
	}
}

func runBulkJob(t *testing.T, s scenario, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	s.messages = 300
	s.groups = []int{100, 7, 30}[seed%3]
	s.interval = time.Duration(random.IntN(20)) * time.Millisecond
	s.work = time.Duration(random.IntN(300)) * time.Millisecond

	sink := &sink{flaws: map[int]flaw{}, failures: map[int]int{}, highest: map[int]int{}}
	var poison []int
	for n, index := range random.Perm(s.messages)[:4*len(mishaps)] {
		f := flaw{mishaps[n%len(mishaps)], 1 + random.IntN(maxAttempts-1)}
		if n < len(mishaps) && !s.noRedrive {
			f.attempts = maxAttempts
			poison = append(poison, index)
		}
		sink.flaws[index] = f
	}
	s.requiredHits = append(s.requiredHits, waitHit)
	for _, m := range mishaps {
		s.requiredHits = append(s.requiredHits, string(m))
	}

	size := 5 + random.IntN(100)
	wait := time.Duration(1+random.IntN(2000)) * time.Millisecond
	concurrency := 1 + random.IntN(10)
	s.configure = func(j *job, o *worker.Options) {
		if sink.job == nil {
			sink.job = j
		}
		o.Handler = nil
		o.BulkHandler = sink.handle
		o.BulkSize = size
		o.BulkWait = wait
		o.Concurrency = concurrency
		o.HandlerTimeout = bulkTimeout
		o.StopTimeout = 5 * time.Minute
	}

	if s.outages {
		faultRandom := rand.New(rand.NewPCG(seed, 1))
		s.plan = func(a action, n int) fault {
			f := faults[faultRandom.IntN(len(faults))]
			if a == send || n%7 != 0 || n > 70 || !f.appliesTo(a) {
				return none
			}
			return f
		}
	}

	s.run(t, func(j *job) {
		for round := range 3 {
			j.awaitHandled(1 + round*s.messages/3)
			testcheck.Sleep(time.Duration(random.IntN(500)) * time.Millisecond)
			sink.setDownFor(1 + round)
			if s.outages && round == 1 {
				j.killServer()
			}
			testcheck.Sleep(time.Duration(35+random.IntN(60)) * time.Second)
			sink.setDownFor(0)
			testcheck.Sleep(15 * time.Second) // A restart would cost the waiting messages an attempt.
			j.restartWorkers()
		}

		j.awaitEmptyQueue()
		j.readDeadLetters()
		slices.Sort(poison)
		if got := j.client.record.deadLetters(); !s.outages && !slices.Equal(got, poison) {
			j.t.Errorf("the dead letters are %v, want %v", got, poison)
		}
	})
}

func (s *sink) setDownFor(divisor int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.downFor = divisor
}

func (s *sink) isDownFor(m worker.Message) bool {
	return s.downFor > 0 && indexOf(m.Body)%s.downFor == 0
}

func (s *sink) handle(ctx context.Context, batch []worker.Message) []worker.Outcome {
	testcheck.Sleep(s.job.work)
	outcomes, ruin := s.apply(batch)
	switch ruin {
	case panics:
		panic("fault of a test")
	case timesOut:
		<-ctx.Done()
	case miscounts:
		return outcomes[1:]
	case retries, retriesLater, staysOpen:
	}
	return outcomes
}

// apply records the attempts of batch. If a message ruins the call, it returns that mishap, and Ack for all messages.
func (s *sink) apply(batch []worker.Message) (outcomes []worker.Outcome, ruin mishap) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.check(batch)

	outcomes = slices.Repeat([]worker.Outcome{worker.Ack()}, len(batch))
	for _, m := range batch {
		if ruin := s.mishapOf(m); slices.Contains([]mishap{panics, timesOut, miscounts}, ruin) && !s.isDownFor(m) {
			if len(batch) == 1 {
				s.noteAttempt(m)
			}
			return outcomes, ruin
		}
	}

	failed := map[mishap]worker.Outcome{retries: worker.Retry(), retriesLater: worker.RetryAfter(3 * time.Second), staysOpen: worker.Unfinished()}
	stoppedGroups := map[string]bool{}
	for i, m := range batch {
		if stoppedGroups[m.GroupID] {
			continue // The Worker must ignore this Ack.
		}
		if s.isDownFor(m) {
			outcomes[i] = worker.Wait(errors.New("the database is down"))
			stoppedGroups[m.GroupID] = s.job.client.record.fifo
			s.job.client.hits.Add(waitHit, 1)
			continue
		}
		if o, ok := failed[s.mishapOf(m)]; ok {
			outcomes[i] = o
			stoppedGroups[m.GroupID] = s.job.client.record.fifo
		}
		s.noteAttempt(m)
	}
	return outcomes, ""
}

func (s *sink) mishapOf(m worker.Message) mishap {
	index := indexOf(m.Body)
	if f := s.flaws[index]; s.failures[index] < f.attempts {
		return f.mishap
	}
	return ""
}

func (s *sink) noteAttempt(m worker.Message) {
	index := indexOf(m.Body)
	mishap := s.mishapOf(m)
	s.job.client.record.noteHandled(index, mishap != "")
	if mishap != "" {
		s.failures[index]++
		s.job.client.hits.Add(string(mishap), 1)
	}
}

// check verifies the receive counts, and the composition of the batch under a redrive policy.
func (s *sink) check(batch []worker.Message) {
	j := s.job
	// Without a policy, a message also returns at a stop, or behind a failed message of its group.
	mayReturnUnseen := j.noRedrive || j.outages
	// A standard queue applies a repeated visibility change to the next delivery, which a third can then overtake.
	mayBeOvertaken := j.outages && !j.client.record.fifo

	groups := map[string]bool{}
	for _, m := range batch {
		index := indexOf(m.Body)
		count := m.ReceiveCount
		if mayBeOvertaken {
			count = max(count, s.highest[index])
		}
		s.highest[index] = count

		want := s.failures[index] + 1
		if count < want || count > want && !mayReturnUnseen {
			j.t.Errorf("message %s has the receive count %d, want %d", m.Body, count, want)
		}
		if j.noRedrive {
			continue
		}

		if m.ReceiveCount == maxAttempts && len(batch) > 1 {
			j.t.Errorf("message %s shares its last attempt with %d others", m.Body, len(batch)-1)
		}
		if j.client.record.fifo && groups[m.GroupID] {
			j.t.Errorf("a batch has several messages of %s", m.GroupID)
		}
		groups[m.GroupID] = true
	}
}
