package consumer

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// The window of a FIFO queue gets the journaled keys of each unfinished partition and its ancestors, and the keys of the
// sends that the partition has not loaded. An owner adds them when it opens its partition. The session adds those of
// partitions whose owner has failed. Sends wait until then.

// loadWindow adds the partition to the window. What the journal lacks is read in the background.
func (pl *partitionLoop) loadWindow() {
	eachKept(pl.owner.partition, pl.machine, pl.window.Add)
	unloaded := newUnloadedSends(pl.rules, pl.client, pl.window, pl.owner.partition, pl.machine)
	// The keys of finished ancestors arrive with the inheritance, which then needs no ancestor's backlog.
	inheritsAtOnce := pl.awaitsInheritance && len(pl.partitions.unfinishedAncestors(pl.owner.partition)) == 0
	pl.spawn(func(ctx context.Context) {
		retries := retry.Loop{Log: pl.log, Message: "failed to read deduplication IDs"}
		for err := unloaded.add(ctx); err != nil; err = unloaded.add(ctx) {
			if !retries.Failed(ctx, err, nil) {
				return
			}
		}
		if inheritsAtOnce {
			select {
			case <-pl.inherited:
			case <-ctx.Done():
				return
			}
		}
		pl.window.Loaded(pl.owner.partition)
	})
}

// inspectKeys returns the machine in a partition's journal. A corrupt journal has no keys.
func (l *lineage) inspectKeys(ctx context.Context, partition int64) (*lease.Machine, error) {
	m, err := l.client.inspectJournal(ctx, partition, l.rules.config())
	if errors.Is(err, journal.ErrDamaged) {
		return lease.New(l.rules.config()), nil
	}
	if err != nil {
		return nil, err
	}
	return m, readUnjournaledKeys(ctx, l.rules, l.client, partition, m)
}

// hasRecentMessage reports whether the last message below an offset is younger than age.
func (r *topicClient) hasRecentMessage(ctx context.Context, partition, end int64, age time.Duration) (bool, error) {
	if end == 0 {
		return false, nil
	}
	last, err := r.random(partition).At(ctx, end-1)
	return last != nil && time.Since(millis(last.WriteTime)) < age, err
}

// eachKept calls visit for the keys that the machine of a partition has kept or inherited. They include those of other
// messages than sends, which match no send.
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
	from      int64               // the first offset that is not checked
	runs      [][]lease.BacklogID // the journaled keys from there on
}

func newUnloadedSends(r *rules, c *topicClient, w *dedup.Window, partition int64, m *lease.Machine) *unloadedSends {
	return &unloadedSends{rules: r, client: c, window: w, partition: partition, from: m.Judged(), runs: backlogRuns(m)}
}

// add adds the sends to the window in offset order, so that a key gets its first message. It reads the messages between
// the runs alongside those after them, so that both wait for the read quota only once.
func (u *unloadedSends) add(ctx context.Context) error {
	since := millis(max(time.Now().Add(-dedup.Interval).UnixMilli(), u.client.readFrom.Load()))
	tailFrom := u.from
	addTail := u.window.Add
	var tail []dedup.Entry
	if len(u.runs) > 0 {
		tailFrom = endOf(u.runs[len(u.runs)-1])
		addTail = func(e dedup.Entry) { tail = append(tail, e) }
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return u.client.source(u.partition).Tail(ctx, tailFrom, since, u.reader(addTail)) })
	g.Go(func() error { return u.addRuns(ctx, since) })
	if err := g.Wait(); err != nil {
		return err
	}
	for _, e := range tail {
		u.window.Add(e)
	}
	return nil
}

// addRuns adds the runs, and the sends in front of each.
func (u *unloadedSends) addRuns(ctx context.Context, since time.Time) error {
	from := u.from
	read := u.reader(u.window.Add)
	for _, run := range u.runs {
		err := u.client.random(u.partition).Since(ctx, from, run[0].Offset, since, func(m *ydb.Message) bool {
			read(m)
			return true
		})
		if err != nil {
			return err
		}
		for _, id := range run {
			u.window.Add(entryOf(id.Hash, u.partition, id.Offset, id.Time))
		}
		from = endOf(run)
	}
	return nil
}

// reader returns a function that passes the entry of a message to add, if it is a send with a key.
func (u *unloadedSends) reader(add func(dedup.Entry)) func(*ydb.Message) {
	var headers headerReader
	return func(m *ydb.Message) {
		key, isSend := headers.deduplicationKey(u.rules, u.partition, m)
		if isSend && key != (dedup.Key{}) {
			add(entryOf(key, u.partition, m.Offset, m.WriteTime))
		}
	}
}

// endOf returns the offset after a run.
func endOf(run []lease.BacklogID) int64 { return run[len(run)-1].Offset + 1 }
