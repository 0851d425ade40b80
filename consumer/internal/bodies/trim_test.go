package bodies

import (
	"math"
	"testing"

	"sqsgate/internal/testsize"
	"sqsgate/internal/ydb"
)

// putSmall caches count messages with the given body, in responses of 1,000.
func putSmall(s *Share, from, count int64, body []byte) {
	for ; count > 0; count -= 1000 {
		response := make([]ydb.Message, min(count, 1000))
		for i := range response {
			response[i] = ydb.Message{Offset: from, Data: body}
			from++
		}
		s.Put(0, s.Arrived(response), all)
	}
}

func TestLargeShareEvictsInBoundedSteps(t *testing.T) {
	testsize.Slow(t)
	const room = 2 * maxRanked
	c := New(room * MessageOverhead)
	s := open(c)
	putSmall(s, 0, 3*maxRanked, nil)

	const dead = 1000
	for due := true; due; _, due = s.Due() {
		examined := 0
		s.Trim(0, func() Order {
			return func(offset int64) (int64, bool) {
				examined++
				return 0, offset >= dead
			}
		})
		if examined == 0 || examined > maxRanked+2*blockSize {
			t.Fatalf("an eviction examined %d messages", examined)
		}
	}

	kept := s.Run(dead, math.MaxInt64, math.MaxInt64)
	if c.Used() > c.Limit() || len(kept) < room-room/slackShare {
		t.Errorf("%d of %d bytes are used, and the first %d live messages are kept", c.Used(), c.Limit(), len(kept))
	}

	for range 4 {
		putSmall(s, 3*maxRanked, maxRanked/4, nil)
		s.Trim(0, func() Order { return func(offset int64) (int64, bool) { return 0, offset >= dead } })
	}
	if _, cached := s.Get(0); cached {
		t.Error("a dead message outlasts the evictions")
	}
}

// BenchmarkEvictionFromAFullCache times one eviction from 2 GiB of bodies of 1 KiB.
func BenchmarkEvictionFromAFullCache(b *testing.B) {
	body := make([]byte, 1<<10)
	c := New(2 << 30)
	s := open(c)

	next := int64(0)
	for b.Loop() {
		b.StopTimer()
		for c.Used() <= c.Limit() {
			putSmall(s, next, 1000, body)
			next += 1000
			if c.Used() <= c.Limit() {
				s.Trim(loanTime, byOffset)
			}
		}
		b.StartTimer()

		s.Trim(0, func() Order { return func(offset int64) (int64, bool) { return offset * 7919 % 1000, true } })
	}
}
