package consumer_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// neverRaised makes a purge leave what release 0.5 left: a mark in each partition's journal, and no purge generation.
type neverRaised struct{ consumer.Generations }

func (neverRaised) Raise(context.Context, int) error { return nil }

func TestPurgeMarksOfAnEarlierReleaseClearIDs(t *testing.T) {
	for _, then := range []string{"nothing", "a takeover", "a split", "a split and a takeover"} {
		t.Run("followed by "+then, func(t *testing.T) {
			inFailover(t, topicd.ProfileNewest, "queue", func(t *testing.T, f *succession) {
				f.purgesByMarks = true
				old := f.takeOver()
				old.send("d", "purged")
				old.purge()
				f.purgesByMarks = false

				g := f.takeOver()
				kept := g.send("e", "kept")
				if strings.Contains(then, "split") {
					testcheck.Must(t, f.control.Split(topic, 0))
				}
				testcheck.Elapse(5 * time.Second)
				if strings.Contains(then, "takeover") {
					g = f.takeOver()
				}
				g.send("d", "new")
				wantSame(t, g.send("e", "duplicate"), kept)
				g.drain("kept", "new")
			})
		})
	}
}

func TestRetryGetsTheFirstPositionAfterADroppedJournal(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		former := f.takeOver()
		former.send("d", "finished")
		former.drain("finished")
		testcheck.Elapse(2 * time.Second)
		f.dropTopic(journalPath())
		next := f.takeOver()
		next.send("e", "in the parent")
		testcheck.Must(t, f.control.Split(topic, 0))
		next.drain("in the parent")
		testcheck.Elapse(20 * time.Second)
		f.routing.with(func() { former.home.frozen = "" })
		f.routing.move(former.home.name)
		former.keepInUse(t, time.Minute)
		wantSame(t, former.send("f", "first"), former.send("f", "retry"))
	})
}
