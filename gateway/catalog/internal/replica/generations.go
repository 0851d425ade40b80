package replica

import (
	"context"
	"fmt"
	"maps"

	"sqsgate/consumer"
)

// Generations gives access to the purge generations of a FIFO queue. A generation is a number that each purge raises,
// so that later sends are not deduplicated against purged messages.
func (l *Log) Generations(q *Queue) consumer.Generations {
	return generations{log: l, name: q.Name, incarnation: q.Incarnation}
}

type generations struct {
	log         *Log
	name        string
	incarnation uint64
}

// entry returns the queue as last read, or false if it has left the catalog.
func (g generations) entry() (Entry, bool) {
	e, ok := g.log.Entry(g.name)
	return e, ok && e.Incarnation == g.incarnation
}

func (g generations) Current(shard int) uint64 {
	e, ok := g.entry()
	if !ok {
		return 0
	}
	return e.generations[shard]
}

// latest reads the catalog's log to its end, and returns the queue.
func (g generations) latest(ctx context.Context) (Entry, error) {
	if err := g.log.SharedCatchUp(ctx); err != nil {
		return Entry{}, err
	}
	e, ok := g.entry()
	if !ok {
		return Entry{}, fmt.Errorf("queue %s: %w", g.name, ErrNotFound)
	}
	return e, nil
}

func (g generations) CatchUp(ctx context.Context) error {
	_, err := g.latest(ctx)
	return err
}

// Raise increases the purge counter of one shard of a FIFO queue. Losing the race to a concurrent purge counts as
// success, because the counter has still risen during this call.
func (g generations) Raise(ctx context.Context, shard int) error {
	e, err := g.latest(ctx)
	if err != nil {
		return err
	}
	o, err := g.log.Append(ctx, Record{Op: OpPurge, Name: g.name, Incarnation: g.incarnation, Shard: shard, After: e.generations[shard]})
	if err == nil && o.Verdict == Absent {
		return fmt.Errorf("queue %s: %w", g.name, ErrNotFound)
	}
	return err
}

// raiseGeneration increases the purge counter of e. A delayed purge record that arrives after its retry has no effect.
func (s *state) raiseGeneration(e Entry, r *Record) Outcome {
	if e.generations[r.Shard] != r.After {
		return Outcome{Verdict: Outdated, Entry: e}
	}
	raised := make(map[int]uint64, len(e.generations)+1)
	maps.Copy(raised, e.generations)
	raised[r.Shard] = max(r.After+1, uint64(max(0, r.written)))
	e.generations = raised
	s.queues[e.Name] = e
	return Outcome{Verdict: Applied, Entry: e}
}
