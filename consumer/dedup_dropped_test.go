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
		f.write(other, message{body: "first Z", group: "h", deduplication: "z", private: true})
		after(t, 2*time.Minute)
		f.write(other, message{body: "original", group: "h", deduplication: "x", private: true})
		f.write(other, message{body: "copy of Z", group: "h", deduplication: "z", private: true})
		after(t, 4*time.Minute)
		second := f.write(other, message{body: "second Z", group: "h", deduplication: "z", private: true})
		f.write(other, message{body: "copy", group: "h", deduplication: "x", private: true})
		counted := f.write(other, message{body: "only Y", group: "h", deduplication: "y", private: true})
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
		f.write(0, message{body: "purged", group: "h", deduplication: "x", private: true})
		after(t, time.Second)
		g.purge()
		testcheck.Must(t, f.control.Split(topic, 0))
		after(t, 20*time.Second)
		f.fillReadahead(2)
		after(t, 220*time.Second)
		f.write(2, message{body: "original", group: "h", deduplication: "x", private: true})
		after(t, 4*time.Minute)
		f.write(2, message{body: "copy", group: "h", deduplication: "x", private: true})
		after(t, 3*time.Minute)
		g = f.takeOver()
		wantRejected(t, g.sendTo(1, "x", "new X"))
		wantSame(t, g.sendTo(1, "x", "new X"), consumer.Written{Partition: 1})
	})
}

// To read the log in front of the messages takes longer than a send may.
func TestSearchForAnExpiredIDKeepsWhatItHasRead(t *testing.T) {
	inFailover(t, topicd.ProfileCloud, "queue", func(t *testing.T, f *succession) {
		f.recreateWithTwoPartitions()
		f.takeOver()
		f.fillReadahead(0)
		large := message{body: strings.Repeat("b", 200<<10), group: "backlog"}
		for range 180 {
			f.write(0, large, large)
			after(t, time.Second)
		}
		x := f.write(0, message{body: "only X", group: "h", deduplication: "x", private: true})
		y := f.write(0, message{body: "only Y", group: "h", deduplication: "y", private: true})
		g := f.takeOver()
		after(t, 90*time.Second) // The window is loaded.
		wantRejected(t, g.sendTo(1, "x", "repeated X"))
		wantSame(t, g.sendTo(1, "x", "repeated X"), consumer.Written{Offset: x})
		began := time.Now()
		wantSame(t, g.sendTo(1, "y", "repeated Y"), consumer.Written{Offset: y})
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("the send of another ID took %v", took)
		}
	})
}

// The search for the second ID begins earlier than that for the first one.
func TestSearchForAnExpiredIDReadsInFrontOfAnEarlierSearch(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		f.recreateWithTwoPartitions()
		f.takeOver()
		f.fillReadahead(0)
		f.write(0, message{body: "original", group: "h", deduplication: "x", private: true})
		after(t, 4*time.Minute)
		f.write(0, message{body: "copy", group: "h", deduplication: "x", private: true})
		after(t, 2*time.Minute)
		y := f.write(0, message{body: "only Y", group: "h", deduplication: "y", private: true})
		g := f.takeOver()
		wantSame(t, g.sendTo(1, "y", "repeated Y"), consumer.Written{Offset: y})
		wantRejected(t, g.sendTo(1, "x", "new X"))
		wantSame(t, g.sendTo(1, "x", "new X"), consumer.Written{Partition: 1})
	})
}
