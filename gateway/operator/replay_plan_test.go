package operator

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

func TestPlanHasExactlyItsMessages(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	plan := &ReplayPlan{Incarnation: 1<<64 - 1, Since: 5, Until: 9, Conditions: 1<<32 - 1}
	added := map[Position]bool{}
	for _, partition := range []int64{0, 1, 7} {
		for offset := range int64(500) {
			if rnd.IntN(2) == 0 {
				plan.Add(Position{partition, offset}, 250)
				added[Position{partition, offset}] = true
			}
		}
	}
	plan.Compact()
	parsed, err := ParseReplayPlan(plan.String())
	if err != nil || !reflect.DeepEqual(parsed, plan) || parsed.Count != int64(len(added)) || parsed.Unbound != 0 {
		t.Fatalf("%+v is parsed as %+v: %v", plan, parsed, err)
	}
	var next Position
	var exists bool
	for partition := int64(8); partition >= 0; partition-- {
		for offset := int64(501); offset >= 0; offset-- {
			at := Position{partition, offset}
			if added[at] {
				next = at
				exists = true
			}
			if got, ok := parsed.Next(at); got != next || ok != exists || parsed.Contains(at) != added[at] {
				t.Fatalf("at %v, the next is %v, %v; want %v, %v", at, got, ok, next, exists)
			}
		}
	}
}

func TestScatteredPlanStaysBounded(t *testing.T) {
	for name, tt := range map[string]struct{ open, unbound int64 }{
		"the gaps with unfinished messages fit": {MaxPlanGaps, 0},
		"they do not fit":                       {MaxPlanGaps + 7, 2 * 7},
	} {
		const count = 50_000
		finished := 3 * (count - 1 - tt.open)
		plan := new(ReplayPlan)
		for i := range int64(count) {
			plan.Add(Position{Offset: 3 * i}, finished)
			if i%MaxMessageLimit == MaxMessageLimit-1 {
				plan.Compact()
			}
		}
		var unbound int64
		for offset := range int64(3 * count) {
			selected := offset%3 == 0
			switch included := plan.Contains(Position{Offset: offset}); {
			case selected && !included:
				t.Fatalf("%s: offset %d is missing", name, offset)
			case !selected && included && offset >= finished:
				unbound++
			}
		}
		if plan.Unbound != tt.unbound || unbound != tt.unbound || len(plan.String()) > 3000 {
			t.Errorf("%s: %d bytes include %d other offsets, and admit to %d; want %d", name, len(plan.String()), unbound, plan.Unbound, tt.unbound)
		}
	}
}

func TestDamagedPlanIsRejected(t *testing.T) {
	plan := new(ReplayPlan)
	plan.Add(Position{3, 100}, 0)
	token := plan.String()
	for _, corrupt := range []string{"", "AQ", token[:len(token)-2], token[:9] + "_" + token[10:], strings.Repeat(token, maxPlanBytes)} {
		if _, err := ParseReplayPlan(corrupt); err == nil {
			t.Errorf("%.40q is accepted", corrupt)
		}
	}
}

func TestRetentionOvertakesASlowReplay(t *testing.T) {
	var risks ReplayRisks
	risks.AddExpiry(1, expiryMargin)
	risks.AddExpiry(1001, expiryMargin+10_000)
	risks.AddExpiry(2000, expiryMargin+100_000)
	if risks != (ReplayRisks{Expiring: 1, MinRate: 101}) || !risks.overtaken(100) || risks.overtaken(101) || risks.overtaken(0) {
		t.Errorf("the risks are %+v", risks)
	}
}

func TestJoinedPlanAdmitsNoForgottenMove(t *testing.T) {
	for _, c := range []struct {
		messages       int64
		doubtful, want bool
	}{{10, false, true}, {2 * MaxPlanGaps, false, false}, {2 * MaxPlanGaps, true, true}} {
		plan := &ReplayPlan{Doubtful: c.doubtful}
		for i := range c.messages {
			plan.Add(Position{Offset: 2 * i}, 2*c.messages)
		}
		plan.Compact()
		parsed, err := ParseReplayPlan(plan.String())
		if err != nil || parsed.Admits(Position{}, true) != c.want || !parsed.Admits(Position{}, false) {
			t.Errorf("%+v: the plan is wrong, or its error is %v", c, err)
		}
	}
}
