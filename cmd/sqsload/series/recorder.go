package series

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

const (
	// Longest is the highest latency that is recorded. Slower calls are clamped to it.
	Longest     = 24 * time.Hour
	significant = 2 // decimal digits of a latency
	stripes     = 16
	maxCodes    = 64 // distinct error codes per interval
	maxCode     = 80 // bytes
	maxEvents   = 1000

	otherCode = "other"
)

// Options describe a recorder.
type Options struct {
	Start time.Time
	Calls []string      // names of the kinds of calls
	Step  time.Duration // shortest interval that is kept; default 1 s
	Limit int           // most points; default 900
}

// Recorder collects the time series of a run. Cut and Series must be called from one goroutine. The
// other methods are safe for concurrent use.
type Recorder struct {
	start   time.Time
	calls   []string
	limit   int
	stripes [stripes]stripe

	step    time.Duration
	scratch *hdrhistogram.Histogram
	points  []point
	at      time.Duration // of the last Cut
	used    [2]Process    // at the last Cut: client, server

	phasing sync.Mutex // guards phases and events
	phases  []Phase
	events  []Event

	tree partitionTree
}

// stripe holds the counters of a subset of the workers.
type stripe struct {
	mu     sync.Mutex
	calls  []intervalTotals
	errors map[string]int64
	_      [64]byte // padding against false sharing
}

type intervalTotals struct {
	calls, messages int64
	latency         *hdrhistogram.Histogram // microseconds; nil until the first value
}

// New creates a recorder.
func New(o Options) *Recorder {
	o.Step = cmp.Or(o.Step, time.Second)
	o.Limit = cmp.Or(o.Limit, 900)
	r := &Recorder{start: o.Start, calls: o.Calls, step: o.Step, limit: o.Limit, scratch: NewHistogram()}
	for i := range r.stripes {
		r.stripes[i].calls = make([]intervalTotals, len(o.Calls))
		r.stripes[i].errors = map[string]int64{}
	}
	r.tree.start = o.Start
	return r
}

// NewHistogram creates a histogram for latencies in microseconds.
func NewHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(1, Longest.Microseconds(), significant)
}

// Record adds a latency to a histogram whose range is that of NewHistogram.
func Record(h *hdrhistogram.Histogram, latency time.Duration) {
	if err := h.RecordValue(min(max(latency.Microseconds(), 1), Longest.Microseconds())); err != nil {
		panic("clamped latency is out of range: " + err.Error())
	}
}

// Done counts a completed call and its messages. timed is false if the latency is meaningless, as for
// an empty long poll.
func (r *Recorder) Done(worker, call int, latency time.Duration, messages int, timed bool) {
	s := &r.stripes[worker%stripes]
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.calls[call]
	t.calls++
	t.messages += int64(messages)
	if timed {
		t.record(latency)
	}
}

// Each counts messages that arrived together, each as a call with its own start time.
func (r *Recorder) Each(worker, call int, begun []time.Time, end time.Time) {
	s := &r.stripes[worker%stripes]
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.calls[call]
	t.calls += int64(len(begun))
	t.messages += int64(len(begun))
	for _, at := range begun {
		t.record(end.Sub(at))
	}
}

func (t *intervalTotals) record(latency time.Duration) {
	if t.latency == nil {
		t.latency = NewHistogram()
	}
	Record(t.latency, latency)
}

// Failed counts a failed call or batch entry. The server chooses the codes, so long codes are
// truncated and excess codes are counted as "other".
func (r *Recorder) Failed(worker, call int, code string) {
	s := &r.stripes[worker%stripes]
	s.mu.Lock()
	defer s.mu.Unlock()
	Count(s.errors, r.calls[call]+": "+code, 1)
}

// Count adds n to a code's count, subject to the limits on codes.
func Count(errors map[string]int64, code string, n int64) {
	if len(code) > maxCode {
		code = code[:maxCode]
	}
	if _, known := errors[code]; !known && len(errors) >= maxCodes {
		code = otherCode
	}
	errors[code] += n
}

// Process is what a process has used since its start.
type Process struct {
	CPU      time.Duration
	Resident int64 // bytes, now
	Known    bool
}

// Gauges are instantaneous values.
type Gauges struct {
	InFlight, Backlog int64
	Client, Server    Process
}

// Begin records the processes' usage before the run.
func (r *Recorder) Begin(client, server Process) { r.used = [2]Process{client, server} }

// Cut ends an interval and returns it.
func (r *Recorder) Cut(now time.Time, g Gauges) Snapshot {
	p := r.take()
	p.from, p.to = r.at, now.Sub(r.start)
	r.at = p.to
	p.inFlight, p.backlog = g.InFlight, g.Backlog
	for i, process := range [2]Process{g.Client, g.Server} {
		p.used[i] = usedSince(r.used[i], process)
		r.used[i] = process
	}
	p.shares = r.tree.cut()
	shown := p.show(r.calls)
	r.keep(p)
	return Snapshot{Phase: r.phase(p.from), Point: shown, Splits: r.Splits(), Events: r.noted()}
}

func (r *Recorder) noted() []Event {
	r.phasing.Lock()
	defer r.phasing.Unlock()
	return slices.Clone(r.events)
}

// phase returns the name of the phase at the given time.
func (r *Recorder) phase(at time.Duration) (name string) {
	r.phasing.Lock()
	defer r.phasing.Unlock()
	for _, p := range r.phases {
		if name == "" || p.From <= at.Seconds() {
			name = p.Name
		}
	}
	return name
}

// take empties the stripes.
func (r *Recorder) take() point {
	p := point{calls: make([]callPoint, len(r.calls))}
	for c := range r.calls {
		r.scratch.Reset()
		for i := range r.stripes {
			s := &r.stripes[i]
			s.mu.Lock()
			t := &s.calls[c]
			p.calls[c].calls += t.calls
			p.calls[c].messages += t.messages
			t.calls, t.messages = 0, 0
			if t.latency != nil && t.latency.TotalCount() > 0 {
				r.scratch.Merge(t.latency)
				t.latency.Reset()
			}
			s.mu.Unlock()
		}
		p.calls[c].latency = sparse(r.scratch)
	}
	for i := range r.stripes {
		s := &r.stripes[i]
		s.mu.Lock()
		for code, n := range s.errors {
			if p.errors == nil {
				p.errors = map[string]int64{}
			}
			Count(p.errors, code, n)
		}
		clear(s.errors)
		s.mu.Unlock()
	}
	return p
}

// keep appends a point, and merges points if there are too many.
func (r *Recorder) keep(p point) {
	if n := len(r.points); n > 0 && r.points[n-1].to-r.points[n-1].from+r.step/2 < r.step {
		r.points[n-1] = r.points[n-1].plus(p)
		return
	}
	r.points = append(r.points, p)
	if len(r.points) < r.limit {
		return
	}
	joined := r.points[:0]
	for i := 0; i < len(r.points); i += 2 {
		q := r.points[i]
		if i+1 < len(r.points) {
			q = q.plus(r.points[i+1])
		}
		joined = append(joined, q)
	}
	clear(r.points[len(joined):])
	r.points = joined
	r.step *= 2
}

// Phase starts a phase, which lasts until the next one. The start may be in the future.
func (r *Recorder) Phase(name string, at time.Time) {
	r.phasing.Lock()
	defer r.phasing.Unlock()
	now := at.Sub(r.start).Seconds()
	if n := len(r.phases); n > 0 {
		r.phases[n-1].To = now
	}
	r.phases = append(r.phases, Phase{Name: name, From: now, To: now})
}

// Note records an event that explains the results, such as a server restart. Beyond maxEvents, each
// new event replaces the last.
func (r *Recorder) Note(label string, at time.Time) {
	r.phasing.Lock()
	defer r.phasing.Unlock()
	e := Event{At: at.Sub(r.start).Seconds(), Label: label}
	if len(r.events) == maxEvents {
		r.events[maxEvents-1] = e
		return
	}
	r.events = append(r.events, e)
}

// Series returns what was recorded up to the last Cut, which ends the last phase.
func (r *Recorder) Series() *Series {
	r.phasing.Lock()
	defer r.phasing.Unlock()
	s := &Series{Step: r.step.Seconds(), Phases: append([]Phase{}, r.phases...), Events: append([]Event{}, r.events...), Points: make([]Point, 0, len(r.points))}
	for n := len(s.Phases); n > 0; n = len(s.Phases) {
		if last := &s.Phases[n-1]; last.From < r.at.Seconds() || n == 1 {
			last.To = r.at.Seconds()
			break
		}
		s.Phases = s.Phases[:n-1] // The run ended before this phase started.
	}
	for _, p := range r.points {
		s.Points = append(s.Points, p.show(r.calls))
	}
	r.tree.show(s)
	s.Recorded = s.stages(r.sendPercentiles)
	return s
}
