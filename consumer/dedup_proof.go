package consumer

import (
	"context"
	"fmt"

	"sqsgate/consumer/lease"
)

// proofs shows that this process still owned partitions during a send, so that no other gateway can have
// purged them before the send began (ADR 23). It is not safe for concurrent use.
type proofs struct {
	assignment *assignment
	window     *window
	interrupts int64 // the window's, when the send began
	calls      map[*owner]*call
}

// anew returns proofs for the same send that begin later than those of p.
func (p *proofs) anew() proofs {
	return proofs{assignment: p.assignment, window: p.window, interrupts: p.interrupts}
}

// newProof returns a call that changes nothing, and completes after a journal append.
func newProof() *call { return newCall(lease.Input{Kind: lease.Tick}) }

// begin starts the proof for a partition, unless it has begun. It returns nil if no owner is serving.
func (p *proofs) begin(partition int64) *call {
	o := p.witness(partition)
	if o == nil {
		return nil
	}
	if p.calls[o] != nil {
		return p.calls[o]
	}
	c := newProof()
	o.submit(c)
	if p.calls == nil {
		p.calls = make(map[*owner]*call)
	}
	p.calls[o] = c
	return c
}

// witness returns the owner whose append stands for a partition: its own, a descendant's, or else any. Another
// gateway fences all partitions that it can open before it purges.
func (p *proofs) witness(partition int64) *owner {
	if o := p.assignment.of(partition); o != nil && o.serving.Load() {
		return o
	}
	for _, o := range p.assignment.descendants(partition) {
		if o.serving.Load() {
			return o
		}
	}
	if owners := p.assignment.serving(); len(owners) > 0 {
		return owners[0]
	}
	return nil
}

// confirm is await for a response that depends on a partition's purge mark. A mark that was read without a fence
// may be older than the witness's epoch, so the owners whose journals hold the mark must be serving.
func (p *proofs) confirm(ctx context.Context, partition int64) error {
	if _, err := p.assignment.owner(ctx, partition); err != nil && !p.marksSettled(ctx, partition) {
		return fmt.Errorf("%w: partition %d may have been purged while it was not served here", ErrUnavailable, partition)
	}
	return p.await(ctx, partition)
}

// dropped reports whether the owner of a message has dropped it as a duplicate. Its error is ErrUnavailable.
func (p *proofs) dropped(ctx context.Context, at position) (bool, error) {
	o := p.witness(at.partition)
	if o == nil {
		return false, ErrUnavailable
	}
	var duplicate bool
	asked := o.inspect(func(ep *epoch) {
		if o.partition == at.partition {
			duplicate = ep.machine.Duplicate(at.offset)
		} else {
			duplicate = ep.machine.AncestorDuplicate(at.partition, at.offset)
		}
	})
	if !asked.wait(ctx) {
		return false, ErrUnavailable
	}
	return duplicate, nil
}

// marksSettled reports whether the window has the purge mark of a partition that is not served. That of a finished
// partition is journaled by its descendants. No gateway can journal a purge in a corrupt journal.
func (p *proofs) marksSettled(ctx context.Context, partition int64) bool {
	placed, own, known := p.assignment.lookup(partition)
	if own != nil && own.corrupt() {
		return true
	}
	if !known || !placed.Finished() {
		return false
	}
	for _, o := range p.assignment.descendants(partition) {
		if !o.corrupt() && p.window.awaitInherited(ctx, o) != nil {
			return false
		}
	}
	return true
}

// await waits for the proof for a partition. Its error is ErrUnavailable.
func (p *proofs) await(ctx context.Context, partition int64) error {
	c := p.begin(partition)
	if c == nil {
		return ErrUnavailable
	}
	select {
	case <-c.done:
	case <-ctx.Done():
		return ErrUnavailable
	}
	// An append of a later epoch says nothing about the time in between.
	if c.err != nil || p.window.interrupts.Load() != p.interrupts {
		return fmt.Errorf("%w: another gateway may have served the queue during the send", ErrUnavailable)
	}
	return nil
}
