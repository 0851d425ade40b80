package broker

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/operator"
)

// Edit applies an operator's action, such as delete or redrive, to messages that Peek has found. It keeps their order
// within each partition, and changes the partitions concurrently. It returns how many messages it has changed, even
// after an error. For a redrive, the callback names each message's destination queue. The error is a
// *consumer.UnmovableError only if nothing else has failed.
func (b *Broker) Edit(ctx context.Context, action operator.Action, entries []PageEntry, target func(*operator.Message) string) (changed int, err error) {
	targetOf := func(m *operator.Message) uint64 { return consumer.TargetOf(b.canonical(target(m))) }
	runs := byPartition(entries)
	counts := make([]int, len(runs))
	rejections := make([]error, len(runs))
	var edits errgroup.Group
	edits.SetLimit(consumer.ConcurrentSearches)
	for i, run := range runs {
		e := editOf(action, run, targetOf)
		edits.Go(func() error {
			o := b.dispatch(ctx, run[0].shard, &operation{kind: opEdit, edit: e})
			if action.Moves {
				b.noteMoves(run[0].shard)
			}
			counts[i] = o.moved
			if errors.As(o.err, new(*consumer.UnmovableError)) {
				rejections[i] = o.err
				return nil
			}
			return o.err
		})
	}

	err = edits.Wait()
	for i := range runs {
		changed += counts[i]
		err = cmp.Or(err, rejections[i])
	}
	return changed, err
}

// editOf returns the request that applies an action to messages of one partition.
func editOf(action operator.Action, run []PageEntry, target func(*operator.Message) uint64) *forward.Edit {
	e := &forward.Edit{Action: action.Name, Partition: run[0].Message.Partition}
	for i := range run {
		p := forward.Pick{Offset: run[i].Message.Offset, Receives: run[i].Receives}
		if action.Moves {
			p.Target = target(&run[i].Message)
		}
		e.Picks = append(e.Picks, p)
	}
	return e
}

// byPartition groups entries by partition, in the order in which the partitions first occur.
func byPartition(entries []PageEntry) (runs [][]PageEntry) {
	for _, e := range entries {
		i := slices.IndexFunc(runs, func(run []PageEntry) bool { return run[0].Message.Partition == e.Message.Partition })
		if i < 0 {
			i = len(runs)
			runs = append(runs, nil)
		}
		runs[i] = append(runs[i], e)
	}
	return runs
}

func validEdit(e *forward.Edit) bool {
	if e == nil || len(e.Picks) > operator.MaxMessageLimit {
		return false
	}
	action, known := operator.Find(e.Action)
	if !known {
		return false
	}
	for _, p := range e.Picks {
		if p.Offset < 0 || p.Offset >= 1<<offsetBits {
			return false
		}
		if action.Moves && p.Target <= consumer.TargetSources {
			return false
		}
	}
	return true
}
