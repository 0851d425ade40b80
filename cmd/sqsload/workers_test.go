package main

import (
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/internal/groups"
	"sqsgate/cmd/sqsload/internal/page"
	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/cmd/sqsload/report"
)

// working is a run that met its target of 3,000 messages per second, of which the busiest group gets 48.5.
// A receive takes 6 ms, and a delete 4 ms.
func working(partitions int, work time.Duration) *report.Run {
	r := skewed(0.5, 100, 1000, partitions)[0]
	r.MessageWork = work.Seconds()
	r.Calls["receive"] = report.Call{Messages: 30_000, P50MS: 6}
	r.Calls["delete"] = report.Call{P50MS: 4}
	return r
}

// advise sizes a load of 3,000 messages per second, and returns the summary and its printed form.
func advise(t *testing.T, runs ...*report.Run) (*page.Scale, string) {
	t.Helper()
	s := (&scaleCommand{Target: 3000, P99: time.Second}).summarize(runs)
	var out strings.Builder
	if err := printScale(&out, s); err != nil {
		t.Fatal(err)
	}
	return s, out.String()
}

func TestAdviceCountsTheWorkers(t *testing.T) {
	r := working(4, 200500*time.Microsecond)
	r.Groups = 0

	// A message takes 210.5 ms, or 201.5 ms in a batch.
	const want = "The load needs at least 632 workers. To keep 20% of their time free, run 790. " +
		"If they receive and delete ten messages at a time, it needs at least 605, so run 756."
	s, text := advise(t, r)
	if !strings.Contains(text, want) || strings.Contains(text, "busiest group") || s.Warning != "" {
		t.Errorf("want %q:\n%s", want, text)
	}
	if html, err := s.Render(); err != nil || !strings.Contains(string(html), want) {
		t.Errorf("the page lacks the advice: %v", err)
	}

	r.Rate = 0.1
	if _, text := advise(t, r); !strings.Contains(text, "at least 1 worker. To keep 20% of their time free, run 1.\n") {
		t.Errorf("batches make no difference for a light load:\n%s", text)
	}

	r.MessageWork = 0
	if _, text := advise(t, r); strings.Contains(text, "workers") {
		t.Errorf("advice without the work:\n%s", text)
	}
}

func TestAdviceJudgesTheBusiestGroupByTheWorkPerMessage(t *testing.T) {
	for work, tc := range map[time.Duration]struct {
		want                 string
		batches, recommended bool
	}{
		10 * time.Millisecond: {"group keeps up: it gets 50% of the 96.2 messages/s", false, true},
		18 * time.Millisecond: {
			"group barely keeps up, so its messages will wait: it gets 89% of the 54.3",
			true, true,
		},
		time.Minute:           {"allows about 0.0167 of its 48.5 messages/s", false, false},
		21 * time.Millisecond: {"allows about 46.7 of its 48.5 messages/s", false, false},
	} {
		s, text := advise(t, working(4, work))
		batches := strings.Contains(text, "must delete in batches")
		counted := strings.Contains(text, "The load needs at least")
		recommended := s.Commands != ""
		hasVerdict := strings.Contains(text, tc.want)
		if !hasVerdict || batches != tc.batches || recommended != tc.recommended || counted != recommended {
			t.Errorf("%s of work, want %+v:\n%s", work, tc, text)
		}
	}
}

func TestAdviceTakesTheCallsOfAnUndisturbedRun(t *testing.T) {
	disturbed := working(4, 10*time.Millisecond)
	disturbed.Machine.Busy = 1
	disturbed.Calls["delete"] = report.Call{P50MS: 3}
	slower := working(6, 10*time.Millisecond)
	slower.Calls["delete"] = report.Call{P50MS: 5}

	s, text := advise(t, disturbed, slower, working(8, 10*time.Millisecond))
	if !strings.Contains(text, "96.2 messages/s") || s.Warning != "" {
		t.Errorf("with undisturbed runs:\n%s", text)
	}

	s, text = advise(t, disturbed)
	if !strings.Contains(s.Warning, "workers may be faster") || s.Commands == "" {
		t.Errorf("without one:\n%s", text)
	}
}

func TestAdviceCountsStoredBytes(t *testing.T) {
	r := working(8, 0)
	r.Stored = &payload.Stored{Mean: 1024}
	r.BusiestGroup = groups.NewBusiest(0.1, 3000, 100) // as earlier releases stored it
	_, withoutRetention := advise(t, r)
	hasRates := strings.Contains(withoutRetention, "300 messages/s and 300 KiB/s")
	if !hasRates || strings.Contains(withoutRetention, "storage") {
		t.Errorf("without a retention:\n%s", withoutRetention)
	}

	r.Retention = 3600
	const want = "YdbTopicRetentionSeconds of 3600, the load takes about 10 GiB of storage before replication. " +
		"Each day of retention or of backlog takes 247 GiB."
	if _, text := advise(t, r); !strings.Contains(text, want) {
		t.Errorf("want %q:\n%s", want, text)
	}
}

func TestAdviceOmitsWhatItCannotKnow(t *testing.T) {
	noDeletes := func(r *report.Run) { delete(r.Calls, "delete") }
	noWork := func(r *report.Run) { r.MessageWork = 0 }
	noGroups := func(r *report.Run) { r.Groups = 0 }
	workLong := func(r *report.Run) { r.MessageWork = 1 }

	for name, tc := range map[string]struct {
		run    *report.Run
		absent string
	}{
		"without deletes":          {changed(4, noDeletes), "worker"},
		"without the work":         {changed(4, noWork), "keeps up"},
		"beside the conclusion":    {changed(4, workLong), "one worker at a time"},
		"without a figure to warn": {changed(4, noWork, noGroups, fillCores), "Warning"},
	} {
		if _, text := advise(t, tc.run); strings.Contains(text, tc.absent) {
			t.Errorf("%s: the output has %q:\n%s", name, tc.absent, text)
		}
	}
}
