package partition

import (
	"sync"
	"time"
)

// laneWrites is what the pool's moves, replays and SNS deliveries have written to a topic.
type laneWrites struct {
	mu   sync.Mutex
	ends map[int64]laneEnd // by partition
	// unacknowledged is when a write last ended without the offsets of all its messages.
	unacknowledged time.Time
}

// laneEnd is the offset after the last acknowledged message, and the time of that acknowledgement.
type laneEnd struct {
	offset int64
	at     time.Time
}

// forget drops the offsets of a deleted topic.
func (w *laneWrites) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ends = nil
}

// LaneEnds returns, by partition, the offset after the last message that this pool's moves, replays and SNS deliveries
// have stored in a topic since the given time. complete is false if the offset of such a message may be missing, as
// after a lost acknowledgement. LaneEnds does no I/O.
func (p *Pool) LaneEnds(path string, since time.Time) (ends map[int64]int64, complete bool) {
	t := p.existing(path)
	if t == nil {
		return nil, true
	}
	w := &t.laneWrites
	w.mu.Lock()
	defer w.mu.Unlock()
	ends = make(map[int64]int64)
	for partition, end := range w.ends {
		if !end.at.Before(since) {
			ends[partition] = end.offset
		}
	}
	return ends, w.unacknowledged.Before(since)
}

func (p *Pool) noteUnacknowledged(path string) {
	t := p.existing(path)
	if t == nil {
		return
	}
	w := &t.laneWrites
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unacknowledged = time.Now()
}

func (t *topic) noteLaneEnd(partition, end int64) {
	t.timeline(nil, partition).NoteEnd(end, time.Now())
	w := &t.laneWrites
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ends == nil {
		w.ends = make(map[int64]laneEnd)
	}
	if end > w.ends[partition].offset {
		w.ends[partition] = laneEnd{end, time.Now()}
	}
}

// knownEnd returns a lower bound for the offsets of the messages that are yet to be written to a partition.
func (t *topic) knownEnd(partition int64) int64 {
	t.mu.RLock()
	end := t.ends[partition]
	if w := t.writers[partition]; w != nil {
		end = max(end, w.acked.Load())
	}
	t.mu.RUnlock()

	t.laneWrites.mu.Lock()
	defer t.laneWrites.mu.Unlock()
	return max(end, t.laneWrites.ends[partition].offset)
}
