package main

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// TestPurgeClearsReleasedIDs purges the FIFO queues of a released data directory while their deduplication IDs last.
// Each release needs a whole server, so only the oldest and the latest belong to the quick tests.
func TestPurgeClearsReleasedIDs(t *testing.T) {
	for i, release := range releases {
		t.Run(release.commit, func(t *testing.T) {
			if i > 0 && i < len(releases)-1 {
				testsize.Slow(t)
			}

			dir, want := unpackRelease(t, release.commit)
			synctest.Test(t, func(t *testing.T) {
				testcheck.Sleep(time.Until(want.Written))
				g := startEmbedded(t, dir)
				for name, q := range want.Queues {
					sends := q.deduplicated()
					if len(sends) == 0 {
						continue
					}
					g.call("SetQueueAttributes", name, map[string]any{"Attributes": map[string]string{"DelaySeconds": "0"}}, nil)
					g.call("PurgeQueue", name, nil, nil)
					g.checkClearedIDs(name, sends)
				}
			})
		})
	}
}

// TestReleasedInterruptedPurge opens a FIFO queue of release 0.5 whose purge has reached only the parent of a split.
// The children's journals still hold the parent's deduplication IDs.
func TestReleasedInterruptedPurge(t *testing.T) {
	testsize.Slow(t)
	const name = "split.fifo"
	dir, want := unpackRelease(t, "unfinished-purge")
	q := want.Queues[name]
	synctest.Test(t, func(t *testing.T) {
		testcheck.Sleep(time.Until(want.Written))
		g := startEmbedded(t, dir)
		g.checkDeduplication(name, q)
		g.checkReceives(want, "visible")
		g.checkClearedIDs(name, everyOther(q.inState("purged"), 0))
		g.stop()

		g = startEmbedded(t, dir)
		g.checkDeduplication(name, q)
		g.checkClearedIDs(name, everyOther(q.inState("purged"), 1))
	})
}

// deduplicated returns the sends to a FIFO queue since its last purge.
func (q releasedQueue) deduplicated() []releasedMessage {
	return slices.DeleteFunc(slices.Clone(q.Messages), func(m releasedMessage) bool {
		return m.Sequence == "" || m.State == "purged" || m.State == "purged, ID reused"
	})
}

// everyOther returns every other message, beginning at the index first.
func everyOther(messages []releasedMessage, first int) (some []releasedMessage) {
	for i := first; i < len(messages); i += 2 {
		some = append(some, messages[i])
	}
	return some
}

// checkDeduplication retries the sends to a FIFO queue. checkReceives verifies that none is stored again.
func (g *embeddedGateway) checkDeduplication(name string, q releasedQueue) {
	g.t.Helper()
	for _, m := range q.deduplicated() {
		var got struct{ MessageID, SequenceNumber string }
		g.call("SendMessage", name, m.Send, &got)
		if want := g.renumbered(name, m); got.MessageID != m.MessageID || got.SequenceNumber != want {
			g.t.Errorf("repeated send to %s: %+v, want ID %s and sequence number %s", name, got, m.MessageID, want)
		}
	}
}

// renumbered returns the sequence number of a message after the upgrade. It stays the same only in partition 0.
// The released number has the offset, and the message ID tells the partition.
func (g *embeddedGateway) renumbered(name string, m releasedMessage) string {
	g.t.Helper()
	const offsetMask, maxPartitions = 1<<48 - 1, 3
	if len(m.Sequence) > len(codec.UniqueSequenceNumber(0, 0)) { // It follows a restore, so it is already unique.
		return m.Sequence
	}

	released, err := strconv.ParseInt(m.Sequence, 10, 64)
	testcheck.Must(g.t, err)
	q, err := g.process.catalog.Get(g.t.Context(), name)
	testcheck.Must(g.t, err)

	offset := released & offsetMask
	for partition := range int64(maxPartitions) {
		switch {
		case codec.SaltedMessageID("/local", q.Topic, q.IDSalt, partition, offset) != m.MessageID:
		case partition == 0:
			return m.Sequence
		default:
			return codec.UniqueSequenceNumber(partition, offset)
		}
	}

	g.t.Fatalf("no partition of %s has the message %s at offset %d", name, m.MessageID, offset)
	return ""
}

// checkClearedIDs repeats purged sends to a queue without visible messages. Each must be delivered as a new message.
func (g *embeddedGateway) checkClearedIDs(name string, purged []releasedMessage) {
	g.t.Helper()
	if len(purged) == 0 {
		return
	}
	var want, got []string
	for _, m := range purged {
		var sent struct{ MessageID string }
		g.call("SendMessage", name, m.Send, &sent)
		if sent.MessageID == m.MessageID {
			g.t.Errorf("a send to %s got the ID of the purged message %s", name, m.MessageID)
		}
		want = append(want, sent.MessageID)
	}
	for _, m := range g.drain(name) {
		got = append(got, m.MessageID)
	}
	slices.Sort(want)
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		g.t.Errorf("messages of %s with purged IDs (-want +got):\n%s", name, diff)
	}
}
