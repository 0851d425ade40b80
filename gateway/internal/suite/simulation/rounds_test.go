package simulation_test

import (
	"fmt"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
)

const (
	// roundRetentionEvery is the interval at which the topic server applies retention.
	roundRetentionEvery = 5 * time.Second
	// roundRepetitions is how often a round with the trait repeated makes its call. It exceeds the filters that a
	// subscription remembers.
	roundRepetitions = 40
)

// TestRounds checks that no call breaks these rules:
//
//  1. Each acknowledged message is delivered by every queue that owes it, in its group's order, with its group and
//     attributes. Only an order to delete it, or expiry as on AWS, ends that debt. A call that cannot keep the rule is
//     refused, and says why.
//  2. Nothing else is delivered.
//  3. Nothing else is kept, and a message that is not owed never makes another one wait.
//
// A round holds messages in one state (rounds_states_test.go), makes one call (rounds_calls*_test.go), and lets the
// workers finish. Its traits vary the setup (rounds_plans_test.go). A model of the queues and subscriptions
// (rounds_model_test.go) says what is owed, a ledger checks the first two rules (rounds_ledger_test.go), and
// rounds_leftovers_test.go checks the third. Nothing in a round happens at random, so a seed always has the same result.
//
// To make one call in every state, use -run TestRounds///Unsubscribe -sim.seeds 200.
func TestRounds(t *testing.T) {
	seeds := *simSeeds
	if testing.Short() && seeds == simDefaultSeeds {
		seeds = roundsQuickSeeds
	}

	defer debug.SetGCPercent(debug.SetGCPercent(400)) // A round has a small heap, which would be collected very often.
	for seed := *simFirst; seed < *simFirst+uint64(seeds); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			for _, p := range plansOf(seed) {
				t.Run(p.name(), func(t *testing.T) {
					events := testfault.RecordEvents(t)
					synctest.Test(t, func(t *testing.T) { newRound(t, p, events).play() })
				})
			}
		})
	}
}

// roundNames are the queues and SNS topics of a round, which are all of one type. An arrow leads to a dead-letter queue.
//
//	topic ─┬─ subscription ──────────────── archive
//	       ├─ subscription that matches nothing ── undelivered
//	       └─ subscription ─┐  → undelivered
//	senders and writers ────┴─ YDB topic ─┬─ jobs → dead → parking
//	                                      ├─ sibling → rejected
//	                                      ├─ feed ── subscription ── audit
//	                                      └─ reader
//
// The last three lines exist only with the trait shared. The reader is a consumer that topicclient reads.
type roundNames struct {
	jobs, dead, parking, undelivered, archive, topic string
	sibling, rejected, feed, audit, reader           string

	suffix string
	fifo   bool
}

func newRoundNames(fifo bool) roundNames {
	s := ""
	if fifo {
		s = ".fifo"
	}
	return roundNames{
		jobs: "jobs" + s, dead: "dead" + s, parking: "parking" + s, undelivered: "undelivered" + s, archive: "archive" + s, topic: "events" + s,
		sibling: "jobs" + s + "@sibling" + s, rejected: "rejected" + s, feed: "feed" + s, audit: "audit" + s, reader: "jobs" + s + "@" + roundConsumer,
		suffix: s, fifo: fifo,
	}
}

// round is a deployment with its clients.
type round struct {
	roundPlan
	roundServers
	model
	ledger
	events *testfault.Events
	// jobsAttributes has the names and values with which jobs is created.
	jobsAttributes []string
	// created separates the arrivals of the first messages, which create deletes, from those of the state.
	created time.Time
	// splitsLeft is how many more generations of partitions the state may add.
	splitsLeft int
}

func newRound(t *testing.T, p roundPlan, events *testfault.Events) *round {
	r := &round{roundPlan: p, model: newModel(), events: events, created: time.Now()}
	r.startServers(t)
	return r
}

func (r *round) play() {
	if r.has(splitting) {
		r.splitsLeft = roundSplits
	}
	end := r.state.enter(r)
	r.splitsLeft = 0
	if r.has(restartBefore) {
		r.restart()
	}

	var undos []func(*round)
	for _, c := range r.calls {
		if r.makePlanned(c) && c.undo != nil {
			undos = append(undos, c.undo)
		}
	}
	if r.has(restartAfter) {
		r.restart()
	}
	r.produce()
	testcheck.Sleep(2 * roundRetentionEvery)

	r.events.Notef("the state ends")
	if end != nil {
		end()
	}
	for _, undo := range undos {
		undo(r)
	}

	r.repeatRequests()
	r.send(r.jobs, r.newPoison(roundLoneGroup))
	r.sendToEachGroup()
	r.publishEachKind()
	r.finish()
	r.checkCommits() // A later message or a restart could hide a commit that is missing.
	r.wantSendAccepted()
	if r.has(restartBefore) || r.has(restartAfter) {
		r.restart()
	}
	r.finish()

	r.checkLedger()
	r.wantReadersRefused()
	r.checkLeftovers()
}

// makePlanned makes a call of the plan, and reports whether it was accepted. If the call is repeated, publications precede
// each repetition, and the first refusal ends them.
func (r *round) makePlanned(c roundCall) bool {
	err := r.make(c)
	switch {
	case err == nil && c.forbidden:
		r.T.Errorf("%s was accepted, want it refused", c.name)
	case err != nil && !c.forbidden && !r.state.hinders(c): // A call that is always refused would test nothing.
		r.T.Errorf("%s was refused: %v", c.name, err)
	}
	if err != nil {
		return false
	}

	pause := roundDelivery
	if !r.has(distant) {
		pause /= 10 // Few of the calls then find that a subscription has saved its position.
	}
	for i := 1; r.has(repeated) && i < roundRepetitions && err == nil; i++ {
		// The order alternates, so that the last one can always be what a changing filter has just excluded.
		for _, kind := range []string{simKinds[i%2], simKinds[(i+1)%2]} {
			r.publish(r.newMessage("published.between", kind))
			testcheck.Sleep(pause)
		}
		err = r.make(c)
	}
	return true
}

// make makes a call, and records its effect.
func (r *round) make(c roundCall) error {
	r.events.Notef("%s begins", c.name)
	err := c.send(r)
	r.events.Notef("%s ends: %v", c.name, err)

	if err == nil && c.effect != nil {
		c.effect(r)
	}
	return err
}
