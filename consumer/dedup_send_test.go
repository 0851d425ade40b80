package consumer_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// Acknowledgements arrive in any order, and the owner loads none of these messages.
func TestSoleWriterNeitherReadsNorWaits(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		f.fillReadahead(0)
		g.send("reads the backlog", "m")
		began := time.Now()
		reads := f.control.Calls("StreamRead")
		var sends sync.WaitGroup
		for _, id := range numbered("d", 200) {
			sends.Go(func() {
				messages := []codec.Message{{Body: []byte(id), GroupID: id, DeduplicationID: id, DelaySeconds: -1}}
				written := g.sendBatch(messages, func() {})
				if err := written[0].Err; err != nil {
					t.Error(err)
				}
			})
		}
		sends.Wait()
		if took, n := time.Since(began), f.control.Calls("StreamRead")-reads; took >= 50*time.Millisecond || n > 0 {
			t.Errorf("the sends took %v and opened %d read sessions", took, n)
		}
	})
}

func TestGatewayWithoutAMandateWritesOnlyAfterAProof(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		former := f.takeOver()
		f.routing.with(func() { former.home.without = true })
		former.send("owned", "owned")
		testcheck.Elapse(2 * time.Second) // Its ID is journaled, so no append reveals the takeover.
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

func TestDuplicateOfAJournaledIDIsNotStored(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		f.fillReadahead(0)
		first := g.send("x", "first")
		testcheck.Elapse(10 * time.Second)
		g = f.takeOver()
		wantSame(t, g.send("x", "duplicate"), first)
		wantSame(t, g.send("y", "next"), consumer.Written{Offset: first.Offset + 1})
	})
}

func TestLateCopyIsDropped(t *testing.T) {
	testsize.Slow(t)
	for _, split := range []string{"never", "before the retry", "after the retry"} {
		t.Run("split "+split, func(t *testing.T) {
			inEachFailover(t, func(t *testing.T, f *succession) {
				splitIf := func(when string) {
					if split == when {
						testcheck.Must(t, f.control.Split(topic, 0))
						testcheck.Elapse(time.Second)
					}
				}
				var next *fifoGateway
				var retry consumer.Written
				f.takeOver().sendAfter("x", "late X", func() {
					next = f.takeOver()
					splitIf("before the retry")
					retry = next.send("x", "X")
					next.drain("X")
					splitIf("after the retry")
				})
				next.send("y", "Y")
				next.drain("Y")
				wantSame(t, next.send("x", "again"), retry)
				wantSame(t, f.takeOver().send("x", "again"), retry)
			})
		})
	}
}

// The successor's window is complete before the former owner's write arrives.
func TestRetryBehindTheFormerOwnersWriteIsDropped(t *testing.T) {
	for _, then := range []string{"nothing", "a split"} {
		t.Run("followed by "+then, func(t *testing.T) {
			inEachFailover(t, func(t *testing.T, f *succession) {
				release := f.takeOver().hold("x", "X")
				next := f.takeOver()
				retry := next.sendAfter("x", "retry", func() {
					release()
					if then == "a split" {
						testcheck.Must(t, f.control.Split(topic, 0))
					}
				})
				if retry.Err != nil {
					wantRejected(t, retry)
					retry = next.send("x", "retry")
				}
				wantSame(t, next.send("x", "again"), retry)
				next.drain("X")
			})
		})
	}
}

// If a send times out but is stored, its deduplication window begins when the gateway learns that, which can be up to
// a minute later.
func TestRetryAfterAnUnknownOutcome(t *testing.T) {
	testsize.Slow(t)
	t.Run("gets the position of a loaded message", func(t *testing.T) {
		inEachFailover(t, func(t *testing.T, f *succession) {
			g := f.takeOver()
			first := g.loseResponse("x", "X")
			testcheck.Elapse(time.Second)
			wantSame(t, g.send("x", "retry"), first)
			g.drain("X")
		})
	})
	t.Run("gets the position from the log at the next owner", func(t *testing.T) {
		inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
			g := f.takeOver()
			f.fillReadahead(0)
			first := g.loseResponse("x", "X")
			wantSame(t, f.takeOver().send("x", "retry"), first)
		})
	})
	t.Run("is dropped behind a backlog", func(t *testing.T) {
		inFailover(t, topicd.ProfileNewest, "queue", func(_ *testing.T, f *succession) {
			g := f.takeOver()
			f.fillReadahead(0)
			g.loseResponse("x", "X")
			g.send("x", "retry")
			g.drainBehindBacklog("X")
		})
	})
	t.Run("is delivered if nothing was stored", func(t *testing.T) {
		inEachFailover(t, func(t *testing.T, f *succession) {
			g := f.takeOver()
			g.q.Send(t.Context(), batchOf("x"), func([]partition.Message) []partition.Result {
				return []partition.Result{{Err: partition.ErrUnavailable}}
			})
			g.send("x", "retry")
			g.drain("retry")
		})
	})
}

// The first message lies behind a backlog, so only its reservation can tell the retry of it.
func TestRetryGetsThePositionOfAWriteThatOutlivesItsRequest(t *testing.T) {
	inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
		g := f.takeOver()
		f.fillReadahead(0)
		before := g.send("opens the session", "m")
		undo := f.control.HoldAcks(topic)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		wantRejected(t, g.q.Send(ctx, batchOf("x"), g.writer(ctx, func() {}))[0])
		time.AfterFunc(time.Second, undo)
		wantSame(t, g.send("x", "retry"), consumer.Written{Offset: before.Offset + 1})
		wantSame(t, g.send("y", "next"), consumer.Written{Offset: before.Offset + 2})
	})
}

func TestWriteThatStaysPendingFreesItsID(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		g.q.Send(t.Context(), batchOf("x"), func([]partition.Message) []partition.Result {
			return []partition.Result{{Err: partition.ErrUnavailable, Pending: make(chan partition.Result)}}
		})
		wantRejected(t, g.sendAfter("x", "waits for 30 s", func() {}))
		testcheck.Elapse(30 * time.Second)
		g.send("x", "retry")
		g.drain("retry")
	})
}

// An original is kept, and its copy is dropped. The copy must not count after the original has expired.
func TestDroppedCopyIsNoOriginal(t *testing.T) {
	for _, then := range []string{"nothing", "a takeover", "a split", "a dropped journal"} {
		t.Run("followed by "+then, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
				g := f.takeOver()
				g.send("d", "original")
				g.keepInUse(t, 4*time.Minute)
				f.write(0, hidden("copy", "g"))
				g.drain("original")
				g.keepInUse(t, 90*time.Second)
				switch then {
				case "a takeover":
					g = f.takeOver()
				case "a split":
					testcheck.Must(t, f.control.Split(topic, 0))
					g = f.takeOver()
				case "a dropped journal":
					g = f.dropJournal(t)
				}
				g.send("d", "new")
				g.drain("new")
			})
		})
	}
}

// The server knows an ID, but its message is no send.
func TestBatchKeepsItsOrderIfTheServerKnowsAnID(t *testing.T) {
	for _, known := range []string{"x", "y", "z"} {
		t.Run(known, func(t *testing.T) {
			inFailover(t, topicd.ProfileNewest, "queue", func(t *testing.T, f *succession) {
				g := f.takeOver()
				f.write(0, message{body: "foreign", group: "g", deduplication: known, foreign: true})
				for _, written := range g.sendBatch(batchOf("x", "y", "z"), func() {}) {
					testcheck.Must(t, written.Err)
				}
				g.drain("foreign", "X", "Y", "Z")
			})
		})
	}
}

// The server skips a message whose ID it knows. Only an owner may write it again, and only in the order of its group.
func TestSkippedSendIsNotAlwaysWrittenAgain(t *testing.T) {
	for name, tt := range map[string]struct {
		results  []partition.Result
		replaced bool
	}{
		"behind a failed message":   {results: []partition.Result{{Err: errWriteFailed}, {Err: partition.ErrSkipped}}},
		"ahead of a stored message": {results: []partition.Result{{Err: partition.ErrSkipped}, {}}},
		"at a former owner":         {results: []partition.Result{{}, {Err: partition.ErrSkipped}}, replaced: true},
	} {
		inFailover(t, topicd.ProfileNewest, "queue", func(t *testing.T, f *succession) {
			writes := 0
			written := f.takeOver().q.Send(t.Context(), batchOf("a", "b"), func(records []partition.Message) []partition.Result {
				writes++
				if tt.replaced {
					f.takeOver()
				}
				return tt.results[:len(records)]
			})

			if writes != 1 || !errors.Is(errors.Join(written[0].Err, written[1].Err), partition.ErrSkipped) {
				t.Errorf("%s: %d writes ended with %+v", name, writes, written)
			}
		})
	}
}

// An owner that was replaced without notice differs from the current one only in that its appends fail.
func TestSendFailsWithoutItsProofOfOwnership(t *testing.T) {
	for _, id := range []string{"known", "new"} {
		inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
			g := f.takeOver()
			g.send("known", "first")
			testcheck.Elapse(2 * time.Second)

			f.routing.with(func() { g.home.without = id == "new" })
			defer f.dropAppends()()
			wantRejected(t, g.sendAfter(id, "second", func() { t.Error("a write has begun") }))
		})
	}
}

func TestFormerOwnersCopyIsDroppedAfterASplit(t *testing.T) {
	inFailover(t, topicd.Profile251, "queue", func(t *testing.T, f *succession) {
		release := f.takeOver().hold("x", "late X")
		next := f.takeOver()
		retry := next.send("x", "X")
		next.drain("X")
		testcheck.Must(t, f.control.Split(topic, 0))

		release()
		next.send("y", "Y")
		next.drain("Y")
		wantSame(t, next.send("x", "again"), retry)
	})
}

func TestLoadedMessageResolvesASendInDoubt(t *testing.T) {
	inFailover(t, topicd.Profile251, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		first := g.loseResponse("x", "X")
		testcheck.Elapse(time.Second)
		wantSame(t, g.send("x", "retry"), first)
		g.drain("X")
	})
}
