package series

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func newTest(o Options) (*Recorder, func(float64) time.Time) {
	o.Start, o.Calls = time.Unix(1000, 0), []string{"send", "receive"}
	return New(o), func(s float64) time.Time { return o.Start.Add(time.Duration(s * float64(time.Second))) }
}

func TestPoints(t *testing.T) {
	r, at := newTest(Options{})
	r.Begin(Process{CPU: time.Second, Known: true}, Process{})
	r.Phase("warm-up", at(0))
	r.Phase("measured", at(1))
	r.Phase("settle", at(9))
	for i := range 100 {
		r.Done(i, 0, time.Duration(i+1)*time.Millisecond, 10, true)
	}
	r.Done(3, 1, time.Second, 0, false)
	r.Failed(1, 0, "RequestThrottled")
	r.Failed(20, 0, "RequestThrottled")
	first := r.Cut(at(1), Gauges{InFlight: 3, Backlog: 7, Client: Process{CPU: 1500 * time.Millisecond, Resident: 5, Known: true}})
	if first.Phase != "warm-up" {
		t.Errorf("phase %q", first.Phase)
	}
	p := first.Point
	if send := p.Calls["send"]; send.Calls != 100 || send.Messages != 1000 || send.P50MS < 49 || send.P50MS > 51 || send.P99MS < 98 || send.P99MS > 100 || send.MaxMS < 99.9 || send.MaxMS > 101 {
		t.Errorf("sends %+v", send)
	}
	if receive := p.Calls["receive"]; receive.Calls != 1 || receive.MaxMS != 0 {
		t.Errorf("an empty receive has a latency: %+v", receive)
	}
	if diff := cmp.Diff(map[string]int64{"send: RequestThrottled": 2}, p.Errors); diff != "" {
		t.Error(diff)
	}
	if p.InFlight != 3 || p.Backlog != 7 || p.Client == nil || p.Client.Cores != .5 || p.Server != nil {
		t.Errorf("gauges %+v, client %+v, server %+v", p, p.Client, p.Server)
	}
	if second := r.Cut(at(2), Gauges{}); len(second.Point.Calls) != 0 || second.Phase != "measured" {
		t.Errorf("counted twice: %+v", second)
	}
	s := r.Series()
	if diff := cmp.Diff([]Phase{{"warm-up", 0, 1}, {"measured", 1, 2}}, s.Phases); diff != "" {
		t.Errorf("a phase that never came is shown, or one is missing: %s", diff)
	}
}

// A long run has coarser points instead of more, and loses no counts.
func TestThinning(t *testing.T) {
	r, at := newTest(Options{Limit: 10})
	for i := range 1000 {
		r.Done(0, 0, time.Millisecond, 1, true)
		r.Failed(0, 1, "X")
		r.Cut(at(float64(i+1)), Gauges{Backlog: int64(i)})
	}
	s := r.Series()
	if len(s.Points) > 10 || len(s.Points) < 4 || s.Step < 100 {
		t.Fatalf("%d points of %v s", len(s.Points), s.Step)
	}
	var calls, failures int64
	end := 0.0
	for _, p := range s.Points {
		if p.From != end {
			t.Errorf("a gap from %v to %v", end, p.From)
		}
		end = p.To
		calls += p.Calls["send"].Calls
		failures += p.Errors["receive: X"]
	}
	if calls != 1000 || failures != 1000 || end != 1000 || s.Points[len(s.Points)-1].Backlog != 999 {
		t.Errorf("%d calls, %d failures, up to %v s", calls, failures, end)
	}
}

func TestLatenciesJoin(t *testing.T) {
	h := NewHistogram()
	_ = h.RecordValues(1000, 90)
	a := sparse(h)
	h.Reset()
	_ = h.RecordValues(1000, 5)
	_ = h.RecordValues(50_000, 5)
	both := a.plus(sparse(h))
	if len(both) != 2 || both.quantile(.5) > 1.1 || both.quantile(.95) > 1.1 || both.quantile(.96) < 49 {
		t.Errorf("%v", both)
	}
}

// A server may return arbitrary error codes.
func TestCodesAreBounded(t *testing.T) {
	r, at := newTest(Options{})
	for i := range 1000 {
		r.Failed(i, 0, fmt.Sprint(i, strings.Repeat("x", 1000)))
	}
	p := r.Cut(at(1), Gauges{}).Point
	if len(p.Errors) > maxCodes+1 {
		t.Errorf("%d codes", len(p.Errors))
	}
	var sum int64
	for code, n := range p.Errors {
		sum += n
		if len(code) > maxCode {
			t.Errorf("a code of %d bytes", len(code))
		}
	}
	if sum != 1000 {
		t.Errorf("%d failures", sum)
	}
}

// A server that exits or restarts never has negative CPU time.
func TestProcessEnds(t *testing.T) {
	r, at := newTest(Options{})
	alive := func(cpu time.Duration) Gauges { return Gauges{Server: Process{CPU: cpu, Known: true}} }
	r.Begin(Process{}, Process{CPU: 9 * time.Second, Known: true})
	for i, step := range []struct {
		g     Gauges
		known bool
	}{{alive(10 * time.Second), true}, {Gauges{}, false}, {alive(time.Second), false}, {alive(2 * time.Second), true}, {alive(time.Second), false}} {
		p := r.Cut(at(float64(i+1)), step.g).Point
		if (p.Server != nil) != step.known || (p.Server != nil && p.Server.Cores != 1) {
			t.Errorf("second %d: %+v", i, p.Server)
		}
	}
}

// BenchmarkDone measures the cost of recording one call.
func BenchmarkDone(b *testing.B) {
	r := New(Options{Start: time.Unix(0, 0), Calls: []string{"send"}})
	for b.Loop() {
		r.Done(0, 0, 123*time.Microsecond, 1, true)
	}
}
