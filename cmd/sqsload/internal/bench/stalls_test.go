package bench

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/internal/backlog"
	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/report"
)

func TestStallRows(t *testing.T) {
	small := stallWorkload{name: "w", bytes: smallBacklog, shape: backlog.Shape{Messages: 1000}, takeover: passedWait}
	large := stallWorkload{name: "w", bytes: largeBacklog, shape: backlog.Shape{Messages: 1000}, takeover: anyWait}
	queues := stallWorkload{name: "w", bytes: 10_000_000, shape: backlog.Shape{Messages: 1000, Queues: 3}}
	slow := backlog.StallResult{Passed: true, FirstWait: 5 * time.Second, WorstWait: 2 * time.Second, TakeoverWait: 4 * time.Second, LiveSpan: 500}
	for name, c := range map[string]struct {
		got    report.Quota
		want   string
		broken int64
	}{
		"a backlog that fits has the strict targets": {
			got: small.result(slow, 2000, 1_600_000),
			want: "w time to pass the backlog, s 5.00 w worst wait, s 2.00 at most 1 missed w worst wait after a takeover, s 4.00 at most 3 missed " +
				"w bytes read after the takeover / span 1.60 at most 1.5 missed",
		},
		"a large backlog has no target for reads": {
			got:  large.result(slow, 2000, 1_600_000),
			want: "2.00 at most 10 met w worst wait after a takeover, s 4.00 at most 10 met w bytes read after the takeover / span 1.60 w:",
		},
		"a backlog that was not passed misses every target": {
			got:  small.result(backlog.StallResult{}, 0, 0),
			want: "0.00 at most 1.5 missed w: 0 of 0 messages in 0 s; the backlog was not passed in time",
		},
		"a duplicate is a violation": {
			got:  large.result(backlog.StallResult{Passed: true, Ledger: ledger.Result{Duplicates: 1}}, 0, 0),
			want: "w worst wait, s 0.00 at most 10 missed", broken: 1,
		},
		"the slowest queue counts": {
			got:  queues.result(backlog.StallResult{Passed: true, Deleted: []int64{60, 40, 100}}, 0, 6_000_000),
			want: "w slowest queue / fastest 0.40 at least 0.5 missed w bytes read per byte delivered 3.00 w worst wait, s 0.00 at most 10 met w:",
		},
		"no queue delivers": {
			got:  queues.result(backlog.StallResult{Passed: true, Deleted: []int64{0, 0, 0}}, 0, 0),
			want: "w slowest queue / fastest 0.00 at least 0.5 missed",
		},
		"deleted messages are not set aside": {
			got:  millionResult(backlog.StallResult{Passed: true, FirstWait: 9 * time.Second, Deleted: []int64{200_000}}, 56_000_000),
			want: "9.00 at most 10 met million live bytes per message set aside 70.00 at most 64 missed",
		},
	} {
		b := report.Bench{Stalls: []report.Quota{c.got}}
		var out strings.Builder
		if err := b.Text(&out); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, c.want) {
			t.Errorf("%s: the table is\n%s\nwant %s", name, out.String(), c.want)
		}
		if b.Broken() != c.broken {
			t.Errorf("%s: %d violations, want %d", name, b.Broken(), c.broken)
		}
	}
}

func TestOnlySelectsQuotaWorkloads(t *testing.T) {
	names := []string{"dead letters", "backoff-small", "backoff-large", millionName}
	for only, want := range map[string][]string{
		"":                               names,
		"send quota":                     names,
		"quota/backoff":                  {"backoff-small", "backoff-large"},
		"quota/dead quota/backoff-large": {"dead letters", "backoff-large"},
	} {
		c := Command{Only: strings.Fields(only)}
		got := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !c.wantsWorkload("quota", name) })
		if err := c.checkOnly(); err != nil || !c.wants("quota") || !slices.Equal(got, want) {
			t.Errorf("%q selects %q, with the error %v", only, got, err)
		}
	}
}
