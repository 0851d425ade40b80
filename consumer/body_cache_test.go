package consumer

import (
	"runtime"
	"testing"
	"weak"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer/internal/fetch"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

const sharedSize = 10_000

// sharedResponse returns count messages whose data and metadata are slices of one block.
func sharedResponse(from int64, count int) ([]ydb.Message, weak.Pointer[byte]) {
	block := make([]byte, count*sharedSize)
	list := make([]ydb.Message, count)
	for i := range list {
		own := block[i*sharedSize:][:sharedSize]
		own[0], own[1] = byte(i), byte(i)
		list[i] = ydb.Message{Offset: from + int64(i), Data: own[1:], Metadata: []*Ydb_Topic.MetadataItem{{Key: "k", Value: own[:1]}}}
	}
	return list, weak.Make(&block[0])
}

func allSoon(int64) lease.Outlook { return lease.Soon }

func alive(block weak.Pointer[byte]) bool {
	runtime.GC()
	return block.Value() != nil
}

// A message that is delivered promptly is not copied. One that stays is copied after loanTime, and
// until then the budget is charged for all that it keeps alive.
func TestBodyCacheCopiesRetainedMessages(t *testing.T) {
	b := newBodies(newBodyBudget(1<<20, false))
	response, block := sharedResponse(0, 20)
	each := fetch.Size(&response[0])
	b.put(0, response, allSoon)
	if m, _ := b.take(0); &m.Data[0] != &response[0].Data[0] {
		t.Error("a message was copied on the fast path")
	}
	for offset := range int64(19) {
		b.take(offset)
	}
	b.settle(loanTime-1, allSoon)
	if at, _ := b.due(); at != loanTime || b.budget.all.used.Load() != 20*each {
		t.Errorf("%d bytes are charged until %d for a borrowed response", b.budget.all.used.Load(), at)
	}
	b.settle(loanTime, allSoon)
	if alive(block) || b.budget.all.used.Load() != each {
		t.Errorf("after the loan the block is alive: %v; %d bytes are charged", alive(block), b.budget.all.used.Load())
	}
	if m, ok := b.take(19); !ok || m.Data[0] != 19 || m.Metadata[0].GetValue()[0] != 19 || b.budget.all.used.Load() != 0 {
		t.Errorf("the copy is there: %v; %d bytes are charged", ok, b.budget.all.used.Load())
	}
}

// However fast responses are read and partly discarded, the cache retains little more than their
// remaining messages.
func TestBodyCacheBoundsWaste(t *testing.T) {
	b := newBodies(newBodyBudget(1<<30, false))
	const responses, count = 40, 100
	for r := range int64(responses) {
		response, _ := sharedResponse(r*count, count)
		b.put(0, response, allSoon)
		for i := range int64(count - 1) {
			b.take(r*count + i)
		}
		b.settle(0, allSoon)
	}
	if used := b.budget.all.used.Load(); len(b.messages) != responses || used > maxLoanWaste+responses*2*sharedSize {
		t.Errorf("%d bytes are charged for %d messages", used, len(b.messages))
	}
	b.below(responses * count)
	if b.budget.all.used.Load() != 0 || b.waste != 0 {
		t.Errorf("an empty cache is charged %d bytes and wastes %d", b.budget.all.used.Load(), b.waste)
	}
}

// Bodies that are not needed soon make room for those that are, and unneeded ones are not cached.
func TestBodyCacheEvicts(t *testing.T) {
	first, _ := sharedResponse(0, 20)
	b := newBodies(newBodyBudget(20*fetch.Size(&first[0]), false))
	b.put(0, first, allSoon)
	b.settle(loanTime, allSoon)
	second, block := sharedResponse(20, 10)
	b.put(cleanupInterval, second, func(offset int64) lease.Outlook {
		switch {
		case offset < 20:
			return lease.Later
		case offset == 20:
			return lease.Unlikely
		}
		return lease.Soon
	})
	if alive(block) {
		t.Error("a response that did not fit is kept alive")
	}
	for offset := int64(20); offset < 30; offset++ {
		if _, ok := b.take(offset); ok != (offset > 20) {
			t.Errorf("message %d is cached: %v", offset, ok)
		}
	}
	if len(b.messages) != 10 {
		t.Errorf("%d messages for later are left, want half of the budget", len(b.messages))
	}
}
