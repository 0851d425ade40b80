package consumer_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/partition"
)

// wantNoRead sends a message, and checks that the send neither reads nor waits for the readahead.
func (g *fifoGateway) wantNoRead(id string) {
	g.s.t.Helper()
	began := time.Now()
	reads := g.s.control.Calls("StreamRead")
	g.send(id, id)
	if took, n := time.Since(began), g.s.control.Calls("StreamRead")-reads; took >= 50*time.Millisecond || n > 0 {
		g.s.t.Errorf("the send of %q took %v and opened %d read sessions", id, took, n)
	}
}

// writeForeign stores a message of another writer.
func (f *succession) writeForeign() { f.write(0, message{body: "foreign", group: "backlog"}) }

func TestStableOwnerDoesNotReadTheMessagesOfOthers(t *testing.T) {
	for _, owner := range []string{"the first owner", "a successor"} {
		t.Run(owner, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
				g := f.takeOver()
				if owner == "a successor" {
					g = f.takeOver()
					after(t, 5*time.Minute)
				}
				g.send("first", "first")
				f.fillReadahead(0)
				g.wantNoRead("behind the backlog")
				f.writeForeign()
				g.wantNoRead("behind one message")
			})
		})
	}
}

func TestSendBehindOthersTakesOneRoundTrip(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		f.fillReadahead(0)
		g.send("finds the others", "m")
		after(t, 2*time.Second)
		f.writeForeign()
		// An append that begins after the write is not acknowledged.
		var began time.Time
		written := g.sendAfter("next", "m", func() {
			after(t, 10*time.Millisecond)
			t.Cleanup(f.control.HoldAcks(journalPath()))
			began = time.Now()
		})
		if took := time.Since(began); written.Err != nil || took >= 50*time.Millisecond {
			t.Errorf("the send returned %v after %v", written.Err, took)
		}
	})
}

func TestSuccessorReadsTheBacklogInTheBackground(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		f.takeOver()
		g := f.takeOver()
		g.send("first", "first")
		f.fillReadahead(0)
		after(t, 2*time.Second)
		g.wantNoRead("behind the backlog")
	})
}

// The proof that began with the write has succeeded before the takeover.
func TestFormerOwnerDoesNotSkipItsSuccessorsSend(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		former := f.takeOver()
		f.fillReadahead(0)
		former.send("finds the others", "m")
		after(t, 2*time.Second) // Its ID is journaled, so no append reveals the takeover.
		wantRejected(t, former.sendAfter("x", "X", func() {
			after(t, 10*time.Millisecond)
			f.control.Silence("StreamWrite", journalPath()) // The former owner does not notice the fence.
			f.takeOver().send("x", "X")
		}))
	})
}

func TestRetryFindsAFailedWriteAmongTheMessagesOfOthers(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g := f.takeOver()
		f.fillReadahead(0)
		var first consumer.Written
		g.q.Send(t.Context(), batchOf("x"), func(records []partition.Message) []partition.Result {
			stored := g.pool.Write(t.Context(), partition.Topic{Path: topic, FIFO: true}, records)[0]
			testcheck.Must(t, stored.Err)
			first = consumer.Written{Offset: stored.Offset}
			g.send("skips the message", "m")
			return []partition.Result{{Err: partition.ErrUnavailable}}
		})
		wantSame(t, g.send("x", "retry"), first)
	})
}

// batchOf returns messages of one group whose bodies are their IDs in upper case.
func batchOf(ids ...string) (messages []codec.Message) {
	for _, id := range ids {
		messages = append(messages, codec.Message{Body: []byte(strings.ToUpper(id)), GroupID: "g", DeduplicationID: id, DelaySeconds: -1})
	}
	return messages
}

// sendBatch sends messages, and calls meanwhile between the check of their IDs and their write.
func (g *fifoGateway) sendBatch(messages []codec.Message, meanwhile func()) []consumer.Written {
	ctx := g.s.t.Context()
	return g.q.Send(ctx, messages, func(records []partition.Message) []partition.Result {
		meanwhile()
		return g.pool.Write(ctx, partition.Topic{Path: topic, FIFO: true}, records)
	})
}

func TestGatewayWithoutAMandateWritesOnlyAfterAProof(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		former := f.takeOver()
		f.routing.with(func() { former.home.without = true })
		former.send("owned", "owned")
		after(t, 2*time.Second) // Its ID is journaled, so no append reveals the takeover.
		next := f.takeOver()
		wantRejected(t, former.sendAfter("lost", "lost", func() { t.Error("the former owner began a write") }))
		next.drain("owned")
	})
}

func TestBatchWritesNothingBehindAnUnprovenDuplicate(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g := f.takeOver()
		g.send("x", "old")
		undo := f.control.HoldAcks(journalPath())
		written := g.sendBatch(batchOf("x", "y"), func() { t.Error("y was written before x was known to be a duplicate") })
		undo()
		wantRejected(t, written[0])
		wantRejected(t, written[1])
	})
}

func TestOvertakenEntryIsNotRetryable(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		var next *fifoGateway
		written := f.takeOver().sendBatch(batchOf("x", "y"), func() {
			next = f.takeOver()
			next.send("x", "old")
			next.purge()
		})
		if err := written[0].Err; !errors.Is(err, consumer.ErrInDoubt) || errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("the first entry got %v, want only ErrInDoubt", err)
		}
		next.drain("Y")
	})
}
