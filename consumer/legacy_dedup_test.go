package consumer_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/internal/testsize"
	"sqsgate/topicd"
)

// withoutGenerations runs test below the format level of generations, and with a Spec that has none.
func withoutGenerations(t *testing.T, profile topicd.Profile, test func(*testing.T, *succession)) {
	t.Helper()
	for _, cause := range []string{"format level", "Spec"} {
		t.Run(cause, func(t *testing.T) {
			inFailover(t, profile, "queue", func(t *testing.T, f *succession) {
				f.legacy = cause == "Spec"
				if !f.legacy {
					f.options.Level = func() format.Level { return format.Ranges }
				}
				test(t, f)
				if f.generations.current(0) != 0 {
					t.Error("the generation was raised")
				}
			})
		})
	}
}

// purgeByMarks purges a queue with a recent message. If the queue has generations, that must fail for six minutes.
func (g *fifoGateway) purgeByMarks(t *testing.T, f *succession) {
	t.Helper()
	if !f.legacy {
		wantFailedPurge(t, g.q.Purge(t.Context()))
		g.keepInUse(t, 6*time.Minute)
	}
	g.purge()
}

func TestPurgeByMarksClearsIDs(t *testing.T) {
	for _, then := range []string{"nothing", "a takeover", "a split", "a split and a takeover", "a dropped journal"} {
		t.Run("followed by "+then, func(t *testing.T) {
			withoutGenerations(t, topicd.ProfileNewest, func(t *testing.T, f *succession) {
				g := f.takeOver()
				g.send("d", "purged")
				g.purgeByMarks(t, f)
				kept := g.send("e", "kept")
				if strings.Contains(then, "split") {
					testcheck.Must(t, f.control.Split(topic, 0))
				}
				testcheck.Elapse(5 * time.Second)
				if strings.Contains(then, "takeover") {
					g = f.takeOver()
				}
				if then == "a dropped journal" {
					g = f.dropJournal(t)
				}
				g.send("d", "new")
				wantSame(t, g.send("e", "duplicate"), kept)
				g.drain("kept", "new")
			})
		})
	}
}

func TestPurgeByMarksWaitsForTheIDsOfASplitPartition(t *testing.T) {
	testsize.Slow(t)
	withoutGenerations(t, testserver.NoProfile, func(t *testing.T, f *succession) {
		g, _ := f.finishRoot(t)
		g.send("e", "stays")
		err := g.q.Purge(t.Context())
		wantFailedPurge(t, err)
		if !strings.Contains(err.Error(), "format level 6") {
			t.Errorf("the error %q does not name the upgrade", err)
		}
		wantSame(t, g.send("d", "duplicate"), consumer.Written{})
		g.drain("stays")
		g.keepInUse(t, 6*time.Minute)
		g.send("d", "purged")
		g.purgeByMarks(t, f)
		g.send("d", "new")
		g.drain("new")
	})
}

func TestFormerOwnerAcknowledgesNoDuplicateAfterAPurgeByMarks(t *testing.T) {
	withoutGenerations(t, testserver.NoProfile, func(t *testing.T, f *succession) {
		former := f.takeOver()
		former.send("d", "before")
		next := f.takeOver()
		next.purgeByMarks(t, f)
		if written := former.sendAfter("d", "after", func() {}); written.Err != nil {
			wantRejected(t, written)
			next.send("d", "after")
		}
		next.drain("after")
	})
}

// A successor of release 0.5 could have purged the queue. It fences only the children.
func TestFormerOwnerAcknowledgesNoDuplicateFromAFinishedPartition(t *testing.T) {
	withoutGenerations(t, testserver.NoProfile, func(t *testing.T, f *succession) {
		former := f.takeOver()
		first := former.send("d", "before")
		former.drain("before")
		testcheck.Must(t, f.control.Split(topic, 0))
		former.keepInUse(t, time.Minute)
		wantSame(t, former.send("d", "duplicate"), first)
		f.takeOver()
		wantRejected(t, former.sendAfter("d", "after", func() {}))
	})
}

func TestIDsLastWhileTheLevelRises(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		f.options.Level = func() format.Level { return format.Ranges }
		first := f.takeOver().send("d", "first")
		f.options.Level = func() format.Level { return format.Generations }
		g := f.takeOver()
		wantSame(t, g.send("d", "duplicate"), first)
		f.write(0, hidden("stamped copy", "g"))
		g.drain("first")
		testcheck.Must(t, f.control.Split(topic, 0))
		g.purge()
		g.send("d", "new")
		g.drain("new")
	})
}

// Another gateway has raised the generation, and this one has not seen the level rise.
func TestPurgeAtAStaleLevelRaisesTheGeneration(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		f.options.Level = func() format.Level { return format.Ranges }
		g := f.takeOver()
		g.send("d", "purged")
		testcheck.Must(t, f.generations.view().Raise(t.Context(), 0))
		before := f.generations.current(0)
		g.purge()
		if f.generations.current(0) == before {
			t.Error("the generation was not raised")
		}
	})
}

func TestPurgeByMarksFailsIfItsPartitionSplits(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		f.legacy = true
		g := f.takeOver()
		g.send("d", "before")
		f.fillReadahead(0) // The owner does not see the partition's end.
		purged := g.purgeSlowly(t)
		testcheck.Must(t, f.control.Split(topic, 0))
		if err := <-purged; !errors.Is(err, consumer.ErrPurgeNeedsUpgrade) {
			t.Errorf("the purge returned %v, want ErrPurgeNeedsUpgrade", err)
		}
	})
}

// A journal that is lost at level 6 can have had no marks, so no gateway suspends its window.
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
