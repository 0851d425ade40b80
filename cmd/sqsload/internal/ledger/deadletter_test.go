package ledger

import (
	"testing"
	"time"
)

func TestDeadLetters(t *testing.T) {
	start := time.Unix(1e9, 0)
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	id := ID{Group: -1}
	receive := func(l *Ledger, seconds int) { l.Received([]ID{id}, at(seconds), at(seconds)) }
	// The visibility timeout is 10 s.
	for name, tc := range map[string]struct {
		events func(*Ledger)
		want   Result
	}{
		"after its lease": {
			func(l *Ledger) { l.Sent(id); receive(l, 1); l.DeadLettered(id, at(12)) },
			Result{Sent: 1, Received: 1, DeadLettered: 1},
		},
		"without a receive that was seen": {
			func(l *Ledger) { l.Sent(id); l.DeadLettered(id, at(12)) },
			Result{Sent: 1, Received: 1, DeadLettered: 1},
		},
		"twice": {
			func(l *Ledger) { l.Sent(id); l.DeadLettered(id, at(12)); l.DeadLettered(id, at(13)) },
			Result{Sent: 1, Received: 1, DeadLettered: 1, Again: 1},
		},
		"after a late delete": {
			func(l *Ledger) {
				l.Sent(id)
				receive(l, 1)
				l.Deleting(id)
				l.Deleted(id, at(12))
				l.DeadLettered(id, at(13))
			},
			Result{Sent: 1, Received: 1, Deleted: 1, Again: 1},
		},
		"a delete without a response may have worked": {
			func(l *Ledger) { l.Sent(id); receive(l, 1); l.Deleting(id) },
			Result{Sent: 1, Received: 1},
		},
		"neither deleted nor dead-lettered": {
			func(l *Ledger) { l.Sent(id); receive(l, 1); receive(l, 12) },
			Result{Sent: 1, Received: 1, Again: 1, Lost: 1},
		},
		"during its lease": {
			func(l *Ledger) { l.Sent(id); receive(l, 1); l.DeadLettered(id, at(5)) },
			Result{Sent: 1, Received: 1, DeadLettered: 1, Duplicates: 1},
		},
		"after a delete in time": {
			func(l *Ledger) {
				l.Sent(id)
				receive(l, 1)
				l.Deleting(id)
				l.Deleted(id, at(2))
				l.DeadLettered(id, at(13))
			},
			Result{Sent: 1, Received: 1, Deleted: 1, CameBack: 1},
		},
		"delivered again afterwards": {
			func(l *Ledger) { l.Sent(id); l.DeadLettered(id, at(12)); receive(l, 13) },
			Result{Sent: 1, Received: 1, DeadLettered: 1, CameBack: 1},
		},
		"although the send was rejected": {
			func(l *Ledger) { l.Rejected(id); l.DeadLettered(id, at(12)) },
			Result{Rejected: 1, Received: 1, DeadLettered: 1, Unsent: 1},
		},
	} {
		l := New(start, 10*time.Second, 1, 0)
		l.RequireFinish()
		tc.events(l)
		if got := l.Result(true); got != tc.want {
			t.Errorf("%s:\n got %+v\nwant %+v", name, got, tc.want)
		}
	}
}
