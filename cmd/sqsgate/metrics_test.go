package main

import (
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// failingGauges returns the checks whose gauge is 1, and the number of all gauges.
func (g *embeddedGateway) failingGauges() (failing string, all int) {
	families, err := g.process.reg.Gather()
	testcheck.Must(g.t, err)

	var names []string
	for _, family := range families {
		if family.GetName() != "sqsgate_readiness_failing" {
			continue
		}
		all = len(family.GetMetric())
		for _, m := range family.GetMetric() {
			if m.GetGauge().GetValue() == 1 {
				names = append(names, m.GetLabel()[0].GetValue())
			}
		}
	}
	return strings.Join(names, " "), all
}

func TestReadinessGaugesFollowAnOutageWithoutRequests(t *testing.T) {
	onCluster(t, func(t *testing.T, g *embeddedGateway, control *topicd.Control) {
		want := func(when, checks string) {
			t.Helper()
			if failing, all := g.failingGauges(); failing != checks || all != len(g.process.checks())+1 {
				t.Errorf("%s, %q of %d gauges fail, want %q", when, failing, all, checks)
			}
		}
		want("before the declarations", "declarations")
		testcheck.Must(t, g.process.declare(t.Context()))
		want("after the start", "")

		allowWrites := silence(control, "StreamWrite", "")
		g.createInVain()
		for range 3 {
			testcheck.Sleep(time.Minute)
			want("during the outage", "database")
		}

		allowWrites()
		testcheck.Sleep(20 * time.Second)
		want("after the outage", "")
	})
}

func TestReadinessGaugesIgnoreAGracefulStop(t *testing.T) {
	onCluster(t, func(t *testing.T, g *embeddedGateway, _ *topicd.Control) {
		testcheck.Must(t, g.process.declare(t.Context()))
		g.process.drain()

		if g.process.healthy(t.Context()) {
			t.Error("a stopping gateway is ready")
		}
		if failing, _ := g.failingGauges(); failing != "" {
			t.Errorf("the gauges %q fail", failing)
		}
	})
}
