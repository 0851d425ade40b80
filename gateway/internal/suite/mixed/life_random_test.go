package mixed_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
)

var (
	firstSeed = flag.Uint64("life.first", 1, "first seed of TestLifeRandomHistories")
	seedCount = flag.Uint64("life.seeds", 15, "number of seeds of TestLifeRandomHistories")
)

// A seed fixes the clients and the order of the steps, but not the order of goroutines.
func TestLifeRandomHistories(t *testing.T) {
	testsize.Long(t)
	var hits testfault.Hits
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			queue := oneOf(rng, "events", "events.fifo")
			latency := oneOf(rng, 0, 4*time.Millisecond)
			runLife(t, queue, latency, func(l *life) { randomLife{l, rng, &hits}.run() })
		})
	}
	if *seedCount > 1 {
		hits.Require(t)
	}
}

func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

// randomLife draws the steps of a history.
type randomLife struct {
	*life
	rng  *rand.Rand
	hits *testfault.Hits
}

type randomStep struct {
	name  string
	times int // in each history
	run   func()
}

func (r randomLife) run() {
	r.producers = append(r.producers,
		&producer{life: r.life, kind: groupWriter, inFlight: 1},
		&producer{life: r.life, kind: keyedWriter, inFlight: 1},
		&producer{life: r.life, kind: keyedWriter, inFlight: 6},
	)
	for range 4 {
		r.addRandomConsumer()
	}

	for _, step := range r.plan() {
		r.events.Notef("step: %s", step.name)
		step.run()
		if r.t.Failed() {
			r.t.FailNow()
		}
		testcheck.Sleep(oneOf(r.rng, 0, 10*time.Millisecond, 2*time.Second))
	}

	r.write()
	r.hits.Add("emptied parents", r.emptiedParents())
	for _, p := range r.producers {
		r.hits.Add(fmt.Sprintf("%s writes with %d in flight", p.kind, p.inFlight), len(p.acknowledged))
	}
}

// plan returns all steps in a random order.
func (r randomLife) plan() (plan []randomStep) {
	for _, step := range []randomStep{
		{"split a partition", 3, r.amidWrites(r.splitOne)},
		{"raise the minimum", 2, r.amidWrites(func() { r.raiseMinimum(len(r.activePartitions()) + 1 + r.rng.IntN(3)) })},
		{"add a consumer", 4, r.amidWrites(r.addRandomConsumer)},
		{"start and stop members", 6, r.amidWrites(r.changeMembers)},
		{"pause consumers", 3, r.amidWrites(r.pauseSome)},
		{"stop the SQS worker", 1, r.amidWrites(r.worker.stop)},
		{"apply retention", 4, r.amidWrites(func() { r.expire(oneOf(r.rng, time.Second, 12*time.Second, 30*time.Second)) })},
		{"restart", 1, r.amidWrites(func() { r.restartOn(r.disk) })},
		{"crash", 2, r.amidWrites(r.crash)},
		{"restore", 1, func() { r.restoreAfter(r.amidWrites(r.splitOne)) }},
		{"purge", 1, r.purge},
		{"replace the writers", 1, r.closeWriters},
		{"exceed max_lag", 1, func() { testcheck.Sleep(maxLag) }},
		{"check", 3, r.check},
	} {
		for range step.times {
			plan = append(plan, step)
		}
	}

	r.rng.Shuffle(len(plan), func(i, j int) { plan[i], plan[j] = plan[j], plan[i] })
	return plan
}

// amidWrites makes a step begin while writes are in flight.
func (r randomLife) amidWrites(step func()) func() {
	return func() {
		r.writeDuring(func() {
			testcheck.Sleep(time.Duration(r.rng.IntN(10)) * time.Millisecond)
			step()
		})
	}
}

// splitOne splits a partition without the gateway's knowledge, as load does.
func (r randomLife) splitOne() {
	testcheck.Must(r.t, r.server.Control.Split(r.queue, oneOf(r.rng, r.activePartitions()...)))
}

func (r randomLife) addRandomConsumer() {
	c := r.addConsumer(
		oneOf(r.rng, defaultReader, defaultReader, legacyReader, listener, listener),
		oneOf(r.rng, syncCommits, syncCommits, asyncCommits, asyncCommits, ownOffsets),
		oneOf(r.rng, fromOldest, fromOldest, fromOldest, consumerReadFrom, sessionReadFrom, sessionMaxLag),
	)
	c.bufferBytes = oneOf(r.rng, 300, 1<<20)
	c.batchSize = oneOf(r.rng, 1, 100)
	c.join(0)
}

func (r randomLife) changeMembers() {
	for _, c := range r.consumers {
		change := oneOf(r.rng, c.join, c.join, c.leave)
		change(r.rng.IntN(len(c.members)))
	}
}

func (r randomLife) pauseSome() {
	for _, c := range r.consumers {
		c.pausedBelow.Store(oneOf[int64](r.rng, 0, 0, 3, allPartitions))
	}
}
