package topicd

import (
	"context"
	"crypto/sha256"
	"errors"
	"time"

	"sqsgate/topicd/store"
)

const (
	// dedupKey is the metadata key that holds a message's deduplication ID.
	dedupKey = "message_deduplication_id"
	// dedupWindow is how long a partition skips messages with an ID that it has written.
	dedupWindow = 5 * time.Minute
	// maxDedupIDs bounds the IDs that one partition keeps. Beyond it, the oldest are evicted early.
	maxDedupIDs = 300_000
	// sweepBatch is how many IDs one op deletes from the store.
	sweepBatch = 4096
)

func dedupID(item []byte) store.DedupID {
	sum := sha256.Sum256(item)
	return store.DedupID(sum[:len(store.DedupID{})])
}

// contentID returns the message's deduplication id, nil when it has none.
func contentID(m *store.Message) []byte {
	for i := range m.Items {
		if m.Items[i].Key == dedupKey {
			return m.Items[i].Value
		}
	}
	return nil
}

// contentIDs returns how many messages of the request have a deduplication ID.
func (o *writeOp) contentIDs() (n int64) {
	for i := range o.msgs {
		if len(contentID(&o.msgs[i])) > 0 {
			n++
		}
	}
	return n
}

// expiredID reports whether an ID that was written at ms has left the window. So has one from before the clock was set
// back, because its age is unknown.
func expiredID(ms, now int64) bool {
	return now-ms >= dedupWindow.Milliseconds() || ms-now > smallStep.Milliseconds()
}

// loadDedup builds the filter from the store on first use. The caller holds wmu.
func (p *partition) loadDedup(now int64) error {
	if p.dedup.loaded {
		return nil
	}
	f := dedupFilter{loaded: true, horizon: now - dedupWindow.Milliseconds()}
	var ids []store.DedupID
	var last int64
	err := p.topic.srv.store.DedupIDs(p.topic.id, p.id, func(id store.DedupID, ms int64) {
		if expiredID(ms, now) {
			f.dropped++
		} else {
			ids = append(ids, id)
			last = max(last, ms)
		}
	})
	if err != nil {
		return err
	}
	if len(ids) > 0 { // The store does not order them by time, so they share a generation.
		f.generations = []idGeneration{newGeneration(len(ids), last)}
	}
	for _, id := range ids {
		f.add(id, last)
	}
	p.dedup = f
	return nil
}

// duplicate reports whether the ID was written within the window to this partition or to an ancestor. If not, it
// records the ID. It runs in the committer, which holds p.wmu.
func (p *partition) duplicate(b *store.Batch, item []byte, now int64) (bool, error) {
	id := dedupID(item)
	if seen, err := p.hasWritten(b, id, now); seen || err != nil {
		return seen, err
	}
	cfg := p.topic.config.Load()
	for ids := cfg.Partitions[p.id].Parents; len(ids) > 0; ids = cfg.Partitions[ids[0]].Parents {
		ancestor := cfg.parts[ids[0]]
		ancestor.wmu.Lock()
		seen, err := ancestor.hasWritten(b, id, now)
		ancestor.wmu.Unlock()
		if seen || err != nil {
			return seen, err
		}
	}
	p.dedup.add(id, now)
	b.PutDedup(p.topic.id, p.id, id, now)
	return false, nil
}

// hasWritten reports whether the partition itself has written the ID within the window. The caller holds wmu.
func (p *partition) hasWritten(b *store.Batch, id store.DedupID, now int64) (bool, error) {
	if err := p.loadDedup(now); err != nil {
		return false, err
	}
	p.dedup.trim(now)
	if !p.dedup.mayHave(id) {
		return false, nil
	}
	ms, ok, err := p.topic.srv.store.DedupTime(b, p.topic.id, p.id, id)
	return ok && !expiredID(ms, now), err
}

// forgetIDs deletes the IDs that the filter has dropped from the store, once there are enough of them.
func (p *partition) forgetIDs(now time.Time) error {
	p.wmu.Lock()
	p.dedup.trim(now.UnixMilli())
	due := p.dedup.sweepDue()
	dropped := p.dedup.dropped
	horizon := p.dedup.horizon
	p.wmu.Unlock()
	if !due {
		return nil
	}
	var ids []store.DedupID
	var failed error
	err := p.topic.srv.store.DedupIDs(p.topic.id, p.id, func(id store.DedupID, ms int64) {
		if ms > horizon || failed != nil {
			return
		}
		ids = append(ids, id)
		if len(ids) == sweepBatch {
			failed = p.deleteIDs(ids, horizon)
			ids = ids[:0]
		}
	})
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	if err := p.deleteIDs(ids, horizon); err != nil {
		return err
	}
	p.wmu.Lock()
	p.dedup.dropped -= dropped
	p.wmu.Unlock()
	return nil
}

// deleteIDs deletes IDs from the store, except those that were written again after horizon.
func (p *partition) deleteIDs(ids []store.DedupID, horizon int64) error {
	return p.topic.srv.commit(context.Background(), store.RoomNone, func(b *store.Batch) error {
		p.wmu.Lock()
		defer p.wmu.Unlock()
		if p.topic.gone.Load() {
			return nil
		}
		for _, id := range ids {
			if p.dedup.mayHave(id) {
				ms, _, err := p.topic.srv.store.DedupTime(b, p.topic.id, p.id, id)
				if err != nil {
					return err
				}
				if ms > horizon {
					continue
				}
			}
			b.DeleteDedup(p.topic.id, p.id, id)
		}
		return nil
	})
}
