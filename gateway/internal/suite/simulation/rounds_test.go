package simulation_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const (
	// roundsCycle is how many consecutive seeds together make every call in every state, on both types of queue.
	roundsCycle = 200
	// roundsQuickSeeds is the number of seeds in a run with -short. They cover both types of queue.
	roundsQuickSeeds = 2

	// roundRetentionEvery is the interval at which the topic server applies retention.
	roundRetentionEvery = 5 * time.Second
	// roundMaxReceives is the maxReceiveCount of the redrive policies.
	roundMaxReceives = 2
)

// TestRounds checks that no call breaks this rule:
//
//	Each acknowledged message is delivered, in its group's order, by every queue that it was owed to when it was
//	acknowledged. Without faults, it is handled only once. Only an order to delete it, or expiry as on AWS, ends that
//	debt. A call that cannot keep the rule is refused, and says why.
//
// A round starts one gateway, holds messages in one state (rounds_states_test.go), makes one call
// (rounds_calls_test.go), and lets the workers finish. A ledger records what the queues owe (rounds_ledger_test.go).
// Rounds inject no faults, so a seed always has the same result.
//
// Each seed plays the riskiest calls of each state, and its share of all other pairs. To make one call in every
// state, use -run TestRounds///Unsubscribe -sim.seeds 200.
func TestRounds(t *testing.T) {
	seeds := *simSeeds
	if testing.Short() && seeds == simDefaultSeeds {
		seeds = roundsQuickSeeds
	}

	for seed := *simFirst; seed < *simFirst+uint64(seeds); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			for _, p := range plansOf(seed) {
				t.Run(p.state.name+"/"+p.call.name, func(t *testing.T) {
					events := testfault.RecordEvents(t)
					synctest.Test(t, func(t *testing.T) { newRound(t, seed, p, events).play() })
				})
			}
		})
	}
}

// roundNames are the queues and the SNS topic of a round, which are all of one type. Clients send to jobs, which also
// subscribes to the topic. Its dead-letter queue is dead, whose own dead-letter queue is parking. The subscription may
// have the dead-letter queue undelivered. Only some rounds have the sibling, which shares the YDB topic of jobs.
type roundNames struct {
	jobs, dead, parking, undelivered, sibling, topic string

	suffix string
	fifo   bool
}

func newRoundNames(fifo bool) roundNames {
	suffix := ""
	if fifo {
		suffix = ".fifo"
	}
	return roundNames{
		jobs: "jobs" + suffix, dead: "dead" + suffix, parking: "parking" + suffix, undelivered: "undelivered" + suffix,
		sibling: "jobs" + suffix + "@sibling" + suffix, topic: "events" + suffix, suffix: suffix, fifo: fifo,
	}
}

// roundPlan is what a round does.
type roundPlan struct {
	roundNames
	state roundState
	call  roundCall
}

// plansOf returns the rounds of a seed. Odd seeds use FIFO queues.
func plansOf(seed uint64) (plans []roundPlan) {
	names := newRoundNames(seed%2 == 1)
	calls := roundCalls(names)
	turn := seed / 2
	for _, state := range roundStates() {
		for _, call := range calls {
			if turn%(roundsCycle/2) == 0 || slices.Contains(state.risks, call.name) {
				plans = append(plans, roundPlan{names, state, call})
			}
			turn++
		}
	}
	return plans
}

// round is one gateway with its clients.
type round struct {
	*teststack.Stack
	roundPlan
	ledger
	seed   uint64
	events *testfault.Events
	clock  testfault.Clock // of the topic server
	// queues are the existing queues that have workers.
	queues       []string
	subscription roundSubscription
}

// roundSubscription is what the clients know about the subscription of jobs.
type roundSubscription struct {
	arn   string
	kinds []string // that its filter matches
	raw   bool
	// unreachable means that the queue is deleted or denies the deliveries, so a new publication is not owed to it.
	unreachable bool
}

func newRound(t *testing.T, seed uint64, p roundPlan, events *testfault.Events) *round {
	r := &round{roundPlan: p, seed: seed, events: events}
	options := topicd.Options{
		Profile: simProfile(seed), Clock: &r.clock, RetentionEvery: roundRetentionEvery, BlobBytes: 1, EmptyPartitions: true,
		MemTableBytes: 256 << 10,
	}
	if p.state.server != nil {
		p.state.server(&options)
	}
	events.Notef("profile %s", options.Profile)
	server := testserver.Start(t, options)

	log := new(testcheck.Log)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the gateway's log:\n%s", log)
		}
	})
	r.Stack = teststack.New(t, teststack.Options{SharedServer: server, Log: log, Gateway: teststack.EnforcePolicies})
	r.RunTasks()
	return r
}

// create creates the queues and the subscription. more has names and values of further attributes of jobs.
func (r *round) create(more ...string) {
	r.createQueue(r.undelivered)
	r.createQueue(r.parking)
	r.createQueue(r.dead, api.AttrRedrivePolicy, teststack.RedrivePolicy(r.parking, roundMaxReceives))
	r.createQueue(r.jobs, more...)
	r.set(r.jobs, api.AttrRedrivePolicy, teststack.RedrivePolicy(r.dead, roundMaxReceives))

	// The quick seeds have the settings under which a mistake loses most: no raw delivery, and no dead-letter queue.
	r.subscription = roundSubscription{kinds: simKinds[:1], raw: r.seed%7 >= 4}
	attributes := []string{sns.AttrFilterPolicy, policyOf(r.subscription.kinds), sns.AttrRaw, fmt.Sprint(r.subscription.raw)}
	if r.seed%3 == 0 {
		attributes = append(attributes, sns.AttrRedrivePolicy, teststack.SubscriptionRedrivePolicy(r.undelivered))
	}
	r.CallSNS("CreateTopic", teststack.CreateTopicParams(r.topic)...)
	r.subscription.arn = r.CallSNS("Subscribe", teststack.SubscribeParams(r.topic, r.jobs, attributes...)...).Text("SubscriptionArn")
	r.events.Notef("subscribed with %v", attributes)
}

// createQueue creates a queue that has workers. It sets the policy separately, because the queue may exist without one.
func (r *round) createQueue(name string, more ...string) {
	r.CreateQueue(name, r.queueAttributes(more...))
	r.set(name, api.AttrPolicy, r.grant())
	r.queues = append(r.queues, name)
}

// queueAttributes returns the attributes of a new queue. pairs has names and values.
func (n roundNames) queueAttributes(pairs ...string) object {
	attributes := attributesOf(pairs)
	if n.fifo {
		attributes[api.AttrFifoQueue] = "true"
	}
	return attributes
}

func attributesOf(pairs []string) object {
	attributes := object{}
	for pair := range slices.Chunk(pairs, 2) {
		attributes[pair[0]] = pair[1]
	}
	return attributes
}

// grant returns the queue policy that allows the topic's deliveries.
func (n roundNames) grant() string { return teststack.Policy(teststack.GrantToTopic(n.topic)) }

func (r *round) play() {
	end := r.state.enter(r)

	r.events.Notef("the call begins")
	accepted := r.makeCall()
	r.publishEachKind()
	testcheck.Sleep(2 * roundRetentionEvery)

	r.events.Notef("the state ends")
	if end != nil {
		end()
	}
	if accepted && r.call.undo != nil {
		r.call.undo(r)
	}

	r.repeatRequests()
	r.sendToEachGroup()
	r.finish()
	r.wantSendAccepted()
	r.finish()
	r.checkLedger()
}

// makeCall makes the round's call, and reports whether it was accepted.
func (r *round) makeCall() bool {
	err := r.call.send(r)
	r.events.Notef("the call ends: %v", err)

	switch {
	case err == nil && r.call.forbidden:
		r.T.Error("the call was accepted, want it refused")
	case err != nil && !r.call.forbidden && r.state.ordinary: // A call that is always refused would test nothing.
		r.T.Errorf("the call was refused: %v", err)
	}

	if err == nil && r.call.effect != nil {
		r.call.effect(r)
	}
	return err == nil
}
