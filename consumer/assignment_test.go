package consumer

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer/internal/topology"
	"sqsgate/internal/ondemand"
)

// unchangingSession returns a session whose refreshes find no new partition.
func unchangingSession() *session {
	s := new(session)
	s.refreshes = ondemand.New(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, result := range s.refreshWaiters {
			result <- nil
		}
		s.refreshWaiters = nil
	})
	return s
}

// owned returns an assignment with owners for some partitions. Those in served are serving.
func owned(t topology.Map, owners, served []int64) *assignment {
	a := newAssignment(new(broadcast))
	a.partitions, a.children, a.current = t, t.Children(), unchangingSession()
	for _, id := range owners {
		o := &owner{partition: id}
		setServing(o, slices.Contains(served, id))
		a.owners[id] = o
	}
	return a
}

// split returns a topology in which partition 0 has the children 1 and 2, and 1 has the child 3.
func split() topology.Map {
	return topology.Map{
		0: {End: 10, Committed: 5},
		1: {End: 10, Parents: []int64{0}},
		2: {End: 10, Parents: []int64{0}, Active: true},
		3: {End: 0, Parents: []int64{1}, Active: true},
	}
}

func TestReadyWaitsForEveryPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := owned(split(), []int64{0, 1, 2, 3}, []int64{0, 1, 2})
		var list []*owner
		var err error
		go func() { list, err = a.ready(t.Context()) }()
		synctest.Wait()
		if list != nil || err != nil {
			t.Fatalf("ready returns %v, %v before partition 3 is served", list, err)
		}
		setServing(a.owners[3], true)
		a.ownerChanged()
		synctest.Wait()
		if len(list) != 4 || err != nil || list[3].partition != 3 {
			t.Errorf("ready returns %v, %v", list, err)
		}
		if _, err := a.owner(t.Context(), 4); !errors.Is(err, ErrHandle) {
			t.Errorf("a partition that the topic has not got: %v", err)
		}

		setServing(a.owners[3], false)
		a.ownerChanged()
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := a.ready(ctx); !errors.Is(err, ErrUnavailable) {
			t.Errorf("ready returns %v when its caller leaves", err)
		}
		a.fail(ErrMoved)
		if !errors.Is(a.rejection(), ErrMoved) {
			t.Errorf("calls are refused with %v", a.rejection())
		}
	})
}

func TestBroadcastMissesNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var b broadcast
		changes := 0
		done := b.await(ctx, func() bool {
			if changes == 3 {
				return true
			}
			changes++
			b.notify()
			return false
		})
		if !done {
			t.Errorf("the waiter missed change %d", changes)
		}
	})
}

func setServing(o *owner, serving bool) {
	o.draft.serving = serving
	o.publish()
}
