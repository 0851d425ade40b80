package mixed_test

// The life_*_test.go files run YDB's Go SDK and SQS clients through histories of one queue on the embedded server.
// This file has the scripted histories. The guarantees are in life.check and ledger.noteDelivery.

import (
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// emptyParent lets retention remove all messages of the only split partition.
func (l *life) emptyParent() {
	l.expire(time.Second)
	if got := l.emptiedParents(); got != 1 {
		l.t.Fatalf("retention has emptied %d parents, want 1", got)
	}
}

// checkAndRestart catches the consumers up and restarts them, so that the final check sees any message that returns.
func (l *life) checkAndRestart() {
	l.check()
	for _, c := range l.consumers {
		c.restart()
	}
}

func TestLifeConsumersStartBehindEmptiedParent(t *testing.T) {
	runLife(t, "events", 0, func(l *life) {
		lagging := l.addConsumer(listener, asyncCommits, fromOldest)
		l.write()
		l.check()
		lagging.stop()

		l.write()
		l.raiseMinimum(2)
		l.emptyParent()

		l.addConsumer(defaultReader, syncCommits, fromOldest)
		l.addConsumer(listener, syncCommits, fromOldest)
		l.write()
		l.checkAndRestart()
	})
}

func TestLifeSlowReaderOfEmptiedParentIsNotOvertaken(t *testing.T) {
	runLife(t, "events.fifo", 0, func(l *life) {
		for _, client := range []clientKind{defaultReader, listener} {
			c := l.addConsumer(client, syncCommits, fromOldest)
			c.pausedBelow.Store(1)
			c.join(0)
			c.join(1)
		}
		l.write()
		l.raiseMinimum(2)
		l.emptyParent()
		l.write()
	})
}

func TestLifeStartingTimeSkipsParent(t *testing.T) {
	for _, start := range []startKind{consumerReadFrom, sessionReadFrom, sessionMaxLag} {
		t.Run(string(start), func(t *testing.T) {
			runLife(t, "events", 0, func(l *life) {
				l.write()
				l.raiseMinimum(2)
				testcheck.Sleep(maxLag)

				l.addConsumer(defaultReader, asyncCommits, start)
				l.addConsumer(listener, syncCommits, start)
				l.write()
				l.checkAndRestart()
			})
		})
	}
}

func TestLifeSuccessorStartsBeforeLastCommitIsStored(t *testing.T) {
	runLife(t, "events", 0, func(l *life) {
		c := l.addConsumer(defaultReader, asyncCommits, fromOldest)
		other := l.addConsumer(defaultReader, asyncCommits, fromOldest)
		l.write()

		// The other consumer's commit blocks the store, so later commits stay queued.
		unblock := make(chan struct{})
		defer close(unblock)
		l.server.Control.OnCommit(func(topicd.CommitEvent) { <-unblock })
		other.join(0)
		testcheck.Sleep(time.Second)

		c.join(0)
		testcheck.Sleep(time.Second)
		c.leave(0)

		// The successor receives the same messages, and commits them one by one during the final check.
		c.batchSize = 1
		c.pausedBelow.Store(allPartitions)
		c.join(1)
		testcheck.Sleep(time.Second)
	})
}

func TestLifeListenerRestartsAtItsOwnOffsets(t *testing.T) {
	runLife(t, "events", 0, func(l *life) {
		l.addConsumer(listener, ownOffsets, fromOldest)
		l.write()
		l.raiseMinimum(2)
		l.write()
		l.raiseMinimum(4)
		l.write()
	})
}

func TestLifeOwnOffsetsStayValidAfterServerCommitsParent(t *testing.T) {
	runLife(t, "events", 0, func(l *life) {
		for _, client := range []clientKind{defaultReader, listener} {
			c := l.addConsumer(client, syncCommits, fromOldest)
			c.storesOffsets = true
			c.join(0)
			l.write()
			c.stop()
		}

		l.write()
		l.raiseMinimum(2)
		l.emptyParent()
		l.write()
		l.checkAndRestart()
		l.write()
	})
}

// This history follows the advice in docs/topic-api.md for a listener that has stopped at a split.
func TestLifeListenerWithOwnOffsetsBeginsToCommit(t *testing.T) {
	runLife(t, "events", 0, func(l *life) {
		c := l.addConsumer(listener, ownOffsets, fromOldest)
		c.join(0)
		l.write()
		l.raiseMinimum(2)
		l.write()
		c.stop()

		stored, _ := c.ledger.storedOffset(0)
		testcheck.Must(l.t, l.db.Topic().CommitOffset(l.t.Context(), l.queue, 0, c.name, stored))
		c.commit = syncCommits
		c.join(0)

		l.raiseMinimum(4)
		l.write()
	})
}
