package testcheck

import (
	"slices"
	"testing"
)

// InBothOrders runs a subtest with a copy of the items, and another with the items reversed. With unequal items, one of
// them fails if a loop stops early, or lets its first or last item decide for all.
func InBothOrders[T any](t *testing.T, items []T, test func(t *testing.T, items []T)) {
	t.Helper()
	reversed := slices.Clone(items)
	slices.Reverse(reversed)

	t.Run("forward", func(t *testing.T) { test(t, slices.Clone(items)) })
	t.Run("reversed", func(t *testing.T) { test(t, reversed) })
}
