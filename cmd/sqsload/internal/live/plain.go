package live

import (
	"fmt"
	"io"
	"strings"

	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/series"
)

// Plain prints a line for each interval, and one for each split.
func Plain(out io.Writer) func(series.Snapshot) {
	splits, events := 0, 0
	return func(s series.Snapshot) {
		for _, e := range s.Events[min(events, len(s.Events)):] {
			_, _ = fmt.Fprintf(out, "%5.0fs  %s\n", e.At, e.Label) // Progress output is best effort.
		}
		events = len(s.Events)
		for _, split := range s.Splits[min(splits, len(s.Splits)):] {
			_, _ = fmt.Fprintf(out, "%5.0fs  %s\n", split.At, splitText(split)) // likewise
		}
		splits = len(s.Splits)
		if s.Point.To-s.Point.From > .1 {
			_, _ = fmt.Fprintln(out, line(s)) // likewise
		}
	}
}

func splitText(s series.Split) string {
	return fmt.Sprintf("partition %d has split into %s", s.Parent, strings.Trim(fmt.Sprint(s.Children), "[]"))
}

func line(s series.Snapshot) string {
	p := s.Point
	since := p.To - p.From
	var b strings.Builder
	fmt.Fprintf(&b, "%5.0fs  %-8s", p.To, s.Phase)
	for _, kind := range []string{"send", "receive", "delete"} {
		if c := p.Calls[kind]; c.Messages > 0 {
			fmt.Fprintf(&b, "  %s %.0f/s p99 %.1f ms", kind, float64(c.Messages)/since, c.P99MS)
		}
	}
	if active := p.ActivePartitions(); active > 0 {
		fmt.Fprintf(&b, "  partitions %d", active)
	}
	var errors int64
	for _, n := range p.Errors {
		errors += n
	}
	fmt.Fprintf(&b, "  backlog %d  errors %d  load %.1f", p.Backlog, errors, process.LoadAverage())
	return b.String()
}
