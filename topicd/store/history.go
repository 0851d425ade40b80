package store

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// Position identifies a durable batch, and with it all earlier ones. The batch number alone would not, because a
// restored copy of the store reuses the numbers that followed the copy. Every store contains the zero Position.
type Position struct {
	Run   uint64 // the random ID of the run, from Open to Close, that wrote the batch; 0 if none is recorded
	Batch uint64
}

// history knows which run wrote each batch. Only the field last changes after Open.
type history struct {
	starts []Position    // the first batch of each run, in order; the last one is that of the current run
	last   atomic.Uint64 // the number of the last durable batch
}

// loadHistory reads the earlier runs, and begins a new one. That run is stored with its first batch, so a start needs
// no disk space for it.
func (s *Store) loadHistory() error {
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte{spaceRun}, UpperBound: []byte{spaceRun + 1}})
	if err != nil {
		return fmt.Errorf("reading the runs: %w", err)
	}
	starts := []Position{{}}
	for found := it.First(); found; found = it.Next() {
		key := it.Key()
		if len(key) != runKeyLen {
			return errors.Join(&corruptError{File: s.opts.Dir, Err: fmt.Errorf("invalid key %x", key)}, it.Close())
		}
		starts = append(starts, Position{Batch: binary.BigEndian.Uint64(key[1:]), Run: binary.BigEndian.Uint64(key[9:])})
	}
	if err := it.Close(); err != nil {
		return fmt.Errorf("reading the runs: %w", err)
	}
	starts = append(starts, Position{Run: rand.Uint64(), Batch: s.round + 1})
	s.history.starts = starts
	s.history.last.Store(s.round)
	return nil
}

// numberBatch adds its number to a batch, and the current run if the batch is the run's first.
func (s *Store) numberBatch(b *pebble.Batch, number uint64) error {
	if start := s.history.starts[len(s.history.starts)-1]; number == start.Batch {
		if err := b.Set(runKey(start), nil, nil); err != nil {
			return err
		}
	}
	return b.Set(roundKey(), binary.BigEndian.AppendUint64(nil, number), nil)
}

// Position returns the position of the last durable batch. It includes every op that has completed.
func (s *Store) Position() Position { return s.history.at(s.history.last.Load()) }

// Contains reports whether the store has all that it had when Position returned p. That stays true after a restart or
// a crash. It is false for another store, and for a copy that was taken before p.
func (s *Store) Contains(p Position) bool {
	return p.Batch <= s.history.last.Load() && s.history.at(p.Batch) == p
}

func (h *history) at(batch uint64) Position {
	i, found := slices.BinarySearchFunc(h.starts, batch, func(start Position, batch uint64) int { return cmp.Compare(start.Batch, batch) })
	if !found {
		i--
	}
	return Position{Run: h.starts[i].Run, Batch: batch}
}
