package simulation_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"sqsgate/gateway/api"
	"sqsgate/gateway/operator"
	"sqsgate/gateway/sns"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const (
	// roundsCycle is how many seeds from the first on make every call in every state, on both types of queue.
	roundsCycle = 200
	// roundsQuickSeeds is the number of seeds in a run with -short. They cover both types of queue.
	roundsQuickSeeds = 2
	// roundMildCalls is the number of mild calls that share a round.
	roundMildCalls = 7
)

// traits is a set of the ways in which a round differs from the plainest one.
type traits uint

const (
	shared         traits = 1 << iota // the YDB topic of jobs has other users
	perGroup                          // jobs deduplicates within each group, if it is a FIFO queue
	rawDelivery                       // of the subscription of jobs
	keepsDenied                       // that subscription has a dead-letter queue
	compressed                        // topicclient compresses
	signed                            // requests need an access key
	distant                           // the topic server has a latency
	twoGateways                       // requests alternate between two gateways
	restartBefore                     // a gateway restarts before the call, and when the workers have finished
	restartAfter                      // likewise, but after the call
	crashing                          // a restart is not graceful
	repeated                          // the call is made roundRepetitions times
	splitting                         // the topics of jobs, dead and the SNS topic split while the state is entered
	serialTeardown                    // the queues and SNS topics are deleted one at a time in the end, instead of all at once
	earlier                           // an earlier release has created jobs, its sibling and the reader
	tuned                             // an administrator has changed the autopartitioning of the YDB topic of jobs
)

// roundTraits has the name of each trait, and one in how many rounds gets it by chance.
var roundTraits = []struct {
	trait traits
	name  string
	oneIn int
}{
	{shared, "shared", 2},
	{perGroup, "perGroup", 2},
	{rawDelivery, "rawDelivery", 2},
	{keepsDenied, "keepsDenied", 3},
	{compressed, "compressed", 4},
	{signed, "signed", 8},
	{distant, "distant", 6},
	{twoGateways, "twoGateways", 8},
	{restartBefore, "restartBefore", 4},
	{restartAfter, "restartAfter", 4},
	{crashing, "crashing", 2},
	{repeated, "repeated", 24},
	{splitting, "splitting", 8},
	{serialTeardown, "serialTeardown", 2},
	{earlier, "earlier", 3},
	{tuned, "tuned", 3},
}

func (ts traits) has(wanted traits) bool { return ts&wanted == wanted }

func (ts traits) String() string {
	var names []string
	for _, t := range roundTraits {
		if ts.has(t.trait) {
			names = append(names, t.name)
		}
	}
	return cmp.Or(strings.Join(names, ","), "plain")
}

func drawTraits(rnd *rand.Rand) (drawn traits) {
	for _, t := range roundTraits {
		if rnd.IntN(t.oneIn) == 0 {
			drawn |= t.trait
		}
	}
	return drawn
}

// roundPlan is what a round does.
type roundPlan struct {
	roundNames
	traits
	state roundState
	// calls has one call, or several mild ones.
	calls   []roundCall
	profile topicd.Profile
}

func (p roundPlan) name() string {
	var calls []string
	for _, c := range p.calls {
		calls = append(calls, c.name)
	}
	return fmt.Sprint(p.state.name, "/", strings.Join(calls, "+"), "/", p.traits)
}

// hinders reports whether the state may be a reason to refuse a call.
func (s roundState) hinders(c roundCall) bool {
	return s.obstructs || (c.fussy && s.name != roundStates()[0].name)
}

// proves reports whether the round makes a call, and fails if that is refused.
func (p roundPlan) proves(call roundCall) bool {
	return !p.state.hinders(call) && slices.ContainsFunc(p.calls, func(c roundCall) bool { return c.name == call.name })
}

// bundles divides calls among rounds.
func bundles(calls []roundCall) (all [][]roundCall) {
	var mild []roundCall
	for _, c := range calls {
		if c.mild {
			mild = append(mild, c)
		} else {
			all = append(all, []roundCall{c})
		}
	}
	return slices.AppendSeq(all, slices.Chunk(mild, roundMildCalls))
}

// planner collects the rounds of a seed.
type planner struct {
	seed  uint64
	names roundNames
	rnd   *rand.Rand
	plans []roundPlan
}

// newPlanner begins a seed. Odd seeds use FIFO queues.
func newPlanner(seed uint64) *planner {
	return &planner{seed: seed, names: newRoundNames(seed%2 == 1), rnd: rand.New(rand.NewPCG(seed, 0))}
}

// add adds a round, unless the state excludes a trait that a call needs.
func (p *planner) add(state roundState, calls []roundCall, ts traits) {
	needs := state.needs
	for _, c := range calls {
		needs |= c.needs
	}
	if needs&state.excludes == 0 {
		profile := simProfile(p.seed + uint64(len(p.plans)))
		p.plans = append(p.plans, roundPlan{p.names, (ts | needs) &^ state.excludes, state, calls, profile})
	}
}

// plansOf returns the rounds of a seed. Each seed after the quick ones plays its share of all pairs of a state and a call.
func plansOf(seed uint64) []roundPlan {
	if seed <= roundsQuickSeeds {
		return slices.DeleteFunc(quickPlans(), func(p roundPlan) bool { return p.fifo != (seed%2 == 1) })
	}

	p := newPlanner(seed)
	all := bundles(roundCalls(p.names))
	turn := seed / 2
	for _, state := range roundStates() {
		for _, calls := range all {
			if turn%((roundsCycle-roundsQuickSeeds)/2) == 0 {
				p.add(state, calls, drawTraits(p.rnd))
			}
			turn++
		}
	}
	return p.plans
}

// quickPlans returns the rounds of both quick seeds. They play roundRisks, and then make each remaining call in a state that
// does not hinder it.
func quickPlans() []roundPlan {
	fifo := newPlanner(1)
	standard := newPlanner(2)
	for _, p := range []*planner{fifo, standard} {
		for _, risk := range roundRisks(p.names.fifo) {
			for _, name := range risk.calls {
				p.add(stateNamed(risk.state), []roundCall{callNamed(p.names, name)}, risk.traits)
			}
		}
	}

	standard.addRemaining(fifo.plans, 2)
	fifo.addRemaining(standard.plans, 1)
	return slices.Concat(fifo.plans, standard.plans)
}

// addRemaining adds every nth bundle of the calls that neither its rounds nor the others prove.
func (p *planner) addRemaining(others []roundPlan, nth int) {
	planned := slices.Concat(p.plans, others)
	remaining := slices.DeleteFunc(roundCalls(p.names), func(c roundCall) bool {
		return slices.ContainsFunc(planned, func(plan roundPlan) bool { return plan.proves(c) })
	})

	for i, calls := range bundles(remaining) {
		if i%nth == 0 {
			calm := slices.DeleteFunc(roundStates(), func(s roundState) bool { return slices.ContainsFunc(calls, s.hinders) })
			p.add(calm[p.rnd.IntN(len(calm))], calls, drawTraits(p.rnd)&^repeated)
		}
	}
}

func callNamed(n roundNames, name string) roundCall {
	for _, c := range roundCalls(n) {
		if c.name == name {
			return c
		}
	}
	panic("no call is named " + name)
}

func stateNamed(name string) roundState {
	states := roundStates()
	return states[slices.IndexFunc(states, func(s roundState) bool { return s.name == name })]
}

// TestRoundsCoverEveryCall fails until a new action or attribute has a call in roundCalls.
func TestRoundsCoverEveryCall(t *testing.T) {
	required := append(sns.Actions(), "sns:PublishBatch")
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) { required = append(required, s.Server.Actions()...) })
	for _, action := range operator.Actions() {
		required = append(required, "messages "+action.Name)
	}
	for action, attributes := range map[string][]string{
		"SetQueueAttributes":            api.QueueAttributeNames(),
		"sns:SetTopicAttributes":        sns.TopicAttributeNames(),
		"sns:SetSubscriptionAttributes": sns.SubscriptionAttributeNames(),
	} {
		for _, attribute := range attributes {
			required = append(required, action+" "+attribute)
		}
	}

	calls := roundCalls(newRoundNames(true))
	for _, name := range required {
		if !slices.ContainsFunc(calls, func(c roundCall) bool { return strings.HasPrefix(c.name+" ", name+" ") }) {
			t.Errorf("no round calls %s; add it to roundCalls", name)
		}
	}
}

// TestQuickRoundsCoverEverything checks that make test makes every call, and has every state and trait on both types of queue.
func TestQuickRoundsCoverEverything(t *testing.T) {
	var plans []roundPlan
	for seed := range uint64(roundsQuickSeeds) {
		plans = append(plans, plansOf(seed+1)...)
	}
	want := func(what string, covers func(roundPlan) bool) {
		if !slices.ContainsFunc(plans, covers) {
			t.Errorf("no quick round has the %s; add it to roundRisks", what)
		}
	}

	for _, fifo := range []bool{false, true} {
		for _, call := range roundCalls(newRoundNames(fifo)) {
			want("call "+call.name, func(p roundPlan) bool { return p.proves(call) })
		}
		for _, state := range roundStates() {
			want(fmt.Sprintf("state %q with FifoQueue=%v", state.name, fifo), func(p roundPlan) bool { return p.fifo == fifo && p.state.name == state.name })
		}
		for _, trait := range roundTraits {
			want(fmt.Sprintf("trait %s with FifoQueue=%v", trait.name, fifo), func(p roundPlan) bool { return p.fifo == fifo && p.has(trait.trait) })
		}
	}
}
