// Release 0.3 stored each subscription with a dedicated YDB consumer. This file converts such a subscription to a cursor:
// a read position within the SNS topic's single consumer. A conversion pauses ("freezes") delivery and records the cutover
// offsets (the "cut"). The cursor takes over once the old consumer has delivered everything below those offsets.

package topics

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/ondemand"
	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
)

const (
	// conversionPoll is how often the converter looks for further subscriptions, while it converts any.
	conversionPoll = time.Second
	// Migrating a legacy subscription delays its new messages, so only conversionsAtOnce migrations run at a time. One that
	// takes longer than conversionTurn, because of a backlog, no longer counts toward that limit.
	conversionsAtOnce = 8
	conversionTurn    = 5 * time.Second
	// These bound the backoff between attempts to advance a subscription's migration.
	firstConversionWait, lastConversionWait = 100 * time.Millisecond, 5 * time.Second
)

// converter migrates this gateway's subscriptions from dedicated YDB consumers to the SNS topic's single consumer.
// Progress is stored in the catalog, so another gateway can take over at any stage.
type converter struct {
	s     *Service
	task  *ondemand.Task
	turns *semaphore.Weighted

	mu    sync.Mutex
	gates map[uint64]*gate // one per open dedicated consumer, by incarnation; replaced, never modified
}

func newConverter(s *Service) *converter {
	c := &converter{s: s, turns: semaphore.NewWeighted(conversionsAtOnce)}
	c.task = ondemand.New(c.run)
	return c
}

// open returns the subscriptions that this gateway still has to migrate. The map must not be modified.
func (c *converter) open() map[uint64]*gate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.gates
}

func (c *converter) setOpen(gates map[uint64]*gate) {
	c.mu.Lock()
	c.gates = gates
	c.mu.Unlock()
	if len(gates) > 0 {
		c.task.Wake()
	}
}

// run migrates each legacy subscription. It returns when none is left.
func (c *converter) run() {
	var conversions sync.WaitGroup
	defer conversions.Wait()
	started := make(map[*gate]bool)
	for gates := c.open(); len(gates) > 0; gates = c.open() {
		maps.DeleteFunc(started, func(g *gate, _ bool) bool { return gates[g.sub.Incarnation] != g })
		for _, g := range gates {
			if !started[g] {
				started[g] = true
				conversions.Go(func() { c.convert(c.s.lifetime, g) })
			}
		}
		if !retry.Wait(c.s.lifetime, conversionPoll, nil) {
			return
		}
	}
}

// convert migrates one subscription from its dedicated YDB consumer to the SNS topic's consumer. It returns early if
// the subscription is deleted or moves to another gateway.
func (c *converter) convert(ctx context.Context, g *gate) {
	if d, _ := g.delivery(); d.Stage == entry.OwnConsumer {
		if c.turns.Acquire(ctx, 1) != nil {
			return
		}
		endTurn := sync.OnceFunc(func() { c.turns.Release(1) })
		defer endTurn()
		defer time.AfterFunc(conversionTurn, endTurn).Stop()
	}
	log := entry.Logger(c.s.opts.Logger, g.sub.Name)
	var line repeats.Line
	for waits := 0; c.open()[g.sub.Incarnation] == g; waits++ {
		err := c.advance(ctx, g)
		switch d, ok := g.delivery(); {
		case !ok || ctx.Err() != nil:
			return
		case d.Stage == entry.Cursor: // after an error, a scan of the catalog drops the consumer and the journal
			log.LogAttrs(ctx, slog.LevelInfo, "subscription converted to a cursor")
			return
		case err != nil && line.ShouldLog(err):
			log.LogAttrs(ctx, slog.LevelWarn, "cannot convert a subscription to a cursor; retrying",
				slog.String("stage", d.Stage.String()), slog.Any("error", err))
		}
		if !(retry.Backoff{First: firstConversionWait, Last: lastConversionWait}).Wait(ctx, waits) {
			return
		}
	}
}

// advance takes a subscription's migration through as many stages as are possible now.
func (c *converter) advance(ctx context.Context, g *gate) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	view := c.s.opts.Consumer.Overview(ctx, c.s.subscriptionSpec(&g.sub))
	seen := g.partitions()
	for i := range view.Partitions {
		seen = append(seen, view.Partitions[i].ID)
	}
	// Begin only once this gateway has taken over every partition with pending messages, which fences off the previous
	// gateway. That gateway could otherwise deliver past the cutover offsets.
	if view.Open && view.Complete {
		if err := g.entries.Freeze(ctx, g.sub); err != nil {
			return err
		}
	}
	if err := g.entries.RecordCut(ctx, g.sub, seen); err != nil {
		return err
	}
	switch d, ok := g.delivery(); {
	case !ok:
		return catalog.ErrNotFound
	case d.Stage == entry.Cut && drained(d, view.Partitions):
		return g.entries.EndConversion(ctx, g.sub)
	}
	return errors.Join(view.Errors...)
}

// drained reports whether the subscription's old consumer has processed every message below the cutover offsets.
// Committed offsets prove that, because the consumer commits only what it has durably recorded as processed. The
// partitions must be sorted by ID.
func drained(d entry.Delivery, partitions []consumer.PartitionOverview) bool {
	for id, cut := range d.Cut {
		i := slices.IndexFunc(partitions, func(p consumer.PartitionOverview) bool { return p.ID >= id })
		switch {
		case i < 0: // the partition list predates the cutover
			return false
		case partitions[i].ID > id: // the server has removed the partition after its last message
		case max(partitions[i].Committed, partitions[i].Start, d.Start[id]) < cut:
			return false
		}
	}
	return true
}
