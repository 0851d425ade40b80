package consumer_test

import (
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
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

func TestSendDoesNotReadTheMessagesOfOthers(t *testing.T) {
	for _, owner := range []string{"the first owner", "a successor"} {
		t.Run(owner, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "queue", func(_ *testing.T, f *succession) {
				g := f.takeOver()
				if owner == "a successor" {
					g = f.takeOver()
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
		testcheck.Elapse(2 * time.Second)
		f.writeForeign()
		// An append that begins after the write is not acknowledged.
		var began time.Time
		written := g.sendAfter("next", "m", func() {
			testcheck.Elapse(10 * time.Millisecond)
			t.Cleanup(f.control.HoldAcks(journalPath()))
			began = time.Now()
		})
		if took := time.Since(began); written.Err != nil || took >= 50*time.Millisecond {
			t.Errorf("the send returned %v after %v", written.Err, took)
		}
	})
}

// foreign returns a message of a Topic API writer with the ID "d". The server does not check a private one.
func foreign(body string, private bool) message {
	return message{body: body, group: "g", deduplication: "d", private: private, foreign: true}
}

func TestOtherWritersMessageSuppressesNoSend(t *testing.T) {
	for _, then := range []string{"nothing", "a takeover", "a split"} {
		t.Run("followed by "+then, func(t *testing.T) {
			inEachFailover(t, func(t *testing.T, f *succession) {
				g := f.takeOver()
				f.write(0, foreign("foreign", false))
				testcheck.Elapse(time.Second)
				if then == "a split" {
					testcheck.Must(t, f.control.Split(topic, 0))
				}
				if then != "nothing" {
					g = f.takeOver()
				}
				first := g.send("d", "send")
				wantSame(t, g.send("d", "again"), first)
				g.drain("foreign", "send")
			})
		})
	}
}

func TestSendSuppressesNoMessageOfAnotherWriter(t *testing.T) {
	inFailover(t, topicd.Profile251, "queue", func(_ *testing.T, f *succession) {
		g := f.takeOver()
		g.send("d", "send")
		f.write(0, foreign("foreign", false))
		g.drain("send", "foreign")
	})
}

func TestOtherWritersAreComparedWithinTheirPartition(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		f.write(0, foreign("first", true), foreign("copy", true))
		g.drain("first")
		g = f.takeOver()
		f.write(0, foreign("copy after a takeover", true))
		g.drain()
		g.purge()
		f.write(0, foreign("after the purge", true))
		g.drain("after the purge")
		testcheck.Must(t, f.control.Split(topic, 0))
		f.write(1, foreign("in the child", true))
		g.drain("in the child")
	})
}

// The owner drops a message of another writer. That message must not make a send a duplicate after its original has expired.
func TestSendRepeatsTheIDOfAnotherWritersDroppedCopy(t *testing.T) {
	inFailover(t, topicd.ProfileNewest, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		f.write(0, foreign("original", true))
		g.keepInUse(t, 4*time.Minute)
		f.write(0, foreign("copy", false))
		g.drain("original")
		g.keepInUse(t, 90*time.Second)
		g.send("d", "send")
		g.drain("send")
	})
}

// The purged message comes back, because its offset was not committed. Its ID must stay cleared.
func TestPurgedMessageOfAnotherWriterIsNoOriginalAfterADroppedJournal(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(_ *testing.T, f *succession) {
		g := f.takeOver()
		f.write(0, foreign("purged", true))
		g.purge()
		f.dropTopic(journalPath())
		g = f.takeOver()
		testcheck.Elapse(time.Millisecond)
		f.write(0, foreign("new", true))
		g.drain("purged", "new")
	})
}

func TestScopeAppliesToOtherWriters(t *testing.T) {
	for scope, want := range map[string][]string{"queue": {"first"}, "messageGroup": {"first", "second"}} {
		inFailover(t, testserver.NoProfile, scope, func(_ *testing.T, f *succession) {
			second := foreign("second", true)
			second.group = "h"
			f.write(0, foreign("first", true), second)
			f.takeOver().drain(want...)
		})
	}
}
