package report

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/internal/ledger"
)

func cycles(perSecond float64, l ledger.Result) *Run {
	return &Run{
		Scenario: "life", Checked: true, Ledger: l, Server: &Usage{CPUMicrosPerCall: 35},
		Calls:  map[string]Call{"send": {MessagesPerSecond: perSecond + 1}, "delete": {MessagesPerSecond: perSecond - 1}, "life": {MessagesPerSecond: perSecond, P50MS: 1.5}},
		Errors: map[string]int64{"send: RequestThrottled": 3},
	}
}

func TestRunText(t *testing.T) {
	fine := cycles(100, ledger.Result{Sent: 7, Received: 7, Deleted: 7})
	broken := cycles(100, ledger.Result{Sent: 7, Lost: 2})
	cut := cycles(100, ledger.Result{Sent: 7, Missing: 3})
	cut.Cut, cut.Notes = "interrupted", []string{"queue q is left behind"}
	unchecked := &Run{Ledger: ledger.Result{Sent: 7, Lost: 7}}
	for want, r := range map[string]*Run{
		"check: nothing lost":         fine,
		"RequestThrottled: 3":         fine,
		"server 35.0 us":              fine,
		"ABORTED: interrupted":        cut,
		"note: queue q":               cut,
		"check INCOMPLETE":            cut,
		"3 messages not yet received": cut,
		"check FAILED: lost 2":        broken,
		"delivery is not checked":     unchecked,
		"as fast as possible, 0.0":    unchecked,
	} {
		var b strings.Builder
		if err := r.Text(&b); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %q in\n%s", want, b.String())
		}
		if r == cut && (!strings.HasPrefix(b.String(), "ABORTED") || strings.Contains(b.String(), "nothing lost")) {
			t.Errorf("looks complete:\n%s", b.String())
		}
	}
}

func TestBench(t *testing.T) {
	b := &Bench{
		Figures: []Figure{{
			Name: "lives", Scenario: "life", Want: 4000, Runs: []*Run{cycles(3000, ledger.Result{}), cycles(5000, ledger.Result{}), cycles(4000, ledger.Result{})},
			Limits: &Limits{Echo: Limit{PerSecond: 20000, ServerMicros: 20}, Sync: Limit{PerSecond: 777}, Group: Limit{PerSecond: 10000}},
		}},
		Waiting: 1000, ResidentBytes: 5 << 20, PeakBytes: 6 << 20, MemoryAim: 1 << 30,
	}
	for _, r := range b.Figures[0].Runs {
		r.Seconds, r.TotalCalls = 2, 10_000
		r.Server = &Usage{CPUMicrosPerCall: 70}
	}
	var out strings.Builder
	if err := b.Text(&out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"median of", "send, receive, delete               0.25                    3.50                     0.40        20000          20.0          777           10000", "3000 5000 4000", "1000 queued messages: 5 MiB (peak 6 MiB), target below 1024 MiB", "check: nothing lost"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out.String())
		}
	}
	b.Figures[0].Runs[2].Ledger.CameBack = 1
	if b.Broken() != 1 {
		t.Errorf("%d violations", b.Broken())
	}
}

func TestBenchWithLatency(t *testing.T) {
	r := cycles(400, ledger.Result{})
	r.Scenario, r.Connections, r.Seconds, r.Machine.Cores = "life", 64, 2, 2
	r.Client, r.Server = Usage{CPUSeconds: 0.25}, &Usage{CPUSeconds: 0.75}
	b := &Bench{
		RoundTrips: []RoundTrips{{Operation: "send", LatencyMS: 20, Measured: 1.1, Target: 1.25}},
		Distant:    []Distant{{LatencyMS: 40, Ceiling: 500, Run: r}},
	}
	var out strings.Builder
	if err := b.Text(&out); err != nil {
		t.Fatal(err)
	}
	want := "topic server 20 ms away p50 ms round trips target send 22.0 1.10 1.25 " +
		"one queue round trip ms connections messages/s ceiling ratio CPU used errors send, receive, delete 40 64 400 500 0.80 0.25 3 check: nothing lost"
	if got := strings.Join(strings.Fields(out.String()), " "); !strings.HasPrefix(got, want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	r.Ledger.CameBack = 1
	if b.Broken() != 1 {
		t.Errorf("%d violations", b.Broken())
	}
}

func TestResultOfSends(t *testing.T) {
	r := &Run{Calls: map[string]Call{"send": {MessagesPerSecond: 9}}}
	if r.Figure() != 9 || (&Run{}).Figure() != 0 {
		t.Errorf("%v, %v", r.Figure(), (&Run{}).Figure())
	}
}

func TestWrite(t *testing.T) {
	file := filepath.Join(t.TempDir(), "r.json")
	if err := Write(file, cycles(100, ledger.Result{Sent: 7})); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var back Run
	if err := json.Unmarshal(data, &back); err != nil || back.Ledger.Sent != 7 || back.Figure() != 100 {
		t.Errorf("%v: %s", err, data)
	}
	if err := Write(filepath.Join(file, "below"), 1); err == nil {
		t.Error("wrote below a file")
	}
}

func TestWritable(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "r.json")
	if err := os.WriteFile(file, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]bool{"": true, file: true, filepath.Join(dir, "new"): true, dir: false, filepath.Join(dir, "none", "r"): false, os.DevNull: true} {
		if err := Writable(path); (err == nil) != want {
			t.Errorf("%q: %v", path, err)
		}
	}
	old, err := os.ReadFile(file)
	left, _ := os.ReadDir(dir)
	if err != nil || string(old) != "old" || len(left) != 1 {
		t.Errorf("%q, %v; %v", old, err, left)
	}
	if err := Write(os.DevNull, 1); err != nil {
		t.Error(err)
	}
}

func TestTextUsesTheNamesOfTheManual(t *testing.T) {
	r := cycles(3000, ledger.Result{})
	r.Scenario = "life-batch"
	var out strings.Builder
	if err := r.Text(&out); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); !strings.Contains(got, "\n\ncycle-batch on ") || strings.Contains(got, "life") {
		t.Errorf("the report is:\n%s", got)
	}
}

func TestFailedCheckIncludesTopicConsumers(t *testing.T) {
	r := &Run{Checked: true, Readers: []Reader{{Ledger: ledger.Result{Lost: 3}}}}
	if got := r.check(r.Verdict()); !strings.HasPrefix(got, "check FAILED: lost 3,") {
		t.Error(got)
	}
}
