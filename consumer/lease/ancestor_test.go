package lease_test

import (
	"testing"

	"sqsgate/consumer/lease"
)

// A journal that ends partway through an inheritance shows no inheritance. The partition inherits
// again and then has all of it.
func TestInheritanceIsAtomic(t *testing.T) {
	var inherited []lease.Ancestor
	for _, partition := range []int64{1, 3} {
		e := lease.Ancestor{Partition: partition, Last: 1000}
		for i := range int64(50) {
			e.Duplicates = append(e.Duplicates, lease.Duplicates{From: 2 * i, To: 2*i + 1, At: 900 + i})
		}
		inherited = append(inherited, e)
	}
	m := lease.New(lease.Config{FIFO: true})
	m.Step(1000, lease.Input{Kind: lease.Inherit, Ancestors: inherited})
	ops := m.TakeOps(nil)
	for n := range len(ops) {
		part := lease.New(lease.Config{FIFO: true})
		for _, op := range ops[:n] {
			if err := part.Apply(op); err != nil {
				t.Fatal(err)
			}
		}
		part.Recovered(1000)
		if n <= len(ops)-len(inherited) && part.Inherited() {
			t.Fatalf("it has inherited with %d of %d ops", n, len(ops))
		}
		part.Step(1000, lease.Input{Kind: lease.Inherit, Ancestors: inherited})
		if part.SeenAncestor(3, number(1), 995, 98) || !part.SeenAncestor(3, number(1), 995, 97) {
			t.Errorf("after %d ops and the rest once more the duplicates are others", n)
		}
	}
}

func TestOriginalNamesThePartitionThatHasTheID(t *testing.T) {
	m := lease.New(lease.Config{FIFO: true})
	m.Step(1000, lease.Input{Kind: lease.Inherit, Ancestors: []lease.Ancestor{{Partition: 0, Last: 900}, {Partition: 3, Last: 900}, {Partition: 5, Last: 900}}})
	m.SeenAncestor(0, number(1), 900, 10)
	m.SeenAncestor(3, number(2), 900, 20)
	shared := lease.NewIndex(300_000, 10)
	shared.Add(number(3), 900, 5, 30)
	m.ShareAncestorIDs([]*lease.Index{shared})
	m.Step(1000, lease.Input{Kind: lease.Load, Message: lease.Message{WriteTime: 1000, Delay: -1, Deduplication: number(4)}})

	type original struct {
		ancestor, offset int64
		found            bool
	}
	for id, want := range map[lease.Hash]original{
		number(1): {0, 10, true},
		number(2): {3, 20, true},
		number(3): {5, 30, true},
		number(4): {-1, 0, true},
		number(5): {},
	} {
		var got original
		got.ancestor, got.offset, got.found = m.Original(&lease.Message{Offset: 1, WriteTime: 1000, Deduplication: id})
		if got != want {
			t.Errorf("the original of %x is %+v, want %+v", id, got, want)
		}
	}
}
