package load

import (
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
	"sqsgate/cmd/sqsload/sqs"
)

// period is the time during which a run is measured. A call counts toward the rates if it ends within it.
// The latencies and errors also include the calls of operations that are still running at its end.
type period struct{ from, to time.Time }

func (w period) has(t time.Time) bool { return !t.Before(w.from) && t.Before(w.to) }

// until returns the part of the period before t.
func (w period) until(t time.Time) period {
	if t.Before(w.to) {
		w.to = t
	}
	return w
}

// meter counts what one worker does.
type meter struct {
	worker int
	series *series.Recorder // counts all calls, also outside the period
	period period

	// Only the worker writes these fields, and they are read after it has stopped.
	current  operation
	outcomes [outcomes]int64 // of the operations that were due in the period
	achieved int64           // operations that completed within the period
	partial  float64         // accepted shares of the operations that failed within the period
	fastest  time.Duration   // shortest response time, including the warm-up

	mu       sync.Mutex
	loading  bool         // between begin and end
	kinds    []callTotals // by call
	errors   map[string]int64
	empty    int64     // receives without a message
	finished time.Time // of the last counted call that carried messages
}

type callTotals struct {
	calls    int64
	messages int64
	latency  *hdrhistogram.Histogram // microseconds; nil until the first value
	fastest  time.Duration           // shortest call of the load that carried messages, including the warm-up
}

func (t *callTotals) record(latency time.Duration) {
	if t.latency == nil {
		t.latency = series.NewHistogram()
	}
	series.Record(t.latency, latency)
}

func newMeter(worker int, over *series.Recorder) *meter {
	return &meter{worker: worker, series: over, kinds: make([]callTotals, len(report.CallNames())), errors: map[string]int64{}}
}

// begin sets the period at the start of the load.
func (m *meter) begin(w period) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.period = w
	m.loading = true
}

// end is called after the last operation. From then on, only late deliveries count.
func (m *meter) end() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.loading = false
}

// measures reports whether the latency or the error of a call counts. The caller holds mu.
func (m *meter) measures(end time.Time) bool { return m.loading && !end.Before(m.period.from) }

// done counts a completed call and its messages.
func (m *meter) done(c call, start, end time.Time, messages int) {
	m.series.Done(m.worker, int(c), end.Sub(start), messages, c != callReceive || messages > 0)
	m.mu.Lock()
	defer m.mu.Unlock()

	t := &m.kinds[c]
	if m.loading && messages > 0 {
		t.fastest = shorter(t.fastest, end.Sub(start))
	}
	if !m.measures(end) {
		return
	}

	empty := c == callReceive && messages == 0
	if !empty { // An empty long poll's wait is not latency.
		t.record(end.Sub(start))
	}
	if !m.period.has(end) {
		return
	}

	t.calls++
	t.messages += int64(messages)
	if empty {
		m.empty++
	}
	if messages > 0 {
		m.finished = end
	}
}

// delivered counts messages that arrived together, each with its own start time.
func (m *meter) delivered(c call, due []time.Time, end time.Time) {
	if len(due) == 0 {
		return
	}
	m.series.Each(m.worker, int(c), due, end)
	m.mu.Lock()
	defer m.mu.Unlock()

	t := &m.kinds[c]
	within := m.loading && m.period.has(end)
	if within {
		t.calls += int64(len(due))
		t.messages += int64(len(due))
	}

	for _, d := range due {
		if within || m.period.has(d) {
			t.record(end.Sub(d))
		}
	}
}

// failed counts a failure of a call or of an entry of a batch.
func (m *meter) failed(c call, code string, end time.Time) {
	if code == timeoutCode {
		m.degrade(timedOut)
	} else {
		m.degrade(failed)
	}

	m.series.Failed(m.worker, int(c), code)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.measures(end) {
		series.Count(m.errors, c.String()+": "+code, 1)
	}
}

func (m *meter) failedCall(c call, err error, end time.Time) {
	code := sqs.Code(err)
	if isPartlyThrottled(err) {
		code = partlyThrottled
	}
	m.failed(c, code, end)
}

// summarize adds up the meters of stopped workers. The measured time is the period, which ends at the last message if
// stopAtLast is set.
func summarize(meters []*meter, w period, stopAtLast bool) report.Measurement {
	out := report.Measurement{Calls: map[string]report.Call{}, Errors: map[string]int64{}}
	last := w.from
	for _, m := range meters {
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
		all := callTotals{latency: series.NewHistogram()}
		for _, m := range meters {
			all.calls += m.kinds[c].calls
			all.messages += m.kinds[c].messages
			if one := m.kinds[c].latency; one != nil {
				all.latency.Merge(one)
			}
		}
		if all.calls == 0 && all.latency.TotalCount() == 0 {
			continue
		}
		if c.counted() {
			out.TotalCalls += all.calls
		}
		out.Calls[name] = report.NewCall(all.calls, all.messages, elapsed, all.latency)
	}
	return out
}
