package overview

import (
	"cmp"
	"context"
	"slices"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/operator"
)

// clearGaps searches a plan's unchecked gaps until the plan can be compacted safely, or all have been searched. It begins
// with the last gaps, whose messages were just read, but postpones the wide ones. A plan that fits already costs no search.
func (o *Overview) clearGaps(ctx context.Context, q *broker.Queue, query admin.MessageQuery, plan *operator.ReplayPlan) error {
	unchecked := plan.UncheckedGaps()
	pages := func(gap operator.Gap) int64 { return (gap.To - gap.From) / operator.MaxMessageLimit }
	slices.SortStableFunc(unchecked, func(a, b operator.Gap) int { return cmp.Compare(pages(b), pages(a)) })
	excess := len(unchecked) - operator.MaxPlanGaps
	for count := excess; excess > 0 && len(unchecked) > 0; count *= 2 {
		first := max(0, len(unchecked)-count)
		gaps := unchecked[first:]
		unchecked = unchecked[:first]
		slices.SortFunc(gaps, func(a, b operator.Gap) int { return a.Start().Compare(b.Start()) })

		// Search the messages in the queue first. One that is deleted meanwhile is then found by the second search.
		for _, state := range []string{"", operator.StateDeleted} {
			query.State = state
			var err error
			gaps, err = o.gapsWithoutMatch(ctx, q, query, gaps)
			if err != nil {
				return err
			}
		}
		for _, gap := range gaps {
			plan.Clear(gap)
		}
		excess -= len(gaps)
	}
	return nil
}

// gapsWithoutMatch returns those of the ascending gaps in which a query finds no message.
func (o *Overview) gapsWithoutMatch(ctx context.Context, q *broker.Queue, query admin.MessageQuery, gaps []operator.Gap) (empty []operator.Gap, err error) {
	query.PageToken = ""
	query.Partition = nil
	query.BodyLimit = 1
	for len(gaps) > 0 {
		partition := gaps[0].Partition
		from := gaps[0].From
		if query.Partition != nil && *query.Partition == partition {
			from = max(from, query.Offset) // The previous page may have ended within this gap.
		}
		query.Partition = &partition
		query.Offset = from
		query.Limit = operator.MaxMessageLimit
		if last := gaps[len(gaps)-1]; last.Partition == partition {
			query.Limit = int(min(operator.MaxMessageLimit, last.To-from))
		}
		page, err := o.peek(ctx, q, &query, forward.Peek{})
		if err != nil {
			return nil, err
		}

		gaps = slices.DeleteFunc(gaps, func(gap operator.Gap) bool { return hasEntryIn(page, gap) })
		for len(gaps) > 0 && gaps[0].Partition == partition && (len(page.Cursor) == 0 || gaps[0].To <= page.Cursor[0].Offset) {
			empty = append(empty, gaps[0])
			gaps = gaps[1:]
		}
		if len(page.Cursor) > 0 {
			query.Offset = page.Cursor[0].Offset
		}
	}
	return empty, nil
}

// hasEntryIn reports whether a page in ascending order has a message in a gap.
func hasEntryIn(page *broker.Peeked, gap operator.Gap) bool {
	end := operator.Position{Partition: gap.Partition, Offset: gap.To}
	i, _ := slices.BinarySearchFunc(page.Entries, gap.Start(), func(e broker.PageEntry, at operator.Position) int {
		return e.Message.Position().Compare(at)
	})
	return i < len(page.Entries) && page.Entries[i].Message.Position().Compare(end) < 0
}
