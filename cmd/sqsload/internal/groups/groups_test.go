package groups

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
)

func seeded() *rand.Rand { return rand.New(rand.NewPCG(1, 2)) }

func TestDrawsFollowTheWeights(t *testing.T) {
	const draws = 20_000
	for _, skew := range []float64{1e-300, 0.5, 0.8, 1 - 1e-15, 1, 1.2} {
		for _, n := range []int{1, 6} {
			counts := make([]float64, n)
			draw := NewZipf(seeded(), skew, n)
			for range draws {
				counts[draw()]++
			}

			first := draws * Spread{Queues: 1, Groups: n, Skew: skew}.BusiestGroup(1, 1)
			for g, got := range counts {
				if want := first / math.Pow(float64(g+1), skew); math.Abs(got-want) > 3*math.Sqrt(want) {
					t.Errorf("skew %g: group %d of %d was drawn %g times, want %.0f", skew, g, n, got, want)
				}
			}
		}
	}
}

func TestSteepSkewKeepsTheSequenceOfItsSeed(t *testing.T) {
	draw := NewZipf(seeded(), 1.2, 1000)
	released := rand.NewZipf(seeded(), 1.2, 1, 999)
	for range 100 {
		if got, want := draw(), released.Uint64(); got != want {
			t.Fatalf("group %d, want %d", got, want)
		}
	}
}

// The five groups weigh 60, 30, 20, 15 and 12. The second instance has no sixth group, so its first takes the fifth weight.
func TestBusiestGroupOfInstances(t *testing.T) {
	s := Spread{Queues: 1, Groups: 5, Skew: 1}
	first := NewBusiest(s.BusiestGroup(1, 2), 137, 1024)
	second := NewBusiest(s.BusiestGroup(2, 2), 137, 1024)

	const want = "The busiest group gets 37.2% of the messages: 102 messages/s and 102 KiB/s."
	if got := Join([]*Busiest{first, second}).String(); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := Join([]*Busiest{first, nil}); got != nil {
		t.Errorf("with an unknown load: %v", got)
	}
}

func TestBusiestPartitions(t *testing.T) {
	for s, want := range map[Spread]string{
		{Queues: 2}:                          "0.5000 0.1667 0.0625",
		{Queues: 1, Groups: 1}:               "1.0000 1.0000 1.0000",
		{Queues: 1, Groups: 1000, Skew: 0.8}: "1.0000 0.3500 0.1795",
		{Queues: 3, Groups: 20}:              "0.3333 0.1500 0.0833",
	} {
		shares := s.BusiestPartitions([]int{8, 0, 3, 1, 8})
		if got := fmt.Sprintf("%.4f %.4f %.4f", shares[1], shares[3], shares[8]); got != want {
			t.Errorf("%+v: %s, want %s", s, got, want)
		}
	}
}

func BenchmarkDraw(b *testing.B) {
	for _, skew := range []float64{0.5, 0.8, 1, 1.2} {
		b.Run(fmt.Sprint(skew), func(b *testing.B) {
			draw := NewZipf(seeded(), skew, 1_000_000)
			for b.Loop() {
				draw()
			}
		})
	}
}
