package lease_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer/internal/fairness"
	"sqsgate/consumer/lease"
)

const (
	second = int64(1000)
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour
)

// pauser is a client of one machine that pauses the messages it cannot process. Its dead letters are stored at once.
type pauser struct {
	t    *testing.T
	cfg  lease.Config
	m    *lease.Machine
	now  int64
	log  []lease.Message
	dead []int64
}

func newPauser(t *testing.T, cfg lease.Config) *pauser {
	return &pauser{t: t, cfg: cfg, m: lease.New(cfg), now: 1000 * day}
}

func forEachKind(t *testing.T, test func(t *testing.T, fifo bool)) {
	t.Run("standard", func(t *testing.T) { test(t, false) })
	t.Run("fifo", func(t *testing.T) { test(t, true) })
}

func (p *pauser) step(in lease.Input) (response lease.Effect) {
	var last uint64
	for _, e := range p.m.Step(p.now, in) {
		if e.Kind == lease.Response {
			response = e
			response.Deliveries = slices.Clone(e.Deliveries)
		}
		if e.Kind == lease.Move {
			p.dead = append(p.dead, e.Offset)
			last = e.Sequence
		}
	}
	p.m.Step(p.now, lease.Input{Kind: lease.Moved, Sequence: last})
	p.m.TakeOps(nil)
	return response
}

// send loads count messages of a group. Without a name, each has a group of its own.
func (p *pauser) send(count int, group string) {
	for range count {
		msg := lease.Message{Offset: p.m.Cursor(), WriteTime: p.now, Group: hash(group)}
		if group == "" {
			msg.Group = hash(fmt.Sprint(msg.Offset))
		}
		p.log = append(p.log, msg)
		p.step(lease.Input{Kind: lease.Load, Message: msg})
	}
}

func (p *pauser) receive(maxMessages int) []lease.Delivery {
	return p.step(lease.Input{Kind: lease.Receive, Max: maxMessages, Visibility: hour}).Deliveries
}

// pauseOf returns the input that pauses a delivered message for at most longest ms.
func pauseOf(d lease.Delivery, longest int64) lease.Input {
	return lease.Input{
		Kind:       lease.Undo,
		Offset:     d.Offset,
		Attempt:    d.Receives,
		Received:   d.Received,
		Visibility: longest,
	}
}

func (p *pauser) pause(longest int64, messages ...lease.Delivery) {
	p.t.Helper()
	p.now++
	for _, d := range messages {
		if got := p.step(pauseOf(d, longest)).Outcome; got != lease.Done {
			p.t.Fatalf("the pause of %+v has the outcome %s", d, outcome(got))
		}
	}
}

func (p *pauser) delete(d lease.Delivery) lease.Outcome {
	return p.step(lease.Input{Kind: lease.Delete, Offset: d.Offset, Attempt: d.Receives, Received: d.Received}).Outcome
}

// work receives a batch at each interval, for the given time. It pauses the messages that fail, and those behind them in
// a FIFO batch, and returns how many it has deleted.
func (p *pauser) work(duration, interval int64, fails func(offset int64) bool) (deleted int) {
	for end := p.now + duration; p.now < end; p.now += interval {
		blocked := false
		for _, d := range p.receive(10) {
			if blocked || fails(d.Offset) {
				blocked = p.cfg.FIFO
				p.pause(8*second, d)
			} else if p.delete(d) == lease.Done {
				deleted++
			}
		}
	}
	return deleted
}

func allFail(int64) bool           { return true }
func noneFails(int64) bool         { return false }
func firstFails(offset int64) bool { return offset == 0 }

// restart recovers a machine from a snapshot, after the clock was set back by rewind ms.
func (p *pauser) restart(rewind int64) {
	snapshot := p.m.Snapshot(nil)
	p.m = lease.New(p.cfg)
	if err := p.m.Restore(snapshot); err != nil {
		p.t.Fatal(err)
	}
	p.now -= rewind
	p.m.Rewind(rewind)
	p.m.Recovered(p.now)
	for _, msg := range p.log {
		p.step(lease.Input{Kind: lease.Load, Message: msg})
	}
}

// turns receives and deletes count messages one by one. It returns a P for each that has paused, and a dot for each other.
func (p *pauser) turns(count int) string {
	var kinds strings.Builder
	for range count {
		for _, d := range p.receive(1) {
			kinds.WriteByte(".P"[min(d.Pauses, 1)])
			p.delete(d)
		}
	}
	return kinds.String()
}

func (p *pauser) wantTurns(want string) {
	p.t.Helper()
	if got := p.turns(len(want)); got != want {
		p.t.Fatalf("the turns are %s, want %s", got, want)
	}
	if err := p.m.Check(); err != nil {
		p.t.Fatal(err)
	}
}

func TestPauseDoublesUpToTheTimeout(t *testing.T) {
	p := newPauser(t, lease.Config{})
	p.send(1, "")
	want := 100 * time.Millisecond
	for i := range uint32(300) {
		got := p.receive(1)
		if len(got) != 1 || got[0].Receives != 1 || got[0].Pauses != min(i, 255) {
			t.Fatalf("received %+v after %d pauses", got, i)
		}

		p.pause(12*hour, got...)
		p.now += want.Milliseconds() - 1
		if got := p.receive(1); len(got) > 0 {
			t.Fatalf("pause %d was shorter than %v", i+1, want)
		}
		p.now++
		want = min(2*want, 12*time.Hour)
	}
}

func TestSaturatedReceiveCountSurvivesAnUndo(t *testing.T) {
	p := newPauser(t, lease.Config{Retention: day, MaxReceives: 5000})
	p.send(1, "")
	const saturated = 4095
	for range saturated {
		p.step(lease.Input{Kind: lease.Receive, Max: 1})
	}

	for _, longest := range []int64{0, 100} {
		p.pause(longest, p.receive(1)[0])
		p.now += longest
		if s, _ := p.m.Peek(p.now, p.log[0], lease.Filter{}); s.State != lease.StateVisible || s.Receives != saturated {
			t.Errorf("after a pause of %d ms, the message is %+v", longest, s)
		}
	}
}

func TestMessagesThatHavePausedGetEveryFifthTurn(t *testing.T) {
	forEachKind(t, func(t *testing.T, fifo bool) {
		p := newPauser(t, lease.Config{FIFO: fifo})
		p.send(200, "")
		p.pause(second, p.receive(200)...)
		p.now += second
		p.wantTurns("PPP")
		p.send(10, "")
		p.wantTurns("....P....P..PPP")

		// Neither a restart nor an ordinary failure puts a message behind them.
		p.restart(0)
		p.send(2, "")
		p.step(lease.Input{Kind: lease.Receive, Max: 1})
		p.wantTurns("..PPP")
	})
}

func TestSlowRetryLetsNewMessagesGoFirstForAsLong(t *testing.T) {
	forEachKind(t, func(t *testing.T, fifo bool) {
		p := newPauser(t, lease.Config{FIFO: fifo})
		p.send(10, "")
		first := p.receive(10)
		p.now += minute
		p.pause(100, first...) // New messages that fail must not starve the others, so this costs no turn.
		p.now += 100
		p.send(5, "")
		p.wantTurns("....P.")

		for took, yields := range map[int64]int64{10 * second: 10 * second, 10 * minute: 30 * second} {
			retry := p.receive(1)
			p.now += took - 1
			p.pause(100, retry...)
			p.now += yields - 1
			p.send(11, "")
			p.wantTurns("..........")
			p.now++
			p.wantTurns("P.")
		}
	})
}

func TestPausedMessageKeepsItsTurnUntilItFits(t *testing.T) {
	p := newPauser(t, lease.Config{MaxBytes: 64_000})
	p.step(lease.Input{Kind: lease.Load, Message: lease.Message{WriteTime: p.now, Size: 64_000}})
	p.pause(100, p.receive(1)...)
	p.now += 100
	p.send(20, "")
	if got := p.receive(10); len(got) != 4 {
		t.Fatalf("received %+v, want four new messages", got)
	}
	p.wantTurns("P.")
}

func TestNoisyTenantsNewMessagesPassItsPausedOnes(t *testing.T) {
	p := newPauser(t, lease.Config{})
	p.send(140, "noisy")
	p.pause(100, p.receive(140)[:100]...)
	p.now += 100
	p.send(9, "noisy")

	ordinary := lease.Input{Kind: lease.Receive, Max: 10, Visibility: hour, Scope: fairness.WhileOrdinary}
	if got := p.step(ordinary); len(got.Deliveries) > 0 {
		t.Fatalf("received %+v as ordinary messages", got.Deliveries)
	}
	p.wantTurns("....P....P.PPP")

	p.send(2, "")
	if got := p.step(ordinary); len(got.Deliveries) != 2 {
		t.Fatalf("received %+v, want the two ordinary messages", got.Deliveries)
	}
}

func TestPausedMessagesOfNoisyAndQuietTenantsAlternate(t *testing.T) {
	p := newPauser(t, lease.Config{})
	p.send(140, "noisy")
	p.pause(100, p.receive(140)[:100]...)
	p.now += 100
	p.send(3, "quiet")
	p.pause(100, p.receive(3)...)
	p.now += 100

	var tenants strings.Builder
	for _, d := range p.receive(8) {
		tenants.WriteByte("nq"[d.Offset/140])
	}
	if got, want := tenants.String(), "qnqnqnnn"; got != want {
		t.Errorf("the tenants' turns are %s, want %s", got, want)
	}
	if err := p.m.Check(); err != nil {
		t.Error(err)
	}
}

func TestOfferOfMessagesThatHavePaused(t *testing.T) {
	forEachKind(t, func(t *testing.T, fifo bool) {
		p := newPauser(t, lease.Config{FIFO: fifo, MaxReceives: 5})
		want := func(ordinary, failing, draining bool) {
			t.Helper()
			p.step(lease.Input{Kind: lease.Tick})
			got := fairness.Open(p.m.Offer())
			if got.Ordinary != ordinary || got.Failing != failing || got.Draining != draining {
				t.Fatalf("the offer is %+v", got)
			}
		}

		p.send(20, "")
		want(true, false, true)
		p.pause(100, p.receive(20)...)
		p.now += 100
		want(false, true, false)
		if queued := p.m.Queued(); queued != 0 {
			t.Errorf("%d messages count as queued, and could stop the loading", queued)
		}

		// One success makes them worth their share, until many have failed again.
		p.wantTurns("P")
		want(false, true, true)
		p.pause(100, p.receive(10)...)
		p.pause(100, p.receive(6)...)
		want(false, true, false)

		p.send(1, "")
		want(true, !fifo, false)

		// An ordinary retry does approach the dead-letter queue.
		p.step(lease.Input{Kind: lease.Receive, Max: 1})
		want(true, !fifo, true)
	})
}

func TestRewoundLeaseAcceptsOnlyItsOwnHandle(t *testing.T) {
	for _, rewind := range []int64{0, 5_500, -5_500, 3 * lease.RewindStep, day} {
		p := newPauser(t, lease.Config{FIFO: true})
		p.send(1, "")
		undone := p.receive(1)[0]
		p.pause(0, undone)
		current := p.receive(1)[0]
		p.restart(rewind)

		s, _ := p.m.Peek(p.now, p.log[0], lease.Filter{})
		if s.VisibleAt != p.now+hour || s.FirstReceived != min(current.Received, p.now) {
			t.Errorf("rewind by %d: at %d, the message is %+v", rewind, p.now, s)
		}

		renewal := lease.Input{Kind: lease.Visibility, Attempt: 1, Received: current.Received, Visibility: 12*hour + 1}
		if got := p.step(renewal).Outcome; got != lease.TooLong {
			t.Errorf("rewind by %d: a renewal beyond 12 hours is %s", rewind, outcome(got))
		}
		if stale, own := p.delete(undone), p.delete(current); stale != lease.Expired || own != lease.Done {
			t.Errorf("rewind by %d: the deletes are %s and %s", rewind, outcome(stale), outcome(own))
		}
	}
}

// Only a recovered lease needs the allowance for a rewind.
func TestUndoneHandleIsRejectedWhateverTheTimes(t *testing.T) {
	p := newPauser(t, lease.Config{FIFO: true})
	p.send(1, "")
	undone := p.receive(1)[0]
	p.pause(0, undone)
	p.now = undone.Received + lease.RewindStep
	p.receive(1)
	if got := p.delete(undone); got != lease.Expired {
		t.Errorf("the delete is %s", outcome(got))
	}
}

func TestOfferOfFailingMessagesThatNeverPaused(t *testing.T) {
	p := newPauser(t, lease.Config{})
	p.send(2, "")
	for range 2 {
		p.step(lease.Input{Kind: lease.Receive, Max: 2})
	}
	if got := fairness.Open(p.m.Offer()); got.Ordinary || !got.Failing || got.Draining {
		t.Errorf("the offer is %+v", got)
	}

	p.wantTurns(".")
	if got := fairness.Open(p.m.Offer()); !got.Draining {
		t.Errorf("after a success, the offer is %+v", got)
	}
}

func TestMessageThatHasPausedWaitsForItsBody(t *testing.T) {
	forEachKind(t, func(t *testing.T, fifo bool) {
		p := newPauser(t, lease.Config{FIFO: fifo})
		p.m.RequireBodies()
		p.send(1, "")
		p.pause(100, p.receive(1)...)
		p.m.BodyEvicted(0)
		p.now += 100

		got := p.receive(1)
		if _, awaited := p.m.NextUnread(); len(got) > 0 || !awaited {
			t.Fatalf("received %+v; the body is awaited: %v", got, awaited)
		}
		p.m.BodyRead(0)
		p.wantTurns("P")
	})
}

func TestRecoveredMoveTaskTellsPausedFromRejectedMessages(t *testing.T) {
	m := lease.New(lease.Config{})
	for _, op := range []lease.Op{
		{Kind: lease.OpLease, Count: 1, Time: 1, Deadline: 100},
		{Kind: lease.OpReturn},
		{Kind: lease.OpHide, Deadline: 100},
		{Kind: lease.OpMove, Offset: 1, Sequence: 1, Target: 1},
		{Kind: lease.OpUnmoved, Offset: 1, Deadline: 100},
	} {
		if err := m.Apply(op); err != nil {
			t.Fatal(err)
		}
	}
	m.Recovered(2)

	if got, want := m.CensusBelow(2), (lease.Census{NotVisible: 1, Delayed: 1}); got != want {
		t.Errorf("the census is %+v, want %+v", got, want)
	}
}
