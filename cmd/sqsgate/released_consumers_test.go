package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
)

// releasedConsumer is what must become of a consumer that testdata/released/write_consumers.go has left.
type releasedConsumer struct {
	listed, marked bool
	// added means that a gateway is known to have added it, and missing that it was dropped in YDB.
	added, missing bool
	// visible has the bodies that its queue delivers at once, and inFlight those that follow after ten minutes.
	visible, inFlight string
}

func releasedConsumers(release, topic string) map[string]releasedConsumer {
	queue := releasedConsumer{listed: true, marked: true, visible: "123"}
	consumers := map[string]releasedConsumer{
		"named": {}, "ordered.fifo": {}, "reader": {}, "late-named": {},
		"created": queue, "tagged": queue, "configured": queue, "dead": queue, "subscribed": queue, "declared": queue,
		"tagged-reader": {listed: true},
		"added":         {listed: true, marked: true, added: release != "0.20", visible: "0123"},
		"used":          {listed: true, marked: true, visible: "23", inFlight: "1"},
		"late-tagged":   {listed: true, marked: true, visible: "3"},
		"late-used":     {listed: true, marked: true, inFlight: "3"},
	}
	if release < "0.22" && topic == "ours" { // Its CreateQueue has stored no more than a lookup.
		consumers["created"] = releasedConsumer{}
	}

	if release == "0.23" { // It has continued the data of 0.22, whose leases had ended.
		maps.Copy(consumers, map[string]releasedConsumer{
			"found":          queue,
			"taken":          queue,
			"found-used":     consumers["used"],
			"used":           queue,
			"late-used":      consumers["late-tagged"],
			"found-undone":   {},
			"found-replaced": {},
			"replaced":       {},
			"lost":           {missing: true},
		})
	}
	return consumers
}

// TestReleasedConsumers upgrades the releases that did not store where a queue's consumer had come from.
func TestReleasedConsumers(t *testing.T) {
	testsize.Slow(t)
	for _, release := range []string{"0.20", "0.21", "0.22", "0.23"} {
		t.Run(release, func(t *testing.T) {
			dir, data := unpackRelease(t, "consumers-"+release)
			declared := filepath.Join(t.TempDir(), "queues.yaml")
			const declarations = "queues: [{name: ours@declared}, {name: theirs@declared}]"
			testcheck.Must(t, os.WriteFile(declared, []byte(declarations), 0o600))
			start := func(t *testing.T, flags ...string) *embeddedGateway {
				flags = append(flags, "--data-dir", dir, "--topic-listen", "127.0.0.1:0")
				g := startInBubble(t, (*gatewayProcess).connect, flags...)
				testcheck.Must(t, g.process.declare(t.Context()))
				testcheck.Elapse(time.Second)
				return g
			}

			synctest.Test(t, func(t *testing.T) {
				testcheck.Sleep(time.Until(data.Written))
				g := start(t, "--definitions", declared)
				testcheck.Elapse(2 * time.Minute) // The scans confirm the loss of a consumer.
				g.checkConsumers(release)
				g.checkBodies(release, func(c releasedConsumer) string { return c.visible })
				g.stop()

				testcheck.Sleep(10 * time.Minute)
				g = start(t)
				g.checkConsumers(release)
				g.checkBodies(release, func(c releasedConsumer) string { return c.inFlight })
				g.checkDeletions(release)
			})
		})
	}
}

// checkConsumers checks which consumers are queues, and that the others are unchanged.
func (g *embeddedGateway) checkConsumers(release string) {
	g.t.Helper()
	for _, topic := range []string{"ours", "theirs"} {
		for name, want := range releasedConsumers(release, topic) {
			queue := topic + "@" + name
			listed := g.process.catalog.Has(queue)
			marked := ydb.IsQueueConsumer(g.consumer(topic, name))
			if listed != want.listed || marked != want.marked {
				g.t.Errorf("%s is listed: %t, and marked: %t; want %t and %t",
					queue, listed, marked, want.listed, want.marked)
			}
			if want.marked || want.missing {
				continue
			}

			d := g.offsets(topic, name)
			hasStartTime := !d.ReadFrom.IsZero()
			if committed := d.Partitions[0].Committed; committed != 1 || hasStartTime != (name == "late-named") {
				g.t.Errorf("%s has the offset %d and the start time %v, want them unchanged",
					queue, committed, d.ReadFrom)
			}
		}
	}
}

// checkDeletions deletes the queues, which must drop only the consumers that a gateway has added.
func (g *embeddedGateway) checkDeletions(release string) {
	g.t.Helper()
	for _, topic := range []string{"ours", "theirs"} {
		for name, want := range releasedConsumers(release, topic) {
			if !want.listed {
				continue
			}
			before := g.offsets(topic, name).Partitions[0].Committed
			g.call("DeleteQueue", topic+"@"+name, nil, nil)

			c := g.consumer(topic, name)
			if (c == nil) != want.added || ydb.IsQueueConsumer(c) {
				g.t.Errorf("%s@%s has left the consumer %v, and a gateway had added it: %t", topic, name, c, want.added)
			} else if c != nil && g.offsets(topic, name).Partitions[0].Committed != before {
				g.t.Errorf("the consumer of %s@%s has lost its offset %d", topic, name, before)
			}
		}
	}
}

// consumer returns nil if the topic has no consumer of this name.
func (g *embeddedGateway) consumer(topic, name string) *Ydb_Topic.Consumer {
	g.t.Helper()
	settings, err := ydb.DescribeSettings(g.t.Context(), g.process.conn.Topics(), "/local/"+topic)
	testcheck.Must(g.t, err)
	return ydb.ConsumerOf(settings, name)
}

func (g *embeddedGateway) offsets(topic, consumer string) *ydb.Description {
	g.t.Helper()
	request := ydb.DescribeRequest{Path: "/local/" + topic, Consumer: consumer}
	d, err := ydb.Describe(g.t.Context(), g.process.conn.Topics(), request)
	testcheck.Must(g.t, err)
	return d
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
