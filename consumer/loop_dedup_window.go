package consumer

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/lease"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// The window of a FIFO queue gets the journaled keys of each unfinished partition and its ancestors, and the keys of the
// sends that the partition has not loaded. An owner adds them when it opens its partition, and sends wait for that.

// windowWait bounds how long sends wait for the keys that only the log has, and for a partition that cannot be opened.
// The log can have minutes of other writers' messages. A retry whose key is missed is stored, and dropped on load.
const windowWait = 3 * time.Second

// unreadIDs is logged when that time has passed.
const unreadIDs = "sends continue although some deduplication IDs may be unread; a retry can get its own MessageId"

// loadWindow adds the partition to the window. What the journal lacks is read in the background.
func (pl *partitionLoop) loadWindow() {
	pl.window.Expect(pl.owner.partition) // Sends may have stopped waiting for it.
	eachKept(pl.owner.partition, pl.machine, pl.window.Add)
	unloaded := &unloadedSends{
		rules:     pl.rules,
		client:    pl.client,
		window:    pl.window,
		partition: pl.owner.partition,
		from:      pl.machine.Judged(),
		journaled: pl.machine.Backlog(),
	}

	// The keys of finished ancestors arrive with the inheritance, which then needs no ancestor's backlog.
	inheritsAtOnce := pl.awaitsInheritance && len(pl.partitions.unfinishedAncestors(pl.owner.partition)) == 0
	pl.spawn(func(ctx context.Context) {
		unloaded.add(ctx, pl.log)
		if inheritsAtOnce {
			select {
			case <-pl.inherited:
			case <-ctx.Done():
			}
		}
		if ctx.Err() == nil {
			pl.window.Loaded(pl.owner.partition)
		}
	})
}

// awaitKeys waits until the window is complete. Once a send has waited for windowWait, no send waits for the
// partitions that have failed, until they are opened again.
func (q *Queue) awaitKeys(ctx context.Context) error {
	for !q.window.IsComplete() {
		brief, cancel := context.WithTimeout(ctx, windowWait)
		err := q.window.AwaitComplete(brief)
		cancel()
		if !errors.Is(err, dedup.ErrIncomplete) {
			return err
		}

		for _, partition := range q.window.Missing() {
			if o := q.assignment.of(partition); o != nil && o.status().failure != nil {
				o.log.Info(unreadIDs)
				q.window.Loaded(partition)
			}
		}
		if ctx.Err() != nil {
			return err
		}
	}
	return nil
}

// eachKept calls visit for the keys that the machine of a partition has kept or inherited. They include the keys of
// messages from other writers, which never equal the key of a send.
func eachKept(partition int64, m *lease.Machine, visit func(dedup.Entry)) {
	m.EachAncestorID(func(key lease.Hash, ancestor, at, offset int64) { visit(entryOf(key, ancestor, offset, at)) })
	m.EachID(func(key lease.Hash, at, offset int64) { visit(entryOf(key, partition, offset, at)) })
}

func entryOf(key dedup.Key, partition, offset, at int64) dedup.Entry {
	return dedup.Entry{Key: key, Position: dedup.Position{Partition: partition, Offset: offset}, Time: at}
}

// unloadedSends finds the sends of the last five minutes that a partition has not checked on load.
type unloadedSends struct {
	rules     *rules
	client    *topicClient
	window    *dedup.Window
	partition int64
	from      int64             // the first offset that is not checked
	journaled []lease.BacklogID // the keys from there on, in offset order
}

// add adds the journaled sends to the window, and those that it finds in the log within windowWait.
func (u *unloadedSends) add(ctx context.Context, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(ctx, windowWait)
	defer cancel()

	retries := retry.Loop{Log: log, Message: "failed to read deduplication IDs"}
	found, err := u.read(ctx)
	for err != nil && retries.Failed(ctx, err, nil) {
		found, err = u.read(ctx)
	}
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		log.Info(unreadIDs)
	}

	// Merge the two lists by offset, because the window keeps the first entry of each key.
	for _, id := range u.journaled {
		for len(found) > 0 && found[0].Offset < id.Offset {
			u.window.Add(found[0])
			found = found[1:]
		}
		u.window.Add(entryOf(id.Hash, u.partition, id.Offset, id.Time))
	}
	for _, e := range found {
		u.window.Add(e)
	}
}

// read returns the sends around the runs of journaled ones in offset order. With an error, it returns those found so far.
// It reads between the runs and after them at the same time, so that both wait for the read quota only once.
func (u *unloadedSends) read(ctx context.Context) ([]dedup.Entry, error) {
	since := millis(max(time.Now().Add(-dedup.Interval).UnixMilli(), u.client.readFrom.Load()))
	runs := backlogRuns(u.journaled)
	tailFrom := u.from
	if len(runs) > 0 {
		tailFrom = endOf(runs[len(runs)-1])
	}

	var between, tail []dedup.Entry
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return u.client.source(u.partition).Tail(ctx, tailFrom, since, u.collector(&tail)) })
	g.Go(func() error { return u.readBetween(ctx, runs, since, u.collector(&between)) })
	err := g.Wait()
	return append(between, tail...), err
}

// readBetween calls visit for the messages in front of each run.
func (u *unloadedSends) readBetween(ctx context.Context, runs [][]lease.BacklogID, since time.Time, visit func(*ydb.Message)) error {
	from := u.from
	for _, run := range runs {
		err := u.client.random(u.partition).Since(ctx, from, run[0].Offset, since, func(m *ydb.Message) bool {
			visit(m)
			return true
		})
		if err != nil {
			return err
		}
		from = endOf(run)
	}
	return nil
}

// collector returns a function that appends the entry of a message to a list, if it is a send with a key.
func (u *unloadedSends) collector(list *[]dedup.Entry) func(*ydb.Message) {
	var headers headerReader
	return func(m *ydb.Message) {
		key, isSend := headers.deduplicationKey(u.rules, u.partition, m)
		if isSend && key != (dedup.Key{}) {
			*list = append(*list, entryOf(key, u.partition, m.Offset, m.WriteTime))
		}
	}
}

// endOf returns the offset after a run.
func endOf(run []lease.BacklogID) int64 { return run[len(run)-1].Offset + 1 }
