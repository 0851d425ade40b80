package topicclient_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/internal/testing/testcheck"
	topicapi "sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicclient/metrics"
	"sqsgate/topicd"
)

var errConstraint = fmt.Errorf("%w: a row violates a constraint", topicclient.ErrBadMessage)

// rejectBad rejects each batch with the body "bad", and clears the batch as an application may.
func rejectBad(done *tally, calls *atomic.Int64) func(context.Context, []topicclient.Received) error {
	return func(_ context.Context, batch []topicclient.Received) error {
		defer clear(batch)
		calls.Add(1)
		if slices.Contains(bodiesOf(batch), "bad") {
			return errConstraint
		}
		done.add(batch...)
		return nil
	}
}

func TestBadMessagesAreFoundAndSkipped(t *testing.T) {
	t.Parallel()
	const count = 100
	all := make([]int, count)
	for i := range all {
		all[i] = i
	}
	for name, c := range map[string]struct {
		bad      []int
		maxCalls int64
	}{
		"first": {[]int{0}, 15}, "last": {[]int{99}, 15}, "several": {[]int{41, 42, 77}, 36}, "all": {all, 210},
	} {
		runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
			bodies := slices.Repeat([]string{"good"}, count)
			for _, i := range c.bad {
				bodies[i] = "bad"
			}
			e.write(0, bodies...)
			var done tally
			var calls atomic.Int64
			r := e.open(topicclient.ReaderOptions{})
			stop := e.consume(r, topicclient.ConsumeOptions{Handler: rejectBad(&done, &calls), BadMessage: func(_ context.Context, m topicclient.Received, err error) error {
				if string(m.Body) != "bad" || !errors.Is(err, errConstraint) {
					t.Errorf("%s: BadMessage got %q with %v", name, m.Body, err)
				}
				done.add(m)
				return nil
			}})
			testcheck.Elapse(50 * time.Millisecond) // There are no pauses.
			done.wantEachOnce(t, count)
			if s := r.Stats(); s.Skipped != int64(len(c.bad)) || s.Handled+s.Skipped != count || s.Blocked != 0 || calls.Load() > c.maxCalls {
				t.Errorf("%s: got %d calls, and the statistics %+v", name, calls.Load(), s)
			}
			stop()
			e.close(r)
			e.wantUnread(topicclient.ReaderOptions{})
		})
	}
}

func TestPartitionWaitsAtABadMessageThatIsNotSkipped(t *testing.T) {
	t.Parallel()
	for _, skip := range []func(context.Context, topicclient.Received, error) error{
		nil,
		func(context.Context, topicclient.Received, error) error { return errSinkDown },
	} {
		runEvents(t, topicd.Options{}, 3, func(t *testing.T, e events) {
			e.write(0, "a")
			e.write(1, "a", "b", "c", "d", "e", "bad", "f")
			e.write(2, "bad")
			logger, log := newLogger()
			var done tally
			var calls atomic.Int64
			r := e.open(topicclient.ReaderOptions{Logger: logger})
			stop := e.consume(r, topicclient.ConsumeOptions{Handler: rejectBad(&done, &calls), BadMessage: skip})
			testcheck.Elapse(time.Minute)

			done.wantEachOnce(t, 6)
			committed, err := topicapi.Committed(t.Context(), e.Conn.Topics(), eventsTopic, "analytics", 1)
			testcheck.Must(t, err)
			if s := r.Stats(); committed != 5 || s.Blocked != 2 || s.BlockedPartition != 1 || s.BlockedOffset != 5 || calls.Load() > 40 {
				t.Errorf("got the commit %d, %d calls, and the statistics %+v", committed, calls.Load(), s)
			}
			if got := log.Count("waits", "partition=1"); got == 0 || got > 6 || got != log.Count("waits", "partition=1 offset=5") {
				t.Errorf("got the log %s", log)
			}
			registry := prometheus.NewPedanticRegistry()
			testcheck.Must(t, registry.Register(metrics.NewReaderCollector(r)))
			if got := testcheck.MetricSum(t, registry, "sqsgate_topicclient_reader_blocked_partitions"); got != 2 {
				t.Errorf("the metric is %v, want 2", got)
			}

			stop()
			e.consume(r, topicclient.ConsumeOptions{Handler: slowHandler(&done, 0)})
			testcheck.Elapse(time.Minute)
			done.wantEachOnce(t, 9)
			if s := r.Stats(); s.Blocked != 0 {
				t.Errorf("after a repair, got the statistics %+v", s)
			}
		})
	}
}

func TestRepeatedErrorCommitsTheMessagesBeforeItsCause(t *testing.T) {
	t.Parallel()
	const count = 100
	for _, bad := range []int{0, 1, 49, 50, 77, 99} {
		runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
			bodies := slices.Repeat([]string{"good"}, count)
			bodies[bad] = "bad"
			e.write(0, bodies...)
			var done tally
			var mended atomic.Bool
			logger, log := newLogger()
			r := e.open(topicclient.ReaderOptions{Logger: logger})
			e.consume(r, topicclient.ConsumeOptions{
				Handler: func(_ context.Context, batch []topicclient.Received) error {
					if !mended.Load() && slices.Contains(bodiesOf(batch), "bad") {
						return errSinkDown
					}
					done.add(batch...)
					return nil
				},
				BadMessage: func(context.Context, topicclient.Received, error) error { return nil },
			})

			for _, wait := range []time.Duration{15 * time.Second, 10 * time.Minute} {
				testcheck.Elapse(wait)
				committed, err := topicapi.Committed(t.Context(), e.Conn.Topics(), eventsTopic, "analytics", 0)
				testcheck.Must(t, err)
				if s := r.Stats(); committed != int64(bad) || s.Skipped != 0 || s.Blocked != 1 || s.Failures > 60 {
					t.Errorf("after %v, got the commit %d, want %d; the statistics are %+v", wait, committed, bad, s)
				}
			}
			if want := fmt.Sprintf("offset=%d messages=1 ", bad); !log.Has(want) {
				t.Errorf("the log lacks %q: %s", want, log)
			}

			mended.Store(true)
			testcheck.Elapse(time.Minute)
			done.wantEachOnce(t, count)
		})
	}
}

func TestBatchesHalveAfterAFailureAndDoubleOnceBothHalvesSucceed(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		var failures atomic.Int64
		sizes := make(chan int, 100)
		e.consume(e.open(topicclient.ReaderOptions{}), topicclient.ConsumeOptions{
			Batch: topicclient.BatchOptions{MaxMessages: 8, MaxWait: time.Second},
			Handler: func(_ context.Context, batch []topicclient.Received) error {
				sizes <- len(batch)
				if failures.Add(-1) >= 0 {
					return errSinkDown
				}
				return nil
			},
		})

		for _, c := range []struct {
			failures int64
			want     []int
		}{
			{6, []int{8, 4, 2, 1, 1, 1, 1, 2, 4, 8, 8, 1}},
			{1, []int{8, 4, 4, 8, 8}},
			{2, []int{8, 4, 2, 2, 4, 8, 8}},
		} {
			failures.Store(c.failures)
			e.fill(1, 24, 1)
			testcheck.Elapse(time.Minute)
			var got []int
			for len(sizes) > 0 {
				got = append(got, <-sizes)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("with %d failures, the batches have %v messages, want %v", c.failures, got, c.want)
			}
		}
	})
}

func TestBatchThatFailsByItsSizeIsLoggedAndCausesNoPause(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		e.fill(1, 1000, 1)
		var done tally
		logger, log := newLogger()
		e.consume(e.open(topicclient.ReaderOptions{Logger: logger}), topicclient.ConsumeOptions{
			Handler: func(_ context.Context, batch []topicclient.Received) error {
				if len(batch) > 15 {
					return errors.New("too large")
				}
				done.add(batch...)
				return nil
			},
		})
		testcheck.Elapse(50 * time.Millisecond)
		done.wantEachOnce(t, 1000)
		if len(log.Lines()) != 1 || log.Count("failed for a batch", "too large") != 1 {
			t.Errorf("got the log %s, want one line about a batch", log)
		}
	})
}
