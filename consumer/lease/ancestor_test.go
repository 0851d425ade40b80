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
