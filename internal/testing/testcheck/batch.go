package testcheck

import (
	"strconv"
	"testing"
)

// AroundBatchSize runs test with one item less than a batch holds, with a full batch, and with one item that is
// alone in a second batch. Pass the product's own constant, so that the test follows a change of it.
func AroundBatchSize(t *testing.T, size int, test func(t *testing.T, count int)) {
	t.Helper()
	for _, count := range []int{size - 1, size, size + 1} {
		t.Run(strconv.Itoa(count), func(t *testing.T) { test(t, count) })
	}
}
