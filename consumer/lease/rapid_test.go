package lease_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testsize"
)

// TestModel drives the machine and the naive model with the same inputs, on
// each kind of queue.
func TestModel(t *testing.T) { checkModelOfEachKind(t, 1) }

// A quick test draws about 15 steps, which rarely receive a message twice or restart twice.
func TestModelWithLongHistories(t *testing.T) {
	testsize.Long(t)
	checkModelOfEachKind(t, 5)
}

// checkModelOfEachKind draws histories that have rounds times the usual number of steps.
func checkModelOfEachKind(t *testing.T, rounds int) {
	for _, fifo := range []bool{false, true} {
		for _, retention := range []int64{0, 500} {
			for _, maxReceives := range []uint32{0, 1, 2} {
				cfg := lease.Config{FIFO: fifo, Retention: retention, MaxReceives: maxReceives}
				t.Run(fmt.Sprintf("fifo=%v,retention=%d,max_receives=%d", fifo, retention, maxReceives),
					func(t *testing.T) { checkModel(t, cfg, rounds) })
			}
		}
	}
}

func checkModel(t *testing.T, cfg lease.Config, rounds int) {
	rapid.Check(t, func(t *rapid.T) {
		d := newDriver(t, cfg)
		actions := map[string]func(*rapid.T){
			"load":       d.load,
			"load2":      d.load,
			"gap":        d.gap,
			"receive":    d.receive,
			"receive2":   d.receive,
			"delete":     d.delete,
			"visibility": d.visibility,
			"return":     d.giveBack,
			"undo":       d.undo,
			"fail again": d.failAgain,
			"purge":      d.purge,
			"tick":       d.tick,
			"wait":       d.wait,
			"moved":      d.moved,
			"move out":   d.moveOut,
			"unmovable":  d.unmovable,
			"stall":      d.stall,
			"hold":       d.hold,
			"ended":      d.ended,
			"configure":  d.configure,
			"raise":      d.raise,
			"sweep":      d.sweep,
			"forget":     d.forget,
			"peek":       d.peek,
			"snapshot":   d.snapshot,
			"restart":    d.restart,
			"":           d.check,
		}
		for range rounds {
			t.Repeat(actions)
		}
	})
}

type driver struct {
	m         *lease.Machine
	q         *model
	now       int64
	write     int64 // write time of the last message
	commit    int64
	ancestors []elderMessage
	left      []lease.Hash  // groups that are not drained, after the end
	eager     bool          // the current step follows a timer that is due immediately
	log       []lease.Input // loads and gaps
	snap      []byte
	journal   []lease.Op // since snap
}

func newDriver(t *rapid.T, cfg lease.Config) *driver {
	cfg.Delay = rapid.SampledFrom([]int64{0, 0, 30}).Draw(t, "delay")
	cfg.MaxInFlight = rapid.SampledFrom([]int{3, 1000}).Draw(t, "max_in_flight")
	cfg.Window, cfg.DeduplicationWindow = 1000, 100
	cfg.MaxBytes = rapid.SampledFrom([]int64{0, 640}).Draw(t, "max_bytes")
	cfg.MoveOversize = rapid.Bool().Draw(t, "move_oversize")
	d := &driver{m: lease.New(cfg), q: &model{cfg: cfg, attempts: map[lease.Hash]*try{}, effort: map[lease.Hash]int64{}}, now: 1000}
	d.snap = d.m.Snapshot(nil)
	if cfg.FIFO && rapid.Bool().Draw(t, "child") {
		d.inherit(t)
	}
	return d
}

// elderMessage is a message of partition 1, or of its descendant 3.
type elderMessage struct {
	partition int64
	lease.Message
}

// inherit gives the partition ancestors. The model computes their duplicates and purges from their
// complete logs.
func (d *driver) inherit(t *rapid.T) {
	d.q.ancestors, d.q.marks = make(map[int64][]*message), make(map[int64]int64)
	write := rapid.Int64Range(700, 1000).Draw(t, "elder_from")
	inherited := []lease.Ancestor{{Partition: 1}, {Partition: 3}}
	for i := range inherited {
		e := &inherited[i]
		for offset := range rapid.Int64Range(0, 6).Draw(t, "elder_messages") {
			write = min(1000, write+rapid.Int64Range(0, 90).Draw(t, "elder_age"))
			m := elderMessage{e.Partition, lease.Message{
				Offset: offset, WriteTime: write, Deduplication: hash(rapid.SampledFrom([]string{"", "x", "y"}).Draw(t, "elder_id")),
			}}
			if d.q.duplicate(m.Message) {
				e.Duplicates = append(e.Duplicates, lease.Duplicates{From: offset, To: offset + 1, At: write})
			} else {
				d.q.ancestors[e.Partition] = append(d.q.ancestors[e.Partition], &message{Message: m.Message})
			}
			d.ancestors = append(d.ancestors, m)
			e.Last = write
		}
	}
	// The purge follows the deduplication above, and clears the IDs of the first partition first.
	inherited[0].Purged = rapid.Int64Range(0, 6).Draw(t, "ancestor_purged")
	d.q.marks[1] = inherited[0].Purged
	d.write = write
	d.step(t, lease.Input{Kind: lease.Inherit, Ancestors: inherited})
	d.seenElders(0)
}

// seenElders reads the logs of the ancestors from a given time.
func (d *driver) seenElders(since int64) {
	for _, m := range d.ancestors {
		if m.WriteTime >= since {
			d.m.SeenAncestor(m.partition, m.Deduplication, m.WriteTime, m.Offset)
		}
	}
	d.m.AncestorIDsRead()
}

func (d *driver) forget(t *rapid.T) {
	partition := rapid.SampledFrom([]int64{1, 3}).Draw(t, "ancestor")
	in := lease.Input{Kind: lease.Forget, Partition: partition, Upto: rapid.Int64Range(0, 6).Draw(t, "upto")}
	if d.q.ancestors != nil {
		d.q.marks[partition] = max(d.q.marks[partition], in.Upto)
	}
	d.step(t, in)
}

// step applies one input to the machine and the model. Only requests have an outcome in the model.
func (d *driver) step(t *rapid.T, in lease.Input) {
	d.q.advance(d.now)
	var want lease.Outcome
	var again []*message
	switch in.Kind {
	case lease.Discard, lease.Redrive, lease.ReleasePicks, lease.ReleaseRejected: // see TestEdits
	case lease.Load:
		d.q.load(in.Message)
	case lease.Gap, lease.Committed:
		d.q.cursor = max(d.q.cursor, in.Upto)
	case lease.Repeat:
		want = lease.Done
		again = d.q.repeatable(in.AttemptID)
	case lease.Receive:
		want = lease.Done
		again = d.q.repeatable(in.AttemptID)
		if !d.q.cfg.FIFO && d.q.inFlight() >= d.q.cfg.MaxInFlight {
			want = lease.OverLimit
		}
	case lease.Delete, lease.Visibility, lease.Abandon, lease.Return, lease.Undo:
		want = d.q.actOnLease(in)
	case lease.Purge:
		d.q.purge(in.Upto)
		want = lease.Done
	case lease.MoveOut:
		want = lease.Done
	case lease.Moved:
		d.q.moved(in.Sequence)
	case lease.Unmovable:
		d.q.unmovable(in.Offset, in.Visibility)
	case lease.Stalled:
		d.q.dropObsoleteMoves(in.Sequence)
	case lease.Hold, lease.HoldOnly, lease.Unhold:
		d.q.hold(in)
	case lease.Sweep:
		d.q.sweep()
	case lease.Tick, lease.Ended, lease.Inherit, lease.Forget:
	}
	effects := d.m.Step(d.now, in)
	d.journal = d.m.TakeOps(d.journal)
	d.follow(t, effects, in, want, again)
	d.followWaits(t, in)
	if in.Kind == lease.Receive || in.Kind == lease.Tick {
		// A move exposes expired messages to the retention pointer, and one more Tick removes them.
		if at, ok := d.m.NextTimer(); ok && at <= d.now {
			if d.eager {
				t.Fatalf("nothing is left to do, but the next timer is %d at %d", at, d.now)
			}
			d.eager = true
			d.step(t, lease.Input{Kind: lease.Tick})
		}
		d.eager = false
	}
}

// follow checks the effects of one step. Only requests have an outcome; again is what a retried receive
// must return.
func (d *driver) follow(t *rapid.T, effects []lease.Effect, in lease.Input, want lease.Outcome, again []*message) {
	responses, before := 0, d.q.sequence
	var deliveries []lease.Delivery
	var response lease.Effect
	for _, e := range effects {
		switch e.Kind {
		case lease.Response:
			responses++
			if e.Outcome != want {
				t.Fatalf("answer %+v to %+v, want outcome %d", e, in, want)
			}
			response, deliveries = e, e.Deliveries
		case lease.Move, lease.MoveDropped:
		case lease.Oversize:
			if err := d.q.oversize(e); err != nil {
				t.Fatal(err)
			}
		case lease.Drained:
			i := slices.Index(d.left, e.Group)
			if i < 0 {
				t.Fatalf("group %q is drained, of %q", e.Group, d.left)
			}
			d.left = slices.Delete(d.left, i, i+1)
		}
	}
	if (responses == 1) != (want != 0) || responses > 1 {
		t.Fatalf("%d answers to %+v", responses, in)
	}
	// The moved messages came before the delivered ones or between them, so a move may depend on the
	// delivery of earlier messages of its group.
	var moves []lease.Effect
	for _, e := range effects {
		if e.Kind == lease.Move {
			moves = append(moves, e)
		}
	}
	follow := func() (err error) {
		for len(moves) > 0 && err == nil {
			if err = d.q.move(moves[0]); err == nil {
				moves = moves[1:]
			}
		}
		return err
	}
	_ = follow() // some moves depend on this response
	switch {
	case in.Kind == lease.MoveOut:
		if err := errors.Join(follow(), d.q.moveOut(in, before, response)); err != nil {
			t.Fatalf("moving out %+v: %v", in, err)
		}
	case again != nil || in.Kind == lease.Repeat:
		if err := d.q.repeat(again, in.Visibility, deliveries); err != nil {
			t.Fatalf("repeated receive %+v: %v", in, err)
		}
	case in.Kind == lease.Receive:
		if err := d.q.hand(in, deliveries); err != nil {
			t.Fatalf("receive %+v: %v", in, err)
		}
	}
	if err := follow(); err != nil {
		t.Fatal(err)
	}
}

func (d *driver) load(t *rapid.T) {
	if d.q.ended {
		return
	}
	for range rapid.IntRange(1, 4).Draw(t, "count") {
		// The log's clock is close to the machine's and never goes back.
		d.write = max(d.write, d.now-rapid.Int64Range(0, 20).Draw(t, "age"))
		msg := lease.Message{
			Offset:        d.m.Cursor(),
			WriteTime:     d.write,
			Delay:         rapid.SampledFrom([]int64{-1, -1, 0, 40}).Draw(t, "delay"),
			Group:         hash(rapid.SampledFrom([]string{"", "a", "b", "c"}).Draw(t, "group")),
			Deduplication: hash(rapid.SampledFrom([]string{"", "", "", "x", "y"}).Draw(t, "id")),

			DeduplicationMargin: rapid.SampledFrom([]int64{0, 30}).Draw(t, "margin"),
			Size:                rapid.SampledFrom([]int64{0, 0, 0, 10, 11, 320, 640, 641}).Draw(t, "size"),
			Immovable:           rapid.IntRange(0, 3).Draw(t, "immovable") == 0,
			ForOtherQueue:       rapid.IntRange(0, 7).Draw(t, "for another queue") == 7,
		}
		if rapid.IntRange(0, 5).Draw(t, "moved") == 0 {
			msg.SentTime = max(1, d.write-rapid.Int64Range(0, 600).Draw(t, "sent"))
		}
		in := lease.Input{Kind: lease.Load, Message: msg}
		d.log = append(d.log, in)
		d.step(t, in)
	}
}

func (d *driver) gap(t *rapid.T) {
	if d.q.ended {
		return
	}
	in := lease.Input{Kind: lease.Gap, Upto: d.m.Cursor() + rapid.SampledFrom([]int64{-1, 1, 70, 300}).Draw(t, "size")}
	d.log = append(d.log, in)
	d.step(t, in)
}

func (d *driver) receive(t *rapid.T) {
	d.step(t, lease.Input{
		Kind:       rapid.SampledFrom([]lease.Kind{lease.Receive, lease.Receive, lease.Receive, lease.Repeat}).Draw(t, "kind"),
		Max:        rapid.IntRange(1, 6).Draw(t, "max"),
		Visibility: rapid.SampledFrom([]int64{0, 5, 50, 50, 300, 400_000, 43_200_000}).Draw(t, "visibility"),
		AttemptID:  hash(rapid.SampledFrom([]string{"", "r1", "r2"}).Draw(t, "attempt")),
		Room:       rapid.SampledFrom([]int64{0, 0, 5, 640}).Draw(t, "room"),
	})
}

// handle draws an offset, usually of an existing message, and an attempt.
func (d *driver) handle(t *rapid.T) (offset int64, attempt uint32) {
	var alive []int64
	for _, m := range d.q.msgs {
		if !m.gone && m.receives > 0 {
			alive = append(alive, m.Offset)
		}
	}
	if len(alive) > 0 && rapid.IntRange(0, 9).Draw(t, "alive") > 0 {
		offset = rapid.SampledFrom(alive).Draw(t, "offset")
	} else {
		offset = rapid.Int64Range(0, d.q.cursor+2).Draw(t, "offset")
	}
	if m := d.q.find(offset); m != nil && rapid.IntRange(0, 9).Draw(t, "current") > 2 {
		return offset, m.receives
	}
	return offset, rapid.Uint32Range(0, 4).Draw(t, "attempt")
}

func (d *driver) delete(t *rapid.T) {
	offset, attempt := d.handle(t)
	d.step(t, lease.Input{Kind: lease.Delete, Offset: offset, Attempt: attempt, Received: d.timeOfHandle(t, offset)})
}

func (d *driver) visibility(t *rapid.T) {
	offset, attempt := d.handle(t)
	ms := rapid.SampledFrom([]int64{0, 0, 20, 100, 43_200_000}).Draw(t, "ms")
	d.step(t, lease.Input{
		Kind: lease.Visibility, Offset: offset, Attempt: attempt, Received: d.timeOfHandle(t, offset),
		Visibility: ms, OwnLease: rapid.Bool().Draw(t, "own"),
	})
}

func (d *driver) giveBack(t *rapid.T) {
	offset, attempt := d.handle(t)
	kind := rapid.SampledFrom([]lease.Kind{lease.Return, lease.Abandon}).Draw(t, "kind")
	in := lease.Input{Kind: kind, Offset: offset, Attempt: attempt}
	if rapid.Bool().Draw(t, "by handle") {
		in.Received = d.timeOfHandle(t, offset)
	}
	d.step(t, in)
}

func (d *driver) purge(t *rapid.T) {
	if rapid.IntRange(0, 3).Draw(t, "really") > 0 {
		t.Skip("purges are rare")
	}
	// The end of the log is never before the cursor. Standard queues have no
	// deduplication that a partial purge could split.
	size := rapid.SampledFrom([]int64{0, 1, 100}).Draw(t, "size")
	if !d.q.cfg.FIFO {
		size = rapid.SampledFrom([]int64{-5, -2, 0, 1}).Draw(t, "size")
	}
	upto := max(0, d.m.Cursor()+size)
	d.step(t, lease.Input{Kind: lease.Purge, Upto: upto})
}

func (d *driver) tick(t *rapid.T) { d.step(t, lease.Input{Kind: lease.Tick}) }

func (d *driver) wait(t *rapid.T) {
	if at, ok := d.m.NextTimer(); ok && rapid.Bool().Draw(t, "timer") {
		d.now = max(d.now, at)
		return
	}
	if rapid.IntRange(0, 9).Draw(t, "long") == 0 {
		d.now += rapid.SampledFrom([]int64{150_000, 299_990, 300_000}).Draw(t, "jump")
	}
	d.now += rapid.Int64Range(0, 120).Draw(t, "ms")
}

func (d *driver) moved(t *rapid.T) {
	d.step(t, lease.Input{Kind: lease.Moved, Sequence: rapid.Uint64Range(0, d.q.sequence).Draw(t, "sequence")})
}

func (d *driver) moveOut(t *rapid.T) {
	in := lease.Input{Kind: lease.MoveOut, Max: rapid.IntRange(1, 4).Draw(t, "max"), Target: rapid.Uint64Range(1, 3).Draw(t, "target")}
	if rapid.Bool().Draw(t, "bounded") {
		in.Upto = rapid.Int64Range(1, d.m.Cursor()+1).Draw(t, "upto")
	}
	d.step(t, in)
}

func (d *driver) unmovable(t *rapid.T) {
	for _, m := range d.q.msgs {
		if m.move != 0 && rapid.Bool().Draw(t, "this") {
			ms := rapid.SampledFrom([]int64{0, 10, 60}).Draw(t, "ms")
			d.step(t, lease.Input{Kind: lease.Unmovable, Offset: m.Offset, Visibility: ms})
			return
		}
	}
}

func (d *driver) hold(t *rapid.T) {
	in := lease.Input{Kind: rapid.SampledFrom([]lease.Kind{lease.Hold, lease.HoldOnly, lease.Unhold, lease.Unhold}).Draw(t, "kind")}
	for _, g := range []string{"", "a", "b", "c", "d"} {
		if in.Kind != lease.Hold && rapid.Bool().Draw(t, "group") {
			in.Groups = append(in.Groups, hash(g))
		}
	}
	d.step(t, in)
}

// ended ends the log, until the next restart.
func (d *driver) ended(t *rapid.T) {
	if d.q.ended || rapid.IntRange(0, 3).Draw(t, "really") > 0 {
		return
	}
	d.step(t, lease.Input{Kind: lease.Ended})
	d.q.ended = true
	d.left = d.m.Groups(nil)
}

func (d *driver) configure(t *rapid.T) {
	cfg := d.q.cfg
	cfg.Delay = rapid.SampledFrom([]int64{0, 30, 60}).Draw(t, "delay")
	if rapid.IntRange(0, 3).Draw(t, "redrive") == 0 {
		cfg.MaxReceives = rapid.SampledFrom([]uint32{0, 1, 2}).Draw(t, "max_receives")
		cfg.DeadLetters = rapid.SampledFrom([]uint64{0, 2, 9}).Draw(t, "dead_letters")
	}
	if cfg.Retention > 0 {
		cfg.Retention = max(100, cfg.Retention-50)
	}
	d.step(t, lease.Input{Kind: lease.Tick})
	d.q.configure(cfg)
	d.m.Configure(d.now, cfg)
}

func (d *driver) snapshot(*rapid.T) {
	d.snap = d.m.Snapshot(nil)
	d.journal = nil
}

// restart builds a new machine from the snapshot, the journal and the log.
func (d *driver) restart(t *rapid.T) {
	d.q.advance(d.now)
	d.m.Step(d.now, lease.Input{Kind: lease.Tick})
	d.m.Seen(lease.Hash{}, d.write, 0) // the IDs that a machine keeps depend on what it loads
	before, cursor := d.m.Digest(), d.m.Cursor()

	m := lease.New(d.q.cfg)
	if err := m.Restore(d.snap); err != nil {
		t.Fatal(err)
	}
	for _, op := range d.journal {
		if err := m.Apply(op); err != nil {
			t.Fatal(err)
		}
	}
	if again := lease.New(d.q.cfg); again.Restore(m.Snapshot(nil)) != nil ||
		!bytes.Equal(again.Snapshot(nil), m.Snapshot(nil)) {
		t.Fatal("a snapshot taken before the messages are loaded does not restore")
	}
	m.Recovered(d.now)
	checked := m.CheckedUpTo()
	journaled := m.Journaled()
	m.StartLoading()
	d.m = m
	changed := d.q.restart(checked, journaled)
	d.recoverPauses(t)
	// The consumer reads the log from the cursor on, and the deduplication IDs of one window before the
	// cursor or before now.
	first, since := m.Cursor(), d.write
	for _, in := range d.log {
		if in.Kind == lease.Load && in.Message.Offset >= first {
			since = min(since, in.Message.WriteTime)
			break
		}
	}
	since -= d.q.cfg.DeduplicationWindow
	if !m.KnowsAncestorIDs() {
		d.seenElders(since)
	}
	// Requests may arrive before everything is loaded. Those whose messages are in the journal behave as
	// if it were.
	early := rapid.IntRange(0, len(d.log)).Draw(t, "early")
	for i, in := range d.log {
		if i == early {
			d.handlesOnly(t)
		}
		if in.Kind == lease.Load && in.Message.Offset > m.Cursor() {
			t.Fatalf("cursor %d is before offset %d", m.Cursor(), in.Message.Offset)
		}
		if in.Kind == lease.Load && in.Message.Offset < first {
			if in.Message.WriteTime >= since && !m.KnowsIDs() {
				m.Seen(in.Message.Deduplication, in.Message.WriteTime, in.Message.Offset)
			}
			continue
		}
		effects := m.Step(d.now, in)
		d.follow(t, effects, in, 0, nil)
	}
	ops := m.TakeOps(nil)
	d.journal = append(d.journal, ops...)
	if m.Cursor() != cursor {
		t.Fatalf("cursor %d, before the restart %d", m.Cursor(), cursor)
	}
	m.IDsRead()
	m.Seen(lease.Hash{}, d.write, 0)
	if after := m.Digest(); early == len(d.log) && d.q.cfg.Retention == 0 && !changed && !bytes.Equal(before, after) {
		t.Fatalf("snapshot\n%x, before the restart\n%x", after, before)
	}
}

// handlesOnly runs deletes, pauses and visibility changes on a partly loaded machine. On a FIFO queue, the
// journal alone shows whether the lease of an unloaded message has expired, but not whether its
// retention has. The machine and the model therefore agree only while retention is off.
func (d *driver) handlesOnly(t *rapid.T) {
	if d.q.cfg.Retention != 0 {
		return
	}
	for range rapid.IntRange(0, 3).Draw(t, "handles") {
		offset, attempt := d.handle(t)
		if m := d.q.find(offset); m == nil {
			continue
		}
		if rapid.IntRange(0, 3).Draw(t, "repeat") == 0 {
			id := hash(rapid.SampledFrom([]string{"r1", "r2"}).Draw(t, "attempt"))
			d.step(t, lease.Input{Kind: lease.Repeat, AttemptID: id, Visibility: 30})
		} else if rapid.IntRange(0, 2).Draw(t, "pause") == 0 {
			received := d.timeOfHandle(t, offset)
			d.step(t, lease.Input{Kind: lease.Undo, Offset: offset, Attempt: attempt, Received: received, Visibility: 250})
		} else if rapid.Bool().Draw(t, "delete") {
			d.step(t, lease.Input{Kind: lease.Delete, Offset: offset, Attempt: attempt})
		} else {
			d.step(t, lease.Input{Kind: lease.Visibility, Offset: offset, Attempt: attempt, Visibility: 20})
		}
	}
}

// check compares the observable state of the machine and the model.
func (d *driver) check(t *rapid.T) {
	if err := d.m.Check(); err != nil {
		t.Fatal(err)
	}
	if got := d.m.CommitOffset(); !d.q.commit(got) || got < d.commit {
		t.Fatalf("commit offset %d, before %d", got, d.commit)
	}
	d.commit = d.m.CommitOffset()
	if got := d.m.Cursor(); got != d.q.cursor {
		t.Fatalf("cursor %d, want %d", got, d.q.cursor)
	}
	groups := d.m.Groups(nil)
	if err := d.q.groups(groups); err != nil {
		t.Fatal(err)
	}
	if d.q.ended && !slices.Equal(groups, d.left) {
		t.Fatalf("groups %q, not drained %q", groups, d.left)
	}
	if d.m.Finished() != (d.q.ended && d.m.CommitOffset() == d.m.Cursor()) {
		t.Fatalf("finished %v", d.m.Finished())
	}
	got := d.m.Counts()
	want, stale := d.q.counts()
	if got.Visible > want.Visible || got.Visible < want.Visible-stale {
		t.Fatalf("visible %d, want %d, of which %d may be gone", got.Visible, want.Visible, stale)
	}
	want.Visible = got.Visible
	if got != want {
		t.Fatalf("counts %+v, want %+v", got, want)
	}
	d.checkPauses(t)
	if ready, sure := d.q.ready(); sure && d.m.Ready() != ready && (ready || stale == 0) {
		t.Fatalf("ready %v, want %v", !ready, ready)
	}
	at, ok := d.m.NextTimer()
	if next, due := d.q.next(); due && (!ok || at > max(next, d.q.now)) {
		t.Fatalf("next timer %d %v, want %d", at, ok, next)
	} else if !due && ok && at > d.q.now {
		t.Fatalf("next timer %d, want none", at)
	}
}
