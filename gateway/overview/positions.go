package overview

import (
	"cmp"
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
// later pages. It ignores the query's order and page token.
func (o *Overview) peekAt(ctx context.Context, q *broker.Queue, query admin.MessageQuery, p forward.Peek, positions operator.Positions) (*broker.Peeked, operator.Positions, error) {
	if len(positions.List) == 0 {
		return new(broker.Peeked), positions, nil
	}
	first := positions.List[0]
	next := operator.Position{Partition: first.Partition + 1}
	same, _ := positions.Split(next)
	page := new(broker.Peeked)
	if query.Partition == nil || *query.Partition == first.Partition {
		span := same.List[len(same.List)-1].Offset + 1 - first.Offset
		query.Limit = int(min(int64(cmp.Or(query.Limit, admin.DefaultMessageLimit)), span))
		query.Partition = &first.Partition
		query.Offset = max(query.Offset, first.Offset)
		query.Newest = false
		query.PageToken = ""
		var err error
		if page, err = o.peek(ctx, q, &query, p); err != nil {
			return nil, positions, err
		}
	}
	if len(page.Cursor) > 0 {
		next = operator.Position(page.Cursor[0])
	}
	_, rest := positions.Split(next)
	page.Entries = slices.DeleteFunc(page.Entries, func(e broker.PageEntry) bool {
		return !same.Contains(e.Message.Partition, e.Message.Offset)
	})
	page.Remaining = int64(len(rest.List))
	page.Cursor = nil
	if len(rest.List) > 0 {
		page.Cursor = []consumer.Position{consumer.Position(rest.List[0])}
	}
	return page, rest, nil
}
