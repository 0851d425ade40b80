package main

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"strings"
	"time"

	"sqsgate/consumer/journal"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

// checkCompactSnapshots checks that the backlogs are recovered from snapshots of format level 6.
// Call it before a request opens their queues. checkReceives verifies the recovered messages.
func (g *embeddedGateway) checkCompactSnapshots() {
	g.t.Helper()
	cfg := g.process.cfg
	for _, name := range []string{"stopped-backlog", "stopped-backlog.fifo"} {
		q := g.catalogQueue(name)
		topic := journal.FlatPath(path.Join(cfg.Database, cfg.StateRoot), strings.TrimPrefix(q.Topic, cfg.Database), q.Consumer, q.Incarnation)
		recovery, _, err := journal.Inspect(g.t.Context(), g.process.conn.Topics(), topic, 0, journal.Key{Incarnation: q.Incarnation})
		testcheck.Must(g.t, err)

		if !bytes.HasPrefix(recovery.Snapshot, []byte{11}) {
			g.t.Errorf("the snapshot of %s does not have version 11", name)
		}
	}
}

// checkGenerations checks that the catalog has the generations of purged FIFO queues, and that exactly the sends
// after the purge are stamped with them. Call it before any new send.
func (g *embeddedGateway) checkGenerations(data releasedData) {
	g.t.Helper()
	for _, name := range []string{"stopped-purged.fifo", "killed-purged.fifo"} {
		q := g.catalogQueue(name)
		generation := g.process.catalog.Generations(&q).Current(0)
		if generation == 0 {
			g.t.Errorf("%s has no purge generation", name)
		}

		sends := data.Queues[name]
		afterPurge := len(sends.deduplicated())
		want := map[string]int{
			fmt.Sprintf("%x:0", q.Incarnation):              len(sends.Messages) - afterPurge,
			fmt.Sprintf("%x:%x", q.Incarnation, generation): afterPurge,
		}
		if got := g.countStamps(q.Topic); !maps.Equal(got, want) {
			g.t.Errorf("%s has the stamps %v, want %v", name, got, want)
		}
	}
}

// receiveOnlyQueues are in the archives of format level 7 and above. Each reads the topic of a standard queue.
var receiveOnlyQueues = []string{"stopped-log@reader.fifo", "killed-log@reader.fifo"}

// checkReceiveOnly checks that the receive-only queues have kept their kind and their default group. Call it after
// checkNewMessages, which sends one message to each of their topics.
func (g *embeddedGateway) checkReceiveOnly() {
	g.t.Helper()
	for _, name := range receiveOnlyQueues {
		q := g.catalogQueue(name)
		if !q.ReceiveOnly() {
			g.t.Errorf("%s accepts sends", name)
		}

		got := g.drain(name)
		if len(got) != 1 || got[0].Body != "new" || got[0].Group != "__single" {
			g.t.Errorf("%s delivered %+v, want only the new message in the group __single", name, got)
		}
	}
}

// secondQueues share the topic of another queue. That topic has a copy for the other queue, from release 0.10 on, or has
// outlived its deletion, from 0.21 on.
var secondQueues = []string{"stopped-copies@other", "killed-copies@other", "stopped-recreated@other", "killed-recreated@other"}

// checkSecondQueues checks that those queues get new messages. Call it after checkNewMessages, which sends one
// message to each of their topics.
func (g *embeddedGateway) checkSecondQueues(data releasedData) {
	g.t.Helper()
	for _, name := range secondQueues {
		if _, archived := data.Queues[name]; !archived {
			continue
		}

		if got := g.drain(name); len(got) != 1 || got[0].Body != "new" {
			g.t.Errorf("%s delivered %+v, want only the new message", name, got)
		}
	}
}

// countStamps returns the number of messages with each stamp in the first partition of a topic.
func (g *embeddedGateway) countStamps(topic string) map[string]int {
	g.t.Helper()
	counts := map[string]int{}
	source := ydb.SourceOf(g.process.conn.Topics(), topic, 0)
	testcheck.Must(g.t, source.Tail(g.t.Context(), 0, time.UnixMilli(0), func(m *ydb.Message) {
		for _, item := range m.Metadata {
			if item.GetKey() == "__sqs_stamp" {
				counts[string(item.GetValue())]++
			}
		}
	}))
	return counts
}

func (g *embeddedGateway) catalogQueue(name string) catalog.Queue {
	g.t.Helper()
	q, err := g.process.catalog.Get(g.t.Context(), name)
	testcheck.Must(g.t, err)
	return q
}
