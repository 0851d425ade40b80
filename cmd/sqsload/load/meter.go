package load

import (
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
	"sqsgate/cmd/sqsload/sqs"
)

// period is the time during which a run is measured. A call counts if it ends within it.
type period struct{ from, to time.Time }

func (w period) has(t time.Time) bool { return !t.Before(w.from) && t.Before(w.to) }

// meter counts what one worker does.
type meter struct {
	worker int
	series *series.Recorder // counts all calls, also outside the period
	period period

	mu       sync.Mutex
	kinds    []tally // by call
	errors   map[string]int64
	empty    int64     // receives without a message
	finished time.Time // of the last counted call that carried messages
}

type tally struct {
	calls    int64
	messages int64
	latency  *hdrhistogram.Histogram // microseconds; nil until the first value
}

func (t *tally) record(latency time.Duration) {
	if t.latency == nil {
		t.latency = report.NewHistogram()
	}
	if err := t.latency.RecordValue(min(max(latency.Microseconds(), 1), report.Longest.Microseconds())); err != nil {
		panic("clamped latency is out of range: " + err.Error())
	}
}

func newMeter(worker int, over *series.Recorder) *meter {
	return &meter{worker: worker, series: over, kinds: make([]tally, len(report.CallNames())), errors: map[string]int64{}}
}

// begin sets the period for the next phase and keeps the existing counts.
func (m *meter) begin(w period) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.period = w
}

// done counts a completed call and its messages.
func (m *meter) done(c call, start, end time.Time, messages int) {
	m.series.Done(m.worker, int(c), end.Sub(start), messages, c != callReceive || messages > 0)
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.period.has(end) {
		return
	}
	t := &m.kinds[c]
	t.calls++
	t.messages += int64(messages)
	if c == callReceive && messages == 0 {
		m.empty++ // An empty long poll's wait is not latency.
		return
	}
	if messages > 0 {
		m.finished = end
	}
	t.record(end.Sub(start))
}

// delivered counts messages that arrived together, each with its own start time.
func (m *meter) delivered(c call, due []time.Time, end time.Time) {
	if len(due) == 0 {
		return
	}
	m.series.Each(m.worker, int(c), due, end)
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.period.has(end) {
		return
	}
	t := &m.kinds[c]
	t.calls += int64(len(due))
	t.messages += int64(len(due))
	for _, d := range due {
		t.record(end.Sub(d))
	}
}

// failed counts a failure of a call or of an entry of a batch.
func (m *meter) failed(c call, code string, end time.Time) {
	m.series.Failed(m.worker, int(c), code)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.period.has(end) {
		series.Count(m.errors, c.String()+": "+code, 1)
	}
}

func (m *meter) failedCall(c call, err error, end time.Time) { m.failed(c, sqs.Code(err), end) }

// summarize adds up the meters. The measured time is the period, which ends at the last message if
// stopAtLast is set.
func summarize(meters []*meter, w period, stopAtLast bool) report.Measurement {
	out := report.Measurement{Calls: map[string]report.Call{}, Errors: map[string]int64{}}
	last := w.from
	for _, m := range meters {
		m.mu.Lock() // Topic readers are still running.
		defer m.mu.Unlock()
		if m.finished.After(last) {
			last = m.finished
		}
		out.EmptyReceives += m.empty
		for code, n := range m.errors {
			series.Count(out.Errors, code, n)
		}
	}
	elapsed := w.to.Sub(w.from)
	if stopAtLast {
		elapsed = last.Sub(w.from)
	}
	out.Seconds = elapsed.Seconds()
	for i, name := range report.CallNames() {
		c := call(i)
		all := tally{latency: report.NewHistogram()}
		for _, m := range meters {
			all.calls += m.kinds[c].calls
			all.messages += m.kinds[c].messages
			if one := m.kinds[c].latency; one != nil {
				all.latency.Merge(one)
			}
		}
		if all.calls == 0 {
			continue
		}
		if c.counted() {
			out.TotalCalls += all.calls
		}
		out.Calls[name] = report.NewCall(all.calls, all.messages, elapsed, all.latency)
	}
	return out
}
