package topicclient_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/internal/retry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

var errSinkDown = errors.New("the sink is down")

// slowHandler takes the given time for each message.
func slowHandler(done *tally, each time.Duration) func(context.Context, []topicclient.Received) error {
	return func(_ context.Context, batch []topicclient.Received) error {
		testcheck.Sleep(each * time.Duration(len(batch)))
		done.add(batch...)
		return nil
	}
}

func TestConsumeHandlesPartitionsAtOnce(t *testing.T) {
	t.Parallel()
	for concurrency, want := range map[int]int{0: 800, 2: 200} {
		runEvents(t, topicd.Options{}, 8, func(t *testing.T, e events) {
			e.fill(8, 200, 10)
			var done tally
			opts := topicclient.ConsumeOptions{Handler: slowHandler(&done, 10*time.Millisecond), Concurrency: concurrency, Batch: topicclient.BatchOptions{MaxMessages: 10}}
			e.consume(e.open(topicclient.ReaderOptions{}), opts)
			testcheck.Elapse(1050 * time.Millisecond)
			done.wantEachOnce(t, want)
			for partition := range int64(8) {
				if !slices.ContainsFunc(done.all(), func(m topicclient.Received) bool { return m.Partition == partition }) {
					t.Errorf("with a concurrency of %d, partition %d has had no turn", concurrency, partition)
				}
			}
		})
	}
}

func TestConsumeKeepsTheOrderAcrossSplits(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.write(0, "a", "b")
		e.split(0)
		e.split(1) // It is empty.
		e.write(3, "c", "d")
		e.split(3)
		e.write(5, "e")

		var done tally
		r := e.open(topicclient.ReaderOptions{})
		stop := e.consume(r, topicclient.ConsumeOptions{Handler: slowHandler(&done, time.Second), Batch: topicclient.BatchOptions{MaxMessages: 1}})
		testcheck.Elapse(6 * time.Second)
		stop()
		if got := strings.Join(bodiesOf(done.all()), ""); got != "abcde" || r.Stats().Reconnects != 0 {
			t.Errorf("handled %q with the statistics %+v, want abcde in one session", got, r.Stats())
		}
		e.close(r)
		e.wantUnread(topicclient.ReaderOptions{})
	})
}

// The failing partition has ten times the buffer, and the other one gets its messages later.
func TestFailingHandlerHoldsUpOnlyItsPartition(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 2, func(t *testing.T, e events) {
		const buffer, count, size = 200_000, 200, 10_000
		logger, log := newLogger()
		r := e.open(topicclient.ReaderOptions{BufferBytes: buffer, Logger: logger})
		var done tally
		var mended atomic.Bool
		e.consume(r, topicclient.ConsumeOptions{Handler: func(_ context.Context, batch []topicclient.Received) error {
			if batch[0].Partition == 0 && !mended.Load() {
				clear(batch)
				return errSinkDown
			}
			done.add(batch...)
			return nil
		}})

		e.fill(1, count, size)
		for round := 1; round <= 2; round++ {
			e.write(1, "other")
			testcheck.Elapse(time.Minute)
			done.wantEachOnce(t, round)
		}
		if s := r.Stats(); s.Failures < 10 || s.Failures > 20 || s.BufferedBytes > buffer || s.Lag < 2*time.Minute {
			t.Errorf("got the statistics %+v", s)
		}
		if !log.Has(errSinkDown.Error()) || log.Has("filled the buffer") {
			t.Errorf("got the log %s", log.String())
		}

		mended.Store(true)
		testcheck.Elapse(time.Minute)
		done.wantEachOnce(t, count+2)
	})
}

func TestHangingHandlerHoldsUpNoOtherPartition(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 2, func(t *testing.T, e events) {
		var done tally
		e.consume(e.open(topicclient.ReaderOptions{BufferBytes: 200_000}), topicclient.ConsumeOptions{Handler: func(_ context.Context, batch []topicclient.Received) error {
			if batch[0].Partition == 0 && batch[0].Offset == 0 {
				testcheck.Sleep(2 * time.Minute)
			}
			done.add(batch...)
			return nil
		}})
		e.fill(1, 1, 10_000)
		testcheck.Elapse(time.Second)
		e.fill(1, 199, 10_000)
		e.write(1, "other")
		testcheck.Elapse(time.Second)
		done.wantEachOnce(t, 1)
		testcheck.Elapse(2 * time.Minute)
		done.wantEachOnce(t, 201)
	})
}

// The server's first response fills the buffer with one partition, whose messages take minutes.
func TestSlowPartitionDoesNotStarveTheOthers(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 4, func(t *testing.T, e events) {
		e.fill(4, 200, 4000)
		var done tally
		r := e.open(topicclient.ReaderOptions{BufferBytes: 800_000})
		e.consume(r, topicclient.ConsumeOptions{Handler: slowHandler(&done, time.Second), Batch: topicclient.BatchOptions{MaxMessages: 1}})
		testcheck.Elapse(300 * time.Second)
		done.wantEachOnce(t, 800)
	})
}

// The buffer is too small for a batch of every partition, so discarding messages would only add reconnections.
func TestPartitionsWithLargeBatchesTakeTurnsInOneSession(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 4, func(t *testing.T, e events) {
		e.fill(4, 200, 4000)
		var done tally
		r := e.open(topicclient.ReaderOptions{BufferBytes: 800_000})
		e.consume(r, topicclient.ConsumeOptions{Handler: slowHandler(&done, 200*time.Millisecond), Batch: topicclient.BatchOptions{MaxMessages: 40}})
		testcheck.Elapse(160 * time.Second)
		done.wantEachOnce(t, 800)
		if got := r.Stats().Reconnects; got != 0 {
			t.Errorf("got %d reconnects, want none", got)
		}
	})
}

// Discarding messages would gain nothing here, because the other partitions are empty, or have only old messages.
func TestSlowPartitionBesideIdleOnesIsNotReadAgainAndAgain(t *testing.T) {
	t.Parallel()
	for old := range 2 {
		runEvents(t, topicd.Options{}, 2, func(t *testing.T, e events) {
			e.write(1, slices.Repeat([]string{"old"}, old)...)
			testcheck.Elapse(time.Minute)
			r := e.open(topicclient.ReaderOptions{BufferBytes: 200_000, StartAt: time.Now()})
			var done tally
			e.consume(r, topicclient.ConsumeOptions{Handler: slowHandler(&done, time.Second), Batch: topicclient.BatchOptions{MaxMessages: 1}})
			e.fill(1, 200, 4000)
			testcheck.Elapse(210 * time.Second)
			done.wantEachOnce(t, 200)
			if got := r.Stats().Reconnects; got != 0 {
				t.Errorf("with %d old messages, got %d reconnects, want none", old, got)
			}
		})
	}
}

func TestConsumeStopsAtAnUndecodableMessageUnlessItIsSkipped(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		e.write(0, "a")
		e.writeCorrupt(0)
		e.write(0, "b")
		var done tally
		r := e.open(topicclient.ReaderOptions{})
		opts := topicclient.ConsumeOptions{Handler: slowHandler(&done, 0)}
		if err := r.Consume(e.within(time.Minute), opts); !errors.Is(err, topicclient.ErrUndecodable) {
			t.Errorf("got %v, want ErrUndecodable", err)
		}
		done.wantEachOnce(t, 1)

		opts.Undecodable = func(_ context.Context, m topicclient.Received, _ error) error {
			if r.Stats().Failures == 0 {
				return errSinkDown
			}
			done.add(m)
			return nil
		}
		testcheck.Must(t, r.Consume(e.within(time.Minute), opts))
		done.wantEachOnce(t, 3)
	})
}

func TestRunningHandlersGetThirtySecondsAtAStop(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 2, func(t *testing.T, e events) {
		e.write(0, "25s", "1s")
		e.write(1, "1h")
		r := e.open(topicclient.ReaderOptions{})
		began := time.Now()
		testcheck.Must(t, r.Consume(e.within(time.Second), topicclient.ConsumeOptions{
			Batch:       topicclient.BatchOptions{MaxMessages: 1},
			Concurrency: 2,
			Handler: func(ctx context.Context, batch []topicclient.Received) error {
				work, _ := time.ParseDuration(string(batch[0].Body))
				retry.Wait(ctx, work, nil)
				return ctx.Err()
			},
		}))
		if took := time.Since(began); took != 31*time.Second || r.Stats().Handled != 1 || r.Stats().Failures != 0 {
			t.Errorf("Consume returned after %v with the statistics %+v, want 31s and one handled message", took, r.Stats())
		}
		e.close(r)

		var done tally
		e.consume(e.open(topicclient.ReaderOptions{}), topicclient.ConsumeOptions{Handler: slowHandler(&done, 0)})
		testcheck.Elapse(time.Second)
		if got := slices.Sorted(slices.Values(bodiesOf(done.all()))); !slices.Equal(got, []string{"1h", "1s"}) {
			t.Errorf("the next reader got %q, want the unfinished messages", got)
		}
	})
}

// The empty partitions 1 and 2 count as committed, so YDB gives their children to any reader once partition 0 is received.
func TestSecondReaderWaitsForAnAncestorOfTheFirst(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.write(0, "old")
		for partition := range int64(3) {
			e.split(partition)
		}
		for partition := range int64(4) {
			e.write(3+partition, "new")
		}
		var done tally
		for _, work := range []time.Duration{time.Minute, 0} {
			e.consume(e.open(topicclient.ReaderOptions{}), topicclient.ConsumeOptions{Handler: slowHandler(&done, work)})
			testcheck.Elapse(time.Second)
		}
		testcheck.Elapse(3 * time.Minute)
		done.wantBodies(t, "old new new new new")
	})
}

func TestExpiredAncestorsDoNotBlock(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.close(e.open(topicclient.ReaderOptions{}))
		e.write(0, "expired")
		e.split(0)
		e.write(1, "expired")
		e.split(1)
		testcheck.Must(t, e.Control.Expire(eventsTopic))
		e.write(3, "a")
		logger, log := newLogger()
		e.wantUnread(topicclient.ReaderOptions{Logger: logger}, "a")
		e.wantUnread(topicclient.ReaderOptions{})
		if log.String() != "" {
			t.Errorf("got the log %s", log)
		}
	})
}

// YDB gives the children of an expired parent to any reader, but rejects their commits until that parent is committed.
func TestChildrenWaitForExpiredMessagesInABuffer(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.write(0, "a", "b", "c")
		var done tally
		batch := topicclient.BatchOptions{MaxMessages: 1}
		e.consume(e.open(topicclient.ReaderOptions{}), topicclient.ConsumeOptions{Handler: slowHandler(&done, time.Minute), Batch: batch})
		e.split(0)
		testcheck.Elapse(time.Second)
		testcheck.Must(t, e.Control.Expire(eventsTopic))
		e.write(1, "d")
		e.write(2, "d")
		e.consume(e.open(topicclient.ReaderOptions{}), topicclient.ConsumeOptions{Handler: slowHandler(&done, 0), Batch: batch})
		testcheck.Elapse(5 * time.Minute)
		if got := strings.Join(bodiesOf(done.all()), ""); got != "abcdd" && got != "add" { // A handover drops the expired messages.
			t.Errorf("handled %q, want the parent's messages first, and each once", got)
		}
	})
}

func TestLostPartitionCancelsItsHandlerAndWaitsForIt(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		e.write(0, "a")
		var calls atomic.Int64
		e.consume(e.open(topicclient.ReaderOptions{}), topicclient.ConsumeOptions{Handler: func(ctx context.Context, _ []topicclient.Received) error {
			if calls.Add(1) == 1 {
				<-ctx.Done()
				testcheck.Sleep(time.Minute)
			}
			return nil
		}})
		testcheck.Elapse(time.Second)
		e.Control.KillSessions(eventsTopic)
		for _, want := range []int64{1, 2} {
			testcheck.Elapse(50 * time.Second)
			if calls.Load() != want {
				t.Errorf("the handler has had %d calls, want %d", calls.Load(), want)
			}
		}
	})
}
