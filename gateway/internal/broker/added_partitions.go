package broker

import (
	"context"
	"log/slog"
	"math"
	"time"

	"sqsgate/gateway/api"
)

// Partitions that are added to a topic without autopartitioning move its groups. New messages can then overtake those
// that a FIFO queue still holds. This file warns of that.

// warningTimeout bounds how long a request waits for what only a warning needs.
const warningTimeout = time.Second

// movesGroups reports whether setting the attributes would add partitions to a topic without autopartitioning.
func (b *Broker) movesGroups(ctx context.Context, name string, set map[string]string) bool {
	q, found := b.Catalog.Look(name)
	if !found || set[api.AttrMinActivePartitions] == "" {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, warningTimeout)
	defer cancel()
	load, err := b.Catalog.TopicLoad(ctx, &q)
	fixed := err == nil && !load.Splits && !load.Paused
	return fixed && api.QueueInt(set, api.AttrMinActivePartitions) > load.Active
}

// warnUnlessDrained logs a warning for each FIFO queue of a topic that holds a message from before the call.
func (b *Broker) warnUnlessDrained(ctx context.Context, topic string) {
	began := b.Clock.Latest()
	ctx, cancel := context.WithTimeout(ctx, warningTimeout)
	defer cancel()

	for _, q := range b.Catalog.Entries("", "", math.MaxInt) {
		if q.Topic != topic || !q.FIFO {
			continue
		}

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
