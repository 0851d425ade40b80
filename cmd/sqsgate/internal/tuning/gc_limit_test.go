package tuning

import (
	"math"
	"testing"
)

func TestMemoryLimit(t *testing.T) {
	budget := memoryBudget{available: 10_000, ballast: 500}
	for name, c := range map[string]struct {
		use  memoryUse
		want int64
	}{
		"little live data":             {memoryUse{live: 1000, overhead: 300}, 8300},
		"live data near the limit":     {memoryUse{live: 8000, overhead: 300}, 9500},
		"live data beyond the budget":  {memoryUse{live: 10_300, overhead: 300}, math.MaxInt64},
		"the stacks exceed the budget": {memoryUse{live: 2000, overhead: 9000}, math.MaxInt64},
	} {
		if got := budget.limit(c.use); got != c.want {
			t.Errorf("%s: the limit is %d, want %d", name, got, c.want)
		}
	}
}
