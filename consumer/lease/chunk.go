package lease

import "math/bits"

const (
	chunkBits = 6
	chunkSize = 1 << chunkBits
	chunkMask = chunkSize - 1
	// spareChunks bounds the free chunks kept for reuse, and the free arrays of records;
	// the rest is left to the garbage collector.
	spareChunks = 64
	// sparseChunks is how many chunks with few messages keep the room of those that are
	// gone: most of them will be empty soon.
	sparseChunks = 64
	// sparseShare: a chunk has few messages when it has room for this many times more.
	sparseShare = 4
	// noneSparse is the room that is not worth packing.
	noneSparse = 2

	allSlots = ^uint64(0)
)

// status is what a loaded message is doing. A message that is gone has no record.
type status uint8

const (
	visible status = iota + 1
	// leased: handed out; the node's at is the deadline.
	leased
	// delayed: not due yet. On FIFO queues the node's at is when it will be, on standard
	// ones the record's due: it has no node.
	delayed
	// held: given back by the dead-letter mover, invisible until the node's at.
	held
	// moving: on its way to the dead-letter queue; the node's at is the sequence.
	moving
	// parked: visible, in the subqueue of a tenant; standard queues only.
	parked
	statuses
)

// record is the state of one loaded message. What most messages never need
// (deadlines, receive counts) is in a node.
type record struct {
	time  uint64 // when it was sent, ms << 8 | status
	group uint32 // on standard queues the tenant; 0 = none
	links        // in the group or subqueue, as refs; the halves of due
	node  uint32 // 0 = none
}

func (r *record) status() status { return status(r.time & 0xff) }

// due is when a delayed message of a standard queue can be handed out, ms since the epoch.
func (r *record) due() int64 { return int64(r.next) | int64(r.prev)<<32 }

func (r *record) setDue(ms int64) { r.next, r.prev = uint32(ms), uint32(ms>>32) }

func (r *record) sent() int64 { return int64(r.time >> 8) }

// chunk holds 64 neighbouring offsets. Its masks have one bit an offset.
type chunk struct {
	number  int64  // offset / chunkSize
	live    uint64 // loaded and not gone
	fresh   uint64 // standard queues: visible and never handed out or requeued
	passed  uint64 // met by the retention pointer and left in place (moving)
	delayed uint64 // standard queues: delayed
	slots   uint64 // has a record in msgs; all, or those that were live when it was packed
	links
	timer  uint32 // node of the wheel for when the first of delayed is due; 0 = none
	sparse bool   // in window.sparse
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
