package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/format"
	"sqsgate/partition"
)

var errNoWriters = errors.New("sending to a FIFO queue needs Options.Writers")

// Send stores those messages of a FIFO queue whose deduplication IDs are new, and returns for each message the
// position of the first message with its ID. The IDs must be distinct. write is called at most once, with the
// records to store, and must return one result for each.
//
// The errors are those of Reserve, of codec.Encode and of write, and ErrInDoubt for a message that must not be
// retried, because a later message of its group is stored. At a stable owner, a send takes one round trip.
func (q *Queue) Send(ctx context.Context, messages []codec.Message, write func([]partition.Message) []partition.Result) []Written {
	s, err := q.beginSend(ctx, messages)
	if err != nil {
		return slices.Repeat([]Written{{Err: err}}, len(messages))
	}
	defer q.window.complete(s.reservations, s.recorded) // even after a panic
	for i, r := range s.reservations {
		if r.Duplicate {
			s.noteDuplicate(&s.entries[i], position{r.Partition, r.Offset})
		}
	}
	s.proveBeforeWrite(ctx)
	fresh := s.encode(messages)
	if len(fresh) > 0 {
		s.beginOverlap()
		s.noteResults(write(fresh))
		s.findFirsts(ctx)
	}
	return s.finish(ctx)
}

// send is the state of one call of Queue.Send. Its slices have one element for each message.
type send struct {
	queue        *Queue
	window       *window
	layout       *partition.Map
	proofs       proofs
	gapProofs    proofs // for the offsets in front of the stored messages
	writeBegan   time.Time
	restores     int64 // the window's, when the send began
	reservations []Reservation
	recorded     []Written // for window.complete; an error leaves the ID to the messages that were read
	entries      []sendEntry
}

// sendEntry is the state of one message of a send.
type sendEntry struct {
	id      DeduplicationID
	checked codec.Checked
	result  partition.Result
	stored  bool // the write has succeeded
	first   position
	// repeated means that first is a message which was read, and may be older than the send.
	repeated bool
	// contested means that another message has the ID, or may have it. The response then depends on whether it was purged.
	contested bool
	// skipped means that the message is a duplicate, and is not written. A duplicate is written as a spare if the
	// owner may yet drop the first message. The owner then delivers exactly one of the two.
	skipped, spare bool
	// unjudged means that the owner may yet drop the first message, and that no spare can replace it.
	unjudged bool
	err      error
}

// beginSend notes how far the window covers the partition of each message, and then reserves the IDs.
func (q *Queue) beginSend(ctx context.Context, messages []codec.Message) (*send, error) {
	if q.opts.Writers == nil {
		return nil, errNoWriters
	}
	history, err := q.awaitWindow(ctx)
	if err != nil {
		return nil, err
	}
	s := &send{
		queue:    q,
		window:   q.window,
		proofs:   proofs{assignment: q.assignment, window: q.window, interrupts: history.interrupts},
		restores: history.restores,
		recorded: slices.Repeat([]Written{{Err: ErrUnavailable}}, len(messages)),
		entries:  make([]sendEntry, len(messages)),
	}
	// With an older layout, the purged messages of a child would count as unchecked.
	if err := s.loadLayout(ctx, q.window.coverage.lastPurged.Load()); err != nil {
		return nil, err
	}
	ids := make([]DeduplicationID, len(messages))
	for i := range messages {
		ids[i] = DeduplicationID{ID: messages[i].DeduplicationID, Group: messages[i].GroupID}
		s.entries[i].id = ids[i]
		id, routed := s.layout.ForGroup(messages[i].GroupID)
		if !routed {
			continue
		}
		if err := s.window.coverAncestors(ctx, id, s.ancestors, s.skipAncestor); err != nil {
			return nil, err
		}
		_, upto := s.window.coverage.of(id).bounds()
		s.entries[i].checked = codec.Checked{Partition: id, Offset: upto, Valid: true}
	}
	s.reservations, err = q.window.reserveFor(ctx, ids, s.judgedBy)
	return s, err
}

// judgedBy reports whether the purge marks of a partition can decide if one of the messages is a duplicate. Those are
// the marks of its own partition, of the descendants if that has split, and of the ancestors until it has inherited.
func (s *send) judgedBy(partition int64) bool {
	assignment := s.window.assignment
	for i := range s.entries {
		checked := s.entries[i].checked
		if !checked.Valid || checked.Partition == partition || slices.Contains(assignment.ancestors(partition), checked.Partition) {
			return true
		}
		o := assignment.of(checked.Partition)
		inherited := o != nil && o.inherited.Load()
		if !inherited && slices.Contains(s.ancestors(checked.Partition), partition) {
			return true
		}
	}
	return false
}

// noteDuplicate prepares the entry of a message whose ID is in the window.
func (s *send) noteDuplicate(e *sendEntry, first position) {
	e.first = first
	e.repeated = true
	e.contested = true
	s.proofs.begin(first.partition) // It overlaps with the write.
	own := e.checked.Partition
	compared := first.partition == own || slices.Contains(s.ancestors(own), first.partition)
	doubtful := s.mayYetBeDropped(first)
	e.spare = e.checked.Valid && compared && doubtful
	e.unjudged = doubtful && !e.spare
	e.skipped = !e.spare
	if e.spare {
		e.checked = codec.Checked{Partition: first.partition, Offset: first.offset, Valid: true} // A purge of the first message covers it too.
	}
}

// mayYetBeDropped reports whether a message may be the duplicate of one that is too old for the window. Only its owner
// can tell, once it has loaded the message.
func (s *send) mayYetBeDropped(at position) bool {
	if !s.window.coverage.of(at.partition).mayBeScanned(at.offset) {
		return false
	}
	o := s.window.assignment.of(at.partition)
	return o == nil || o.cursor.Load() <= at.offset
}

// loadLayout gets a layout of the topic that is no older than a partition.
func (s *send) loadLayout(ctx context.Context, id int64) (err error) {
	writers, topic := s.queue.opts.Writers, s.queue.spec.Topic
	layout := s.layout
	if layout == nil {
		layout, err = writers.Map(ctx, topic)
	}
	if err == nil && layout.All()[len(layout.All())-1].ID < id {
		layout, err = writers.MapWith(ctx, topic, id)
	}
	if err == nil {
		s.layout = layout
	}
	return err
}

// ancestors is an ancestorFunc. It uses the layout, because writers can learn of a split before the owners do.
func (s *send) ancestors(id int64) (list []int64) {
	info, _ := s.layout.Info(id)
	for _, parent := range info.Parents {
		if _, listed := s.layout.Info(parent); listed {
			list = append(append(list, parent), s.ancestors(parent)...)
		}
	}
	return list
}

// proveBeforeWrite fails the new messages that must not be written. A message waits for the proofs of the duplicates
// in front of it in its group, because a retry could store those behind it. Without a mandate it waits for a proof
// too, so that a former owner begins no write after a takeover.
func (s *send) proveBeforeWrite(ctx context.Context) {
	mandated := s.mandated()
	for i := range s.entries {
		e := &s.entries[i]
		if e.skipped {
			continue
		}
		if !mandated {
			e.err = s.proofs.await(ctx, e.checked.Partition)
		}
		for j := range i {
			earlier := &s.entries[j]
			if earlier.id.Group != e.id.Group {
				continue
			}
			if s.reservations[j].Duplicate && earlier.err == nil {
				earlier.err = s.confirmFirst(ctx, earlier)
			}
			e.err = cmp.Or(e.err, earlier.err)
		}
	}
}

// encode returns the records of the messages that are neither skipped nor failed.
func (s *send) encode(messages []codec.Message) []partition.Message {
	records := make([]partition.Message, 0, len(messages))
	private := s.queue.PrivateDeduplication()
	storeChecked := s.queue.opts.Level() >= format.Ranges
	for i, m := range messages {
		if s.entries[i].skipped || s.entries[i].err != nil {
			continue
		}
		m.PrivateDeduplication = private || s.entries[i].spare
		var checked codec.Checked
		if storeChecked {
			checked = s.entries[i].checked
		}
		record, err := codec.EncodeChecked(&m, checked)
		if err != nil {
			s.entries[i].err = err
			continue
		}
		records = append(records, partition.Message{Group: m.GroupID, Record: record})
	}
	return records
}

// noteResults takes the results of the write, and covers the offsets that were acknowledged.
func (s *send) noteResults(results []partition.Result) {
	s.endOverlap()
	for i := range s.entries {
		e := &s.entries[i]
		if e.skipped || e.err != nil {
			continue
		}
		e.result = results[0]
		results = results[1:]
		e.err = e.result.Err
		e.stored = e.err == nil
		if !e.spare {
			e.first = position{e.result.Partition, e.result.Offset}
		}
		if e.stored && !e.result.Located {
			s.window.coverage.of(e.result.Partition).wrote(e.result.Offset)
		}
		rejected := errors.Is(e.err, partition.ErrThrottled) || errors.Is(e.err, partition.ErrOverloaded)
		if !e.stored && !rejected {
			s.window.withdraw(position{e.checked.Partition, e.checked.Offset}, s.layout)
		}
	}
}

// findFirsts finds the first message with the ID of each stored message.
func (s *send) findFirsts(ctx context.Context) {
	var suspects []suspect
	for i := range s.entries {
		e := &s.entries[i]
		if !e.stored || e.spare {
			continue
		}
		e.err = s.awaitCoverage(ctx, e.first)
		if e.err != nil {
			continue
		}
		own := placedID{s.reservations[i].key, e.first.partition, time.Now().UnixMilli(), e.first.offset}
		s.compare(e, own)
		if spans := uncheckedSpans(e.checked, own.partition, own.offset, s.ancestors, s.window.coverage.markOf); len(spans) > 0 {
			suspects = append(suspects, suspect{own, spans})
		}
	}
	if len(suspects) > 0 {
		s.findLateCopies(ctx, suspects)
	}
}

// awaitCoverage returns when the window covers a position and everything in front of it.
func (s *send) awaitCoverage(ctx context.Context, p position) error {
	if err := s.loadLayout(ctx, p.partition); err != nil {
		return err
	}
	if err := s.window.coverAncestors(ctx, p.partition, s.ancestors, s.skipAncestor); err != nil {
		return err
	}
	if s.window.skipForeign(ctx, p.partition, p.offset+1, &s.gapProofs) {
		return nil
	}
	wait := gapWait
	if c := s.window.coverage.of(p.partition); c.backlogged.Load() && c.shared.lasts() {
		wait = ackWait
	}
	return s.window.awaitCoverage(ctx, p.partition, p.offset+1, s.ancestors, wait)
}

// compare checks a stored message against the messages with its ID that were read during its reservation.
func (s *send) compare(e *sendEntry, own placedID) {
	e.contested = e.result.Located || s.window.restores.Load() != s.restores
	for _, seen := range s.window.of(own.key).sightings(own.key) {
		at := seen.position()
		itself := at == own.position() && !e.result.Located
		if itself || own.position().before(at) {
			continue
		}
		if at.partition != own.partition && !slices.Contains(s.ancestors(own.partition), at.partition) {
			continue // Neither partition removes a duplicate of the other's message.
		}
		e.contested = true
		if seen.counts && !e.first.before(at) {
			e.first = at
			e.repeated = true
		}
	}
}

// findLateCopies checks the messages whose writes have overlapped with a purge.
func (s *send) findLateCopies(ctx context.Context, suspects []suspect) {
	originals, err := s.window.findOriginals(ctx, suspects)
	for _, m := range suspects {
		e := &s.entries[slices.IndexFunc(s.reservations, func(r Reservation) bool { return r.key == m.key })]
		if err != nil {
			e.err = fmt.Errorf("%w: %s", ErrUnavailable, err.Error())
		} else if original, late := originals[m.position()]; late {
			e.first = original
			e.repeated = true
			e.contested = true
		}
	}
}

// finish proves ownership where a response needs it, and returns the responses.
func (s *send) finish(ctx context.Context) []Written {
	for i := range s.entries {
		if e := &s.entries[i]; e.contested && e.err == nil {
			s.proofs.begin(e.first.partition)
		}
	}
	written := make([]Written, len(s.entries))
	for i := range s.entries {
		e := &s.entries[i]
		if e.contested && e.err == nil {
			e.err = s.confirmFirst(ctx, e)
		}
		written[i] = Written{Partition: e.first.partition, Offset: e.first.offset, Err: e.err}
		switch {
		case !e.stored:
		case e.err != nil:
			s.window.withdraw(position{e.result.Partition, e.result.Offset}, s.layout)
			if s.overtaken(i) {
				written[i].Err = fmt.Errorf("%w: a later message of the group is stored: %s", ErrInDoubt, e.err.Error())
			}
		case !e.repeated:
			s.recorded[i] = written[i]
		}
	}
	return written
}

// confirmFirst confirms that the first message of a contested entry counts. A read of IDs cannot see that a message was
// dropped as the duplicate of one that has been purged or has expired since, so the owner is asked.
func (s *send) confirmFirst(ctx context.Context, e *sendEntry) error {
	if err := s.proofs.confirm(ctx, e.first.partition); err != nil {
		return err
	}
	if !e.repeated {
		return nil // The first message is the entry's own.
	}
	key := s.window.rules.deduplicationKey(e.id)
	dropped, err := s.proofs.dropped(ctx, e.first)
	if err == nil && !dropped && e.unjudged {
		dropped, err = s.window.repeatsExpiredID(ctx, key, e.first)
	}
	if err != nil || !dropped {
		return err
	}
	s.window.of(key).retract(key, time.Now().UnixMilli(), e.first.partition, e.first.offset)
	s.window.withdraw(position{e.first.partition, e.first.offset + 1}, s.layout) // It may have hidden a later message.
	return fmt.Errorf("%w: the earlier message with this deduplication ID was not delivered", ErrUnavailable)
}

// overtaken reports whether a later message of an entry's group is stored. If the entry's own copy counts as a
// duplicate of a purged message, a retry would store it behind that one.
func (s *send) overtaken(i int) bool {
	return slices.ContainsFunc(s.entries[i+1:], func(later sendEntry) bool {
		return later.stored && later.id.Group == s.entries[i].id.Group
	})
}
