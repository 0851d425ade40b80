package report

import (
	"fmt"
	"strings"

	"sqsgate/cmd/sqsload/internal/ledger"
)

// Quota is one workload of the quota benchmark. Sizes and rates count message bodies, except for ReadBytes.
type Quota struct {
	Workload     string  `json:"workload"`
	BacklogBytes int64   `json:"backlog_bytes"`
	Seconds      float64 `json:"seconds"`
	// DeliveredBytes counts each message once, when it is deleted or has reached the dead-letter queue.
	DeliveredBytes int64 `json:"delivered_bytes"`
	// ReadBytes is what the topic server charged for reads of the backlog's topic, including abandoned ones.
	ReadBytes     int64         `json:"read_bytes"`
	SearchedBytes int64         `json:"searched_bytes,omitempty"`
	Errors        int64         `json:"errors"` // failed calls and batch entries
	LastError     string        `json:"last_error,omitempty"`
	Ledger        ledger.Result `json:"ledger"`
	Rows          []QuotaRow    `json:"rows"`
	// Stalled means that no healthy message got past the backlog within the time limit.
	Stalled bool `json:"stalled,omitempty"`
}

// QuotaRow is a measured value and its verdict. It has at most one target.
type QuotaRow struct {
	Name     string  `json:"name"`
	Measured float64 `json:"measured"`
	AtLeast  float64 `json:"at_least,omitempty"`
	AtMost   float64 `json:"at_most,omitempty"`
	Verdict  string  `json:"verdict,omitempty"` // "met" or "missed"; empty without a target
}

// Add adds a row with its verdict. A workload that did not deliver its whole backlog correctly, or that stalled,
// misses every target. Ledger and Stalled must therefore be set first.
func (q *Quota) Add(row QuotaRow) {
	row.Verdict = row.verdict()
	incomplete := q.Stalled || q.Ledger.Missing > 0 || q.Ledger.Broken() > 0
	if row.Verdict != "" && incomplete {
		row.Verdict = "missed"
	}
	q.Rows = append(q.Rows, row)
}

// verdict compares the measured value with the target.
func (r QuotaRow) verdict() string {
	switch {
	case r.AtLeast == 0 && r.AtMost == 0:
		return ""
	case r.Measured < r.AtLeast, r.AtMost > 0 && r.Measured > r.AtMost:
		return "missed"
	}
	return "met"
}

func (r QuotaRow) target() string {
	switch {
	case r.AtLeast > 0:
		return fmt.Sprintf("at least %g", r.AtLeast)
	case r.AtMost > 0:
		return fmt.Sprintf("at most %g", r.AtMost)
	}
	return ""
}

// quota formats the quota benchmark, if it has run.
func (b *Bench) quota() string {
	if len(b.Quota) == 0 {
		return ""
	}
	return quotaTable(fmt.Sprintf("%d MiB in one partition", b.Quota[0].BacklogBytes>>20), b.Quota)
}

// stalls formats the workloads with healthy messages beside a backlog, if they have run.
func (b *Bench) stalls() string {
	if len(b.Stalls) == 0 {
		return ""
	}
	return quotaTable("healthy messages beside a backlog", b.Stalls)
}

func quotaTable(title string, workloads []Quota) string {
	t := new(strings.Builder)
	notes := new(strings.Builder)
	fmt.Fprintf(t, "\n%s\t\tmeasured\ttarget\tverdict\t\n", title)
	for _, q := range workloads {
		q.writeRows(t)
		arrived := q.Ledger.Sent - q.Ledger.Missing - q.Ledger.Lost
		fmt.Fprintf(notes, "%s: %d of %d messages in %.0f s", q.Workload, arrived, q.Ledger.Sent, q.Seconds)
		if q.Stalled {
			notes.WriteString("; the backlog was not passed in time")
		}
		if q.Errors > 0 {
			fmt.Fprintf(notes, "; %d errors, the last: %s", q.Errors, q.LastError)
		}
		notes.WriteByte('\n')
	}
	return align(t.String()) + notes.String()
}

func (q *Quota) writeRows(table *strings.Builder) {
	for _, r := range q.Rows {
		fmt.Fprintf(table, "%s\t%s\t%.2f\t%s\t%s\t\n", q.Workload, r.Name, r.Measured, r.target(), r.Verdict)
	}
}
