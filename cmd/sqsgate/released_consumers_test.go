package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
)

// releasedConsumer is what must become of a consumer that testdata/released/write_consumers.go has left.
type releasedConsumer struct {
	listed, marked bool
	// visible has the bodies that its queue delivers at once, and inFlight those that follow after ten minutes.
	visible, inFlight string
}

func releasedConsumers(release, topic string) map[string]releasedConsumer {
	queue := releasedConsumer{listed: true, marked: true, visible: "123"}
	consumers := map[string]releasedConsumer{
		"named": {}, "ordered.fifo": {}, "reader": {}, "late-named": {},
		"created": queue, "tagged": queue, "configured": queue, "dead": queue, "subscribed": queue, "declared": queue,
		"tagged-reader": {listed: true},
		"added":         {listed: true, marked: true, visible: "0123"},
		"used":          {listed: true, marked: true, visible: "23", inFlight: "1"},
		"late-tagged":   {listed: true, marked: true, visible: "3"},
		"late-used":     {listed: true, marked: true, inFlight: "3"},
	}
	if release != "0.22" && topic == "ours" { // Its CreateQueue has stored no more than a lookup.
		consumers["created"] = releasedConsumer{}
	}
	return consumers
}

// TestReleasedConsumers upgrades the releases in which any request made a queue of an existing consumer.
func TestReleasedConsumers(t *testing.T) {
	testsize.Slow(t)
	for _, release := range []string{"0.20", "0.21", "0.22"} {
		t.Run(release, func(t *testing.T) {
			dir, data := unpackRelease(t, "consumers-"+release)
			declared := filepath.Join(t.TempDir(), "queues.yaml")
			testcheck.Must(t, os.WriteFile(declared, []byte("queues: [{name: ours@declared}, {name: theirs@declared}]"), 0o600))
			start := func(t *testing.T, flags ...string) *embeddedGateway {
				g := startInBubble(t, (*gatewayProcess).connect, append(flags, "--data-dir", dir, "--topic-listen", "127.0.0.1:0")...)
				testcheck.Must(t, g.process.declare(t.Context()))
				testcheck.Elapse(time.Second)
				return g
			}

			synctest.Test(t, func(t *testing.T) {
				testcheck.Sleep(time.Until(data.Written))
				g := start(t, "--definitions", declared)
				g.checkConsumers(release)
				g.checkBodies(release, func(c releasedConsumer) string { return c.visible })
				g.stop()

				testcheck.Sleep(10 * time.Minute)
				g = start(t)
				g.checkConsumers(release)
				g.checkBodies(release, func(c releasedConsumer) string { return c.inFlight })
			})
		})
	}
}

// checkConsumers checks which consumers are queues, and that the others are unchanged.
func (g *embeddedGateway) checkConsumers(release string) {
	g.t.Helper()
	for _, topic := range []string{"ours", "theirs"} {
		for name, want := range releasedConsumers(release, topic) {
			d, err := ydb.Describe(g.t.Context(), g.process.conn.Topics(), ydb.DescribeRequest{Path: "/local/" + topic, Consumer: name})
			testcheck.Must(g.t, err)
			settings, err := ydb.DescribeSettings(g.t.Context(), g.process.conn.Topics(), "/local/"+topic)
			testcheck.Must(g.t, err)

			queue := topic + "@" + name
			listed := g.process.catalog.Has(queue)
			marked := ydb.IsQueueConsumer(ydb.ConsumerOf(settings, name))
			if listed != want.listed || marked != want.marked {
				g.t.Errorf("%s is listed: %t, and marked: %t; want %t and %t", queue, listed, marked, want.listed, want.marked)
			}
			hasStartTime := !d.ReadFrom.IsZero()
			if committed := d.Partitions[0].Committed; !want.marked && (committed != 1 || hasStartTime != (name == "late-named")) {
				g.t.Errorf("%s has the offset %d and the start time %v, want them unchanged", queue, committed, d.ReadFrom)
			}
		}
	}
}

// checkBodies drains the queues with marked consumers.
func (g *embeddedGateway) checkBodies(release string, bodiesOf func(releasedConsumer) string) {
	g.t.Helper()
	for _, topic := range []string{"ours", "theirs"} {
		for name, c := range releasedConsumers(release, topic) {
			if !c.marked {
				continue
			}
			var bodies []string
			for _, m := range g.drain(topic + "@" + name) {
				bodies = append(bodies, m.Body)
			}
			slices.Sort(bodies)
			if got := strings.Join(bodies, ""); got != bodiesOf(c) {
				g.t.Errorf("%s@%s delivers %q, want %q", topic, name, got, bodiesOf(c))
			}
		}
	}
}
