package consumer

import (
	"cmp"
	"hash/maphash"
	"slices"

	"sqsgate/consumer/lease"
)

const (
	// shardIDs is the size at which a shard splits. Its table is as full then as it may get, and
	// rebuilding it blocks the queue's sends for only some milliseconds.
	shardIDs = 3 << 16
	// An ID that is added lateAfter ms after its time is out of order, and keeps its memory until the
	// IDs in front of it expire. Its shard is sorted sortAfter ms later, once the rest of a restored
	// window has arrived. Shards are sorted at least sortEvery ms apart.
	lateAfter, sortAfter, sortEvery = 30_000, 30_000, 250
)

// placedID is a deduplication ID with the position of its message.
type placedID struct {
	key       lease.Hash
	partition int64
	at        int64 // when it was written, ms
	offset    int64
}

func (id placedID) position() position { return position{id.partition, id.offset} }

// idIndex maps any number of deduplication IDs to the positions of their messages. It is a binary
// trie of lease.Index shards, so a small queue has one shard and no shard is ever large. The trie
// uses a seeded hash, so clients cannot choose the shard of an ID. It is not safe for concurrent use.
type idIndex struct {
	seed     maphash.Seed
	root     *idShard
	nextSort int64 // ms
}

// idShard is a node of the trie. Either index or children is set.
type idShard struct {
	index    *lease.Index
	children [2]*idShard
	sortAt   int64 // ms; 0 = the IDs are in order
}

func newIDIndex() idIndex { return idIndex{seed: maphash.MakeSeed(), root: newIDShard()} }

func newIDShard() *idShard {
	return &idShard{index: lease.NewIndex(deduplicationWindow.Milliseconds(), lease.MaxIndex)}
}

// shard returns the leaf of an ID, chosen by the journaled part of its hash.
func (x *idIndex) shard(key lease.Hash) *idShard {
	s := x.root
	if s.index == nil {
		path := maphash.Bytes(x.seed, key[:lease.IDBytes])
		for s.index == nil {
			s = s.children[path&1]
			path >>= 1
		}
	}
	return s
}

func (x *idIndex) lookup(key lease.Hash, at int64) (partition, offset int64, known bool) {
	return x.shard(key).index.Lookup(key, at)
}

func (x *idIndex) forget(key lease.Hash) { x.shard(key).index.Forget(key) }

// add records an ID. now is the present, in ms.
func (x *idIndex) add(id placedID, now int64) {
	s := x.shard(id.key)
	s.index.Add(id.key, id.at, id.partition, id.offset)
	switch {
	case s.index.Len() >= shardIDs:
		old := s.index
		s.index = nil
		for i := range s.children {
			s.children[i] = newIDShard()
			s.children[i].sortAt = s.sortAt
		}
		old.Each(func(key lease.Hash, at, partition, offset int64) { x.shard(key).index.Add(key, at, partition, offset) })
	case now-id.at >= lateAfter && s.sortAt == 0:
		s.sortAt = now + sortAfter
	case s.sortAt != 0 && now >= max(s.sortAt, x.nextSort):
		s.sort()
		x.nextSort = now + sortEvery
	}
}

// sort rebuilds a leaf in the order of time, in which IDs expire.
func (s *idShard) sort() {
	ids := make([]placedID, 0, s.index.Len())
	s.index.Each(func(key lease.Hash, at, partition, offset int64) {
		ids = append(ids, placedID{key, partition, at, offset})
	})
	slices.SortFunc(ids, func(a, b placedID) int { return cmp.Compare(a.at, b.at) })
	*s = *newIDShard()
	for _, id := range ids {
		s.index.Add(id.key, id.at, id.partition, id.offset)
	}
}

// each calls visit for the index of each leaf.
func (s *idShard) each(visit func(*lease.Index)) {
	if s.index != nil {
		visit(s.index)
		return
	}
	s.children[0].each(visit)
	s.children[1].each(visit)
}

// size counts the IDs in memory, including expired ones that have not been freed.
func (x *idIndex) size() (n int) {
	x.root.each(func(index *lease.Index) { n += index.Len() })
	return n
}

// expire frees the IDs that have expired at now, and the shards if no ID is left.
func (x *idIndex) expire(now int64) {
	x.root.each(func(index *lease.Index) { index.Purge(now) })
	if x.root.index == nil && x.size() == 0 {
		x.root = newIDShard()
	}
}

// retain removes the IDs for which keep returns false.
func (x *idIndex) retain(keep func(at, partition, offset int64) bool) {
	x.root.each(func(index *lease.Index) {
		index.Each(func(key lease.Hash, at, partition, offset int64) {
			if !keep(at, partition, offset) {
				index.Forget(key)
			}
		})
	})
}
