package groups

import (
	"math"
	"math/rand/v2"
)

// NewZipf returns a function that draws one of n groups. Group g, counted from 0, has the weight
// 1/(g+1)^skew. skew must be above 0. The time and memory of a draw do not depend on n.
func NewZipf(random *rand.Rand, skew float64, n int) func() uint64 {
	if skew > 1 {
		return rand.NewZipf(random, skew, 1, uint64(n-1)).Uint64
	}

	z := &mildZipf{random: random, skew: skew, n: float64(n)}
	z.from = z.integral(1.5) - 1
	z.to = z.integral(z.n + 0.5)
	return z.draw
}

// mildZipf covers the exponents up to 1, which rand.Zipf rejects. It uses rejection-inversion: it draws a
// point of the area under x^-skew, and accepts as much of each rank's strip as that rank weighs.
type mildZipf struct {
	random   *rand.Rand
	skew, n  float64
	from, to float64 // the range of the integral
}

func (z *mildZipf) draw() uint64 {
	for { // More than 99% of the points are accepted.
		area := z.from + z.random.Float64()*(z.to-z.from)
		rank := min(max(math.Round(z.inverse(area)), 1), z.n)
		if area >= z.integral(rank+0.5)-weight(rank, z.skew) {
			return uint64(rank) - 1
		}
	}
}

// integral returns the area under the curve from 1 to x. Expm1 keeps it accurate for exponents near 1.
func (z *mildZipf) integral(x float64) float64 {
	if z.skew == 1 {
		return math.Log(x)
	}
	return math.Expm1((1-z.skew)*math.Log(x)) / (1 - z.skew)
}

// inverse returns the x whose integral is area.
func (z *mildZipf) inverse(area float64) float64 {
	if z.skew == 1 {
		return math.Exp(area)
	}
	return math.Exp(math.Log1p((1-z.skew)*area) / (1 - z.skew))
}

// weight returns the weight of a rank, which counts from 1.
func weight(rank, skew float64) float64 { return math.Exp(-skew * math.Log(rank)) }
