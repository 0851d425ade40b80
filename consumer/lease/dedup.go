package lease

// Index remembers deduplication IDs for a window of time after they were first
// accepted. An ID costs 32 bytes and its share of the table, 37 to 43 in all
// once there are many. It is not safe for concurrent use.
type Index struct {
	window   int64
	capacity int
	segments []*segment
	first    uint64 // number of the first entry of segments[0]
	head     uint64 // numbers [head, tail) are in the segments
	tail     uint64
	table    table
}

const (
	segmentBits = 7
	segmentSize = 1 << segmentBits
	segmentMask = segmentSize - 1

	// MaxIndex is the maximum number of IDs in an Index. Entry numbers must be unique in
	// placeBits, even with as many replaced or forgotten entries again, plus a margin.
	MaxIndex = 1 << (placeBits - 2)

	maxIndexTime      = 1<<44 - 1 // ms, the year 2527; later times are clamped
	maxIndexOffset    = 1<<60 - 1
	maxIndexPartition = 1<<24 - 1
)

// IDBytes is the length of the hash prefix that journals and snapshots store for an ID. With a
// million restored IDs, a new ID collides with a probability of 2^-44.
const IDBytes = 8

// short is the part of a hash that is durable; the rest of it is zero.
func (h Hash) short() Hash {
	clear(h[IDBytes:])
	return h
}

// same compares two hashes. If either has only its durable prefix, only the prefixes are compared.
func (h Hash) same(o Hash) bool {
	if [IDBytes]byte(h[:]) != [IDBytes]byte(o[:]) {
		return false
	}
	a, b := [len(h) - IDBytes]byte(h[IDBytes:]), [len(h) - IDBytes]byte(o[IDBytes:])
	return a == b || a == [len(a)]byte{} || b == [len(b)]byte{}
}

// segment is a block of entries in insertion order. It has no pointers, so the garbage
// collector does not scan it.
type segment [segmentSize]indexEntry

// indexEntry is an ID and the position at which it was accepted. A replaced or forgotten entry
// has a zero hash and stays until it is the oldest.
type indexEntry struct {
	hash Hash
	// time<<20 | the low 20 bits of the partition, and offset<<4 | its high 4.
	word [2]uint64
}

func newEntry(h Hash, at, partition, offset int64) indexEntry {
	return indexEntry{hash: h, word: [2]uint64{
		uint64(at)<<20 | uint64(partition)&(1<<20-1),
		uint64(offset)<<4 | uint64(partition)>>20,
	}}
}

func (e *indexEntry) at() int64 { return int64(e.word[0] >> 20) }

func (e *indexEntry) partition() int64 {
	return int64(e.word[1]&0xf<<20 | e.word[0]&(1<<20-1))
}

func (e *indexEntry) offset() int64 { return int64(e.word[1] >> 4) }

// NewIndex creates an index whose IDs count for window ms. It holds at most capacity IDs, and
// never more than 2^20. Memory grows with use.
func NewIndex(window int64, capacity int) *Index {
	return &Index{window: window, capacity: min(capacity, MaxIndex), table: newTable()}
}

// Add records that the message at partition and offset was accepted with ID h at time at, in ms.
// It replaces an older entry for h. It returns false, and records nothing, if the index is full
// of unexpired IDs, h is zero, the offset is above 2^60 or the partition is above 2^24.
func (x *Index) Add(h Hash, at, partition, offset int64) bool {
	if h == (Hash{}) || uint64(offset) > maxIndexOffset || uint64(partition) > maxIndexPartition {
		return false
	}
	x.Purge(at)
	slot, replace := x.find(h)
	if !replace && x.table.used >= x.capacity {
		return false
	}
	n := x.push(newEntry(h, min(max(at, 0), maxIndexTime), partition, offset))
	if replace {
		x.entry(x.number(slot)).hash = Hash{}
		x.table.set(slot, n)
	} else {
		x.insert(h, n)
	}
	if dead := x.tail - x.head - uint64(x.table.used); dead > uint64(x.table.used)+segmentSize {
		x.compact()
	}
	return true
}

// Lookup returns the message that was accepted with ID h less than the window
// before now.
func (x *Index) Lookup(h Hash, now int64) (partition, offset int64, ok bool) {
	slot, ok := x.find(h)
	if !ok {
		return 0, 0, false
	}
	e := x.entry(x.number(slot))
	if now-e.at() >= x.window {
		return 0, 0, false
	}
	return e.partition(), e.offset(), true
}

// Forget removes an ID, for example that of a message that was not written.
func (x *Index) Forget(h Hash) {
	if slot, ok := x.find(h); ok {
		x.entry(x.number(slot)).hash = Hash{}
		x.table.remove(slot)
	}
}

// Purge drops the IDs that have expired at now, up to the first unexpired one. Lookup is
// correct without it.
func (x *Index) Purge(now int64) {
	for x.head < x.tail {
		if e := x.entry(x.head); e.hash != (Hash{}) {
			if now-e.at() < x.window {
				return
			}
			slot, _ := x.find(e.hash)
			x.table.remove(slot)
		}
		if x.head++; x.head&segmentMask == 0 {
			x.segments[0] = nil
			x.segments = x.segments[1:]
			x.first += segmentSize
			x.shrink()
		}
	}
	if x.tail > 0 {
		x.Clear() // frees the memory used at the peak
	}
}

// Clear drops all IDs.
func (x *Index) Clear() {
	x.segments = nil
	x.first, x.head, x.tail = 0, 0, 0
	x.table.resize(minTable)
}

// has reports whether the latest entry for h belongs to the given partition.
func (x *Index) has(h Hash, partition int64) bool {
	slot, ok := x.find(h)
	return ok && x.entry(x.number(slot)).partition() == partition
}

// Each calls visit for each ID in insertion order. visit may Forget the ID that it is given.
func (x *Index) Each(visit func(h Hash, at, partition, offset int64)) {
	for n := x.head; n < x.tail; n++ {
		if e := x.entry(n); e.hash != (Hash{}) {
			visit(e.hash, e.at(), e.partition(), e.offset())
		}
	}
}

// Len is the number of IDs held.
func (x *Index) Len() int { return x.table.used }

func (x *Index) entry(n uint64) *indexEntry {
	return &x.segments[(n-x.first)>>segmentBits][n&segmentMask]
}

// number returns the number of the entry that a slot refers to.
func (x *Index) number(slot uint32) uint64 {
	return x.head + (uint64(x.table.place(slot))-x.head)&placeMask
}

// push appends an entry and returns its number.
func (x *Index) push(e indexEntry) uint64 {
	if x.tail&placeMask == 0 {
		x.extend() // place 0 marks a free slot, so this entry stays empty
	}
	n := x.tail
	x.extend()
	*x.entry(n) = e
	return n
}

func (x *Index) extend() {
	if x.tail&segmentMask == 0 {
		x.segments = append(x.segments, new(segment))
	}
	x.tail++
}

// find returns the slot that refers to the entry for h.
func (x *Index) find(h Hash) (slot uint32, ok bool) {
	t := &x.table
	home := t.home(h)
	for slot := home; t.slots[slot] != 0; slot = (slot + 1) & t.mask() {
		if t.at(slot) == home && x.entry(x.number(slot)).hash.same(h) {
			return slot, true
		}
	}
	return 0, false
}

// insert adds the newest entry, number n, to the table, which must not contain h.
func (x *Index) insert(h Hash, n uint64) {
	if x.table.full() || !x.table.insert(h, n) {
		x.rehash(2 * len(x.table.slots)) // also inserts n
	}
}

// shrink reduces the table when little of it is used.
func (x *Index) shrink() {
	if n := len(x.table.slots); n > minTable && x.table.used < n/8 {
		x.rehash(n / 4)
	}
}

// rehash rebuilds the table with at least the given number of slots.
func (x *Index) rehash(slots int) {
	for done := false; !done; slots *= 2 {
		x.table.resize(slots)
		done = true
		for n := x.head; n < x.tail && done; n++ {
			if e := x.entry(n); e.hash != (Hash{}) {
				done = x.table.insert(e.hash, n)
			}
		}
	}
}

// compact drops the entries that were replaced or forgotten.
func (x *Index) compact() {
	old := *x
	x.segments, x.first, x.head, x.tail = nil, 0, 0, 0
	for n := old.head; n < old.tail; n++ {
		if e := old.entry(n); e.hash != (Hash{}) {
			x.push(*e)
		}
	}
	x.rehash(len(x.table.slots))
}
