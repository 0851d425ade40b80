package lease_test

import (
	"fmt"
	"slices"

	"sqsgate/consumer/lease"
)

// model is a naive implementation of the queue's rules: one list of messages, full scans, no timers. It
// does not predict which of several deliverable messages a receive gets; it checks the machine's choice
// and follows it.
type model struct {
	cfg        lease.Config
	now        int64
	msgs       []*message // everything loaded, in offset order
	cursor     int64
	purged     int64
	sequence   uint64 // of the latest move
	settled    uint64 // the moves up to this one began before the current step
	announced  uint64 // moves up to this one were announced by this machine
	holdAll    bool
	held       map[lease.Hash]bool
	ended      bool
	stuckSince int64 // the first pause in the last quarter of the retention since the last delete

	waits      map[lease.Hash]groupWait
	maybeNoisy bool                 // a group may have been noisy once; see TestFair
	effort     map[lease.Hash]int64 // ms of processing, by group
	attempts   map[lease.Hash]*try
	ancestors  map[int64][]*message // the messages in the logs of the ancestor partitions
	marks      map[int64]int64      // the purge offsets of the ancestors
}

// try is a receive with an attempt ID.
type try struct {
	at   int64
	msgs []*message
}

type message struct {
	lease.Message
	pausing
	gone        bool
	repeat      bool  // a duplicate
	until       int64 // invisible until then
	leased      bool  // until is the end of a lease
	hidden      bool  // was invisible at the last check
	delayed     bool  // hidden by a delay
	returned    bool  // standard: not fresh
	forced      bool
	inherited   bool   // the responses to the last receive are unknown
	repeats     int    // further responses to it that were not returned
	approximate bool   // the sent time stands for the write time
	move        uint64 // 0 = not moving
	target      uint64 // of the move
	letter      bool   // moving because of the redrive policy
	over        bool   // began to move because of its size
	tooLarge    bool   // held because of its size
	receives    uint32
	first, last int64
	by          *try // the receive that leased it, if that had an attempt ID
}

// isNew reports whether a delay can apply to the message.
func (m *message) isNew() bool { return m.receives == 0 && !m.forced && !m.paused }

func (q *model) sent(m *message) int64 {
	if m.SentTime != 0 {
		return m.SentTime
	}
	return m.WriteTime
}

func (q *model) expired(m *message) bool {
	return q.cfg.Retention > 0 && q.sent(m)+q.cfg.Retention <= q.now || q.expiredEarlier(m)
}

func (q *model) visible(m *message) bool { return !m.gone && m.move == 0 && m.until <= q.now }

func (q *model) exhausted(m *message) bool {
	pausedTooLong := m.suspect && q.inLastShare(m, q.now, 8)
	return q.cfg.MaxReceives > 0 && (m.receives >= q.cfg.MaxReceives || pausedTooLong) && !m.forced
}

// deliverable reports whether it is m's turn and, on a FIFO queue, no message of its group is moving.
func (q *model) deliverable(m *message) bool {
	return q.inTurn(m) && !q.awaitsMoves(m)
}

func (q *model) awaitsMoves(m *message) bool {
	return q.cfg.FIFO && slices.ContainsFunc(q.msgs, func(e *message) bool { return e.Group == m.Group && e.move != 0 })
}

// inTurn reports whether m is visible and, on a FIFO queue, each earlier message of its group is visible or moving.
func (q *model) inTurn(m *message) bool { return q.visible(m) && q.unblocked(m) }

// movable reports whether a move task may take m.
func (q *model) movable(m *message) bool {
	return (q.visible(m) || m.tooLarge && !m.gone) && q.unblocked(m)
}

func (q *model) unblocked(m *message) bool {
	if q.expired(m) {
		return false
	}
	if !q.cfg.FIFO {
		return true
	}
	if q.holdAll || q.held[m.Group] {
		return false
	}
	for _, e := range q.msgs {
		if e.Offset < m.Offset && e.Group == m.Group && !e.gone && e.move == 0 && !q.visible(e) {
			return false
		}
	}
	return true
}

// advance applies the deadlines that are due at now.
func (q *model) advance(now int64) {
	q.settled = q.sequence
	for _, m := range q.msgs {
		if !q.maybeNoisy && q.flies(m) && m.Group != (lease.Hash{}) {
			q.effort[m.Group] += max(0, now-q.now)
			q.maybeNoisy = q.effort[m.Group] >= 10_000
		}
	}
	q.now = max(q.now, now)
	for _, m := range q.msgs {
		if m.gone || m.move != 0 {
			continue
		}
		if !q.expired(m) {
			break
		}
		m.gone = true
	}
	for _, m := range q.msgs {
		if m.hidden && !m.gone && m.move == 0 && m.until <= q.now {
			m.hidden, m.leased, m.delayed, m.returned = false, false, false, true
			m.gone = q.expired(m)
		}
	}
	q.releaseOversized()
}

func (q *model) hide(m *message, until int64) {
	m.until, m.hidden = until, until > q.now
	if !m.hidden {
		m.returned = true
	}
}

func (q *model) due(m *message) int64 {
	if m.approximate {
		return q.sent(m) + q.cfg.Delay
	}
	if q.cfg.FIFO || m.Delay < 0 {
		return m.WriteTime + q.cfg.Delay
	}
	return m.WriteTime + m.Delay
}

func (q *model) delay(m *message) {
	m.until = q.due(m)
	m.hidden = m.until > q.now
	m.delayed = m.hidden
}

func (q *model) load(msg lease.Message) {
	m := &message{Message: msg}
	m.repeat = q.duplicate(msg)
	m.gone = m.repeat || msg.ForOtherQueue
	q.msgs = append(q.msgs, m)
	q.cursor = msg.Offset + 1
	if q.expired(m) {
		m.gone = true
	}
	q.delay(m)
}

// duplicate scans for an original with the same ID: a message that is not a duplicate itself and was
// not purged.
func (q *model) duplicate(msg lease.Message) bool {
	if !q.cfg.FIFO || msg.Deduplication == (lease.Hash{}) {
		return false
	}
	repeats := func(m *message, purged int64) bool {
		return m.Deduplication == msg.Deduplication && !m.repeat && m.Offset >= purged &&
			msg.WriteTime-m.WriteTime < q.cfg.DeduplicationWindow-msg.DeduplicationMargin
	}
	for partition, list := range q.ancestors {
		if slices.ContainsFunc(list, func(m *message) bool { return repeats(m, q.marks[partition]) }) {
			return true
		}
	}
	return slices.ContainsFunc(q.msgs, func(m *message) bool { return repeats(m, q.purged) })
}

func (q *model) find(offset int64) *message {
	for _, m := range q.msgs {
		if m.Offset == offset {
			return m
		}
	}
	return nil
}

// touch returns the message that a client refers to, or nil if it is gone or never existed.
func (q *model) touch(offset int64) *message {
	m := q.find(offset)
	if m == nil || m.gone {
		return nil
	}
	if q.expired(m) && m.move == 0 {
		m.gone = true
		return nil
	}
	return m
}

func (q *model) delete(offset int64, attempt uint32) lease.Outcome {
	if attempt == 0 {
		return lease.Gone
	}
	m := q.touch(offset)
	switch {
	case m == nil && offset < q.cursor:
		return lease.Done
	case m == nil || attempt > m.receives:
		return lease.Gone
	case q.cfg.FIFO && (!m.leased || m.move != 0 || attempt != m.receives):
		return lease.Expired
	case m.move != 0:
		return lease.Moving
	}
	q.stuckSince = 0
	m.gone = true
	return lease.Done
}

func (q *model) purge(upto int64) {
	q.ancestors = nil // all their messages were written earlier
	q.purged = max(q.purged, upto)
	q.cursor = max(q.cursor, upto)
	for _, m := range q.msgs {
		if m.Offset < upto && m.move == 0 {
			m.gone = true
		}
	}
}

func (q *model) configure(cfg lease.Config) {
	changed := q.cfg.Delay != cfg.Delay
	q.cfg = cfg
	for _, m := range q.msgs {
		if q.cfg.FIFO && changed && !m.gone && m.move == 0 && m.isNew() && !q.expired(m) {
			q.delay(m)
		}
	}
}

func (q *model) moved(sequence uint64) {
	for _, m := range q.msgs {
		if m.move != 0 && m.move <= sequence {
			m.gone, m.move = true, 0
		}
	}
}

func (q *model) unmovable(offset, ms int64) {
	m := q.find(offset)
	if m == nil || m.gone || m.move == 0 {
		return
	}
	m.move = 0
	if offset < q.purged || q.expired(m) {
		m.gone = true
		return
	}
	// Even with a zero timeout, the message becomes visible only in the next step.
	m.until, m.hidden, m.leased, m.forced = q.now+ms, true, false, true
}

// restart drops the state that is not durable. The delays of messages below checked are durable, but those of
// large ones only if a snapshot has journaled them. It reports whether a delay has changed.
func (q *model) restart(checked int64, journaled map[int64]bool) (changed bool) {
	q.announced, q.holdAll, q.held, q.ended = 0, false, nil, false
	for _, m := range q.msgs {
		m.inherited = true
		m.repeats = 0
		m.approximate = false
		switch {
		case m.gone || m.move != 0:
		case q.expired(m):
			m.gone = true
		case !q.cfg.FIFO && m.isNew() && m.Offset < checked && (!q.large(m) || journaled[m.Offset]):
			m.returned = m.hidden // its delay is journaled
		case m.isNew():
			before := *m
			q.delay(m)
			m.returned = m.hidden
			changed = changed || m.hidden != before.hidden || (m.hidden && m.until != before.until)
		case m.until <= q.now:
			m.hidden, m.leased, m.returned = false, false, true
		}
	}
	return changed
}

func (q *model) flies(m *message) bool { return !m.gone && m.move == 0 && m.hidden && !m.delayed }

func (q *model) inFlight() int {
	n := 0
	for _, m := range q.msgs {
		if q.flies(m) {
			n++
		}
	}
	return n
}

// move checks and follows one Move effect.
func (q *model) move(e lease.Effect) error {
	m := q.find(e.Offset)
	if m != nil && m.move == e.Sequence {
		if e.Sequence <= q.announced || e.Target != m.target || e.DeadLetter != m.letter {
			return fmt.Errorf("move %+v announced again, or to another target than %d", e, m.target)
		}
		q.announced = e.Sequence
		return nil
	}
	if m == nil || !q.movable(m) || e.DeadLetter && (!q.exhausted(m) && !m.over || e.Target != q.cfg.DeadLetters) || e.Sequence != q.sequence+1 {
		return fmt.Errorf("move %+v of %+v", e, m)
	}
	m.move, m.target, m.letter, m.leased, m.hidden = e.Sequence, e.Target, e.DeadLetter, false, false
	if m.tooLarge {
		m.tooLarge, m.until = false, 0
	}
	q.sequence, q.announced = e.Sequence, e.Sequence
	return nil
}

// moveOut checks the response to a MoveOut whose moves have been followed. Either the requested number
// of messages was moved, or no more could be.
func (q *model) moveOut(in lease.Input, before uint64, response lease.Effect) error {
	began := int(q.sequence - before)
	if response.Moves != began || began > in.Max || (began > 0 && response.Sequence != q.sequence) {
		return fmt.Errorf("%d moves began up to %d, the answer is %+v", began, q.sequence, response)
	}
	for _, m := range q.msgs {
		if began < in.Max && (in.Upto == 0 || m.Offset < in.Upto) && q.inTurn(m) {
			return fmt.Errorf("%d of %d moves began, but message %d could be moved", began, in.Max, m.Offset)
		}
	}
	return nil
}

// hand checks and follows the deliveries of one response.
func (q *model) hand(in lease.Input, got []lease.Delivery) error {
	limit := max(0, min(in.Max, q.cfg.MaxInFlight-q.inFlight()))
	if len(got) > limit {
		return fmt.Errorf("%d messages, limit %d", len(got), limit)
	}
	q.maybeNoisy = q.maybeNoisy || q.inFlight()+len(got) >= 30
	var handed []*message
	for i, d := range got {
		m := q.find(d.Offset)
		if m == nil || slices.Contains(handed, m) {
			return fmt.Errorf("message %d unknown or twice", d.Offset)
		}
		if err := q.mayFollow(m, handed); err != nil {
			return fmt.Errorf("message %d, number %d of the answer: %w", d.Offset, i, err)
		}
		handed = append(handed, m)
	}
	if q.cfg.MaxBytes > 0 && q.room(in, handed) < 0 {
		return fmt.Errorf("the answer %v has %d bytes too many", got, -q.room(in, handed))
	}
	// The next message may have been one that does not fit, which ends the response.
	full := q.cfg.MaxBytes > 0 && slices.ContainsFunc(q.msgs, func(m *message) bool {
		return q.deliverable(m) && !slices.Contains(handed, m) && q.size(m) > q.room(in, handed)
	})
	for i, m := range handed {
		if m.receives == 0 {
			m.first = q.now
		}
		m.receives++
		m.last = q.now
		m.times = append(m.times, q.now)
		m.forced = false
		m.paused = false
		m.inherited = false
		m.repeats = 0
		q.hide(m, q.now+in.Visibility)
		m.leased, m.returned, m.by = m.hidden, true, nil
		if want := m.delivery(); got[i] != want {
			return fmt.Errorf("delivery %+v, want %+v", got[i], want)
		}
	}
	if q.cfg.FIFO && in.AttemptID != (lease.Hash{}) && in.Visibility > 0 && len(got) > 0 {
		a := &try{q.now, handed}
		q.attempts[in.AttemptID] = a
		for _, m := range handed {
			m.by = a
		}
	}
	if len(got) == limit || full {
		return nil
	}
	for _, m := range q.msgs {
		if q.deliverable(m) && !slices.Contains(handed, m) && !behind(m, handed) {
			return fmt.Errorf("answer %v of at most %d left out %d", got, limit, m.Offset)
		}
	}
	return nil
}

// repeatable returns the messages that a retry with the attempt ID gets: within five minutes of the
// receive, and while all of them are still leased by it.
func (q *model) repeatable(h lease.Hash) []*message {
	a := q.attempts[h]
	if a == nil || q.now >= a.at+5*60*1000 {
		return nil
	}
	for _, m := range a.msgs {
		if m.by != a || !m.leased || m.gone || m.until <= q.now {
			return nil
		}
	}
	for _, m := range a.msgs {
		if q.touch(m.Offset) == nil {
			return nil
		}
	}
	return a.msgs
}

// repeat checks and follows the response to a retried receive.
func (q *model) repeat(msgs []*message, visibility int64, got []lease.Delivery) error {
	if len(got) != len(msgs) {
		return fmt.Errorf("%d messages, %d when first received", len(got), len(msgs))
	}
	for i, m := range msgs {
		q.hide(m, min(q.now+visibility, m.last+12*3600*1000))
		m.leased = m.hidden
		m.repeats++
		if want := m.delivery(); got[i] != want {
			return fmt.Errorf("delivery %+v, want %+v", got[i], want)
		}
	}
	return nil
}

// behind reports whether m waits for a delivered message of its group.
func behind(m *message, handed []*message) bool {
	return slices.ContainsFunc(handed, func(h *message) bool { return h.until > h.last && h.Group == m.Group })
}

// mayFollow reports whether m may come next in a response that delivered others.
func (q *model) mayFollow(m *message, handed []*message) error {
	if !q.inTurn(m) || q.leaves(m) {
		return fmt.Errorf("not deliverable: %+v", m)
	}
	for _, e := range q.msgs {
		// A move may have begun behind m in the same step.
		if q.cfg.FIFO && e.Group == m.Group && e.move != 0 && (e.Offset < m.Offset || e.move <= q.settled) {
			return fmt.Errorf("message %d of the group is moving", e.Offset)
		}
		if slices.Contains(handed, e) || !q.deliverable(e) || q.leaves(e) {
			continue
		}
		switch {
		case !q.cfg.FIFO:
			if !q.maybeNoisy && !m.returned && !e.returned && e.Offset < m.Offset {
				return fmt.Errorf("fresh message %d is older", e.Offset)
			}
		case e.Group == m.Group && e.Offset < m.Offset:
			return fmt.Errorf("message %d of the group is older", e.Offset)
		case len(handed) > 0 && e.Group == handed[len(handed)-1].Group && e.Group != m.Group:
			return fmt.Errorf("message %d of the last group was left out", e.Offset)
		}
	}
	return nil
}

// ready reports whether a receive would deliver or move a message. While a message is due but not
// processed until the next step, both results are valid.
func (q *model) ready() (ready, sure bool) {
	due := slices.ContainsFunc(q.msgs, func(m *message) bool { return m.hidden && q.visible(m) })
	return q.inFlight() < q.cfg.MaxInFlight && slices.ContainsFunc(q.msgs, q.deliverable), !due
}

// next returns the earliest time at which the state changes without an input.
func (q *model) next() (int64, bool) {
	at, ok := int64(0), false
	put := func(t int64) {
		if !ok || t < at {
			at, ok = t, true
		}
	}
	for _, m := range q.msgs {
		if !m.gone && m.move == 0 && m.hidden {
			put(m.until)
		}
	}
	for _, m := range q.msgs {
		if !m.gone && m.move == 0 && q.cfg.Retention > 0 && !q.stale(m) {
			put(q.sent(m) + q.cfg.Retention)
			break
		}
	}
	return at, ok
}

func (q *model) hold(in lease.Input) {
	if in.Kind == lease.Unhold && q.holdAll {
		return
	}
	if in.Kind != lease.Unhold || q.held == nil {
		q.holdAll, q.held = in.Kind == lease.Hold, make(map[lease.Hash]bool)
	}
	for _, g := range in.Groups {
		q.held[g] = in.Kind == lease.HoldOnly
	}
}

// groups checks the groups that have messages left.
func (q *model) groups(got []lease.Hash) error {
	all := make(map[lease.Hash]bool)
	for _, m := range q.msgs {
		if m.gone || !q.cfg.FIFO {
			continue
		}
		all[m.Group] = true
		if !q.stale(m) && !slices.Contains(got, m.Group) {
			return fmt.Errorf("groups %q, but %d is of %q", got, m.Offset, m.Group)
		}
	}
	for i, g := range got {
		if !all[g] || slices.Contains(got[:i], g) {
			return fmt.Errorf("groups %q, where %q has nothing, or is twice", got, g)
		}
	}
	return nil
}

// stale reports whether a message is visible but past its retention. The machine removes such messages
// lazily and may count them until then.
func (q *model) stale(m *message) bool { return q.visible(m) && q.expired(m) }

// commit returns the first offset that is not gone. With stale messages at the front, it may be the
// offset of any of them.
func (q *model) commit(offset int64) bool {
	for _, m := range q.msgs {
		if !m.gone && m.Offset == offset {
			return true
		}
		if !m.gone && !q.stale(m) {
			return false
		}
	}
	return offset == q.cursor
}

// counts returns the counts, and how many of the visible ones are stale.
func (q *model) counts() (c lease.Counts, stale int) {
	for _, m := range q.msgs {
		switch {
		case m.gone:
		case m.move != 0:
			c.Moving++
		case m.hidden && m.delayed:
			c.Delayed++
		case m.hidden, m.tooLarge:
			c.InFlight++
		default:
			c.Visible++
			if q.stale(m) {
				stale++
			}
		}
	}
	return c, stale
}
