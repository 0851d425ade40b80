package report

import (
	"fmt"
	"strings"
)

// backlogs formats the backlogs benchmark, if it has run.
func (b *Bench) backlogs() string {
	if len(b.Backlogs) == 0 {
		return ""
	}

	table := new(strings.Builder)
	notes := new(strings.Builder)
	table.WriteString("\nmany backlogs\t\tmeasured\ttarget\tverdict\t\n")
	for _, q := range b.Backlogs {
		q.writeRows(table)

		fmt.Fprintf(notes, "%s: %d of %d MiB in %.0f s", q.Workload, q.DeliveredBytes>>20, q.BacklogBytes>>20, q.Seconds)
		if q.Stalled {
			notes.WriteString("; a queue has stalled")
		}
		if q.Ledger.Lost > 0 {
			fmt.Fprintf(notes, "; %d messages are lost", q.Ledger.Lost)
		}
		if q.Errors > 0 {
			fmt.Fprintf(notes, "; %d errors, the last: %s", q.Errors, q.LastError)
		}
		notes.WriteByte('\n')
	}
	return align(table.String()) + notes.String()
}
