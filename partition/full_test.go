package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

// sizeUnit is the size of each message in these tests, with its overhead. A partition stores 16 of them in a second.
const sizeUnit = testSpeed / 16

// crowd makes concurrent calls with WriteOptions.Whole to the topic of a rig.
type crowd struct {
	*rig
	pool    *Pool
	target  Topic
	running sync.WaitGroup
	// busy and neighbor are groups of partition 0, and elsewhere is one of partition 1.
	busy, neighbor, elsewhere string
	messages                  atomic.Int32 // counts the messages of all calls
}

// withCrowd runs test on two partitions that enforce their write speed. Afterwards, nothing may count as waiting.
func withCrowd(t *testing.T, isFIFO bool, opts Options, test func(*crowd)) {
	withRig(t, true, 2, 3, func(r *rig, _ *Pool) {
		groups := messagesTo(4, 0, 1, 3)
		c := &crowd{rig: r, pool: r.pool(opts), target: Topic{Path: standard.Path, FIFO: isFIFO}}
		c.busy = groups[0].Group
		c.neighbor = groups[1].Group
		c.elsewhere = groups[2].Group

		test(c)

		c.running.Wait()
		for id, w := range c.pool.existing(standard.Path).writers {
			g := &w.gate
			left := fmt.Sprint(g.waiting.Load(), g.awaitingTokens.Load(), g.bytesByGroup.amounts, g.tokensByGroup.amounts)
			if left != "0 0 map[] map[]" {
				r.t.Errorf("partition %d still counts %s as waiting", id, left)
			}
		}
	})
}

// newMessage returns a message that is written in a request of its own, because no other message has its codec.
//
// The server lets a request overdraw the quota, and delays the next one instead. The rate that the pool measures therefore
// dips if a small request follows a large one, and the pool then rejects the last waiting calls. How messages are
// combined into requests depends on the order of goroutines, but requests of equal size always give the same rate.
func (c *crowd) newMessage(group string) Message {
	const firstCustomCodec = 11000
	m := message(group, strings.Repeat("x", sizeUnit-messageOverhead))
	m.Record.Codec = firstCustomCodec + c.messages.Add(1)
	return m
}

func (c *crowd) write(opts WriteOptions, groups ...string) []Result {
	var batch []Message
	for _, group := range groups {
		batch = append(batch, c.newMessage(group))
	}

	ctx, cancel := context.WithTimeout(c.t.Context(), requestTimeout)
	defer cancel()
	return c.pool.WriteWith(ctx, c.target, batch, opts)
}

// fill starts single sends of a group until one is rejected, and returns how many were admitted.
func (c *crowd) fill(group string) int {
	for admitted := range 500 {
		result := make(chan error, 1)
		c.running.Go(func() { result <- c.write(WriteOptions{Whole: true}, group)[0].Err })
		synctest.Wait()

		if len(result) > 0 && <-result != nil {
			return admitted
		}
	}
	c.t.Fatal("the partition did not become full")
	return 0
}

// useUpBurst writes to partition 0 until the server delays it, from which the pool learns the write speed.
func (c *crowd) useUpBurst() {
	for range 20 {
		c.want(nil, c.busy)
	}
}

// want makes a call, all of whose messages must have the same error or none.
func (c *crowd) want(want error, groups ...string) {
	c.t.Helper()
	for i, r := range c.write(WriteOptions{Whole: true}, groups...) {
		if fmt.Sprint(r.Err) != fmt.Sprint(want) {
			c.t.Errorf("message %d of %v got %v, want %v", i, groups, r.Err, want)
		}
	}
}

func TestFullPartitionRejectsTheWholeCallOfABusyGroup(t *testing.T) {
	for _, test := range []struct {
		name     string
		isFIFO   bool
		opts     Options
		admitted int // four fifths of the room; the 8 messages that the producers hold have no penalty
		err      error
	}{
		{"write speed", false, Options{}, 91, errBacklog}, // room for 7 × 16
		{"FIFO write speed", true, Options{}, 91, errBacklog},
		{"queued bytes", false, Options{MaxQueuedBytes: 48 * sizeUnit}, 40, errQueueFull},
		{"FIFO queued bytes", true, Options{MaxQueuedBytes: 48 * sizeUnit}, 40, errQueueFull},
		{"message rate", true, Options{FIFORate: 10, FIFOBurst: 1, ThrottleWait: 2 * time.Second}, 16, ErrThrottled},
	} {
		t.Run(test.name, func(t *testing.T) {
			withCrowd(t, test.isFIFO, test.opts, func(c *crowd) {
				c.useUpBurst()
				if n := c.fill(c.busy); n != test.admitted {
					c.t.Errorf("%d sends of one group were admitted, want %d", n, test.admitted)
				}

				c.want(test.err, c.elsewhere, c.busy, c.neighbor)
				figures := c.pool.Statistics(standard.Path)
				if figures[0].Throttled != 4 || figures[1].Throttled != 0 {
					c.t.Errorf("the partitions count %d and %d throttled messages, want 4 and 0", figures[0].Throttled, figures[1].Throttled)
				}

				c.want(nil, c.elsewhere, c.neighbor)
				if n := len(contents(c.t, c.topics, 1)); n != 1 {
					c.t.Errorf("the partition with room has %d messages, want only that of the admitted call", n)
				}
			})
		})
	}
}

func TestCallWithoutWholeIsAdmittedPartitionByPartition(t *testing.T) {
	withCrowd(t, false, Options{}, func(c *crowd) {
		c.useUpBurst()
		c.fill(c.busy)

		tooMany := append(slices.Repeat([]string{c.busy}, 30), c.elsewhere)
		results := c.write(WriteOptions{}, tooMany...)
		if !errors.Is(results[0].Err, errBacklog) || results[30].Err != nil {
			c.t.Errorf("the full partition returned %v, and the other %v", results[0].Err, results[30].Err)
		}

		if err := c.write(WriteOptions{}, c.busy)[0].Err; err != nil {
			c.t.Errorf("the busy group got %v, want no penalty", err)
		}
	})
}

// quietGroups returns n further groups of partition 0.
func (c *crowd) quietGroups(n int) (groups []string) {
	for i := range n + 2 {
		group := messagesTo(128, i)[0].Group
		if group != c.busy && group != c.neighbor {
			groups = append(groups, group)
		}
	}
	return groups[:n]
}

func TestOnlyACallThatSpansPartitionsMayExceedTheRoom(t *testing.T) {
	for full, opts := range map[error]Options{errBacklog: {}, errQueueFull: {MaxQueuedBytes: 48 * sizeUnit}} {
		withCrowd(t, false, opts, func(c *crowd) {
			c.useUpBurst()
			c.fill(c.busy)
			c.fill(c.neighbor) // That leaves room for fewer than nine messages.
			groups := c.quietGroups(9)

			c.want(full, groups...)
			c.want(nil, append(groups, c.elsewhere)...)
		})
	}
}

func TestMessagesForOtherPartitionsNeedNoRoom(t *testing.T) {
	withCrowd(t, false, Options{}, func(c *crowd) {
		c.useUpBurst()
		c.fill(c.busy)

		c.want(nil, append(slices.Repeat([]string{c.elsewhere}, 40), c.neighbor)...)
	})
}

func TestPartOfAShardedBatchMayExceedTheRoom(t *testing.T) {
	withCrowd(t, true, Options{}, func(c *crowd) {
		c.useUpBurst()
		c.fill(c.busy)
		c.fill(c.neighbor)

		for i, r := range c.write(WriteOptions{Whole: true, Part: true}, c.quietGroups(9)...) {
			if r.Err != nil {
				c.t.Errorf("message %d got %v", i, r.Err)
			}
		}
	})
}

// Each group fits, but together they would take longer than a waiting message may.
func TestCallIsRejectedWholeIfOnePartWouldBeLate(t *testing.T) {
	withCrowd(t, false, Options{}, func(c *crowd) {
		c.useUpBurst()
		c.fill(c.busy)

		c.want(errBacklog, append(c.quietGroups(40), c.elsewhere)...)
	})
}

func TestCallRejectedAtTheWriteSpeedTakesNoTokens(t *testing.T) {
	withCrowd(t, true, Options{}, func(c *crowd) {
		c.want(nil, c.elsewhere)
		c.useUpBurst()
		c.fill(c.busy)
		writers := c.pool.existing(standard.Path).writers
		tokens := func() string { return fmt.Sprint(writers[0].limiter.Tokens(), writers[1].limiter.Tokens()) }
		before := tokens()

		c.want(errBacklog, c.elsewhere, c.busy)

		if after := tokens(); after != before {
			c.t.Errorf("the partitions have %s tokens, want %s", after, before)
		}
	})
}

func TestSendsThatAwaitTokensCountAsBacklog(t *testing.T) {
	opts := Options{FIFORate: 10, FIFOBurst: 1, ThrottleWait: 2 * time.Second, MaxQueuedBytes: 5 * sizeUnit}
	withCrowd(t, true, opts, func(c *crowd) {
		c.want(nil, c.busy)

		if n := c.fill(c.busy); n != 5 {
			c.t.Errorf("%d sends were admitted, want the 5 that MaxQueuedBytes allows", n)
		}
	})
}

func TestFullPartitionInAnOutageIsNotThrottled(t *testing.T) {
	withCrowd(t, false, Options{MaxQueuedBytes: 4 * sizeUnit}, func(c *crowd) {
		end := reject(c.control, "StreamWrite", Ydb.StatusIds_UNAVAILABLE)
		defer end()
		c.fill(c.busy)

		c.want(ErrOverloaded, c.elsewhere, c.busy)
	})
}

// wantAdmitted starts a call, which must wait instead of being rejected, and must succeed later.
func (c *crowd) wantAdmitted(groups ...string) {
	c.t.Helper()
	var returned atomic.Bool
	c.running.Go(func() {
		c.want(nil, groups...)
		returned.Store(true)
	})
	synctest.Wait()

	if returned.Load() {
		c.t.Errorf("the call of %v has returned, want it to wait", groups)
	}
}

func TestSmallCallIsAdmittedBesideLargeBatches(t *testing.T) {
	for _, isFIFO := range []bool{false, true} {
		withCrowd(t, isFIFO, Options{FIFOBurst: 1000}, func(c *crowd) {
			withOthers := func(group string, n int) []string { return append(slices.Repeat([]string{c.elsewhere}, n), group) }

			// Each batch has 20 messages for partition 0. Six of them take 75% of the timeout.
			c.useUpBurst()
			large := slices.Concat(slices.Repeat([]string{c.busy}, 4), c.quietGroups(16), []string{c.elsewhere})
			for range 6 {
				c.wantAdmitted(large...)
			}

			c.want(errBacklog, withOthers(c.neighbor, 9)...)              // half the size of a waiting request
			c.want(errBacklog, withOthers(c.busy, 4)...)                  // the same with the group's penalty of five
			c.want(errBacklog, slices.Repeat([]string{c.neighbor}, 9)...) // small, but beyond 80%

			c.wantAdmitted(withOthers(c.neighbor, 8)...)
			c.wantAdmitted(c.neighbor)
		})
	}
}
