package broker

import (
	"context"
	"slices"

	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/forward"
)

// editKinds returns the machine's inputs by the admin API's actions.
func editKinds() map[string]lease.Kind {
	return map[string]lease.Kind{admin.ActionDelete: lease.Discard, admin.ActionRedrive: lease.Redrive, admin.ActionRelease: lease.Reveal}
}

// Edit applies an action to the entries of a peek, in their order, and returns how many it has changed,
// even after an error. target names the queue to which a redrive moves a message.
func (b *Broker) Edit(ctx context.Context, q *Queue, action string, entries []PageEntry, target func(*admin.Message) string) (changed int, err error) {
	// Even if this gateway owns the queue, the next owner must be able to read the journal.
	if err := b.permit(q, &operation{kind: opEdit, edit: &forward.Edit{Action: action}}); err != nil {
		return 0, err
	}
	for _, run := range byPartition(entries) {
		e := &forward.Edit{Action: action, Partition: run[0].Message.Partition}
		for i := range run {
			p := forward.Pick{Offset: run[i].Message.Offset, Receives: run[i].Receives}
			if action == admin.ActionRedrive {
				p.Target = consumer.TargetOf(target(&run[i].Message))
			}
			e.Picks = append(e.Picks, p)
		}
		o := b.dispatch(ctx, run[0].shard, &operation{kind: opEdit, edit: e})
		if changed += o.moved; o.err != nil {
			return changed, o.err
		}
	}
	return changed, nil
}

// byPartition groups entries by partition, in the order in which the partitions first occur.
func byPartition(entries []PageEntry) (runs [][]PageEntry) {
	for _, e := range entries {
		i := slices.IndexFunc(runs, func(run []PageEntry) bool { return run[0].Message.Partition == e.Message.Partition })
		if i < 0 {
			i, runs = len(runs), append(runs, nil)
		}
		runs[i] = append(runs[i], e)
	}
	return runs
}

// edit runs an edit in this process.
func (b *Broker) edit(ctx context.Context, q *Queue, e *forward.Edit) (int, error) {
	picks := make([]lease.Pick, len(e.Picks))
	for i, p := range e.Picks {
		picks[i] = lease.Pick(p)
	}
	return b.Consumer.Queue(q.spec).Edit(ctx, editKinds()[e.Action], e.Partition, picks)
}

func validEdit(e *forward.Edit) bool {
	return e != nil && editKinds()[e.Action] != 0 && len(e.Picks) <= admin.MaxMessageLimit &&
		!slices.ContainsFunc(e.Picks, func(p forward.Pick) bool {
			return p.Offset < 0 || p.Offset >= 1<<offsetBits || e.Action == admin.ActionRedrive && p.Target <= consumer.TargetSources
		})
}
