package lease_test

import (
	"fmt"
	"slices"
	"testing"

	"sqsgate/consumer/lease"
)

const defaultRetention = 4 * day

// forEachPolicy runs a test on both kinds of queue, with 30 messages of one group and several values of maxReceiveCount.
func forEachPolicy(t *testing.T, retention int64, test func(t *testing.T, p *pauser)) {
	forEachKind(t, func(t *testing.T, fifo bool) {
		for _, maxReceives := range []uint32{1, 2, 3, 1000} {
			t.Run(fmt.Sprint(maxReceives), func(t *testing.T) {
				p := newPauser(t, lease.Config{FIFO: fifo, Retention: retention, MaxReceives: maxReceives})
				p.send(30, "g")
				test(t, p)
				if err := p.m.Check(); err != nil {
					t.Error(err)
				}
			})
		}
	})
}

func (p *pauser) wantDead(offsets ...int64) {
	p.t.Helper()
	if !slices.Equal(p.dead, offsets) {
		p.t.Fatalf("the dead letters are %v, want %v", p.dead, offsets)
	}
}

func TestShortOutageMakesNoDeadLetter(t *testing.T) {
	for _, age := range []int64{3*day - 5*minute, 3 * day, defaultRetention - 26*minute} {
		forEachPolicy(t, defaultRetention, func(t *testing.T, p *pauser) {
			p.work(minute, 10*second, allFail) // An earlier outage must not shorten the patience.
			p.now += age - minute
			p.work(15*minute, 30*second, allFail)
			if deleted := p.work(30*second, second, noneFails); deleted != 30 {
				t.Errorf("at the age of %d ms: %d messages were processed, dead letters: %v", age, deleted, p.dead)
			}
		})
	}
}

func TestBadMessageBecomesADeadLetterAndItsSuccessorsAreProcessed(t *testing.T) {
	for _, retention := range []int64{minute, hour, defaultRetention} {
		forEachPolicy(t, retention, func(t *testing.T, p *pauser) {
			deleted := p.work(retention*3/4, retention/100, firstFails)
			p.wantDead()
			deleted += p.work(retention*24/100, retention/500, firstFails)
			deleted += p.work(retention/100, retention/5000, firstFails)
			p.wantDead(0)
			if deleted != 29 {
				t.Errorf("retention of %d ms: %d messages were processed, want 29", retention, deleted)
			}
		})
	}
}

func TestPausesCountAfterTwentyMinutesOfTheLastQuarter(t *testing.T) {
	p := newPauser(t, lease.Config{Retention: defaultRetention, MaxReceives: 1})
	p.send(1, "")
	p.now += 3*day - 1
	p.pause(1, p.receive(1)...)
	p.now += 20*minute - 2
	p.pause(1, p.receive(1)...)
	p.now++
	p.pause(1, p.receive(1)[0])
	p.now++
	p.receive(1)
	p.wantDead(0)
}

func TestLongOutageEndsWithDeadLettersOnly(t *testing.T) {
	p := newPauser(t, lease.Config{FIFO: true, Retention: defaultRetention, MaxReceives: 3})
	p.send(300, "g")
	p.now += 3 * day
	p.work(2*hour, 8*second, allFail)
	if len(p.dead) < 100 {
		t.Fatalf("%d dead letters after two hours, so the others would expire", len(p.dead))
	}

	// A success ends the outage, and the next one must last as long.
	p.now += minute
	if deleted := p.work(3*second, second, noneFails); deleted == 0 {
		t.Fatal("no message was processed after the outage")
	}
	p.dead = nil
	p.work(15*minute, 5*second, allFail)
	p.wantDead()
}

func TestRestartsDoNotLetAPausedMessageExpire(t *testing.T) {
	for interval, deadBy := range map[int64]int64{2 * hour: 12 * hour, 5 * minute: day} {
		p := newPauser(t, lease.Config{Retention: defaultRetention, MaxReceives: 3})
		p.send(1, "")
		p.now += 3 * day
		for range deadBy / interval {
			p.work(interval, interval, allFail)
			p.restart(0)
		}
		p.wantDead(0)
	}
}

func TestLongPauseEndsBeforeTheMessageExpires(t *testing.T) {
	p := newPauser(t, lease.Config{Retention: minute, MaxReceives: 3})
	p.send(1, "")
	for end := p.now + minute; p.now < end; p.now += 100 {
		p.pause(12*hour, p.receive(1)...)
	}
	p.wantDead(0)
}

func TestPausesNeverCountWithoutExpiryOrRedrivePolicy(t *testing.T) {
	for _, cfg := range []lease.Config{{MaxReceives: 1}, {Retention: defaultRetention}} {
		p := newPauser(t, cfg)
		p.send(1, "")
		p.work(defaultRetention-5*minute, 5*minute, allFail)
		if got := p.receive(1); len(got) != 1 || got[0].Receives != 1 {
			t.Errorf("with %+v: received %+v, want the message with the count 1", cfg, got)
		}
	}
}

// Neither a lease nor a pause without a redrive policy uses up the patience.
func TestRestartStartsThePatienceOnlyForGuardedPauses(t *testing.T) {
	guarded := lease.Config{Retention: defaultRetention, MaxReceives: 2}
	for _, pauses := range []bool{false, true} {
		p := newPauser(t, guarded)
		p.send(1, "")
		p.now += 3 * day
		first := p.receive(1)
		if pauses {
			p.cfg.MaxReceives = 0
			p.pause(100, first...)
		}
		p.restart(0)
		p.m.Configure(p.now, guarded)

		p.now += 2 * hour
		before := p.receive(1)[0]
		p.pause(100, before)
		p.now += 100
		if got := p.receive(1); len(got) != 1 || got[0].Receives != before.Receives {
			t.Errorf("received %+v after %+v, want the same count", got, before)
		}
	}
}

func TestManyBadMessagesDoNotLetTheirGroupExpire(t *testing.T) {
	for name, badEvery := range map[string]int64{"some are bad": 5, "all are bad": 1} {
		t.Run(name, func(t *testing.T) {
			const count = 1000
			p := newPauser(t, lease.Config{FIFO: true, Retention: defaultRetention, MaxReceives: 1})
			p.send(count, "g")
			fails := func(offset int64) bool { return offset < count && offset%badEvery == 0 }

			p.now += 3 * day
			deleted := 0
			for range 48 {
				p.send(1, "healthy") // Its delete shows that this is no outage.
				deleted += p.work(30*minute, 20*second, fails) - 1
			}
			if bad := int(count / badEvery); len(p.dead) != bad || deleted != count-bad {
				t.Errorf("%d dead letters and %d processed messages, so %d have expired",
					len(p.dead), deleted, count-len(p.dead)-deleted)
			}
		})
	}
}

func TestBadMessagesDoNotLetTheirGroupExpireAfterALateStartOrRestarts(t *testing.T) {
	for name, c := range map[string]struct{ timeLeft, restartEvery int64 }{
		"the client starts late": {timeLeft: 5 * hour, restartEvery: day},
		"frequent restarts":      {timeLeft: day, restartEvery: 4 * hour},
	} {
		t.Run(name, func(t *testing.T) {
			const count, bad = 900, 300
			p := newPauser(t, lease.Config{FIFO: true, Retention: defaultRetention, MaxReceives: 1})
			p.send(count, "g")
			fails := func(offset int64) bool { return offset < count && offset%(count/bad) == 0 }

			p.now += defaultRetention - c.timeLeft
			deleted := 0
			for elapsed := 30 * minute; elapsed <= c.timeLeft; elapsed += 30 * minute {
				deleted += p.work(30*minute, 15*second, fails)
				if elapsed%c.restartEvery == 0 {
					p.restart(0)
				}
			}
			if len(p.dead) != bad || deleted != count-bad {
				t.Errorf("%d dead letters and %d processed messages, so %d have expired",
					len(p.dead), deleted, count-len(p.dead)-deleted)
			}
		})
	}
}

// Each of these bad messages waits for its own last quarter, so their delays do not add up.
func TestOccasionalBadMessagesLeaveTheirGroupItsPatience(t *testing.T) {
	const count, interval = 30, 2 * hour
	p := newPauser(t, lease.Config{FIFO: true, Retention: defaultRetention, MaxReceives: 1})
	start := p.now
	for i := range int64(count) {
		p.now = start + i*interval
		p.send(2, "g")
	}
	failFor := func(minutes int) {
		for range minutes {
			p.pause(second, p.receive(1)...)
			p.now += minute
		}
	}

	var bad []int64
	for i := range int64(count) {
		p.now = start + i*interval + 3*day
		failFor(22)
		bad = append(bad, 2*i)
		p.wantDead(bad...)

		failFor(15) // The healthy message meets a short outage.
		p.wantDead(bad...)
		p.delete(p.receive(1)[0])
	}
}

// After 17 batches, the group has waited for 340 minutes. That is a third of the time left during the next batch.
func TestGroupHasPatienceSeventeenTimesInARow(t *testing.T) {
	p := newPauser(t, lease.Config{FIFO: true, Retention: defaultRetention, MaxReceives: 1})
	// minutesForBatch lets two messages fail until they are dead letters, and then deletes a third.
	minutesForBatch := func() (minutes int) {
		for dead := len(p.dead); len(p.dead) < dead+2 && minutes < 60; minutes++ {
			p.pause(second, p.receive(2-len(p.dead)+dead)...)
			p.now += minute
		}
		p.delete(p.receive(1)[0])
		return minutes
	}

	for range 2 { // A later backlog begins afresh.
		p.send(20*3, "g")
		p.now += 3 * day
		for i := range 20 {
			if minutes := minutesForBatch(); (minutes > 20) != (i < 17) {
				t.Fatalf("batch %d has taken %d minutes", i+1, minutes)
			}
		}
	}
}

func TestDelayOfAGroupIsForgottenWithItsLastMessage(t *testing.T) {
	p := newPauser(t, lease.Config{FIFO: true, Retention: defaultRetention, MaxReceives: 1})
	wantGroups := func(want int) {
		t.Helper()
		if _, groups := p.m.LatePauses(); groups != want {
			t.Fatalf("%d groups are on record, want %d", groups, want)
		}
	}

	p.send(5, "")
	p.send(2, "g")
	p.now += 3 * day
	p.work(22*minute, minute, allFail)
	wantGroups(1)
	p.work(minute, minute, noneFails)
	wantGroups(0)
}

func TestEmptyQueueFreesItsLatePauses(t *testing.T) {
	forEachKind(t, func(t *testing.T, fifo bool) {
		const count = 2000
		p := newPauser(t, lease.Config{FIFO: fifo, Retention: defaultRetention, MaxReceives: 2})
		p.send(count, "")
		p.now += 3 * day
		for range 2 { // The second pauses count.
			p.pause(second, p.receive(count)...)
			p.now += 20 * minute
		}
		p.step(lease.Input{Kind: lease.Purge, Upto: count})
		p.step(lease.Input{Kind: lease.Tick})
		if p.m.KeepsLatePauses() {
			t.Error("a table is still allocated")
		}
	})
}
