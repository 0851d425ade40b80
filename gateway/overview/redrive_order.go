package overview

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/operator"
)

// A redrive from a FIFO queue must keep each group's order. If a message is in flight or was skipped, the later
// messages of its group must stay too. A skipped message may be visible again when a later page is processed, so
// the client carries the skipped groups from page to page.

// skippedGroups has the hashes of the groups in which a redrive has left a message behind. A hash collision is
// safe: it only makes the redrive skip an extra group.
type skippedGroups map[uint32]bool

func (s skippedGroups) add(group string) { s[crc32.ChecksumIEEE([]byte(group))] = true }

func (s skippedGroups) has(group string) bool { return s[crc32.ChecksumIEEE([]byte(group))] }

func (s skippedGroups) token() string {
	var raw []byte
	for _, hash := range slices.Sorted(maps.Keys(s)) {
		raw = binary.BigEndian.AppendUint32(raw, hash)
	}
	return base64.RawURLEncoding.EncodeToString(raw)
}

func parseSkippedGroups(token string) (skippedGroups, error) {
	raw, err := base64.RawURLEncoding.DecodeString(token)
	switch {
	case err != nil || len(raw)%crc32.Size != 0:
		return nil, invalidQuery("skipped_groups is %.64q, which is not a valid token", token)
	case len(raw) > admin.MaxSkippedGroups*crc32.Size:
		return nil, admin.ErrTooManySkippedGroups
	}
	s := skippedGroups{}
	for hash := range slices.Chunk(raw, crc32.Size) {
		s[binary.BigEndian.Uint32(hash)] = true
	}
	return s, nil
}

// firstInFlight returns the position of the first in-flight message in each FIFO group that the given messages belong
// to. It searches only their partitions and the ancestors of those, and not beyond the last of the messages.
func (o *Overview) firstInFlight(ctx context.Context, q *broker.Queue, entries []broker.PageEntry) (map[string]operator.Position, error) {
	if len(entries) == 0 {
		return map[string]operator.Position{}, nil
	}
	groups := make(map[string]bool)
	selected := make(map[operator.Position]bool, len(entries))
	partitions := make([]int64, len(entries))
	for i := range entries {
		groups[entries[i].Message.Group] = true
		selected[entries[i].Message.Position()] = true
		partitions[i] = entries[i].Message.Partition
	}
	lineage, err := q.Lineage(ctx, o.broker.Consumer, partitions)
	if err != nil {
		return nil, err
	}

	query := admin.MessageQuery{State: operator.StateInFlight, Limit: operator.MaxMessageLimit, BodyLimit: 1}
	if len(groups) == 1 {
		query.Group = entries[0].Message.Group
	}
	first := make(map[string]operator.Position)
	for more := true; more; {
		page, err := o.peekWithin(ctx, q, &query, forward.Peek{}, lineage)
		if err != nil {
			return nil, err
		}
		for i := range page.Entries {
			if m := &page.Entries[i].Message; groups[m.Group] && m.HoldsBackRedrive(selected[m.Position()]) {
				first[m.Group] = m.Position()
				delete(groups, m.Group)
			}
		}
		last := entries[len(entries)-1].Message.Position()
		more = len(page.Cursor) > 0 && operator.Position(page.Cursor[0]).Compare(last) < 0
		query.PageToken = pageToken(q, &query, page)
	}
	return first, nil
}

// behind reports whether redriving a message would let it overtake an in-flight or skipped message of its FIFO group.
func (e *editor) behind(m *operator.Message) bool {
	first, inFlight := e.inFlight[m.Group]
	overtakes := inFlight && first.Compare(m.Position()) < 0
	return overtakes || e.skipped.has(m.Group)
}

// skipRejected finds out which messages a redrive has left in the queue, and counts them as skipped. A message stays if
// the destination rejected a message of its group, or if a client received one in the meantime.
func (e *editor) skipRejected(ctx context.Context, entries []broker.PageEntry) error {
	receives := make(map[operator.Position]int, len(entries))
	for i := range entries {
		receives[entries[i].Message.Position()] = entries[i].Message.ReceiveCount
	}

	query := admin.MessageQuery{Limit: operator.MaxMessageLimit, BodyLimit: 1}
	for rest := positionsOf(e.queue, entries); len(rest.List) > 0; {
		page, left, err := e.overview.peekAt(ctx, e.queue, query, forward.Peek{}, rest, len(rest.List))
		if err != nil {
			return err
		}
		for i := range page.Entries {
			m := &page.Entries[i].Message
			switch {
			case m.Moving:
				continue
			case m.State == operator.StateInFlight && !m.TooLarge:
				e.result.InFlight++
				notReceived := m.ReceiveCount == receives[m.Position()] && !m.Paused
				if e.rejection != nil && notReceived { // The target's rejection made the message invisible.
					e.result.Rejected++
				}
			case e.ordered:
				e.result.Blocked++
			}
			if e.ordered {
				e.skipped.add(m.Group)
			}
		}
		rest = left
	}
	return nil
}
