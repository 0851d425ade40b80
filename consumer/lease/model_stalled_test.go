package lease_test

import (
	"pgregory.net/rapid"

	"sqsgate/consumer/lease"
)

func (q *model) dropObsoleteMoves(upto uint64) {
	for _, m := range q.msgs {
		stalled := m.move != 0 && m.move <= upto
		if stalled && (m.Offset < q.purged || q.expired(m)) {
			m.gone, m.move = true, 0
		}
	}
}

// stall stalls some moves for one step.
func (d *driver) stall(t *rapid.T) {
	d.step(t, lease.Input{Kind: lease.Stalled, Sequence: rapid.Uint64Range(0, d.q.sequence).Draw(t, "sequence")})
	d.step(t, lease.Input{Kind: lease.Stalled})
}
