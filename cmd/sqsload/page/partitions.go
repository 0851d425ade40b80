package page

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"sqsgate/cmd/sqsload/series"
)

// maxLines limits the lines of a chart. A note gives the number of omitted partitions.
const maxLines = 64

// tree shows each partition as a line at the middle of its key range, from when it was
// first seen to its end. A child's line starts on its parent's.
func (t *timeline) tree() *chart {
	c := t.chart("tree", "Partitions", "share of the key range, %")
	c.Steps = true
	c.Whole = true
	c.Note = t.leftOut(len(t.s.Tree))
	nodes := t.s.Tree[:min(len(t.s.Tree), maxLines)]
	if len(nodes) == 0 || len(t.x) == 0 {
		return c
	}
	end := float64(t.x[len(t.x)-1])
	middle := map[int64]float64{}
	var times []float64
	for i, n := range nodes {
		middle[n.ID] = middleOf(n, i, len(nodes))
		times = append(times, t.fork(n), n.Born, ended(n, end))
	}
	slices.Sort(times)
	times = slices.Compact(times)
	c.X = nil
	for _, x := range times {
		c.X = append(c.X, num(x))
	}
	for i, n := range nodes {
		l := line{Label: strconv.FormatInt(n.ID, 10) + t.suffix, Color: i}
		for _, x := range times {
			y := gap()
			switch {
			case x >= n.Born && x <= ended(n, end):
				y = num(middle[n.ID])
			case x == t.fork(n) && len(n.Parents) > 0:
				if parent, known := middle[n.Parents[0]]; known {
					y = num(parent)
				}
			}
			l.Values = append(l.Values, y)
		}
		c.Lines = append(c.Lines, l)
	}
	return c
}

// fork is where the line of a child leaves its parent's.
func (t *timeline) fork(n series.Node) float64 {
	if len(n.Parents) == 0 || n.Born == 0 {
		return n.Born
	}
	return max(0, n.Born-t.s.Step)
}

func ended(n series.Node, end float64) float64 {
	if n.Ended == nil {
		return end
	}
	return *n.Ended
}

// middleOf returns the middle of a key range in percent. If a bound cannot be parsed,
// the partitions are spaced evenly in ID order.
func middleOf(n series.Node, i, count int) float64 {
	from, fine := fraction(n.From, 0)
	to, fineToo := fraction(n.To, 1)
	if !fine || !fineToo {
		return 100 * (float64(i) + .5) / float64(count)
	}
	return 100 * (from + to) / 2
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
