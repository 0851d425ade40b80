package mixed_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
)

// overloadEvent returns a message of which a partition stores about 32 per second.
func overloadEvent(n int) topicclient.Message {
	return event(fmt.Sprint("customer-", n%500), strings.Repeat(".", librarySpeed/32-100))
}

// overload offers twice the write speed, with one call for each message. It returns when all calls have ended.
func (l library) overload(w *topicclient.Writer, seconds int, deadline time.Duration, result func(second int, err error)) {
	const perSecond = 64
	var calls sync.WaitGroup
	for n := range seconds * perSecond {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(l.T.Context(), deadline)
			defer cancel()
			result(n/perSecond, w.Write(ctx, overloadEvent(n)))
		})
		testcheck.Sleep(time.Second / perSecond)
	}
	calls.Wait()
}

func onePartition() object {
	return object{"YdbPartitionWriteSpeedBytes": fmt.Sprint(librarySpeed), "YdbMaxActivePartitions": "1"}
}

func TestOverloadedLibraryShedsCalls(t *testing.T) {
	t.Parallel()
	for _, deadline := range []time.Duration{300 * time.Millisecond, time.Second, 2 * time.Second, 5 * time.Second} {
		runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, onePartition(), func(t *testing.T, l library) {
			log := new(testcheck.Log)
			w := l.openWriter(topicclient.WriterOptions{Logger: slog.New(slog.NewTextHandler(log, nil))})
			defer closeSDK(t, w)

			var succeeded, shed, other atomic.Int64
			l.overload(w, 30, deadline, func(second int, err error) {
				switch {
				case second < 15: // The partition is using up its burst.
				case err == nil:
					succeeded.Add(1)
				case errors.Is(err, topicclient.ErrNotWritten) && errors.Is(err, topicclient.ErrThrottled) && errors.Is(err, context.DeadlineExceeded):
					shed.Add(1)
				default:
					other.Add(1)
				}
			})

			const fit = 15 * 32
			if succeeded.Load() < fit*85/100 || other.Load() > fit/10 {
				t.Errorf("deadline %v: %d calls succeeded and %d fit; %d were shed, and %d failed otherwise", deadline, succeeded.Load(), fit, shed.Load(), other.Load())
			}
			if n := log.Count("level=WARN", "throttled", libraryTopic); n != 1 || w.Stats().Throttled < shed.Load() {
				t.Errorf("deadline %v: %d warnings, want 1; statistics: %+v", deadline, n, w.Stats())
			}
		})
	}
}

func TestLargeLibraryCallProgressesUnderOverload(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, onePartition(), func(t *testing.T, l library) {
		var load sync.WaitGroup
		defer load.Wait()
		load.Go(func() { l.overload(l.writer, 40, 2*time.Second, func(int, error) {}) })

		testcheck.Elapse(5 * time.Second)
		large := append(backlog(3), event("a", strings.Repeat(".", 2*librarySpeed)))
		testcheck.Must(t, l.writer.Write(l.within(30*time.Second), large...))
	})
}

func TestRepeatedLibraryCallsDoNotDelayASplit(t *testing.T) {
	t.Parallel()
	untilSplit := func(deadline time.Duration) (took time.Duration) {
		runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, object{"YdbPartitionWriteSpeedBytes": fmt.Sprint(librarySpeed)}, func(t *testing.T, l library) {
			var callers sync.WaitGroup
			defer callers.Wait()
			running, stop := context.WithCancel(t.Context())
			defer stop()
			for caller := range 120 {
				callers.Go(func() {
					for n := 0; running.Err() == nil; {
						ctx, cancel := context.WithTimeout(running, deadline)
						m := overloadEvent(caller)
						m.DeduplicationID = fmt.Sprint(caller, "-", n)
						if l.writer.Write(ctx, m) == nil {
							n++
						}
						cancel()
					}
				})
			}
			for ; took < 2*time.Minute && l.activePartitions() == 1; took += time.Second {
				testcheck.Sleep(time.Second)
			}
		})
		return took
	}

	if patient, hasty := untilSplit(time.Hour), untilSplit(2*time.Second); patient > time.Minute || hasty > patient+2*time.Second {
		t.Errorf("the queue has split after %v without deadlines, and after %v with them", patient, hasty)
	}
}

func TestOperatorLearnsThatTheLibrarySaturatesAQueue(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, onePartition(), func(t *testing.T, l library) {
		l.overload(l.writer, 70, 2*time.Second, func(int, error) {})
		queue, err := l.Server.Overview().Describe(t.Context(), libraryQueue)
		testcheck.Must(t, err)

		const want = "Topic API writers or other gateways saturate"
		if got := l.Server.Throttling(console.Options{}, nil)(t.Context(), queue); !strings.Contains(got, want) {
			t.Errorf("got the warning %q, want %q; the partition: %+v", got, want, queue.Partitions[0].Write)
		}
	})
}

// Each call waits for the 127 others, which takes four fifths of its deadline.
func TestLibraryShedsNoCallThatFits(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, onePartition(), func(t *testing.T, l library) {
		var loops sync.WaitGroup
		defer loops.Wait()
		for loop := range 128 {
			loops.Go(func() {
				for range 6 {
					if err := l.writer.Write(l.within(5*time.Second), overloadEvent(loop)); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
	})
}
