package consumer

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer/internal/fetch"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// The messages of one read response share memory: the embedded server hands over slices of its
// blocks and slabs, so a single message can keep the whole response alive. Most messages are
// delivered moments after they are read, and copying them would be wasted. So the cache borrows
// a response as a whole and charges the budget for all of it until its last message has left.
// Messages that stay are copied, which frees the response.
//
// On a cluster, reading one message again can cost a whole blob of the read quota. There a delivered
// message stays cached until it is finished.

const (
	// loanTime is how long a response stays borrowed, ms.
	loanTime = 1000
	// maxLoanWaste bounds the bytes that a partition's borrowed responses hold of messages that
	// have left the cache. Delivery in offset order wastes at most one response.
	maxLoanWaste = 2 * readaheadCredit
	// cleanupInterval is how often a full cache is searched for bodies to evict, and an empty one
	// is shrunk, ms.
	cleanupInterval = 1000
	// retainedEntries is how many entries the map of an empty cache may keep room for.
	retainedEntries = 64
)

// inFlight is the outlook of a message that is in flight for a long time yet, if such messages are cached.
const inFlight = lease.Unlikely + 1

// bodies caches the messages of one partition that are likely to be delivered next. What does not
// fit into the process's budget is read again when needed. It belongs to its owner's goroutine.
type bodies struct {
	budget   *bodyBudget
	messages map[int64]cached
	peak     int   // most entries that the map has had
	bytes    int64 // charged to the budget
	kept     int64 // bytes that are also charged to the budget's kept part
	swept    int64 // messages below this offset were dropped
	evicted  int64 // when the cache was last searched for bodies to evict, ms
	shrunk   int64 // when the map was last replaced, ms

	loans   []loan // oldest first
	settled int64  // number of loans that have left the list
	waste   int64  // bytes of the loans that belong to no cached message
}

// cached is a message in the cache.
type cached struct {
	ydb.Message
	loan int64 // number of its loan, counted from 1; 0 = it is a copy
	kept bool  // it is charged to the budget's kept part
}

// loan is a borrowed response. It is zero once none of its messages is cached.
type loan struct {
	messages []ydb.Message
	bytes    int64 // of all its messages
	used     int64 // bytes of those that are cached
	since    int64 // ms
}

// outlook is epoch.outlook.
type outlook func(offset int64) lease.Outlook

func newBodies(b *bodyBudget) bodies {
	return bodies{budget: b, messages: make(map[int64]cached)}
}

// detach returns a copy of m that shares no memory with the response it came in.
func detach(m *ydb.Message) ydb.Message {
	c := *m
	c.Data = bytes.Clone(m.Data)
	c.ProducerID = strings.Clone(m.ProducerID)
	c.Metadata = make([]*Ydb_Topic.MetadataItem, len(m.Metadata))
	items := make([]Ydb_Topic.MetadataItem, len(m.Metadata))
	for i, item := range m.Metadata {
		items[i].Key = item.GetKey()
		items[i].Value = bytes.Clone(item.GetValue())
		c.Metadata[i] = &items[i]
	}
	return c
}

// put caches those messages of a response that are worth it, as far as the budget allows.
func (b *bodies) put(now int64, response []ydb.Message, outlook outlook) {
	l := loan{messages: response, since: now}
	for i := range response {
		l.bytes += fetch.Size(&response[i])
	}
	borrowed := b.budget.all.take(l.bytes)
	if !borrowed {
		b.evict(now, outlook)
	}
	for i := range response {
		m := &response[i]
		if _, there := b.messages[m.Offset]; there {
			continue
		}
		if o := outlook(m.Offset); o != lease.Soon || !borrowed {
			b.putCopy(m, o)
			continue
		}
		l.used += fetch.Size(m)
		b.messages[m.Offset] = cached{Message: *m, loan: b.settled + int64(len(b.loans)) + 1}
	}
	b.peak = max(b.peak, len(b.messages))
	switch {
	case l.used > 0:
		b.bytes += l.bytes
		b.waste += l.bytes - l.used
		b.loans = append(b.loans, l)
	case borrowed:
		b.budget.all.give(l.bytes)
	}
}

// putCopy caches a copy of m if there is room. A message for later needs plenty of room.
func (b *bodies) putCopy(m *ydb.Message, o lease.Outlook) {
	n := fetch.Size(m)
	var room bool
	switch o {
	case lease.Soon:
		room = b.budget.all.take(n)
	case lease.Later:
		room = b.budget.all.takeSpare(n)
	case inFlight:
		room = b.budget.keep(n)
	case lease.Unlikely:
	}
	if !room {
		return
	}
	b.bytes += n
	if o == inFlight {
		b.kept += n
	}
	b.messages[m.Offset] = cached{Message: detach(m), kept: o == inFlight}
}

// settle ends the loans that are old or wasteful by copying their remaining messages.
func (b *bodies) settle(now int64, outlook outlook) {
	ended := 0
	for ; ended < len(b.loans); ended++ {
		l := b.loans[ended]
		if l.used > 0 && now < l.since+loanTime && b.waste <= maxLoanWaste {
			break
		}
		b.repay(&b.loans[ended])
		for i := range l.messages {
			if c := b.messages[l.messages[i].Offset]; c.loan == b.settled+int64(ended)+1 {
				b.recopy(&c, outlook(c.Offset))
			}
		}
	}
	if ended > 0 {
		b.loans = slices.Delete(b.loans, 0, ended)
		b.settled += int64(ended)
	}
	if len(b.messages) == 0 && b.peak > retainedEntries && now >= b.shrunk+cleanupInterval {
		// A map never shrinks by itself.
		b.messages = make(map[int64]cached)
		b.peak = 0
		b.loans = nil
		b.shrunk = now
	}
}

// recopy replaces a message of a repaid loan with a copy, if it is still worth caching.
func (b *bodies) recopy(c *cached, o lease.Outlook) {
	delete(b.messages, c.Offset)
	b.unkeep(c)
	if c.kept { // Its delete or its move removes it.
		o = inFlight
	}
	b.putCopy(&c.Message, o)
}

// unkeep returns a message's share of the kept part of the budget.
func (b *bodies) unkeep(c *cached) {
	if c.kept {
		n := fetch.Size(&c.Message)
		b.kept -= n
		b.budget.kept.give(n)
	}
}

// due returns when settle must be called next, ms.
func (b *bodies) due() (int64, bool) {
	if len(b.loans) == 0 {
		return 0, false
	}
	return b.loans[0].since + loanTime, true
}

// repay returns the memory of a loan to the budget.
func (b *bodies) repay(l *loan) {
	b.bytes -= l.bytes
	b.waste -= l.bytes - l.used
	b.budget.all.give(l.bytes)
	*l = loan{}
}

// evict makes room in a full cache: it drops the bodies that will not be needed, and those for
// later until half of the budget is free.
func (b *bodies) evict(now int64, outlook outlook) {
	if now < b.evicted+cleanupInterval {
		return
	}
	b.evicted = now
	for offset, c := range b.messages {
		chance := outlook(offset)
		scarce := b.budget.all.spare() < b.budget.all.limit.Load()/2
		if chance == lease.Unlikely || (chance == lease.Later && scarce) {
			b.drop(&c)
		}
	}
}

// deliver returns a message that is being delivered. It stays cached if the budget allows that.
func (b *bodies) deliver(now, offset int64, outlook outlook) (ydb.Message, bool) {
	if !b.budget.keepInFlight {
		return b.take(offset)
	}
	c, ok := b.messages[offset]
	if !ok || c.kept {
		return c.Message, ok
	}
	n := fetch.Size(&c.Message)
	if !b.budget.kept.take(n) {
		b.drop(&c)
		b.evict(now, outlook)
		return c.Message, true
	}
	b.kept += n
	c.kept = true
	b.messages[offset] = c
	return c.Message, true
}

// deleted drops a message that was in flight.
func (b *bodies) deleted(offset int64) {
	if b.budget.keepInFlight {
		b.take(offset)
	}
}

// take returns a message and removes it from the cache.
func (b *bodies) take(offset int64) (ydb.Message, bool) {
	c, ok := b.messages[offset]
	if ok {
		b.drop(&c)
	}
	return c.Message, ok
}

func (b *bodies) drop(c *cached) {
	delete(b.messages, c.Offset)
	b.unkeep(c)
	n := fetch.Size(&c.Message)
	if c.loan == 0 {
		b.bytes -= n
		b.budget.all.give(n)
		return
	}
	l := &b.loans[c.loan-b.settled-1]
	b.waste += n
	l.used -= n
	if l.used == 0 {
		b.repay(l)
	}
}

// sweep calls below once enough messages have finished to pay for a walk over the cache.
func (b *bodies) sweep(offset int64) {
	if (offset-b.swept)*4 >= int64(len(b.messages)) {
		b.below(offset)
	}
}

// below drops the messages below offset, which are finished.
func (b *bodies) below(offset int64) {
	b.swept = offset
	for o, c := range b.messages {
		if o < offset {
			b.drop(&c)
		}
	}
}

func (b *bodies) clear() {
	b.budget.all.give(b.bytes)
	b.budget.kept.give(b.kept)
	*b = newBodies(b.budget)
}
