package topicclient_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/retry"
	"sqsgate/internal/testing/testcheck"
	topicapi "sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

func TestJoiningReadersGetPartitionsAndRepeatNothing(t *testing.T) {
	t.Parallel()
	const partitions, count, work = 4, 300, 10 * time.Millisecond
	for name, read := range map[string]func(e events, r *topicclient.Reader, done *tally){
		"Messages": func(e events, r *topicclient.Reader, done *tally) {
			go func() {
				for m, err := range r.Messages(e.t.Context()) {
					if err == nil {
						testcheck.Sleep(work)
						done.add(m)
					}
				}
			}()
		},
		"Consume": func(e events, r *topicclient.Reader, done *tally) {
			e.consume(r, topicclient.ConsumeOptions{Handler: slowHandler(done, work), Batch: topicclient.BatchOptions{MaxMessages: 3}})
		},
	} {
		for _, buffer := range []int64{0, 20_000} {
			// A commit takes longer than a message, so some commits always wait.
			runEvents(t, topicd.Options{FS: slowDisk(4 * work)}, partitions, func(t *testing.T, e events) {
				e.fill(partitions, count, 10)
				var done tally
				for i := range 3 {
					r := e.open(topicclient.ReaderOptions{BufferBytes: buffer})
					read(e, r, &done)
					testcheck.Elapse(700 * time.Millisecond)
					if r.Stats().Handled == 0 {
						t.Errorf("%s with a buffer of %d: reader %d has handled nothing", name, buffer, i)
					}
				}
				testcheck.Elapse(time.Minute)
				done.wantEachOnce(t, partitions*count)
			})
		}
	}
}

func TestHandoverWaitsForTheRunningHandler(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 2, func(t *testing.T, e events) {
		e.fill(2, 3, 10)
		var done tally
		opts := topicclient.ConsumeOptions{Handler: slowHandler(&done, time.Minute), Batch: topicclient.BatchOptions{MaxMessages: 1}}
		e.consume(e.open(topicclient.ReaderOptions{}), opts)
		testcheck.Elapse(time.Second)
		second := e.open(topicclient.ReaderOptions{})
		e.consume(second, opts)
		testcheck.Elapse(3 * time.Minute)
		done.wantEachOnce(t, 6)
		if got := second.Stats().Handled; got != 2 {
			t.Errorf("the second reader has handled %d messages, want 2", got)
		}
	})
}

func TestHandoverOfAHangingPartitionHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 3, func(t *testing.T, e events) {
		var done tally
		opts := topicclient.ConsumeOptions{Handler: func(ctx context.Context, batch []topicclient.Received) error {
			if batch[0].Partition == 0 && !retry.Wait(ctx, 15*time.Minute, nil) {
				return ctx.Err()
			}
			done.add(batch...)
			return nil
		}}
		e.consume(e.open(topicclient.ReaderOptions{}), opts)
		e.write(0, "slow")
		testcheck.Elapse(time.Second)
		e.consume(e.open(topicclient.ReaderOptions{}), opts)
		testcheck.Must(t, e.Control.Rebalance(eventsTopic, "analytics"))
		e.split(1)
		e.write(2, "moved")
		e.write(3, "child")
		testcheck.Elapse(2 * time.Second)
		done.wantEachOnce(t, 2)
		testcheck.Elapse(time.Hour)
		done.wantEachOnce(t, 3)
	})
}

// The server assigns the finished parent again while the child is being handed over, and holds the child's commit until
// the reader has confirmed that start.
func TestHandoverOfAChildRepeatsNothing(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.write(0, "a")
		e.split(0)
		var done tally
		opts := topicclient.ConsumeOptions{Handler: slowHandler(&done, time.Second), Batch: topicclient.BatchOptions{MaxMessages: 1}}
		r := e.open(topicclient.ReaderOptions{})
		e.consume(r, opts)
		testcheck.Elapse(5 * time.Second)
		for range 10 {
			e.write(1, "b", "c")
			e.write(2, "d")
			testcheck.Elapse(time.Second / 2)
			testcheck.Must(t, e.Control.Rebalance(eventsTopic, "analytics"))
			testcheck.Elapse(5 * time.Second)
		}
		done.wantEachOnce(t, 31)
		if got := r.Stats().Reconnects; got != 0 {
			t.Errorf("got %d reconnects, want none", got)
		}
	})
}

// YDB would never store the commits of the child's first assignment.
func TestChildIsAssignedAgainIfItsParentLeavesBeforeItsEnd(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.write(0, "a")
		e.split(0)
		e.wantUnread(topicclient.ReaderOptions{}, "a")
		e.write(1, "b")
		var holds atomic.Int64
		e.Control.OnReadSession(func(s topicd.ReadSessionEvent) {
			if slices.ContainsFunc(s.Partitions, func(p topicd.NamedPartition) bool { return p.ID == 1 }) {
				holds.Add(1)
			}
		})

		l := newLedger(map[int64]int64{0: 1})
		l.down.Store(true) // No partition can start.
		r := e.open(l.options())
		e.consume(r, topicclient.ConsumeOptions{Handler: l.handler(r)})
		testcheck.Elapse(time.Second)
		other, err := topicapi.OpenCommitSession(t.Context(), e.Conn.Topics(), topicapi.CommitRequest{
			Path: eventsTopic, Consumer: "analytics", Partitions: []int64{0}, Changed: func() {},
		})
		testcheck.Must(t, err)
		defer other.Close()
		testcheck.Elapse(time.Second)
		l.down.Store(false)
		testcheck.Elapse(5 * time.Second)
		l.wantBodies(t, "b")
		testcheck.Elapse(time.Minute)
		if holds.Load() != 1 || r.Stats().Reconnects != 0 {
			t.Errorf("got %d holds and the statistics %+v, want one hold in one session", holds.Load(), r.Stats())
		}
	})
}

func TestReaderWithoutALoopHandsOver(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 2, func(t *testing.T, e events) {
		e.fill(2, 50, 100)
		e.open(topicclient.ReaderOptions{BufferBytes: 1})
		testcheck.Elapse(time.Second)
		var done tally
		e.consume(e.open(topicclient.ReaderOptions{}), topicclient.ConsumeOptions{Handler: slowHandler(&done, 0)})
		testcheck.Elapse(time.Second)
		done.wantEachOnce(t, 50)
	})
}

func TestReaderClosesAtOnceAfterItIsOpened(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		e.write(0, "a")
		began := time.Now()
		for range 100 {
			e.close(e.open(topicclient.ReaderOptions{}))
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("opening and closing took %v", took)
		}
		e.wantUnread(topicclient.ReaderOptions{}, "a")
	})
}

func TestUnacknowledgedCommitsEndTheSession(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		var done tally
		r := e.open(topicclient.ReaderOptions{})
		stop := e.consume(r, topicclient.ConsumeOptions{Handler: slowHandler(&done, 0)})
		undo := e.Control.Intercept(func(p topicd.Passing) topicd.Fault { return topicd.Fault{Drop: isCommitResponse(p)} })
		defer undo()
		for round := range int64(2) {
			e.write(0, "a")
			testcheck.Elapse(time.Minute)
			if got := r.Stats().Reconnects; got != round+1 {
				t.Errorf("got %d reconnects, want %d", got, round+1)
			}
		}

		e.write(0, "b")
		testcheck.Elapse(time.Second)
		stop()
		if err := r.Close(t.Context()); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Close returned %v, want a timeout", err)
		}
		done.wantEachOnce(t, 3)
	})
}

func isCommitResponse(p topicd.Passing) bool {
	response, ok := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
	return ok && response.GetCommitOffsetResponse() != nil
}
