package lease_test

import (
	"testing"

	"pgregory.net/rapid"

	"sqsgate/consumer/lease"
)

// edited is what an operator may expect of a message.
type edited struct {
	lease.Message
	gone, duplicate bool
	moved           bool
	until           int64 // of its lease, delay or hold
	flying          bool  // until is that of a lease or a hold
	receives        uint32
	move            uint64
}

// editDriver edits a fixed log, of which any part may be loaded. Time stands still.
type editDriver struct {
	cfg       lease.Config
	m         *lease.Machine
	log       []edited
	snapshot  []byte
	ops       []lease.Op
	announced map[uint64]bool
}

const (
	editNow  = 1_000_000
	editHold = 7000 // how long a rejected message is hidden; no lease or delay has this length
)

// TestEdits checks that edits change exactly the picked messages, also across restarts: the unloaded
// messages before them keep their delays, and duplicates among those are still removed.
func TestEdits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := &editDriver{cfg: lease.Config{FIFO: rapid.Bool().Draw(t, "fifo")}, announced: map[uint64]bool{}}
		if d.cfg.FIFO && rapid.Bool().Draw(t, "queue delay") {
			d.cfg.Delay = 5000
		}
		for offset := range int64(12) {
			e := edited{
				Offset: offset, WriteTime: editNow, Delay: -1, Group: lease.Hash{byte(1 + offset%3)},
				Deduplication: lease.Hash{byte(1 + offset)},
			}
			if !d.cfg.FIFO && offset%2 == 1 {
				e.Delay = 5000
			}
			if e.duplicate = d.cfg.FIFO && offset == 5; e.duplicate {
				e.Deduplication = d.log[0].Deduplication
			}
			e.until = editNow + max(e.Delay, d.cfg.Delay)
			d.log = append(d.log, e)
		}
		d.m = lease.New(d.cfg)
		d.m.SkipMovesTo(lease.FirstUpgradedMove)
		d.load(t)
		t.Repeat(map[string]func(*rapid.T){
			"load": d.load, "edit": d.edit, "edit2": d.edit, "receive": d.receive, "end move": d.endMove, "restart": d.restart, "": d.check,
			"release rejected": d.releaseRejected,
			"snapshot":         func(*rapid.T) { d.snapshot, d.ops = d.m.Snapshot(nil), nil },
		})
	})
}

func (d *editDriver) step(in lease.Input) (response lease.Effect) {
	for _, e := range d.m.Step(editNow, in) {
		if e.Kind == lease.Move {
			d.announced[e.Sequence] = true
		} else {
			response = e
		}
	}
	d.ops = d.m.TakeOps(d.ops)
	return response
}

func (d *editDriver) load(*rapid.T) {
	if at := d.m.Cursor(); at < int64(len(d.log)) {
		d.step(lease.Input{Kind: lease.Load, Message: d.log[at].Message})
	}
}

func (d *editDriver) receive(*rapid.T) {
	for _, got := range d.step(lease.Input{Kind: lease.Receive, Max: 1, Visibility: 9000}).Deliveries {
		e := &d.log[got.Offset]
		e.receives, e.flying, e.until = e.receives+1, true, editNow+9000
	}
}

func (d *editDriver) edit(t *rapid.T) {
	kind := rapid.SampledFrom([]lease.Kind{lease.Discard, lease.Redrive, lease.ReleasePicks}).Draw(t, "kind")
	e := &d.log[rapid.IntRange(0, len(d.log)-1).Draw(t, "offset")]
	if e.duplicate || kind == lease.ReleasePicks && e.until <= editNow {
		t.Skip("a peek does not select it")
	}
	stale := kind == lease.ReleasePicks && e.receives > 0 && rapid.Bool().Draw(t, "stale")
	pick := lease.Pick{Offset: e.Offset, Receives: e.receives, Target: 7}
	if stale {
		pick.Receives--
	}
	neverLoaded := e.Offset >= d.m.CheckedUpTo() && !d.m.MoveWaits()
	overtakes := kind == lease.Redrive && d.followsInFlight(e)
	response := d.step(lease.Input{Kind: kind, Picks: []lease.Pick{pick}})
	applies := !e.gone && e.move == 0 && !stale && !overtakes && (kind == lease.ReleasePicks || !e.flying)
	if response.Outcome != lease.Done || (response.Moves == 1) != applies {
		t.Fatalf("got %+v for %+v", response, *e)
	}
	switch {
	case !applies:
	case kind == lease.Discard:
		e.gone = true
	case kind == lease.ReleasePicks:
		e.flying, e.until = false, 0
	default:
		if e.move = response.Sequence; neverLoaded && !d.announced[e.move] {
			t.Fatalf("the move of %d waits until the message is loaded", e.Offset)
		}
	}
}

// followsInFlight reports whether a message is loaded, and an earlier one of its FIFO group is in flight.
func (d *editDriver) followsInFlight(e *edited) bool {
	if !d.cfg.FIFO || e.Offset >= d.m.Cursor() {
		return false
	}
	for _, earlier := range d.log[:e.Offset] {
		if earlier.Group == e.Group && earlier.flying && !earlier.gone {
			return true
		}
	}
	return false
}

func TestRedriveDoesNotPassASkippedMessage(t *testing.T) {
	m := lease.New(lease.Config{FIFO: true})
	m.SkipMovesTo(lease.FirstUpgradedMove)
	for offset, group := range []byte{1, 1, 2} {
		message := lease.Message{Offset: int64(offset), WriteTime: editNow, Delay: -1, Group: lease.Hash{group}, Deduplication: lease.Hash{byte(1 + offset)}}
		m.Step(editNow, lease.Input{Kind: lease.Load, Message: message})
	}
	m.Step(editNow, lease.Input{Kind: lease.Receive, Max: 1, Visibility: 9000})
	var picks []lease.Pick
	for offset := range int64(4) { // The last one is not loaded, so it may belong to the first group.
		picks = append(picks, lease.Pick{Offset: offset, Target: 7})
	}
	var moved []int64
	for _, e := range m.Step(editNow, lease.Input{Kind: lease.Redrive, Picks: picks}) {
		if e.Kind == lease.Move {
			moved = append(moved, e.Offset)
		}
	}
	if len(moved) != 1 || moved[0] != 2 {
		t.Errorf("moved the offsets %v, want only 2", moved)
	}
}

// endMove finishes or abandons the first move.
func (d *editDriver) endMove(t *rapid.T) {
	var first *edited
	for i := range d.log {
		if e := &d.log[i]; e.move != 0 && (first == nil || e.move < first.move) {
			first = e
		}
	}
	if first == nil || !d.announced[first.move] {
		t.Skip("no move has started")
	}
	if first.gone = rapid.Bool().Draw(t, "stored"); !first.gone {
		d.step(lease.Input{Kind: lease.Unmovable, Offset: first.Offset, Visibility: editHold})
		first.flying, first.until = true, editNow+editHold
	}
	d.step(lease.Input{Kind: lease.Moved, Sequence: first.move})
	first.move, first.moved = 0, first.gone
}

func (d *editDriver) releaseRejected(t *rapid.T) {
	maxMessages := rapid.IntRange(1, 3).Draw(t, "most")
	want := 0
	for i := range d.log {
		e := &d.log[i]
		if e.until == editNow+editHold && want < maxMessages {
			e.flying, e.until = false, 0
			want++
		}
	}
	if got := d.step(lease.Input{Kind: lease.ReleaseRejected, Max: maxMessages}).Moves; got != want {
		t.Fatalf("released %d messages, want %d", got, want)
	}
}

func (d *editDriver) restart(t *rapid.T) {
	d.m, d.announced = lease.New(d.cfg), map[uint64]bool{}
	if d.snapshot != nil {
		if err := d.m.Restore(d.snapshot); err != nil {
			t.Fatal(err)
		}
	}
	for _, op := range d.ops {
		if err := d.m.Apply(op); err != nil {
			t.Fatal(err)
		}
	}
	d.m.Recovered(editNow)
	d.m.SkipMovesTo(lease.FirstUpgradedMove)
	d.m.StartLoading()
	d.step(lease.Input{Kind: lease.Tick})
}

func (d *editDriver) check(t *rapid.T) {
	if err := d.m.Check(); err != nil {
		t.Fatal(err)
	}
	var unfinished int64
	for _, e := range d.log {
		var want lease.Status
		switch {
		case e.gone, e.duplicate:
		case e.move != 0:
			want = lease.Status{State: lease.StateInFlight, Moving: true}
		case e.flying:
			want = lease.Status{State: lease.StateInFlight, VisibleAt: e.until, Rejected: e.until == editNow+editHold}
		case e.until > editNow:
			want = lease.Status{State: lease.StateDelayed, VisibleAt: e.until}
		default:
			want.State = lease.StateVisible
		}
		if want.State != 0 {
			want.Receives = e.receives
		}
		got, ok := d.m.Peek(editNow, e.Message, lease.Filter{})
		got.FirstReceived = 0
		if got != want || ok != (want.State != 0) {
			t.Fatalf("message %d is %+v, want %+v", e.Offset, got, want)
		}
		if _, deleted := d.m.Peek(editNow, e.Message, lease.Filter{State: lease.StateDeleted}); deleted != (e.gone && !e.moved) {
			t.Fatalf("deleted is %v for %+v", deleted, e)
		}
		if ok {
			unfinished++
		}
	}
	if c := d.m.Census(int64(len(d.log))); !d.cfg.FIFO && c.Visible+c.NotVisible+c.Delayed != unfinished {
		t.Fatalf("the counts are %+v for %d messages", c, unfinished)
	}
}

func TestOnlyTheLatestMovesAreRemembered(t *testing.T) {
	const runs = 4096
	m := lease.New(lease.Config{})
	m.SkipMovesTo(lease.FirstUpgradedMove)
	for offset := int64(0); offset <= 2*runs; offset += 2 {
		m.Step(editNow, lease.Input{Kind: lease.Redrive, Picks: []lease.Pick{{Offset: offset, Target: 7}}})
		m.Step(editNow, lease.Input{Kind: lease.Moved, Sequence: m.LastMove()})
	}
	deleted := func(offset int64) bool {
		_, ok := m.Peek(editNow, lease.Message{Offset: offset, WriteTime: editNow}, lease.Filter{State: lease.StateDeleted})
		return ok
	}
	if !deleted(0) || deleted(2) || deleted(2*runs) {
		t.Errorf("the first, second and last message count as deleted: %v, %v, %v", deleted(0), deleted(2), deleted(2*runs))
	}
	m.Step(editNow, lease.Input{Kind: lease.Sweep, Upto: 2*runs + 1})
	if size := len(m.Snapshot(nil)); size > 100 {
		t.Errorf("the snapshot has %d bytes after retention has removed the messages", size)
	}
}
