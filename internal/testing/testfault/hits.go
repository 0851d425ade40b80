package testfault

import (
	"maps"
	"slices"
	"sync"
	"testing"
)

// Hits counts, by kind of fault, the calls and sessions that were affected. The zero value is ready
// for concurrent use.
type Hits struct {
	mu     sync.Mutex
	counts map[string]int
}

// Add records n hits. With n = 0 it declares a kind that [Hits.Require] must find hit.
func (h *Hits) Add(kind string, n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.counts == nil {
		h.counts = map[string]int{}
	}
	h.counts[kind] += n
}

// Count returns the hits of a kind.
func (h *Hits) Count(kind string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.counts[kind]
}

// Require logs the counts, and fails the test if one of the kinds, or a kind that was added, has no hit.
func (h *Hits) Require(t testing.TB, kinds ...string) {
	t.Helper()
	for _, kind := range kinds {
		h.Add(kind, 0)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, kind := range slices.Sorted(maps.Keys(h.counts)) {
		if n := h.counts[kind]; n > 0 {
			t.Logf("%5d hits of %s", n, kind)
		} else {
			t.Errorf("the fault %q never affected a call or a session", kind)
		}
	}
}
