package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"sqsgate/cmd/internal/migrate"
)

// A worker holds one batch and one connection to each server, so these limits bound the memory, the connections, and
// the duplicates after a crash.
const (
	// maxMoves is how many queues move at a time, each with a worker of its own. It is large, because a small queue
	// spends most of its move in the last, empty long poll.
	maxMoves = 64
	// maxExtraWorkers is how many more workers those queues share.
	maxExtraWorkers = 16
)

// migration is what the moves of all queues share.
type migration struct {
	source, target  *endpoint
	published       map[string]bool // the target's YDB topics that an SNS topic reads
	allowReordering bool
	progress        *progress
	extraWorkers    *semaphore.Weighted
}

// moveAll moves the messages of every queue. A queue that fails does not stop the others.
func moveAll(ctx context.Context, plan *migrate.Plan, source, target *endpoint, allowReordering bool, out io.Writer) error {
	all := &migration{
		source: source, target: target, allowReordering: allowReordering,
		progress: newProgress(out), extraWorkers: semaphore.NewWeighted(maxExtraWorkers),
	}
	defer all.progress.finish()

	var err error
	all.published, err = target.publishedTopics(ctx)
	if target.isInconclusive(err) {
		return fmt.Errorf("listing the target's SNS topics: %w", err)
	}
	if err != nil { // A move does not require these rights.
		all.progress.printf("note: cannot verify that no SNS topic of the target publishes the moved messages: %.400q", err.Error())
	}

	errs := []error{source.checkLeftOut(ctx, plan)}
	for _, stage := range stages(plan) {
		errs = append(errs, all.moveStage(ctx, stage))
		if ctx.Err() != nil {
			return errors.Join(append(errs, errInterrupted)...)
		}
	}
	return errors.Join(errs...)
}

// moveStage moves queues side by side, and returns when all of their moves have ended.
func (all *migration) moveStage(ctx context.Context, queues []*migrate.Queue) error {
	var moves []*move
	for _, q := range queues {
		moves = append(moves, &move{migration: all, name: q.Name, fifo: q.FIFO, kept: map[string]*string{}, blocked: map[string]bool{}})
	}

	sideBySide(ctx, moves, func(m *move) { m.record(ctx, m.begin(ctx)) })
	confirmAll(ctx, moves)

	var errs []error
	for _, m := range moves {
		if m.err != nil {
			errs = append(errs, fmt.Errorf("queue %s: %w", m.name, m.err))
		}
	}
	return errors.Join(errs...)
}

// sideBySide runs a step for up to maxMoves moves at a time, and waits for them. It starts no step once ctx has ended.
func sideBySide(ctx context.Context, moves []*move, step func(*move)) {
	var group errgroup.Group
	group.SetLimit(maxMoves)
	for _, m := range moves {
		group.Go(func() error {
			if ctx.Err() == nil {
				step(m)
			}
			return nil
		})
	}
	_ = group.Wait() // A step stores its own error.
}

// stages divides the queues so that each dead-letter queue is in a later stage than its source queues. A source may apply a
// raised maxReceiveCount late, and still dead-letter a message that had reached the old count.
func stages(plan *migrate.Plan) [][]*migrate.Queue {
	stageOf := make(map[*migrate.Queue]int)
	last := 0
	for _, q := range plan.Queues {
		var chain []*migrate.Queue
		for next := q; next != nil && !slices.Contains(chain, next); next = plan.Find(next.DeadLetter) { // Policies can form a cycle.
			stageOf[next] = max(stageOf[next], len(chain))
			chain = append(chain, next)
		}
		last = max(last, len(chain)-1)
	}

	all := make([][]*migrate.Queue, last+1)
	for _, q := range plan.Queues {
		all[stageOf[q]] = append(all[stageOf[q]], q)
	}
	return all
}
