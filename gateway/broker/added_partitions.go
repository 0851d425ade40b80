package broker

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"time"

	"sqsgate/gateway/catalog"
)

// Adding partitions to a topic without autopartitioning moves message groups to other partitions. In a FIFO queue, a
// group's new messages can then overtake its older ones. The catalog rejects such a change. The code in this file logs
// a warning if it is made directly in YDB.

// warningTimeout bounds how long a request waits for data that is needed only to log a warning.
const warningTimeout = time.Second

// additions makes sure that a FIFO queue is checked only once when partitions are added to its topic, although
// the producers and the consumer may each report the change. Only the first check sees what the queue held at the time.
type additions struct {
	mu         sync.Mutex
	partitions map[uint64]int // last noticed partition count, by queue incarnation
}

// notice records a topic's new partition count, and returns the topic's FIFO queues whose recorded count was lower.
func (a *additions) notice(all []catalog.Queue, topic string, partitions int) (grown []catalog.Queue) {
	a.mu.Lock()
	defer a.mu.Unlock()

	kept := make(map[uint64]int) // rebuilt, so that deleted queues drop out
	for _, q := range all {
		noticed := a.partitions[q.Incarnation]
		if q.Topic == topic && q.FIFO && partitions > noticed {
			noticed = partitions
			grown = append(grown, q)
		}
		if noticed > 0 {
			kept[q.Incarnation] = noticed
		}
	}
	a.partitions = kept
	return grown
}

// warnUnlessDrained is called after partitions were added to a topic. It logs one warning for each of the topic's FIFO
// queues that still holds older messages, because new messages can overtake them.
func (b *Broker) warnUnlessDrained(ctx context.Context, topic string, partitions int) {
	began := b.Clock.Latest()
	ctx, cancel := context.WithTimeout(ctx, warningTimeout)
	defer cancel()

	for _, q := range b.additions.notice(b.Catalog.Entries("", "", math.MaxInt), topic, partitions) {
		depth, err := b.Depth(ctx, &q)
		messages := depth.Visible + depth.InFlight + depth.Delayed
		if err != nil || messages == 0 || depth.Oldest.After(began) {
			continue
		}
		b.opts.Logger.LogAttrs(ctx, slog.LevelWarn,
			"partitions were added to a FIFO queue that is not empty and has no autopartitioning, so new messages can overtake earlier ones of their group",
			slog.String("queue", q.Name), slog.Int64("messages", messages))
	}
}
