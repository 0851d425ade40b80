package consumer

import (
	"sync"
	"time"

	"sqsgate/consumer/lease"
)

// A window has one stripe for every partitionsPerStripe partitions that its queue may get, up to maxStripes.
const partitionsPerStripe, maxStripes = 4, 16

// stripes divides a queue's deduplication IDs by their hash, so that its partitions do not share one lock.
type stripes struct {
	account idAccount
	metrics *metrics
	all     []*deduplicator

	purgedMu sync.RWMutex
	purged   int64 // time of the last purge, ms
}

func newStripes(budget *idBudget, metrics *metrics, partitions int64) *stripes {
	n := min(max(1, partitions/partitionsPerStripe), maxStripes)
	s := &stripes{account: idAccount{budget: budget, parts: make([]idTally, n)}, metrics: metrics}
	for i := range n {
		s.all = append(s.all, &deduplicator{
			account:  &s.account,
			tally:    &s.account.parts[i],
			metrics:  metrics,
			index:    newIDIndex(),
			inFlight: make(map[journaledID]sendInFlight),
			marks:    make(map[int64]int64),
		})
	}
	return s
}

// of returns the stripe of an ID, chosen by the journaled part of its hash.
func (s *stripes) of(key lease.Hash) *deduplicator { return s.all[int(key[0])%len(s.all)] }

func (s *stripes) add(key lease.Hash, at, partition, offset int64) {
	s.of(key).add(key, at, partition, offset)
}

func (s *stripes) forget(partition, upto int64) {
	for _, d := range s.all {
		d.forget(partition, upto)
	}
}

func (s *stripes) expire(now int64) {
	for _, d := range s.all {
		d.expire(now)
	}
}

func (s *stripes) sweep() {
	for _, d := range s.all {
		d.sweep()
	}
}

// unreserve ends the reservations of IDs that were not admitted.
func (s *stripes) unreserve(keys []lease.Hash) {
	for _, key := range keys {
		s.of(key).end(key, Written{Err: ErrUnavailable}, time.Now().UnixMilli())
	}
}

// notePurge records the start of a purge. The server will still know IDs that no longer count.
func (s *stripes) notePurge() { s.purgedBefore(time.Now().UnixMilli()) }

// purgedBefore records that there was a purge no later than at, in ms.
func (s *stripes) purgedBefore(at int64) {
	s.purgedMu.Lock()
	defer s.purgedMu.Unlock()
	s.purged = max(s.purged, at)
}

// recentlyPurged reports whether the server may still know IDs that a purge has cleared.
func (s *stripes) recentlyPurged() bool {
	s.purgedMu.RLock()
	defer s.purgedMu.RUnlock()
	return time.Now().UnixMilli()-s.purged < 2*deduplicationWindow.Milliseconds()
}
