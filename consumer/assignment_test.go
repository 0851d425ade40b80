package consumer

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
)

// owned returns an assignment with owners for some partitions. Those in served are serving.
func owned(m mandate, t topology, owners, served []int64) *assignment {
	a := newAssignment(m)
	a.partitions, a.children, a.current = t, t.children(), new(session)
	for _, id := range owners {
		o := &owner{partition: id}
		o.partitionSession.Store(noSession)
		o.serving.Store(slices.Contains(served, id))
		a.owners[id] = o
	}
	return a
}

// split returns a topology in which partition 0 has the children 1 and 2, and 1 has the child 3.
func split() topology {
	return topology{
		0: {end: 10, committed: 5},
		1: {end: 10, parents: []int64{0}},
		2: {end: 10, parents: []int64{0}, active: true},
		3: {end: 0, parents: []int64{1}, active: true},
	}
}

func TestAdoptable(t *testing.T) {
	tests := []struct {
		name   string
		m      mandate
		owners []int64
		want   []int64 // among the partitions without an owner
	}{
		{"children go with the parent", mandate{}, []int64{0}, []int64{1, 2}},
		{"and theirs with them", mandate{}, []int64{0, 1, 2}, []int64{3}},
		{"nothing without a claim", mandate{}, nil, nil},
		{"a home serves all", mandate{home: new(homeAt)}, nil, []int64{0, 1, 2, 3}},
	}
	for _, tt := range tests {
		a := owned(tt.m, split(), tt.owners, nil)
		var got []int64
		for id := range int64(4) {
			if a.owners[id] == nil && a.adoptable(id) {
				got = append(got, id)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: adoptable are %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestOrphans(t *testing.T) {
	a := owned(mandate{}, split(), []int64{1, 2, 3}, nil) // partition 0 has been removed
	a.owners[2].partitionSession.Store(7)                 // assigned by the server
	var got []int64
	for _, o := range a.orphans() {
		got = append(got, o.partition)
	}
	if !slices.Equal(got, []int64{1, 3}) || len(a.owners) != 1 {
		t.Errorf("orphans are %v, want 1 and 3", got)
	}
}

func TestReadyWaitsForEveryPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := owned(mandate{}, split(), []int64{0, 1, 2, 3}, []int64{0, 1, 2})
		var list []*owner
		var err error
		go func() { list, err = a.ready(t.Context()) }()
		synctest.Wait()
		if list != nil || err != nil {
			t.Fatalf("ready returns %v, %v before partition 3 is served", list, err)
		}
		a.owners[3].serving.Store(true)
		a.ownerChanged()
		synctest.Wait()
		if len(list) != 4 || err != nil || list[3].partition != 3 {
			t.Errorf("ready returns %v, %v", list, err)
		}
		if _, err := a.owner(t.Context(), 4); !errors.Is(err, ErrHandle) {
			t.Errorf("a partition that the topic has not got: %v", err)
		}

		a.owners[3].serving.Store(false)
		a.ownerChanged()
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := a.ready(ctx); !errors.Is(err, ErrUnavailable) {
			t.Errorf("ready returns %v when its caller leaves", err)
		}
		if a.fail(ErrMoved); !errors.Is(a.rejection(), ErrMoved) {
			t.Errorf("calls are refused with %v", a.rejection())
		}
	})
}

func TestWindowIsCompleteWithAllPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := parts{process: new(process), assignment: owned(mandate{}, topology{0: {}, 1: {}}, []int64{0, 1}, []int64{0, 1})}
		w := newWindow(&p)
		w.cover(0)
		complete := false
		go func() { complete = w.awaitComplete(t.Context()) == nil }()
		if synctest.Wait(); complete {
			t.Fatal("the window is complete without partition 1")
		}
		w.cover(1)
		if synctest.Wait(); !complete {
			t.Error("the window is not complete with both partitions")
		}
		w.uncover(0)
		w.assignment.owners = nil
		if id, found, _ := w.uncovered(); !found || id != 0 {
			t.Errorf("to be loaded: partition %d, %t", id, found)
		}
	})
}
