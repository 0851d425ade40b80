package bodies

import (
	"cmp"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// The choice among parts is that of one ranking of all messages.
func TestChoiceAmongParts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := eviction{quota: rapid.Int64Range(0, 100).Draw(t, "quota")}
		waits := rapid.SampledFrom([]int64{Pinned, Pinned + 1, -1, 0, 1, math.MaxInt64})
		byWait := func(a, b candidate) int { return cmp.Compare(a.wait, b.wait) }

		var whole part // Its sums are the sizes of single messages.
		for range rapid.IntRange(0, 4).Draw(t, "parts") {
			first := len(whole)
			for _, wait := range rapid.SliceOfN(waits, 0, 6).Draw(t, "waits") {
				whole = append(whole, candidate{offset: int64(len(whole)), wait: wait, sum: rapid.Int64Range(1, 10).Draw(t, "size")})
			}

			p := slices.Clone(whole[first:])
			slices.SortStableFunc(p, byWait)
			for i := range p {
				p[i].sum += p.bytes(i)
			}
			e.parts = append(e.parts, p)
		}

		var want []int64
		room := e.quota - e.quota/slackShare
		slices.SortStableFunc(whole, byWait)
		for _, c := range whole {
			room -= c.sum
			if room < 0 && c.wait != Pinned {
				want = append(want, c.offset)
			}
		}

		var got []int64
		e.choose()
		for _, c := range slices.Concat(e.parts...) {
			got = append(got, c.offset)
		}

		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Fatalf("chose %v, want %v", got, want)
		}
	})
}
