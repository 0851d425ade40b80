package live

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"charm.land/lipgloss/v2"
	"github.com/charmbracelet/x/ansi"
	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
)

const (
	shownEvents = 5
	shownErrors = 4
	barWidth    = 24
	rateHistory = 60 // intervals in the sparkline
)

// board is the content of the live view. It has no clock and depends only on the snapshots it gets.
type board struct {
	title  string
	total  time.Duration
	last   series.Snapshot
	rates  []float64        // messages per second in recent intervals
	errors map[string]int64 // so far

	strong, faint, bad, good lipgloss.Style
}

func newBoard(title string, total time.Duration) *board {
	return &board{
		title: title, total: total, errors: map[string]int64{},
		strong: lipgloss.NewStyle().Bold(true), faint: lipgloss.NewStyle().Faint(true),
		bad: lipgloss.NewStyle().Foreground(lipgloss.Red), good: lipgloss.NewStyle().Foreground(lipgloss.Green),
	}
}

// take records an interval. A short final interval is too noisy, so only its events and errors count.
func (b *board) take(s series.Snapshot) {
	for code, n := range s.Point.Errors {
		series.Count(b.errors, code, n)
	}
	if s.Point.To-s.Point.From < .5 && b.last.Point.To > 0 {
		b.last.Splits = s.Splits
		b.last.Events = s.Events
		return
	}
	b.last = s
	b.rates = append(b.rates, rate(s.Point))
	b.rates = b.rates[max(0, len(b.rates)-rateHistory):]
}

// rate returns the queue's throughput in messages per second.
func rate(p series.Point) float64 {
	n := p.Calls["delete"].Messages
	if n == 0 {
		n = p.Calls["send"].Messages
	}
	return float64(n) / (p.To - p.From)
}

// draw renders the board for a terminal of the given size, where 0 means unknown. Partitions get
// the remaining lines.
func (b *board) draw(width, height int) string {
	if b.last.Point.To == 0 {
		return b.strong.Render(b.title) + "\n"
	}
	head := append(b.head(), b.calls()...)
	tail := append(b.errorLines(), b.recentEvents()...)
	room := 1 << 10
	if height > 0 {
		room = height - 1 - len(head) - len(tail)
	}
	lines := slices.Concat(head, b.partitions(room), tail)
	if height > 0 {
		lines = lines[:min(len(lines), max(height-1, 1))]
	}
	if width > 0 {
		for i := range lines {
			lines[i] = ansi.Truncate(lines[i], width, "…")
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

func (b *board) head() []string {
	p := b.last.Point
	at := clock(p.To)
	if b.total > 0 {
		at += " of " + clock(b.total.Seconds())
	}
	return []string{
		fmt.Sprintf("%s  %s  %s", b.strong.Render(b.title), b.last.Phase, b.faint.Render(at)),
		fmt.Sprintf("%s %s messages/s", b.good.Render(sparks(b.rates)), b.strong.Render(grouped(rate(p)))),
		"",
	}
}

func (b *board) calls() []string {
	p := b.last.Point
	out := []string{b.faint.Render(fmt.Sprintf("%-22s %11s %9s %9s %9s %9s", "", "messages/s", "p50 ms", "p99", "p99.9", "max"))}
	for _, kind := range slices.SortedFunc(maps.Keys(p.Calls), inOrder) {
		c := p.Calls[kind]
		out = append(out, fmt.Sprintf("%-22s %11s %9.1f %9.1f %9.1f %9.1f",
			report.ShownName(kind), grouped(float64(c.Messages)/(p.To-p.From)), c.P50MS, c.P99MS, c.P999MS, c.MaxMS))
	}
	use := fmt.Sprintf("backlog %s  in flight %s", grouped(float64(p.Backlog)), grouped(float64(p.InFlight)))
	for _, u := range []struct {
		name string
		use  *series.Use
	}{{"sqsload", p.Client}, {"server", p.Server}} {
		if u.use != nil {
			use += fmt.Sprintf("  %s %.2f cores %d MiB", u.name, u.use.Cores, u.use.Resident>>20)
		}
	}
	return append(out, "", use+fmt.Sprintf("  load %.1f", process.LoadAverage()))
}

// inOrder sorts send, receive and delete before the other calls.
func inOrder(a, b string) int {
	order := []string{"send", "receive", "delete"}
	rank := func(s string) int {
		if i := slices.Index(order, s); i >= 0 {
			return i
		}
		return len(order)
	}
	return cmp.Or(rank(a)-rank(b), strings.Compare(a, b))
}

func (b *board) errorLines() (out []string) {
	codes := slices.SortedFunc(maps.Keys(b.errors), func(x, y string) int {
		return cmp.Or(cmp.Compare(b.errors[y], b.errors[x]), strings.Compare(x, y))
	})
	for i, code := range codes {
		if i == shownErrors {
			return append(out, b.faint.Render(fmt.Sprintf("and %d other errors", len(codes)-i)))
		}
		out = append(out, b.bad.Render(fmt.Sprintf("%s  %d, now %d", code, b.errors[code], b.last.Point.Errors[code])))
	}
	return out
}

// recentEvents lists the latest splits and other events.
func (b *board) recentEvents() (out []string) {
	all := slices.Clone(b.last.Events)
	for _, s := range b.last.Splits {
		all = append(all, series.Event{At: s.At, Label: splitText(s)})
	}
	slices.SortStableFunc(all, func(x, y series.Event) int { return cmp.Compare(x.At, y.At) })
	for _, e := range all[max(0, len(all)-shownEvents):] {
		out = append(out, fmt.Sprintf("%s  %s", b.faint.Render(clock(e.At)), e.Label))
	}
	return out
}

// partitions returns one line per active partition, with its share of the writes.
func (b *board) partitions(room int) []string {
	p := b.last.Point
	active := slices.DeleteFunc(slices.Clone(p.Partitions), func(s series.Share) bool { return !s.Active })
	if len(active) == 0 || room < 3 {
		return nil
	}
	var all, highest int64
	for _, s := range active {
		all += s.Written
		highest = max(highest, s.Written)
	}
	out := []string{"", b.faint.Render(english.Plural(len(active), "partition", ""))}
	for i, s := range active {
		if i == room-3 && len(active) > room-2 {
			return append(out, b.faint.Render(fmt.Sprintf("and %d more", len(active)-i)))
		}
		share := 0.0
		width := 0
		if all > 0 {
			share = 100 * float64(s.Written) / float64(all)
			width = int(barWidth * s.Written / highest)
		}
		line := fmt.Sprintf("%6d %s%s %5.1f %%  %9s/s", s.ID, b.good.Render(strings.Repeat("█", width)), b.faint.Render(strings.Repeat("·", barWidth-width)), share, grouped(float64(s.Written)/(p.To-p.From)))
		if s.Backlog > 0 {
			line += fmt.Sprintf("  uncommitted %s", grouped(float64(s.Backlog)))
		}
		out = append(out, line)
	}
	return out
}

// sparks draws values as a sparkline, scaled to the largest.
func sparks(values []float64) string {
	const bars = "▁▂▃▄▅▆▇█"
	highest := 0.0
	for _, v := range values {
		highest = max(highest, v)
	}
	var out strings.Builder
	for _, v := range values {
		i := 0
		if highest > 0 {
			i = min(int(v/highest*8), 7)
		}
		out.WriteString(string([]rune(bars)[i]))
	}
	return out.String()
}

func clock(seconds float64) string {
	return (time.Duration(seconds+.5) * time.Second).String()
}

// grouped formats a number with thousands separators.
func grouped(v float64) string { return humanize.Comma(int64(math.RoundToEven(v))) }
