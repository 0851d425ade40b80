package overview

import (
	"context"
	"slices"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/operator"
)

// positionsScope identifies the queue in a token of positions. It changes with each restore, after which other messages
// can have the same positions.
func positionsScope(q *broker.Queue) uint64 { return q.Incarnation ^ q.Restores.Last() }

// positionsOf returns the partitions and offsets of the messages, of which there must be at most
// operator.MaxMessageLimit.
func positionsOf(q *broker.Queue, entries []broker.PageEntry) operator.Positions {
	list := make([]operator.Position, len(entries))
	for i := range entries {
		list[i] = entries[i].Message.Position()
	}
	return operator.NewPositions(positionsScope(q), list)
}

// parsePositions decodes a token of message positions, and drops those that earlier pages of the query
// have covered.
func parsePositions(q *broker.Queue, token string, query *admin.MessageQuery) (operator.Positions, error) {
	positions, err := operator.ParsePositions(token)
	switch {
	case err != nil:
		return positions, invalidQuery("positions is %.64q, but %v", token, err)
	case positions.Incarnation != positionsScope(q):
		return positions, invalidQuery("positions belongs to another queue, or to an earlier queue of this name, or predates a restore")
	}
	cursor, err := parsePageToken(q, query)
	if len(cursor) > 0 {
		_, positions = positions.Split(operator.Position(cursor[0]))
	}
	return positions, err
}

// peekAt returns a page of the messages at the given offsets that match the query, and the offsets that are left for
// later pages. It searches at most maxPartitions, and ignores the query's order and page token.
func (o *Overview) peekAt(ctx context.Context, q *broker.Queue, query admin.MessageQuery, p forward.Peek, positions operator.Positions, maxPartitions int) (*broker.Peeked, operator.Positions, error) {
	if len(positions.List) == 0 {
		return new(broker.Peeked), positions, nil
	}
	within := make(map[int64]consumer.Span)
	rest := positions
	for len(rest.List) > 0 && len(within) < maxPartitions {
		first := rest.List[0]
		var same operator.Positions
		same, rest = rest.Split(operator.Position{Partition: first.Partition + 1})
		within[first.Partition] = consumer.Span{Partition: first.Partition, From: first.Offset, End: same.List[len(same.List)-1].Offset + 1}
	}

	query.Newest = false
	query.PageToken = ""
	page, err := o.peekWithin(ctx, q, &query, p, within)
	if err != nil {
		return nil, positions, err
	}
	if len(page.Cursor) > 0 {
		_, rest = positions.Split(operator.Position(page.Cursor[0]))
	}
	page.Entries = slices.DeleteFunc(page.Entries, func(e broker.PageEntry) bool {
		return !positions.Contains(e.Message.Partition, e.Message.Offset)
	})
	page.Remaining = int64(len(rest.List))
	page.Cursor = nil
	if len(rest.List) > 0 {
		page.Cursor = []consumer.Position{consumer.Position(rest.List[0])}
	}
	return page, rest, nil
}
