package consumer_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// These tests store a copy that the owner drops. A read of IDs no longer finds its original, and takes it for the first
// message with the ID.

// writeUnchecked stores a message as another writer does, and returns its offset.
func (g *fifoGateway) writeUnchecked(id, body string) int64 {
	t := g.s.t
	t.Helper()
	record, err := codec.Encode(&codec.Message{Body: []byte(body), GroupID: "g", DeduplicationID: id, DelaySeconds: -1, PrivateDeduplication: true})
	testcheck.Must(t, err)
	result := g.pool.Write(t.Context(), partition.Topic{Path: topic, FIFO: true}, []partition.Message{{Group: "g", Record: record}})[0]
	testcheck.Must(t, result.Err)
	return result.Offset
}

// writeID stores a message of the group "h" in a partition as a Topic API writer does, and returns its offset.
func (f *succession) writeID(target int64, id, body string) int64 {
	f.t.Helper()
	return f.write(target, message{body: body, group: "h", deduplication: id, private: true})
}

// sendInVain makes a send with an unknown outcome, after which sends read IDs again. meanwhile replaces its write.
func (g *fifoGateway) sendInVain(meanwhile func()) {
	g.q.Send(g.s.t.Context(), batchOf("in vain"), func([]partition.Message) []partition.Result {
		meanwhile()
		return []partition.Result{{Err: partition.ErrUnavailable}}
	})
}

// drainBehindBacklog is drain for a queue that also has the messages of fillReadahead.
func (g *fifoGateway) drainBehindBacklog(want ...string) {
	g.s.t.Helper()
	var got []string
	for range 5000 {
		received := g.s.receive(g.q, 3*time.Second)
		if len(received) == 0 {
			break
		}
		got = append(got, slices.DeleteFunc(bodies(received), func(body string) bool { return strings.HasPrefix(body, "bbb") })...)
		g.s.delete(g.q, received...)
	}
	if !slices.Equal(got, want) {
		g.s.t.Errorf("received %q, want %q", got, want)
	}
}

// The copy is stored between the description of a purge and the purge.
func TestSendIsNoDuplicateOfADroppedMessage(t *testing.T) {
	for _, hidesAnother := range []bool{false, true} {
		inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
			g := f.takeOver()
			original := g.send("x", "original")
			g.drain("original")
			var first int64
			g.sendInVain(func() {
				g.writeUnchecked("x", "copy")
				f.fillReadahead(0)
				testcheck.Must(t, g.q.PurgeTo(t.Context(), []consumer.Offsets{{End: original.Offset + 1}}))
				if hidesAnother {
					first = g.writeUnchecked("x", "first after the purge")
				}
			})
			before := g.send("reads the copy", "m")
			if !hidesAnother {
				first = before.Offset + 1
			}
			wantRejected(t, g.sendAfter("x", "new X", func() {}))
			wantSame(t, g.send("x", "new X"), consumer.Written{Offset: first})
		})
	}
}

// The copy lies behind a backlog, so the owner has not judged it when the ID is sent again.
func TestSpareReplacesAnUnloadedCopyOfAnExpiredID(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g := f.takeOver()
		f.fillReadahead(0)
		g.send("x", "original")
		after(t, 4*time.Minute)
		g.writeUnchecked("x", "copy")
		counted := g.writeUnchecked("y", "only Y")
		after(t, 70*time.Second)
		g = f.takeOver()
		g.send("x", "new X")
		g.send("x", "repeated X")
		wantSame(t, g.send("y", "repeated Y"), consumer.Written{Offset: counted})
		g.drainBehindBacklog("original", "only Y", "new X")
	})
}

// No owner compares two unrelated partitions, so a spare cannot replace the copy.
func TestSendIsNoDuplicateOfAnUnloadedCopyInAnUnrelatedPartition(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		f.recreateWithTwoPartitions()
		g := f.takeOver()
		own := g.send("finds the partition", "m").Partition
		other := 1 - own
		f.fillReadahead(other)
		f.writeID(other, "z", "first Z")
		after(t, 2*time.Minute)
		f.writeID(other, "x", "original")
		f.writeID(other, "z", "copy of Z")
		after(t, 4*time.Minute)
		second := f.writeID(other, "z", "second Z")
		f.writeID(other, "x", "copy")
		counted := f.writeID(other, "y", "only Y")
		after(t, 70*time.Second)
		g = f.takeOver()
		wantSame(t, g.send("y", "repeated Y"), consumer.Written{Partition: other, Offset: counted})
		wantSame(t, g.send("z", "repeated Z"), consumer.Written{Partition: other, Offset: second})
		wantRejected(t, g.sendAfter("x", "new X", func() {}))
		wantSame(t, g.send("x", "new X"), consumer.Written{Partition: own, Offset: 1})
	})
}

// The next owner no longer takes the mark of the parent from a journal, because it is too old for the window.
func TestSearchForAnExpiredIDCountsNoPurgedMessage(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		f.recreateWithTwoPartitions()
		g := f.takeOver()
		f.writeID(0, "x", "purged")
		after(t, time.Second)
		g.purge()
		testcheck.Must(t, f.control.Split(topic, 0))
		after(t, 20*time.Second)
		f.fillReadahead(2)
		after(t, 220*time.Second)
		f.writeID(2, "x", "original")
		after(t, 4*time.Minute)
		f.writeID(2, "x", "copy")
		after(t, 3*time.Minute)
		g = f.takeOver()
		wantRejected(t, g.sendTo(1, "x", "new X"))
		wantSame(t, g.sendTo(1, "x", "new X"), consumer.Written{Partition: 1})
	})
}

// writeSlowBacklog writes more to partition 0 than a send can read under the quota of the cloud profile.
func (f *succession) writeSlowBacklog(t *testing.T) {
	t.Helper()
	large := message{body: strings.Repeat("b", 200<<10), group: "backlog"}
	for range 240 {
		f.write(0, large, large)
		after(t, time.Second)
	}
}

func TestSearchForAnExpiredIDReadsOnlyWhatHasExpired(t *testing.T) {
	inFailover(t, topicd.ProfileCloud, "queue", func(t *testing.T, f *succession) {
		f.recreateWithTwoPartitions()
		f.takeOver()
		f.fillReadahead(0)
		f.writeSlowBacklog(t)
		x := f.writeID(0, "x", "only X")
		g := f.takeOver()
		after(t, 100*time.Second) // The window is loaded.
		wantSame(t, g.sendTo(1, "x", "repeated X"), consumer.Written{Offset: x})
	})
}

func TestSearchForTheStartOfASeriesEndsBeforeTheSend(t *testing.T) {
	inFailover(t, topicd.ProfileCloud, "queue", func(t *testing.T, f *succession) {
		f.recreateWithTwoPartitions()
		f.takeOver()
		for range 3 {
			f.fillReadahead(0)
		}
		f.writeID(0, "x", "original")
		after(t, 55*time.Second)
		f.writeSlowBacklog(t)
		f.writeID(0, "x", "copy")
		after(t, 10*time.Second)
		g := f.takeOver()
		after(t, 100*time.Second) // The window is loaded.
		began := time.Now()
		wantRejected(t, g.sendTo(1, "x", "new X"))
		if took := time.Since(began); took > 25*time.Second {
			t.Errorf("the send took %v", took)
		}
		wantSame(t, g.sendTo(1, "x", "new X"), consumer.Written{Partition: 1})
	})
}

// A stable owner does not read the backlog of another writer, so it cannot know when the ID was first used.
func TestSendThatRepeatsASkippedIDBeginsItsFiveMinutesAnew(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		f.fillReadahead(0)
		f.writeID(0, "x", "original")
		g.keepInUse(t, 4*time.Minute)
		copied := g.send("x", "copy")
		g.keepInUse(t, 2*time.Minute)
		wantSame(t, g.send("x", "copy of the copy"), copied)
		g.keepInUse(t, 4*time.Minute)
		g.send("x", "new")
		g.drainBehindBacklog("original", "new")
	})
}

// A spare would count as a message until it is loaded, and be delivered if its write ended after the five minutes.
func TestDuplicateOfAJournaledIDIsNotStored(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		f.fillReadahead(0)
		first := g.send("x", "first")
		after(t, 10*time.Second)
		g = f.takeOver()
		wantSame(t, g.send("x", "duplicate"), first)
		wantSame(t, g.send("y", "next"), consumer.Written{Offset: first.Offset + 1})
	})
}

// keepInUse lets time pass, but keeps the queue from being closed as idle.
func (g *fifoGateway) keepInUse(t *testing.T, d time.Duration) {
	t.Helper()
	const interval = 30 * time.Second
	for range d / interval {
		after(t, interval)
		_, err := g.q.Counts(t.Context())
		testcheck.Must(t, err)
	}
}
