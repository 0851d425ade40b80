package ledger

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const visibility = 30 * time.Second

// story drives a ledger; times are seconds since the start.
type story struct {
	*Ledger
	start time.Time
}

func newStory(producers, groups int) story {
	start := time.Unix(1000, 0)
	return story{New(start, visibility, producers, groups), start}
}

func (s story) at(seconds int) time.Time { return s.start.Add(time.Duration(seconds) * time.Second) }

func (s story) receive(asked, responded int, ids ...ID) {
	s.Received(ids, s.at(asked), s.at(responded))
}

func (s story) remove(asked, responded int, id ID) {
	_ = asked // reads better where it is called
	s.Deleting(id)
	s.Deleted(id, s.at(responded))
}

func message0(seq int) ID       { return ID{Producer: 0, Seq: seq, Group: -1} }
func grouped(seq, group int) ID { return ID{Producer: 0, Seq: seq, Group: group} }
func other(seq, group int) ID   { return ID{Producer: 1, Seq: seq, Group: group} }
func (s story) send(ids ...ID)  { each(ids, s.Sent) }
func each(ids []ID, do func(ID)) {
	for _, id := range ids {
		do(id)
	}
}

func TestRules(t *testing.T) {
	for name, tc := range map[string]struct {
		record func(story)
		want   Result
	}{
		"a whole life": {
			func(s story) {
				s.send(message0(0))
				s.receive(1, 2, message0(0))
				s.remove(3, 4, message0(0))
			},
			Result{Sent: 1, Received: 1, Deleted: 1},
		},
		"received before the send is answered": {
			func(s story) {
				s.receive(1, 2, message0(0))
				s.send(message0(0))
				s.remove(3, 4, message0(0))
			},
			Result{Sent: 1, Received: 1, Deleted: 1},
		},
		"lost": {
			func(s story) {
				s.send(message0(0), message0(1))
				s.receive(1, 2, message0(1))
			},
			Result{Sent: 2, Received: 1, Lost: 1},
		},
		"a send without an answer may be missing": {
			func(s story) { s.Unsure(message0(0)) },
			Result{Unsure: 1},
		},
		"a send without an answer may be there": {
			func(s story) {
				s.Unsure(message0(0))
				s.receive(1, 2, message0(0))
			},
			Result{Unsure: 1, Received: 1},
		},
		"a refused send is there": {
			func(s story) {
				s.Rejected(message0(0))
				s.receive(1, 2, message0(0))
				s.receive(3, 4, message0(1))
				s.Rejected(message0(1))
			},
			Result{Received: 2, Rejected: 2, Unsent: 2},
		},
		"twice within the lease": {
			func(s story) {
				s.send(message0(0))
				s.receive(1, 3, message0(0))
				s.receive(28, 30, message0(0)) // held until 31
			},
			Result{Sent: 1, Received: 1, Duplicates: 1},
		},
		"twice, the second lease counts as well": {
			func(s story) {
				s.send(message0(0))
				s.receive(1, 3, message0(0))
				s.receive(30, 31, message0(0)) // fair
				s.receive(32, 59, message0(0)) // held until 60
			},
			Result{Sent: 1, Received: 1, Again: 1, Duplicates: 1},
		},
		"again after the lease": {
			func(s story) {
				s.send(message0(0))
				s.receive(1, 3, message0(0))
				s.receive(20, 31, message0(0))
			},
			Result{Sent: 1, Received: 1, Again: 1},
		},
		"back after the delete": {
			func(s story) {
				s.send(message0(0))
				s.receive(1, 2, message0(0))
				s.remove(3, 4, message0(0))
				s.receive(100, 101, message0(0))
			},
			Result{Sent: 1, Received: 1, Deleted: 1, CameBack: 1},
		},
		"a receive that was under way before the delete was answered": {
			func(s story) {
				s.send(message0(0))
				s.receive(1, 2, message0(0))
				s.remove(40, 42, message0(0))
				s.receive(41, 43, message0(0))
			},
			Result{Sent: 1, Received: 1, Deleted: 1, Again: 1},
		},
		"a copy during a delete within the lease": {
			func(s story) {
				s.receive(1, 2, message0(0))
				s.Deleting(message0(0))
				s.receive(3, 4, message0(0))
			},
			Result{Received: 1, Duplicates: 1},
		},
		"a copy whose receive overlapped with a delete within the lease": {
			func(s story) {
				s.receive(1, 2, message0(0))
				s.remove(3, 5, message0(0))
				s.receive(4, 6, message0(0))
			},
			Result{Received: 1, Deleted: 1, Duplicates: 1},
		},
		"a copy of a message whose memory was freed": {
			func(s story) {
				for seq := range 2 * chunkSize {
					s.receive(1, 2, message0(seq))
					s.remove(3, 5, message0(seq))
				}
				s.receive(4, 6, message0(0))
			},
			Result{Received: 2 * chunkSize, Deleted: 2 * chunkSize, Duplicates: 1},
		},
		"a dead letter of a deleted message whose memory was freed": {
			func(s story) {
				for seq := range 2 * chunkSize {
					s.receive(1, 2, message0(seq))
					s.remove(3, 5, message0(seq))
				}
				s.DeadLettered(message0(0), s.at(6))
			},
			Result{Received: 2 * chunkSize, Deleted: 2 * chunkSize, CameBack: 1},
		},
		"a repeated dead letter whose memory was freed": {
			func(s story) {
				s.DeadLettered(message0(0), s.at(1))
				for seq := 1; seq < 2*chunkSize; seq++ {
					s.receive(1, 2, message0(seq))
					s.remove(3, 5, message0(seq))
				}
				s.DeadLettered(message0(0), s.at(6))
			},
			Result{Received: 2 * chunkSize, Deleted: 2*chunkSize - 1, DeadLettered: 1, Again: 1},
		},
		"a deleted message comes back during the last delete of its chunk": {
			func(s story) {
				for seq := range chunkSize - 1 {
					s.receive(1, 2, message0(seq))
					s.remove(2, 3, message0(seq))
				}

				last := message0(chunkSize - 1)
				s.receive(4, 5, last)
				s.remove(5, 7, last)
				s.receive(6, 8, message0(0))
			},
			Result{Received: chunkSize, Deleted: chunkSize, CameBack: 1},
		},
		"a redelivery during a late delete, which is recorded before earlier ones": {
			func(s story) {
				s.receive(1, 2, message0(0))
				s.remove(40, 43, message0(0))

				for seq := 1; seq < 2*chunkSize; seq++ {
					s.receive(39, 40, message0(seq))
					s.remove(40, 41, message0(seq))
				}
				s.receive(42, 44, message0(0))
			},
			Result{Received: 2 * chunkSize, Deleted: 2 * chunkSize, Again: 1},
		},
		"responses that arrive after their own leases": {
			func(s story) {
				s.receive(32, 33, message0(0), message0(1))
				s.remove(33, 34, message0(0))
				s.Deleting(message0(1))
				s.receive(1, 35, message0(0), message0(1))
			},
			Result{Received: 2, Deleted: 1, Again: 2},
		},
		"deleted twice": {
			func(s story) {
				s.send(message0(0))
				s.receive(1, 2, message0(0))
				s.remove(3, 4, message0(0))
				s.remove(3, 4, message0(0))
			},
			Result{Sent: 1, Received: 1, Deleted: 1},
		},
		"a group in order, over answers": {
			func(s story) {
				s.send(grouped(0, 0), grouped(1, 1), grouped(2, 0), grouped(3, 0))
				s.receive(1, 2, grouped(0, 0), grouped(2, 0))
				s.receive(1, 3, grouped(1, 1))
				s.remove(3, 4, grouped(0, 0))
				s.remove(3, 4, grouped(2, 0))
				s.receive(3, 5, grouped(3, 0))
			},
			Result{Sent: 4, Received: 4, Deleted: 2},
		},
		"a group out of order": {
			func(s story) {
				s.send(grouped(0, 0), grouped(1, 0))
				s.receive(1, 2, grouped(1, 0), grouped(0, 0))
			},
			Result{Sent: 2, Received: 2, Disorder: 1},
		},
		"two producers of a group have no order": {
			func(s story) {
				s.send(grouped(5, 0), other(0, 0))
				s.receive(1, 2, grouped(5, 0), other(0, 0))
			},
			Result{Sent: 2, Received: 2},
		},
		"redelivery is no disorder": {
			func(s story) {
				s.send(grouped(0, 0), grouped(1, 0))
				s.receive(1, 2, grouped(0, 0), grouped(1, 0))
				s.receive(31, 32, grouped(0, 0), grouped(1, 0))
			},
			Result{Sent: 2, Received: 2, Again: 2},
		},
		"a group with two receivers": {
			func(s story) {
				s.send(grouped(0, 0), grouped(1, 0))
				s.receive(1, 2, grouped(0, 0))
				s.receive(1, 3, grouped(1, 0))
			},
			Result{Sent: 2, Received: 2, GroupTwice: 1},
		},
		"a group's next receiver after the lease": {
			func(s story) {
				s.send(grouped(0, 0), grouped(1, 0))
				s.receive(1, 2, grouped(0, 0))
				s.receive(2, 31, grouped(1, 0))
			},
			Result{Sent: 2, Received: 2},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStory(2, 2)
			tc.record(s)
			if diff := cmp.Diff(tc.want, s.Result(true)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// A renewed lease lasts one visibility timeout from the renewal.
func TestRenewed(t *testing.T) {
	for again, want := range map[int]Result{
		55: {Sent: 1, Received: 1, Duplicates: 1},
		65: {Sent: 1, Received: 1, Again: 1},
	} {
		s := newStory(1, 0)
		s.send(message0(0))
		s.receive(1, 2, message0(0))
		s.Renewed([]ID{message0(0)}, s.at(30))
		s.receive(again, again, message0(0))
		if diff := cmp.Diff(want, s.Result(true)); diff != "" {
			t.Errorf("after %d s: %s", again, diff)
		}
	}
}

// Deleting messages frees their memory, but the ledger still knows that they were deleted.
func TestForgetsDeletedMessages(t *testing.T) {
	s := newStory(1, 0)
	const n = 4 * chunkSize
	for i := range n {
		s.send(message0(i))
		s.receive(1, 2, message0(i))
		if i != chunkSize { // one stays in the middle
			s.remove(3, 4, message0(i))
		}
	}

	// The second chunk has an undeleted message, and the fourth was the last to be completed.
	for i, want := range []bool{true, false, true, false} {
		if freed := s.producers[0].chunks[i].messages == nil; freed != want {
			t.Errorf("chunk %d is freed: %t, want %t", i, freed, want)
		}
	}

	s.receive(5, 6, message0(7))
	s.remove(7, 8, message0(7))
	want := Result{Sent: n, Received: n, Deleted: n - 1, CameBack: 1}
	if diff := cmp.Diff(want, s.Result(true)); diff != "" {
		t.Error(diff)
	}
}

func TestMissing(t *testing.T) {
	s := newStory(2, 1)
	s.send(message0(0), grouped(1, 0), other(0, 0))
	s.receive(1, 2, other(0, 0))
	if got := s.Missing(); got != 2 {
		t.Errorf("missing %d, want 2", got)
	}
}

func TestKnows(t *testing.T) {
	l := newStory(2, 3)
	for id, want := range map[ID]bool{
		{0, 0, -1}: true, {1, 1<<32 - 1, 2}: true,
		{2, 0, 0}: false, {0, 1 << 32, 0}: false, {-1, 0, 0}: false, {0, -1, 0}: false, {0, 0, 3}: false, {0, 0, -2}: false,
	} {
		if got := l.Knows(id); got != want {
			t.Errorf("%v: %v", id, got)
		}
	}
}

// An aborted run cannot tell whether outstanding messages would have arrived.
func TestCutIsNoLoss(t *testing.T) {
	l := New(time.Unix(0, 0), time.Second, 1, 0)
	l.Sent(ID{Group: -1})
	if r := l.Result(false); r.Lost != 0 || r.Missing != 1 || r.Broken() != 0 {
		t.Errorf("%+v", r)
	}
	if r := l.Result(true); r.Lost != 1 || r.Missing != 0 || r.Broken() != 1 {
		t.Errorf("%+v", r)
	}
}
