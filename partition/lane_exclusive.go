package partition

import (
	"context"
	"fmt"
	"slices"
	"sync"
)

// ConfirmOwnerWith lets the writer find earlier writes of new messages without a clock, and usually without reading.
// A message is new if this writer is the first to be given it, and Numbered.Tried is not set then. The caller promises
// that only a writer that replaces this one can write such a message too.
//
// confirm must return nil only if, at some moment during its call, no writer has replaced this one yet. It may be
// called concurrently, and is retried after an error. Call ConfirmOwnerWith before the first write.
func (l *Lanes) ConfirmOwnerWith(confirm func(context.Context) error) { l.exclusive.confirm = confirm }

// exclusive finds the earlier writes of messages that only one writer has had; see Lanes.ConfirmOwnerWith. If the writer
// is still the owner after it has seen a partition inactive, no successor has written to that partition, and none ever
// will. Only the writer's own unacknowledged requests are then in doubt, and it knows at which offsets they can be.
//
// The zero value never applies. The lanes of one attempt may call noteWrite and searchActive concurrently.
type exclusive struct {
	confirm func(context.Context) error
	from    int64 // the messages from this sequence number on are new; 0 = none is known to be
	applies bool  // all messages of the current call are new
	// closed holds the partitions that were inactive before confirm succeeded.
	closed map[int64]bool

	mu sync.Mutex
	// writes holds each lane's latest write. It outlives the lanes, because an outdated partition map can bring back a
	// lane that was dropped.
	writes map[laneID]*ownWrite
}

// ownWrite is an attempt to write a batch of messages to a lane. Earlier attempts are settled, because a lane finds
// out its highest sequence number before it writes.
type ownWrite struct {
	highest int64 // the batch's last sequence number
	search        // begins with what the server has acknowledged
}

// begin starts a call for the messages.
func (e *exclusive) begin(messages []Numbered) {
	if e.confirm == nil {
		return
	}
	if e.from == 0 {
		if first := slices.IndexFunc(messages, func(m Numbered) bool { return !m.Tried }); first >= 0 {
			e.from = messages[first].Number
		}
	}
	e.applies = e.from > 0 && messages[0].Number >= e.from
}

// reset forgets all that is known about a deleted topic. The messages that were tried until now are no longer new.
func (e *exclusive) reset() { *e = exclusive{confirm: e.confirm} }

// noteWrite records that a lane has tried to write the sequence numbers up to highest. Those above its mark can only be
// stored at the offset floor or later.
func (e *exclusive) noteWrite(n *lane, highest, floor int64) {
	if e.confirm == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.writes == nil {
		e.writes = make(map[laneID]*ownWrite)
	}
	// The search covers all numbers and all times, so that only the offset bounds it.
	e.writes[n.laneID] = &ownWrite{highest: highest, mark: n.mark, floor: floor, number: 1}
}

// searchAncestor returns the highest sequence number of a lane whose partition is inactive in m, as far as the messages
// require.
func (e *exclusive) searchAncestor(ctx context.Context, d *destination, m *Map, id laneID, messages []Numbered) (int64, error) {
	if !e.closed[id.partition] {
		if err := e.confirmOwner(ctx); err != nil {
			return 0, err
		}
		e.closed = make(map[int64]bool)
		for _, info := range m.All() {
			e.closed[info.ID] = !info.Active
		}
	}
	return e.searchOwn(ctx, d, id, messages)
}

// searchActive is like searchAncestor for a lane whose session is open. That session fences a successor's earlier ones.
func (e *exclusive) searchActive(ctx context.Context, d *destination, id laneID, messages []Numbered) (int64, error) {
	if err := e.confirmOwner(ctx); err != nil {
		return 0, err
	}
	return e.searchOwn(ctx, d, id, messages)
}

func (e *exclusive) confirmOwner(ctx context.Context) error {
	if err := e.confirm(ctx); err != nil {
		// Do not wrap the cause, which would be taken for an error of the topic that is being written.
		return fmt.Errorf("confirming that no other gateway has taken over: %s", err.Error())
	}
	return nil
}

// searchOwn reads the partition only if an unacknowledged request may have stored one of the messages.
func (e *exclusive) searchOwn(ctx context.Context, d *destination, id laneID, messages []Numbered) (int64, error) {
	e.mu.Lock()
	w := e.writes[id]
	e.mu.Unlock()
	if w == nil {
		return 0, nil
	}
	if w.highest <= w.mark || w.highest < messages[0].Number {
		return w.mark, nil
	}
	err := w.run(ctx, d, id.partition, id.prefix(d.producer), messages)
	return w.mark, err
}
