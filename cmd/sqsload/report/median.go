package report

import (
	"cmp"
	"slices"
)

// medianBy returns the item with the median value. Of an even number, it returns the lower of the
// two in the middle. There must be at least one item.
func medianBy[T any](items []T, value func(T) float64) T {
	sorted := slices.SortedFunc(slices.Values(items), func(a, b T) int {
		return cmp.Compare(value(a), value(b))
	})
	return sorted[(len(sorted)-1)/2]
}
