package lease

import "math/bits"

const (
	chunkBits = 6
	chunkSize = 1 << chunkBits
	chunkMask = chunkSize - 1
	// spareChunks bounds the free chunks kept for reuse, and the free arrays of records;
	// the rest is left to the garbage collector.
	spareChunks = 64
	// sparseChunks is how many sparse chunks are left uncompacted, because most of them will be empty soon.
	sparseChunks = 64
	// sparseShare defines a sparse chunk: at most one in this many of its records is live.
	sparseShare = 4
	// A chunk with at most noneSparse records is too small to be worth compacting.
	noneSparse = 2

	allSlots = ^uint64(0)
)

// status is the state of a loaded message. A message that is gone has no record.
type status uint8

const (
	visible status = iota + 1
	// leased: in flight; node.at is the end of the visibility timeout.
	leased
	// delayed: the message's delay has not ended. The end is in node.at on a FIFO queue, and in record.due on a standard queue.
	delayed
	// held: the message is invisible until node.at, because another queue has rejected it during a transfer, or a client
	// has paused it (pause.go).
	held
	// moving: being moved to another queue; node.at is the move's sequence number.
	moving
	// parked: visible, but waiting because its message group used more than its fair share (a noisy tenant), or its body
	// must be reread; standard queues only.
	parked
	// oversized: too large for any response, so the message is invisible without a timer (oversize.go).
	oversized
	statuses
)

// flag is a property of a loaded message. The flags share a byte with the status.
type flag uint8

const (
	statusMask = 0x0f
	// failed: the message keeps being redelivered, so its body is reread with low priority (see yieldsReads).
	failed flag = 0x20
	// direct: the message is part of the ordinary backlog. It has not been received, delayed or blocked since it was read,
	// but its body may have been evicted.
	direct flag = 0x40
	// missing: the message's body is not in the caller's cache (unread.go).
	missing flag = 0x80
)

// record is the state of one loaded message. What most messages never need
// (deadlines, receive counts) is in a node.
type record struct {
	packed uint64 // when it was sent, ms << 8 | flags | status; only the methods below use it
	group  uint32 // the message group, which standard queues call the tenant; 0 = none
	links         // neighbours in the group or subqueue; a delayed standard message stores its due time here
	node   uint32 // 0 = none
}

func (r *record) status() status { return status(r.packed & statusMask) }

func (r *record) setStatus(s status) { r.packed = r.packed&^statusMask | uint64(s) }

func (r *record) is(f flag) bool { return r.packed&uint64(f) != 0 }

func (r *record) set(f flag, on bool) {
	r.packed &^= uint64(f)
	if on {
		r.packed |= uint64(f)
	}
}

// due is when a delayed message of a standard queue can be delivered, ms since the epoch.
func (r *record) due() int64 { return int64(r.next) | int64(r.prev)<<32 }

func (r *record) setDue(ms int64) { r.next, r.prev = uint32(ms), uint32(ms>>32) }

func (r *record) sent() int64 { return int64(r.packed >> 8) }

// setSent begins a new record, so it clears the flags and the status.
func (r *record) setSent(ms int64) { r.packed = uint64(ms) << 8 }

// chunk holds the records of 64 consecutive offsets. Each mask has one bit per offset.
type chunk struct {
	number  int64  // offset / chunkSize
	live    uint64 // the message is loaded and still in the queue
	fresh   uint64 // standard queues: visible and never delivered or requeued
	passed  uint64 // the expiry scan has skipped the message, because it is being moved
	delayed uint64 // standard queues: delayed
	slots   uint64 // the offset has a record in msgs; all bits are set until the chunk is compacted
	links
	timer  uint32 // wheel node that fires when the first delayed message is due; 0 = none
	sparse bool   // the chunk is listed for compaction in messageWindow.sparse
	msgs   []record
}

func (c *chunk) at(bit uint32) *record {
	if c.slots == allSlots {
		return &c.msgs[bit]
	}
	return &c.msgs[bits.OnesCount64(c.slots&(1<<bit-1))]
}

func (c *chunk) each(id uint32, mask uint64, visit func(offset int64, ref uint32)) {
	for ; mask != 0; mask &= mask - 1 {
		bit := bits.TrailingZeros64(mask)
		visit(c.number<<chunkBits|int64(bit), refOf(id, bit))
	}
}
