package series

import (
	"math"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// bucket is a non-empty histogram bucket.
type bucket struct {
	highest int64 // microseconds
	count   int64
}

// latencies are the buckets of a histogram, in ascending order.
type latencies []bucket

func sparse(h *hdrhistogram.Histogram) latencies {
	if h.TotalCount() == 0 {
		return nil
	}
	var out latencies
	for _, bar := range h.Distribution() {
		if bar.Count > 0 {
			out = append(out, bucket{highest: bar.To, count: bar.Count})
		}
	}
	return out
}

// plus adds two histograms of the same geometry.
func (l latencies) plus(other latencies) latencies {
	if len(l) == 0 || len(other) == 0 {
		return append(l, other...)
	}
	out := make(latencies, 0, len(l)+len(other))
	for len(l) > 0 && len(other) > 0 {
		switch a, b := l[0], other[0]; {
		case a.highest < b.highest:
			out = append(out, a)
			l = l[1:]
		case b.highest < a.highest:
			out = append(out, b)
			other = other[1:]
		default:
			out = append(out, bucket{highest: a.highest, count: a.count + b.count})
			l, other = l[1:], other[1:]
		}
	}
	return append(append(out, l...), other...)
}

// quantile returns the upper bound, in milliseconds, of the bucket that contains quantile q.
func (l latencies) quantile(q float64) float64 {
	var total int64
	for _, b := range l {
		total += b.count
	}
	want := max(1, int64(math.Ceil(q*float64(total))))
	for _, b := range l {
		want -= b.count
		if want <= 0 {
			return float64(b.highest) / 1000
		}
	}
	return 0
}
