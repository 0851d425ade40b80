package partition

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition/meter/prom"
)

// evenPartitions returns n partitions that share the keys by their first byte.
func evenPartitions(n int) *scripted {
	var infos []Info
	for i := range n {
		info := Info{ID: int64(i), Active: true}
		if i > 0 {
			info.From = []byte{byte(256 * i / n)}
		}
		if i < n-1 {
			info.To = []byte{byte(256 * (i + 1) / n)}
		}
		infos = append(infos, info)
	}
	return newScripted(infos...)
}

// messagesTo returns one message for each of the given partitions, of which there are n.
func messagesTo(n int, ids ...int) []Message {
	var batch []Message
	for _, id := range ids {
		for i := range 10_000 {
			group := fmt.Sprint("g", i)
			if first := int(GroupHash(group)[0]); first >= 256*id/n && first < 256*(id+1)/n {
				batch = append(batch, message(group, "m"))
				break
			}
		}
	}
	return batch
}

// countThrottled writes a call, and returns how many of its messages were throttled.
func countThrottled(t *testing.T, p *Pool, batch []Message, opts WriteOptions) (throttled int) {
	t.Helper()
	for _, r := range p.WriteWith(t.Context(), fifo, batch, opts) {
		if errors.Is(r.Err, ErrThrottled) {
			throttled++
		} else if r.Err != nil {
			t.Error(r.Err)
		}
	}
	return throttled
}

func TestWholeCallOverdrawsTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := evenPartitions(1)
		p := newPool(t, s, Options{FIFORate: 5})
		defer closePool(t, p)
		whole := WriteOptions{Whole: true}
		ten := messagesTo(1, make([]int, 10)...)
		began := time.Now()

		if n := countThrottled(t, p, ten, whole); n != 0 || time.Since(began) != 200*time.Millisecond {
			t.Errorf("%d of ten messages were throttled after %v, want none after 200 ms", n, time.Since(began))
		}

		// Five tokens were owed, so the next one is due after 1.2 s. A call may wait for the last 200 ms.
		testcheck.Sleep(time.Until(began.Add(990 * time.Millisecond)))
		if n := countThrottled(t, p, ten, whole); n != 10 {
			t.Errorf("%d of ten messages were throttled before the overdraft was repaid, want all", n)
		}
		testcheck.Sleep(20 * time.Millisecond)
		if n := countThrottled(t, p, ten, whole); n != 0 {
			t.Errorf("%d of ten messages were throttled after the overdraft was repaid, want none", n)
		}

		if stored := len(s.bodies(0)); stored != 20 {
			t.Errorf("%d messages are stored, want 20", stored)
		}
	})
}

func TestOnlyFullPartitionsCountAsThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := evenPartitions(3)
		p := newPool(t, s, Options{FIFORate: 1, ThrottleWait: -1})
		defer closePool(t, p)
		whole := WriteOptions{Whole: true}
		countThrottled(t, p, messagesTo(3, 1, 1, 1, 1, 1, 2, 2, 2, 2, 2), whole)

		if n := countThrottled(t, p, messagesTo(3, 0, 1, 2, 2), whole); n != 4 {
			t.Errorf("%d of four messages were throttled, want all", n)
		}

		figures := p.Statistics(fifo.Path)
		if got := fmt.Sprint(figures[0].Throttled, figures[1].Throttled, figures[2].Throttled); got != "0 2 2" {
			t.Errorf("the partitions count %s throttled messages, want 0 2 2", got)
		}
		for id, want := range map[int64]bool{0: false, 1: true, 2: true} {
			w := p.existing(fifo.Path).writers[id]
			delayed := !w.gate.pressure.delayedAt.IsZero()
			atLimit := w.stats.atLimit.Load() != 0
			if delayed != want || atLimit != want {
				t.Errorf("partition %d: delayed is %t and at its limit is %t, want %t", id, delayed, atLimit, want)
			}
		}
		if n := countThrottled(t, p, messagesTo(3, 0), whole); n != 0 {
			t.Error("the rejected call has taken the token of the partition that had room")
		}
	})
}

// A partition must split even if its senders never wait.
func TestRejectedWholeCallsCountAsDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(t, evenPartitions(1), Options{FIFORate: 1, ThrottleWait: -1})
		defer closePool(t, p)
		whole := WriteOptions{Whole: true}
		countThrottled(t, p, messagesTo(1, make([]int, 10)...), whole)

		testcheck.Sleep(5 * time.Second)
		countThrottled(t, p, messagesTo(1, 0), whole)

		if at := p.existing(fifo.Path).writers[0].gate.pressure.delayedAt; !at.Equal(time.Now()) {
			t.Errorf("the last delay was %v ago, want the rejection", time.Since(at))
		}
	})
}

func TestResentMessagesAreNotCountedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		p := newPool(t, evenPartitions(1), Options{FIFORate: 1, ThrottleWait: -1, Metrics: prom.New(registry)})
		defer closePool(t, p)
		two := messagesTo(1, 0, 0)
		countThrottled(t, p, two, WriteOptions{Whole: true})
		countThrottled(t, p, two, WriteOptions{Whole: true, Resent: true}) // It borrows all that it can.

		first := countThrottled(t, p, two, WriteOptions{Whole: true})
		testcheck.Sleep(time.Second)
		again := countThrottled(t, p, two, WriteOptions{Whole: true, Resent: true})

		figure := p.Statistics(fifo.Path)[0].Throttled
		byCause := testcheck.MetricSum(t, registry, "sqsgate_partition_throttled_sends_total")
		failed := testcheck.MetricSum(t, registry, "sqsgate_partition_failed_messages_total")
		if got := fmt.Sprint(first, again, figure, byCause, failed); got != "2 2 2 2 2" {
			t.Errorf("two attempts and three counters have %s throttled messages, want 2 each", got)
		}
		if last, _ := p.LastThrottled(fifo.Path); time.Since(last) != 0 {
			t.Errorf("the partition was last throttled %v ago, want the resend", time.Since(last))
		}
	})
}

func TestResendsBorrowAndLaterPartsRepay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(t, evenPartitions(1), Options{FIFORate: 4, ThrottleWait: -1})
		defer closePool(t, p)
		batch := WriteOptions{Whole: true}
		part := WriteOptions{Whole: true, Part: true}
		resend := WriteOptions{Whole: true, Resent: true}

		for i, step := range []struct {
			after    time.Duration
			opts     WriteOptions
			messages int
			admitted bool
		}{
			{0, part, 4, true},
			{0, part, 1, false},
			{0, resend, 3, true},
			{0, resend, 1, true},
			{0, resend, 1, false}, // A burst is lent.
			{500 * time.Millisecond, WriteOptions{}, 1, true},
			{0, batch, 1, true},
			{time.Second, part, 1, false}, // It repays the four tokens.
			{0, batch, 1, false},
			{250 * time.Millisecond, part, 1, true},
		} {
			testcheck.Sleep(step.after)
			throttled := countThrottled(t, p, messagesTo(1, make([]int, step.messages)...), step.opts)
			if admitted := throttled == 0; admitted != step.admitted {
				t.Errorf("step %d, %+v: admitted is %t", i, step, admitted)
			}
		}
	})
}

// The load is twice the limit, and each call has random groups.
func TestWholeCallsReachTheRateOfAllPartitions(t *testing.T) {
	const rate, seconds = 100, 4
	for _, partitions := range []int{1, 10} {
		synctest.Test(t, func(t *testing.T) {
			p := newPool(t, evenPartitions(partitions), Options{FIFORate: rate, FIFOBurst: 1})
			defer closePool(t, p)
			limit := rate * partitions * seconds
			calls := 2 * limit / 10

			var stored atomic.Int64
			var senders sync.WaitGroup
			for call := range calls {
				var batch []Message
				for i := range 10 {
					batch = append(batch, message(fmt.Sprint(call, "-", i), "m"))
				}
				senders.Go(func() {
					throttled := countThrottled(t, p, batch, WriteOptions{Whole: true})
					if throttled != 0 && throttled != len(batch) {
						t.Errorf("%d messages of a call were throttled, want all or none", throttled)
					}
					stored.Add(int64(len(batch) - throttled))
				})
				testcheck.Sleep(seconds * time.Second / time.Duration(calls))
			}
			senders.Wait()

			maxCount := limit + partitions*(rate/5+10) // with the wait and one overdraft
			if n := int(stored.Load()); n < limit || n > maxCount {
				t.Errorf("%d partitions stored %d messages, want %d to %d", partitions, n, limit, maxCount)
			}
		})
	}
}
