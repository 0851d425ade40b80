package fanout

import (
	"cmp"
	"container/list"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"sqsgate/internal/retry"
)

const (
	// pinTime is how long messages that were reread for a lagging subscription are protected from eviction while they wait
	// to be used. With a longer time, slow queues could fill the cache and block the reads of all topics.
	pinTime = time.Second
	// roomRetry is how often a reader checks for room in a full cache.
	roomRetry = 20 * time.Millisecond
	// pagePublications and pageBytes bound what a worker takes from the cache at once.
	pagePublications, pageBytes = 2000, 2 << 20
)

// chunk is a cache entry with the SNS messages at the offsets [from, to). Duplicates leave gaps in the offsets. The
// first group of fields is immutable.
type chunk struct {
	from, to     int64
	publications []Publication
	removed      bool // retention has removed all messages in the range
	cheap        bool // each publication is quick to filter
	continues    bool // this chunk and the previous chunk came from the same read

	// cache.mu guards the rest, once the chunk is added.
	bytes       int64
	reserved    int64 // bytes already charged to the cache before the chunk is added
	evicted     bool
	shelf       *shelf
	element     *list.Element
	pinnedUntil time.Time
}

// shelf holds the cached chunks of one partition, in offset order and without overlaps. cache.mu guards it.
type shelf struct{ chunks []*chunk }

// find returns the index of the first chunk that ends above an offset.
func (s *shelf) find(offset int64) int {
	i, _ := slices.BinarySearchFunc(s.chunks, offset, func(c *chunk, offset int64) int { return cmp.Compare(c.to-1, offset) })
	return i
}

// cache is an LRU cache of undelivered SNS messages, shared by all topics. Evicted messages are read again when needed.
type cache struct {
	limit int64

	mu    sync.Mutex
	bytes int64     // total size of the chunks and the reservations
	order list.List // of *chunk, the least recently used first
}

func (c *cache) size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

// reserve waits until the cache can grow by the given bytes without reaching the limit. The bytes then count as used
// until cache.free is called.
func (c *cache) reserve(ctx context.Context, bytes, limit int64) error {
	for !c.tryReserve(bytes, limit-bytes) {
		if !retry.Wait(ctx, roomRetry, nil) {
			return ctx.Err()
		}
	}
	return nil
}

func (c *cache) free(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes -= bytes
}

// tryReserve evicts unpinned chunks until the cache is below limit, and then counts the given bytes as used. It
// returns false if it cannot evict enough.
func (c *cache) tryReserve(bytes, limit int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for e := c.order.Front(); e != nil && c.bytes >= limit; {
		oldest, _ := e.Value.(*chunk)
		e = e.Next()
		if !now.Before(oldest.pinnedUntil) {
			c.remove(oldest)
		}
	}
	if c.bytes >= limit {
		return false
	}
	c.bytes += bytes
	return true
}

// tryReserveUnused is like tryReserve, but evicts nothing.
func (c *cache) tryReserveUnused(bytes, limit int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bytes >= limit {
		return false
	}
	c.bytes += bytes
	return true
}

// remove requires c.mu.
func (c *cache) remove(k *chunk) {
	i := k.shelf.find(k.from)
	if i == 0 {
		k.shelf.chunks[0] = nil
		k.shelf.chunks = k.shelf.chunks[1:]
	} else {
		k.shelf.chunks = slices.Delete(k.shelf.chunks, i, i+1)
	}
	c.order.Remove(k.element)
	c.bytes -= k.bytes
	k.evicted = true
}

// grow charges more memory to a chunk, which need not have been added yet. It may evict other chunks, and returns false
// if the chunk cannot have the memory.
func (c *cache) grow(k *chunk, bytes int64) bool {
	if !c.tryReserve(bytes, c.limit-bytes) {
		return false
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if k.evicted || k.bytes+bytes > c.limit/4*3 {
		c.bytes -= bytes
		return false
	}
	k.bytes += bytes
	k.reserved += bytes
	return true
}

// add adds a chunk to a partition's cached chunks. It must not overlap any of them.
func (c *cache) add(s *shelf, k *chunk) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k.shelf = s
	k.element = c.order.PushBack(k)
	s.chunks = slices.Insert(s.chunks, s.find(k.from), k)
	c.bytes += k.bytes - k.reserved
}

// dropBelow removes the chunks that end at or below an offset.
func (c *cache) dropBelow(s *shelf, offset int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(s.chunks) > 0 && s.chunks[0].to <= offset {
		c.remove(s.chunks[0])
	}
}

// nextCached returns the lowest cached offset at or after offset, or math.MaxInt64.
func (c *cache) nextCached(s *shelf, offset int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := s.find(offset); i < len(s.chunks) {
		return max(offset, s.chunks[i].from)
	}
	return math.MaxInt64
}

// page is a sequence of consecutive SNS messages that a worker takes from the cache.
type page struct {
	publications   []*Publication
	to             int64
	removed, cheap bool
}

// touchRead delays the eviction of the chunks that were read together with the given offset and follow it. Rereading
// any of them would make YDB return a whole storage block. The chunk that is needed last will be evicted first. c.mu is
// held.
func (c *cache) touchRead(s *shelf, offset int64) {
	chunks := s.chunks[s.find(offset):]
	if len(chunks) == 0 || chunks[0].from > offset {
		return
	}

	n := 1
	for n < len(chunks) && chunks[n].continues && chunks[n].from == chunks[n-1].to {
		n++
	}
	for _, k := range slices.Backward(chunks[1:n]) {
		c.order.MoveToBack(k.element)
	}
}

// get returns a page that begins at an offset, or false if that is not cached.
func (c *cache) get(s *shelf, offset int64) (found page, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.touchRead(s, offset)

	bytes := int64(0)
	found.to = offset
	found.cheap = true
	for _, k := range s.chunks[s.find(offset):] {
		adjoins := k.from <= found.to
		mixesRemoved := ok && (k.removed || found.removed)
		full := bytes >= pageBytes || len(found.publications) == pagePublications
		if !adjoins || mixesRemoved || full {
			break
		}
		k.pinnedUntil = time.Time{}
		c.order.MoveToBack(k.element)
		first, _ := slices.BinarySearchFunc(k.publications, offset, func(p Publication, offset int64) int { return cmp.Compare(p.Offset, offset) })
		last := min(len(k.publications), first+pagePublications-len(found.publications))
		for i := first; i < last; i++ {
			found.publications = append(found.publications, &k.publications[i])
		}
		found.to = k.to
		if last < len(k.publications) {
			found.to = k.publications[last].Offset
		}
		ok = true
		found.removed = k.removed
		found.cheap = found.cheap && k.cheap
		bytes += k.bytes
	}
	return found, ok
}
