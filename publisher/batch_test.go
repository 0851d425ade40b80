package publisher_test

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/publisher"
)

func TestPublishWaitsForNoBatch(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		begin := time.Now()
		publishAll(t, c.open(publisher.Options{QueueURL: "q"}), words("a0"))
		testcheck.Must(t, <-start(t.Context(), c.open(publisher.Options{QueueURL: "q.fifo"}), "a0"))

		expectEqual(t, "the duration of two sends", time.Since(begin), 2*roundTrip)
	})
}

func TestCallersShareABatch(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		p := c.open(publisher.Options{QueueURL: "q.fifo", MaxInFlight: 1})
		var callers sync.WaitGroup
		for m := range words("a b c d e f g h i j k l") {
			callers.Go(func() {
				receipt, err := p.Publish(t.Context(), m)
				expectIs(t, err, nil)
				expectEqual(t, "the receipt", receipt, publisher.Receipt{MessageID: "id-" + m.Body, SequenceNumber: "number-" + m.Body})
			})
			synctest.Wait()
		}
		callers.Wait()

		c.expectBatches("a | b c d e f g h i j k | l")
	})
}

func TestBytesOfABatch(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		publishAll(t, c.open(publisher.Options{QueueURL: "q", MaxInFlight: 1}), slices.Values([]publisher.Message{
			message("a"), padded("b", 128<<10), padded("c", 128<<10), message("d"), padded("e", 1<<20), message("f"),
		}))

		c.expectBatches("a | b c | d | e | f")
	})
}

func TestRequestsInFlight(t *testing.T) {
	for name, test := range map[string]struct {
		opts         publisher.Options
		groups, want int
	}{
		"one FIFO group":     {publisher.Options{QueueURL: "q.fifo"}, 1, 1},
		"three FIFO groups":  {publisher.Options{QueueURL: "q.fifo"}, 3, 3},
		"many FIFO groups":   {publisher.Options{QueueURL: "q.fifo"}, 100, 8},
		"one standard group": {publisher.Options{QueueURL: "q"}, 1, 8},
		"MaxInFlight":        {publisher.Options{QueueURL: "q", MaxInFlight: 2}, 100, 2},
	} {
		bubble(t, func(t *testing.T, c *scripted) {
			publishAll(t, c.open(test.opts), generate(500, func(i int) publisher.Message { return inOwnGroup(i % test.groups) }))

			concurrent := make(map[time.Time]int)
			for _, a := range c.all() {
				concurrent[a.at]++
			}
			expectEqual(t, name, slices.Max(slices.Collect(maps.Values(concurrent))), test.want)
		})
	}
}

func TestGroupsTakeTurns(t *testing.T) {
	for _, queue := range []string{"q", "q.fifo"} {
		bubble(t, func(t *testing.T, c *scripted) {
			p := c.open(publisher.Options{QueueURL: queue, MaxInFlight: 1})
			publishAll(t, p, words("x0 y0 "+series("a", 0, 19)+" "+series("b", 0, 19)+" z0"))

			want := []string{"x0", "y0", series("a", 0, 9), series("b", 0, 9), "z0", series("a", 10, 19), series("b", 10, 19)}
			c.expectBatches(strings.Join(want, " | "))
		})
	}
}

func TestBulkJobDelaysOtherCallersOnlyInAFIFOGroup(t *testing.T) {
	for queue, want := range map[string]time.Duration{"q": 3 * roundTrip, "q.fifo": 11 * roundTrip} {
		bubble(t, func(t *testing.T, c *scripted) {
			p := c.open(publisher.Options{QueueURL: queue, MaxInFlight: 1})
			var bulk sync.WaitGroup
			defer bulk.Wait()
			bulk.Go(func() { publishAll(t, p, words(series("a", 0, 99))) })
			synctest.Wait()

			began := time.Now()
			testcheck.Must(t, <-start(t.Context(), p, "another"))
			expectEqual(t, "the wait in "+queue, time.Since(began), want)
		})
	}
}

func TestGroupWithABatchOfBytesSharesNone(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		publishAll(t, c.open(publisher.Options{QueueURL: "q.fifo", MaxInFlight: 1}), slices.Values([]publisher.Message{
			message("x0"), message("y0"), padded("a0", 200<<10), padded("a1", 200<<10), message("z0"),
		}))

		c.expectBatches("x0 | y0 | a0 | z0 a1")
	})
}

func TestThrottledGroupFailsOthersOnlyOnce(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		c.script = func(a attempt) reply {
			if a.has("hot") {
				return reply{err: errThrottled}
			}
			return reply{}
		}
		p := c.open(publisher.Options{QueueURL: "q.fifo", MaxInFlight: 1})
		start(t.Context(), p, "first")
		start(t.Context(), p, "hot")
		testcheck.Must(t, <-start(t.Context(), p, "quiet"))

		shared := slices.DeleteFunc(c.all(), func(a attempt) bool { return len(a.entries) == 1 })
		expectEqual(t, "the number of shared batches", len(shared), 1)
	})
}

func TestTraceHeadersCountTowardsTheBytesOfABatch(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		publishAll(t, c.open(publisher.Options{QueueURL: "q", MaxInFlight: 1}), generate(5, func(int) publisher.Message {
			return publisher.Message{Body: "a", TraceHeader: strings.Repeat("x", 64<<10)}
		}))

		c.expectBatches("a | a a a | a")
	})
}

func TestGroupSharesBatchesAgainAfterASuccess(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		c.script = replies(map[int]reply{1: {err: errThrottled}, 2: {takes: time.Second}})
		p := c.open(publisher.Options{QueueURL: "q.fifo", MaxInFlight: 1})
		start(t.Context(), p, "a0")
		testcheck.Sleep(time.Second / 2)
		publishAll(t, p, words("a1 b0"))

		c.expectBatches("a0 | a0 | b0 a1")
	})
}

func TestWhichMessagesShareABatch(t *testing.T) {
	for _, test := range []struct{ queue, body, trace, want string }{
		{"q.fifo", "a1", strings.Repeat("x", 1024), "a0 | a1 a2"},
		{"q.fifo", "a\t\r\n1", "", "a0 | a\t\r\n1 a2"},
		{"q.fifo", "a\x00", "", "a0 | a\x00 | a2"},
		{"q", "a\x00", "", "a0 | a\x00 a2"},
	} {
		bubble(t, func(t *testing.T, c *scripted) {
			p := c.open(publisher.Options{QueueURL: test.queue, MaxInFlight: 1})
			second := message(test.body)
			second.TraceHeader = test.trace
			publishAll(t, p, slices.Values([]publisher.Message{message("a0"), second, message("a2")}))

			c.expectBatches(test.want)
		})
	}
}
