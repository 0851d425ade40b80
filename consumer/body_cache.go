package consumer

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// The messages of one read response share memory: the embedded server hands over slices of its
// blocks and slabs, so a single message can keep the whole response alive. Most messages are
// delivered moments after they are read, and copying them would be wasted. So the cache borrows
// a response as a whole and charges the budget for all of it until its last message has left.
// Messages that stay are copied, which frees the response.

const (
	// loanTime is how long a response stays borrowed, ms.
	loanTime = 1000
	// maxLoanWaste bounds the bytes that a partition's borrowed responses hold of messages that
	// have left the cache. Delivery in offset order wastes at most one response.
	maxLoanWaste = 2 * readaheadCredit
	// cleanupInterval is how often a full cache is searched for bodies to evict, and an empty one
	// is shrunk, ms.
	cleanupInterval = 1000
	// messageOverhead and itemOverhead are what a cached message and each of its metadata items
	// cost in addition to their contents, bytes.
	messageOverhead = 256
	itemOverhead    = 96
	// keptEntries is how many entries the map of an empty cache may keep room for.
	keptEntries = 64
)

// bodies caches the messages of one partition that are likely to be delivered next. What does not
// fit into the process's budget is read again when needed. It belongs to its owner's goroutine.
type bodies struct {
	budget   *budget
	messages map[int64]cached
	peak     int   // most entries that the map has had
	bytes    int64 // charged to the budget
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
}

// loan is a borrowed response. It is zero once none of its messages is cached.
type loan struct {
	messages []ydb.Message
	bytes    int64 // of all its messages
	used     int64 // bytes of those that are cached
	since    int64 // ms
}

// outlook is lease.Machine.Outlook.
type outlook func(offset int64) lease.Outlook

func newBodies(b *budget) bodies {
	return bodies{budget: b, messages: make(map[int64]cached)}
}

func bodySize(m *ydb.Message) int64 {
	n := int64(len(m.Data)) + messageOverhead
	for _, item := range m.Metadata {
		n += int64(len(item.GetKey())+len(item.GetValue())) + itemOverhead
	}
	return n
}

// detach returns a copy of m that shares no memory with the response it came in.
func detach(m *ydb.Message) ydb.Message {
	c := *m
	c.Data, c.ProducerID = bytes.Clone(m.Data), strings.Clone(m.ProducerID)
	c.Metadata = make([]*Ydb_Topic.MetadataItem, len(m.Metadata))
	items := make([]Ydb_Topic.MetadataItem, len(m.Metadata))
	for i, item := range m.Metadata {
		items[i].Key, items[i].Value = item.GetKey(), bytes.Clone(item.GetValue())
		c.Metadata[i] = &items[i]
	}
	return c
}

// put caches those messages of a response that are worth it, as far as the budget allows.
func (b *bodies) put(now int64, response []ydb.Message, outlook outlook) {
	l := loan{messages: response, since: now}
	for i := range response {
		l.bytes += bodySize(&response[i])
	}
	borrowed := b.budget.take(l.bytes)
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
		l.used += bodySize(m)
		b.messages[m.Offset] = cached{Message: *m, loan: b.settled + int64(len(b.loans)) + 1}
	}
	b.peak = max(b.peak, len(b.messages))
	switch {
	case l.used > 0:
		b.bytes += l.bytes
		b.waste += l.bytes - l.used
		b.loans = append(b.loans, l)
	case borrowed:
		b.budget.give(l.bytes)
	}
}

// putCopy caches a copy of m if there is room. A message for later needs plenty of room.
func (b *bodies) putCopy(m *ydb.Message, o lease.Outlook) {
	if n := bodySize(m); o == lease.Soon && b.budget.take(n) || o == lease.Later && b.budget.takeSpare(n) {
		b.bytes += n
		b.messages[m.Offset] = cached{Message: detach(m)}
	}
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
			if m := &l.messages[i]; b.messages[m.Offset].loan == b.settled+int64(ended)+1 {
				delete(b.messages, m.Offset)
				b.putCopy(m, outlook(m.Offset))
			}
		}
	}
	if ended > 0 {
		b.loans = slices.Delete(b.loans, 0, ended)
		b.settled += int64(ended)
	}
	if len(b.messages) == 0 && b.peak > keptEntries && now >= b.shrunk+cleanupInterval {
		// A map never shrinks by itself.
		b.messages, b.peak, b.loans, b.shrunk = make(map[int64]cached), 0, nil, now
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
	b.budget.give(l.bytes)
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
		if o := outlook(offset); o == lease.Unlikely || o == lease.Later && b.budget.spare() < b.budget.limit.Load()/2 {
			b.drop(&c)
		}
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
	n := bodySize(&c.Message)
	if c.loan == 0 {
		b.bytes -= n
		b.budget.give(n)
		return
	}
	l := &b.loans[c.loan-b.settled-1]
	b.waste += n
	if l.used -= n; l.used == 0 {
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
	b.budget.give(b.bytes)
	*b = newBodies(b.budget)
}
