package topicclient

import (
	"context"
	"testing"
)

// A failed session loses its partitions at once, but forgets them only when its goroutines have ended.
func TestLostPartitionHasNoBatch(t *testing.T) {
	t.Parallel()
	a := &assignment{started: true}
	a.ctx, a.cancel = context.WithCancel(t.Context())
	a.add(fetched{origin: new(origin)})
	in := newInbox(1 << 20)
	in.assigned = []*assignment{a}

	c, found := in.claimMore(1)
	if !found {
		t.Fatal("the partition has no batch, want one")
	}
	a.cancel()
	in.settle(&batch{claims: []claim{c}}, finished)
	if _, found := in.claimMore(1); found {
		t.Error("the lost partition's batch is handled again")
	}
}
