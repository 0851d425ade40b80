package bodies

import (
	"runtime"
	"testing"

	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
)

// Each Share gets a response of the size of the whole Cache, and keeps a small part of it.
func TestEvictedMessagesLeaveNoMemoryBehind(t *testing.T) {
	const shares, count = 20, 4000
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}

	before := heap()
	c := New(count * MessageOverhead)
	for range shares {
		response := make([]ydb.Message, count)
		for i := range response {
			response[i].Offset = int64(i)
		}

		s := open(c)
		s.Put(0, s.Arrived(response), all)
		s.Trim(0, byOffset)
	}

	if used := heap() - before; used > 3*c.Limit() {
		t.Errorf("a cache of %d bytes uses %d", c.Limit(), used)
	}
	runtime.KeepAlive(c)
}

// The Share keeps more messages than one step ranks.
func TestLongEvictionCopiesOnlyWhatStays(t *testing.T) {
	testsize.Slow(t)
	response := make([]ydb.Message, 5*maxRanked/2)
	for i := range response {
		response[i].Offset = int64(i)
	}
	s := open(New(5 * maxRanked / 4 * MessageOverhead))
	s.Put(0, s.Arrived(response), all)

	s.Trim(0, byOffset)
	if !s.Shrinking() || len(s.loans) != 1 {
		t.Error("the first step has copied the response")
	}

	for range 10 {
		s.Trim(0, byOffset)
	}
	if kept := s.index.count; kept <= maxRanked || len(s.loans) != 0 {
		t.Errorf("%d messages are kept, with %d loans", kept, len(s.loans))
	}
}
