package series

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/internal/testing/testcheck"
)

func TestFamily(t *testing.T) {
	r, at := newTest(Options{})
	r.Observe(at(0), []Partition{{ID: 0, Active: true, End: 100, Committed: 90}})
	r.Cut(at(0.5), Gauges{})
	r.Observe(at(1), []Partition{{ID: 0, Active: true, End: 150, Committed: 150}})
	one := r.Cut(at(1), Gauges{}).Point
	if diff := cmp.Diff([]Share{{ID: 0, Active: true, Written: 50, End: 150}}, one.Partitions); diff != "" {
		t.Error(diff)
	}
	r.Observe(at(2), []Partition{
		{ID: 2, From: "80", Parents: []int64{0}, Active: true, End: 7, Committed: Unknown},
		{ID: 1, To: "80", Parents: []int64{0}, Active: true, End: 5, Committed: 2},
		{ID: 0, End: 160, Committed: 160},
	})
	two := r.Cut(at(2), Gauges{})
	want := []Share{{ID: 0, Written: 10, End: 160}, {ID: 1, Active: true, Written: 5, End: 5, Backlog: 3}, {ID: 2, Active: true, Written: 7, End: 7, Backlog: Unknown}}
	if diff := cmp.Diff(want, two.Point.Partitions); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]Split{{At: 2, Parent: 0, Children: []int64{1, 2}}}, two.Splits); diff != "" {
		t.Error(diff)
	}
	ended := 2.0
	s := r.Series()
	if diff := cmp.Diff([]Node{{ID: 0, Ended: &ended}, {ID: 1, To: "80", Parents: []int64{0}, Born: 2}, {ID: 2, From: "80", Parents: []int64{0}, Born: 2}}, s.Tree); diff != "" {
		t.Error(diff)
	}
	if three := r.Cut(at(3), Gauges{}).Point; len(three.Partitions) != 2 {
		t.Errorf("a partition that is done is shown again: %+v", three.Partitions)
	}
}

func TestPartitionsAreBounded(t *testing.T) {
	r, at := newTest(Options{})
	var many []Partition
	for i := range maxPartitions + 88 {
		many = append(many, Partition{ID: int64(i), Active: true})
	}
	r.Observe(at(0), many)
	r.Observe(at(1), many)
	r.Cut(at(1), Gauges{})
	if s := r.Series(); len(s.Tree) != maxPartitions || s.Omitted != 88 {
		t.Errorf("%d kept, %d left out", len(s.Tree), s.Omitted)
	}
}

// sourceFunc is a Source.
type sourceFunc func() ([]Partition, error)

func (f sourceFunc) Partitions(context.Context) ([]Partition, error) { return f() }

func TestWatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		r := New(Options{Start: begin, Calls: []string{"send"}})
		var asked atomic.Int64
		w := NewWatcher(t.Context(), r, sourceFunc(func() ([]Partition, error) {
			n := asked.Add(1)
			switch n {
			case 3:
				return nil, errors.New("no rights")
			case 5:
				testcheck.Sleep(2 * time.Second)
			}
			return []Partition{{ID: 0, Active: true, End: 10 * n}}, nil
		}))
		for range 6 {
			w.Ask(500 * time.Millisecond)
			r.Cut(time.Now(), Gauges{})
		}
		// The fifth poll takes two seconds, and the sixth waits for it.
		if n := asked.Load(); n != 5 || time.Since(begin) != time.Second {
			t.Errorf("asked %d times in %s", n, time.Since(begin))
		}
		w.Close()
		s := r.Series()
		if last := s.Points[len(s.Points)-1]; s.PartitionsError != "no rights" || last.Partitions[0].End != 40 {
			t.Errorf("%+v", s)
		}
	})
}

func TestSeveralGenerationsAppearInOnePoll(t *testing.T) {
	r, at := newTest(Options{})
	r.Observe(at(0), []Partition{{ID: 0, Active: true}})
	r.Observe(at(1), []Partition{
		{ID: 6, Parents: []int64{3}, Active: true},
		{ID: 5, Parents: []int64{3}, Active: true},
		{ID: 4, Parents: []int64{1}, Active: true},
		{ID: 3, Parents: []int64{1}},
		{ID: 2, Parents: []int64{0}, Active: true},
		{ID: 1, Parents: []int64{0}},
		{ID: 0},
	})

	want := []Split{
		{At: 1, Parent: 0, Children: []int64{1, 2}},
		{At: 1, Parent: 1, Children: []int64{3, 4}},
		{At: 1, Parent: 3, Children: []int64{5, 6}},
	}
	if diff := cmp.Diff(want, r.Cut(at(1), Gauges{}).Splits); diff != "" {
		t.Error(diff)
	}
}
