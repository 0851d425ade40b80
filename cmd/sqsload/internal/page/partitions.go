package page

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"sqsgate/cmd/sqsload/series"
)

// maxLines limits the lines of a chart. A note gives the number of omitted partitions.
// A queue that grows from one partition to 128 has had 255.
const maxLines = 256

// tree shows each partition as a band whose height is its share of the key range. The bands are stacked in
// the order of their keys, so children take the place of their parent.
func (t *timeline) tree() *chart {
	c := t.chart("tree", "Partitions", "share of the key range, %")
	c.Stacked = true
	c.Steps = true
	c.Whole = true
	c.Note = t.leftOut(len(t.s.Tree))

	// The widths add up to more than 1 if partitions have no bounds, and then share the keys evenly.
	totals := make([]float64, len(t.x))
	for _, n := range t.s.Tree {
		for j, x := range t.x {
			totals[j] += widthAt(n, float64(x))
		}
	}

	order := make([]int, min(len(t.s.Tree), maxLines))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(t.s.Tree[a].From, t.s.Tree[b].From) })

	below := make([]num, len(t.x))
	for _, i := range order {
		n := t.s.Tree[i]
		l := line{Label: strconv.FormatInt(n.ID, 10) + t.suffix, Color: i}
		for j, x := range t.x {
			part := num(100 * widthAt(n, float64(x)) / max(totals[j], 1))
			below[j] += part
			l.Parts = append(l.Parts, part)
			l.Values = append(l.Values, below[j])
		}
		c.Lines = append(c.Lines, l)
	}
	return c
}

// widthAt returns the fraction of the keys between a partition's bounds, or 0 if it is not active at that time.
func widthAt(n series.Node, at float64) float64 {
	if at < n.Born || (n.Ended != nil && at >= *n.Ended) {
		return 0
	}

	from, validFrom := fraction(n.From, 0)
	to, validTo := fraction(n.To, 1)
	if !validFrom || !validTo {
		return 1
	}
	return max(to-from, 0)
}

// fraction parses hexadecimal digits as the fractional part of a number.
func fraction(hex string, open float64) (float64, bool) {
	if hex == "" {
		return open, true
	}
	hex = hex[:min(len(hex), 16)]
	digits, err := strconv.ParseUint(hex, 16, 64)
	return math.Ldexp(float64(digits), -4*len(hex)), err == nil
}

// shares shows each partition's write rate as a stacked chart.
func (t *timeline) shares() *chart {
	c := t.chart("shares", "Written by partition", "messages/s")
	c.Stacked = true
	c.Note = t.leftOut(len(t.s.Tree))
	below := make([]num, len(t.points))
	for i, n := range t.s.Tree[:min(len(t.s.Tree), maxLines)] {
		l := line{Label: strconv.FormatInt(n.ID, 10) + t.suffix, Color: i}
		for j, p := range t.points {
			part := num(0)
			if at, found := slices.BinarySearchFunc(p.Partitions, n.ID, func(s series.Share, id int64) int { return int(s.ID - id) }); found {
				part = num(float64(p.Partitions[at].Written) / (p.To - p.From))
			}
			below[j] += part
			l.Parts = append(l.Parts, part)
			l.Values = append(l.Values, below[j])
		}
		c.Lines = append(c.Lines, l)
	}
	return c
}

func (t *timeline) leftOut(count int) string {
	if more := count - maxLines + t.s.Omitted; more > 0 {
		return fmt.Sprintf("%d more partitions are not shown.", more)
	}
	return ""
}
