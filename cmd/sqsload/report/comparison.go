package report

import (
	"fmt"
	"io"
	"math"
	"strings"
)

// Comparison is the report of a load that alternates between two endpoints.
type Comparison struct {
	Kind    string    `json:"kind"`
	Version int       `json:"version"`
	Cut     bool      `json:"cut,omitempty"` // aborted before all rounds were complete
	Names   [2]string `json:"names"`
	Rounds  [][2]*Run `json:"rounds"`
	Ratios  []Ratio   `json:"ratios"`
}

// comparisonKind marks the JSON of a comparison.
const comparisonKind = "sqsload compare"

// Ratio is one result of the second endpoint divided by that of the first, over all rounds.
type Ratio struct {
	Name  string  `json:"name"`
	Mean  float64 `json:"mean"` // geometric
	Least float64 `json:"least"`
	Most  float64 `json:"most"`
	// Spread gives the 95 % confidence interval, Mean/Spread to Mean*Spread, assuming
	// independent rounds. It is 0 after one round.
	Spread float64 `json:"spread"`
}

// NewComparison creates an empty comparison.
func NewComparison(names [2]string) *Comparison {
	return &Comparison{Kind: comparisonKind, Version: 1, Names: names}
}

// Add adds a round.
func (c *Comparison) Add(round [2]*Run) {
	c.Rounds = append(c.Rounds, round)
	c.Ratios = nil
	for _, f := range compared() {
		var ratios []float64
		for _, r := range c.Rounds {
			if a, b := f.of(r[0]), f.of(r[1]); a > 0 && b > 0 {
				ratios = append(ratios, b/a)
			}
		}
		if len(ratios) == len(c.Rounds) {
			c.Ratios = append(c.Ratios, ratioOf(f.name, ratios))
		}
	}
}

type comparedMetric struct {
	name string
	of   func(*Run) float64
}

func compared() []comparedMetric {
	out := []comparedMetric{{"messages/s", (*Run).Figure}}
	for _, kind := range []string{"send", "receive", "delete"} {
		out = append(out,
			comparedMetric{kind + " p50", func(r *Run) float64 { return r.Calls[kind].P50MS }},
			comparedMetric{kind + " p99", func(r *Run) float64 { return r.Calls[kind].P99MS }})
	}
	return append(out,
		comparedMetric{"server CPU per call", (*Run).ServerMicros},
		comparedMetric{"client CPU per call", func(r *Run) float64 { return r.Client.CPUMicrosPerCall }})
}

func ratioOf(name string, ratios []float64) Ratio {
	out := Ratio{Name: name, Least: math.Inf(1)}
	n := float64(len(ratios))
	var sum, squares float64
	for _, r := range ratios {
		sum += math.Log(r)
		out.Least = min(out.Least, r)
		out.Most = max(out.Most, r)
	}
	for _, r := range ratios {
		d := math.Log(r) - sum/n
		squares += d * d
	}
	out.Mean = math.Exp(sum / n)
	if n > 1 {
		out.Spread = math.Exp(student(len(ratios)-1) * math.Sqrt(squares/(n-1)/n))
	}
	return out
}

// student is the two-sided 95 % quantile of Student's distribution.
func student(freedom int) float64 {
	table := [...]float64{12.71, 4.30, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23}
	if freedom <= len(table) {
		return table[freedom-1]
	}
	return 2.1
}

// Text prints the comparison in human-readable form.
func (c *Comparison) Text(w io.Writer) error {
	var b strings.Builder
	if c.Cut {
		fmt.Fprintf(&b, "ABORTED: only the first %d rounds count.\n", len(c.Rounds))
	}
	for n, round := range c.Rounds {
		for side, r := range round {
			if v := r.Verdict(); v.Flawed {
				fmt.Fprintf(&b, "Round %d of %s:\n%s", n+1, c.Names[side], v)
			}
		}
	}

	t := new(strings.Builder)
	fmt.Fprintf(t, "%s / %s, %d rounds\tratio\t95 %% CI low\thigh\tmin\tmax\t\n", c.Names[1], c.Names[0], len(c.Rounds))
	for _, r := range c.Ratios {
		low, high := "?", "?"
		if r.Spread > 0 {
			low, high = fmt.Sprintf("%.3f", r.Mean/r.Spread), fmt.Sprintf("%.3f", r.Mean*r.Spread)
		}
		fmt.Fprintf(t, "%s\t%.3f\t%s\t%s\t%.3f\t%.3f\t\n", r.Name, r.Mean, low, high, r.Least, r.Most)
	}
	b.WriteString(align(t.String()))

	if n := len(c.Rounds); n > 0 {
		for side, r := range c.Rounds[n-1] {
			if r.BusiestGroup != nil {
				fmt.Fprintf(&b, "Round %d of %s: %s\n", n, c.Names[side], r.BusiestGroup)
			}
		}
	}
	return printText(w, b.String())
}
