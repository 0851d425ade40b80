package bench

import (
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/internal/backlog"
	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/report"
)

func TestQuotaRows(t *testing.T) {
	const mib = 1 << 20
	const size = quotaMessages * backlog.BodyBytes // 100.1 MiB
	draining := quotaWorkload{name: "w", share: 0.8, readPerByte: 1.25}
	whole := ledger.Result{Sent: quotaMessages}
	for name, c := range map[string]struct {
		workload      quotaWorkload
		drained       backlog.Result
		read, written int64
		want          string
		broken        int64
	}{
		"the burst counts": {
			workload: draining, drained: backlog.Result{Elapsed: 59 * time.Second, Ledger: whole}, read: size,
			want: "w share of the read quota 0.83 at least 0.8 met w bytes read per byte delivered 1.00 at most 1.25 met w: 10500 of 10500 messages in 59 s",
		},
		"an overdraft counts": {
			workload: draining, drained: backlog.Result{Elapsed: 59 * time.Second, Ledger: whole}, read: 128 * mib,
			want: "0.78 at least 0.8 missed w bytes read per byte delivered 1.28 at most 1.25 missed",
		},
		"a search": {
			workload: quotaWorkload{name: "w", search: true, share: 0.45},
			drained:  backlog.Result{Elapsed: 99 * time.Second, Ledger: whole, Searched: 5190}, read: 150 * mib,
			want: "0.50 at least 0.45 met w bytes read per byte delivered 1.50 w MiB/s searched 0.50 w:",
		},
		"dead letters": {
			workload: quotaWorkload{name: "w", deadLetters: true, share: 0.8},
			drained:  backlog.Result{Elapsed: 115 * time.Second, Ledger: whole}, read: 3 * size, written: size,
			want: "w share of the write quota 0.90 at least 0.8 met w bytes read per byte delivered 3.00 w:",
		},
		"one message is missing": {
			workload: draining, drained: backlog.Result{Elapsed: 59 * time.Second, Ledger: ledger.Result{Sent: quotaMessages, Missing: 1}}, read: size,
			want: "0.83 at least 0.8 missed w bytes read per byte delivered 1.00 at most 1.25 missed w: 10499 of 10500",
		},
		"one message is lost": {
			workload: draining, drained: backlog.Result{Elapsed: 59 * time.Second, Ledger: ledger.Result{Sent: quotaMessages, Lost: 1}}, read: size,
			want: "1.25 missed w: 10499 of 10500 messages in 59 s check FAILED: 1 violations", broken: 1,
		},
		"nothing arrives": {
			workload: draining,
			drained:  backlog.Result{Elapsed: time.Minute, Ledger: ledger.Result{Sent: 10, Missing: 10}, Errors: 2, LastError: "timeout"},
			want:     "0.00 at least 0.8 missed w bytes read per byte delivered 0.00 at most 1.25 missed w: 0 of 10 messages in 60 s; 2 errors, the last: timeout",
		},
	} {
		b := report.Bench{Quota: []report.Quota{c.workload.result(c.drained, c.read, c.written)}}
		var out strings.Builder
		if err := b.Text(&out); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, c.want) {
			t.Errorf("%s: the table is\n%s\nwant %s", name, out.String(), c.want)
		}
		if passed := strings.Contains(out.String(), "nothing lost"); passed != (c.drained.Ledger == whole) {
			t.Errorf("%s: wrong summary of the check in\n%s", name, out.String())
		}
		if b.Broken() != c.broken {
			t.Errorf("%s: %d violations, want %d", name, b.Broken(), c.broken)
		}
	}
}
