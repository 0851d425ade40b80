// Release 0.3 stored each subscription with a dedicated YDB consumer. While such a subscription is converted, this file
// keeps that consumer from delivering past the cutover offsets.

package topics

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"sqsgate/consumer/relay"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
)

// frozenPoll is how often a delivery that is paused for its subscription's migration checks whether it may continue.
const frozenPoll = 10 * time.Millisecond

var errFrozen = errors.New("the subscription is being converted, and its cut has not been recorded yet")

// gate prevents duplicates while a subscription is migrated from its dedicated YDB consumer. It passes on only the
// messages below the cutover offsets, because the SNS topic's consumer will deliver the rest.
type gate struct {
	relay.Router
	entries catalog.SNS
	sub     catalog.Queue // the subscription's entry when the gate was created

	mu   sync.Mutex
	seen map[int64]bool // the partitions that batches came from
}

// delivery returns the subscription's migration state, or false if the subscription has been deleted.
func (g *gate) delivery() (entry.Delivery, bool) {
	q, d, ok := g.entries.Delivery(g.sub.Name)
	return d, ok && q.Incarnation == g.sub.Incarnation
}

func (g *gate) partitions() []int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Collect(maps.Keys(g.seen))
}

// Deliver implements relay.Router.
func (g *gate) Deliver(ctx context.Context, batch []relay.Message, w relay.Writer) (done int, err error) {
	if len(batch) == 0 {
		return 0, nil
	}
	g.mu.Lock()
	g.seen[batch[0].Partition] = true
	g.mu.Unlock()
	d, err := g.awaitStage(ctx)
	switch {
	case err != nil:
		return 0, err
	case d.Stage == entry.OwnConsumer:
		return g.Router.Deliver(ctx, batch, w)
	case d.Stage == entry.Cursor: // a later owner has delivered everything below the cutover offsets
		return len(batch), nil
	}
	// A batch is not sorted by offset, so messages below the cutover offset can be anywhere in it.
	var below []relay.Message
	indexes := subset{Writer: w}
	for i := range batch {
		if m := &batch[i]; m.Offset < d.Cut[m.Partition] {
			below = append(below, *m)
			indexes.inBatch = append(indexes.inBatch, i)
		}
	}
	if len(below) > 0 {
		done, err = g.Router.Deliver(ctx, below, indexes)
	}
	if done == len(below) {
		return len(batch), nil
	}
	return indexes.inBatch[done], err
}

// awaitStage returns the subscription's latest migration state, after waiting while the cutover offsets are being
// chosen. The stage OwnConsumer means that migration has not begun, so all messages read so far are safe to deliver. A
// deleted subscription gets that stage too, and router.Deliver handles the deletion.
func (g *gate) awaitStage(ctx context.Context) (entry.Delivery, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if err := g.entries.CatchUp(ctx); err != nil {
		return entry.Delivery{}, err
	}
	for {
		switch d, ok := g.delivery(); {
		case !ok:
			return entry.Delivery{}, nil
		case d.Stage != entry.Frozen:
			return d, nil
		case !retry.Wait(ctx, frozenPoll, nil):
			return d, errFrozen
		}
	}
}

// subset is the relay.Writer for some messages of a batch.
type subset struct {
	relay.Writer
	inBatch []int // the index of each message in the whole batch
}

func (s subset) Write(ctx context.Context, topic string, records []relay.Outgoing) (int, error) {
	records = slices.Clone(records)
	for i := range records {
		records[i].Index = s.inBatch[records[i].Index]
	}
	return s.Writer.Write(ctx, topic, records)
}
