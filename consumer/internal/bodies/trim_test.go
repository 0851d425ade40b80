package bodies

import (
	"math"
	"testing"
	"time"

	"sqsgate/internal/testing/testsize"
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

	// The lowest offsets are dead, and the next ones are needed last.
	const dead, late = 1000, maxRanked
	examined := 0 // The Order of the first step also counts in the later ones.
	for again := true; again; again = s.Shrinking() {
		examined = 0
		s.Trim(0, func() Order {
			return func(offset int64) (int64, bool) {
				examined++
				if offset < late {
					return 1, offset >= dead
				}
				return 0, true
			}
		})
		if examined == 0 || examined > 2*(maxRanked+blockSize) {
			t.Fatalf("an eviction examined %d messages", examined)
		}
		if at, due := s.Due(); s.Shrinking() != (due && at == 0) {
			t.Fatalf("Shrinking is %v, but Due returns %d, %v", s.Shrinking(), at, due)
		}
	}

	kept := s.Run(late, math.MaxInt64, math.MaxInt64)
	if c.Used() > c.Limit() || len(kept) != room-room/slackShare {
		t.Errorf("%d of %d bytes are used, and the %d messages that are needed first are kept", c.Used(), c.Limit(), len(kept))
	}
	for offset := range int64(late) {
		if _, cached := s.Get(offset); cached {
			t.Fatalf("offset %d is still cached", offset)
		}
	}
}

// A message can be pinned, and the quota can fall, between the steps of an eviction.
func TestEvictionInStepsFollowsChanges(t *testing.T) {
	testsize.Slow(t)
	const count = 3 * maxRanked
	c := New(2 * maxRanked * MessageOverhead)
	s := c.Open(func() {})
	putSmall(s, 0, count, nil)
	s.Trim(0, byOffset)

	other := c.Open(func() {})
	other.Put(0, other.Arrived([]ydb.Message{{Data: make([]byte, c.Limit()/2-MessageOverhead)}}), all)
	pinning := func() Order {
		return func(offset int64) (int64, bool) {
			if offset == count-1 {
				return Pinned, true
			}
			return 0, true
		}
	}
	for range 20 {
		if s.Shrinking() {
			s.Trim(0, pinning)
		}
	}

	if _, cached := s.Get(count - 1); !cached {
		t.Error("the pinned message was evicted")
	}
	if s.Shrinking() || c.Used() > c.Limit() {
		t.Errorf("Shrinking is %v, and %d of %d bytes are used", s.Shrinking(), c.Used(), c.Limit())
	}
}

func TestEvictionEndsAlthoughAllIsPinned(t *testing.T) {
	testsize.Slow(t)
	const count = 2 * maxRanked
	s := New(maxRanked * MessageOverhead).Open(func() {})
	pinned := func() Order { return func(int64) (int64, bool) { return Pinned, true } }
	putSmall(s, 0, count, nil)
	s.Trim(0, pinned)

	putSmall(s, count, 1, nil)
	for steps := 0; s.Shrinking(); steps++ {
		if steps == 20 {
			t.Fatal("the eviction does not end")
		}
		s.Trim(0, pinned)
	}
}

// BenchmarkEvictionFromAFullCache times one step of an eviction from 2 GiB of bodies of 1 KiB.
func BenchmarkEvictionFromAFullCache(b *testing.B) {
	body := make([]byte, 1<<10)
	c := New(2 << 30)
	s := open(c)
	scattered := func() Order {
		return func(offset int64) (int64, bool) { return offset * 7919 % 1000, true }
	}

	var next int64
	var longest time.Duration
	for b.Loop() {
		b.StopTimer()
		for !s.Shrinking() && c.Used() <= c.Limit() {
			s.Trim(loanTime, byOffset)
			putSmall(s, next, 1000, body)
			next += 1000
		}
		b.StartTimer()

		began := time.Now()
		s.Trim(0, scattered)
		longest = max(longest, time.Since(began))
	}
	b.ReportMetric(float64(longest.Milliseconds()), "longest-ms")
}
