package partition

import (
	"maps"
	"slices"
	"sync/atomic"
)

// Figures are what this process wrote to a partition since it began to write to the
// topic. A topic that is not written to for a while begins anew.
type Figures struct {
	Messages  int64 // acknowledged
	Bytes     int64 // of their data
	Throttled int64 // messages that got ErrThrottled
	Queued    int64 // bytes that wait for an answer now
}

// tally counts for the Figures of a partition. It outlives the partition's writer.
type tally struct {
	messages, bytes, throttled atomic.Int64
}

// tallyOf returns the tally of a partition. The caller holds mu for writing.
func (t *topic) tallyOf(id int64) *tally {
	counted := t.tallies[id]
	if counted == nil {
		counted = new(tally)
		t.tallies[id] = counted
	}
	return counted
}

// forgetTallies drops those of partitions that are not listed any more and that nothing
// writes to. The caller holds mu for writing.
func (t *topic) forgetTallies() {
	if t.current == nil {
		return
	}
	for id := range t.tallies {
		_, listed := t.current.Info(id)
		retiring := slices.ContainsFunc(t.retiring, func(w *writer) bool { return w.id == id })
		if !listed && !retiring && t.writers[id] == nil {
			delete(t.tallies, id)
		}
	}
}

// Figures returns those of the partitions of a topic that this process wrote to. It asks
// no server, and does not keep the topic in memory.
func (p *Pool) Figures(path string) map[int64]Figures {
	t := p.existing(path)
	if t == nil {
		return nil
	}
	return t.figures()
}

func (t *topic) figures() map[int64]Figures {
	t.mu.RLock()
	tallies := maps.Clone(t.tallies)
	queued := make(map[int64]int64, len(t.writers))
	for id, w := range t.writers {
		queued[id] += w.gate.queued.Load() + w.gate.waiting.Load()
	}
	for _, w := range t.retiring {
		queued[w.id] += w.gate.queued.Load() + w.gate.waiting.Load()
	}
	t.mu.RUnlock()
	out := make(map[int64]Figures, len(tallies))
	for id, counted := range tallies {
		out[id] = Figures{
			Messages: counted.messages.Load(), Bytes: counted.bytes.Load(),
			Throttled: counted.throttled.Load(), Queued: queued[id],
		}
	}
	return out
}
