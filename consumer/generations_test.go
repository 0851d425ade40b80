package consumer_test

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"

	"sqsgate/internal/testing/testfault"
)

// generationStore holds the purge generations of a queue, as the catalog does.
type generationStore struct {
	clock *testfault.Clock // the server's; nil has the right time

	mu      sync.Mutex
	byShard map[int]uint64
}

// generationView is one gateway's copy of a generationStore. It learns of other gateways' purges only when it catches up.
type generationView struct {
	store *generationStore
	// The lock of the store guards the other fields.
	byShard map[int]uint64
	cut     bool
}

var errGenerationsCut = errors.New("the generations cannot be reached")

func (s *generationStore) view() *generationView { return &generationView{store: s} }

func (s *generationStore) current(shard int) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byShard[shard]
}

// setCut decides whether CatchUp and Raise fail.
func (v *generationView) setCut(cut bool) {
	v.store.mu.Lock()
	defer v.store.mu.Unlock()
	v.cut = cut
}

func (v *generationView) Current(shard int) uint64 {
	v.store.mu.Lock()
	defer v.store.mu.Unlock()
	return v.byShard[shard]
}

func (v *generationView) CatchUp(context.Context) error {
	v.store.mu.Lock()
	defer v.store.mu.Unlock()
	if v.cut {
		return errGenerationsCut
	}
	v.byShard = maps.Clone(v.store.byShard)
	return nil
}

func (v *generationView) Raise(_ context.Context, shard int) error {
	s := v.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if v.cut {
		return errGenerationsCut
	}
	if s.byShard == nil {
		s.byShard = make(map[int]uint64)
	}
	now := cmp.Or(s.clock, new(testfault.Clock)).Now()
	s.byShard[shard] = max(s.byShard[shard]+1, uint64(now.UnixMilli()))
	v.byShard = maps.Clone(s.byShard)
	return nil
}
