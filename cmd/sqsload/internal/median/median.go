package median

import (
	"cmp"
	"slices"
)

// LowBy returns the item with the median value. Of an even number, it returns the lower of the
// two in the middle. There must be at least one item.
func LowBy[T any](items []T, value func(T) float64) T {
	sorted := slices.SortedFunc(slices.Values(items), func(a, b T) int {
		return cmp.Compare(value(a), value(b))
	})
	return sorted[(len(sorted)-1)/2]
}

// High returns the median of latencies. Of an even number, it returns the higher of the two in the
// middle. It returns 0 if there are none.
func High[T ~int64 | ~float64](latencies []T) T {
	if len(latencies) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(latencies))[len(latencies)/2]
}
