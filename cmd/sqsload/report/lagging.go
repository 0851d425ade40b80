package report

import (
	"fmt"
	"strings"
)

// AddLagging adds a measurement of subscriptions whose queues have a write quota, with its verdict.
func (b *Bench) AddLagging(row QuotaRow) {
	row.Verdict = row.verdict()
	b.Lagging = append(b.Lagging, row)
}

// lagging formats those measurements, if there are any.
func (b *Bench) lagging() string {
	if len(b.Lagging) == 0 {
		return ""
	}
	t := new(strings.Builder)
	fmt.Fprintln(t, "\nSNS fan-out with write quotas\tmeasured\ttarget\tverdict\t")
	for _, r := range b.Lagging {
		fmt.Fprintf(t, "%s\t%.2f\t%s\t%s\t\n", r.Name, r.Measured, r.target(), r.Verdict)
	}
	return align(t.String())
}
