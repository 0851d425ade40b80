package ledger

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Each process records what it sees in its own ledger. Both ledgers know both producers.
func TestJoin(t *testing.T) {
	for name, tc := range map[string]struct {
		first, second func(story)
		want          Result
	}{
		"one sends, the other receives": {
			func(s story) { s.send(message0(0), message0(1)) },
			func(s story) {
				s.receive(1, 2, message0(0), message0(1))
				s.remove(3, 4, message0(0))
				s.remove(3, 4, message0(1))
			},
			Result{Sent: 2, Received: 2, Deleted: 2},
		},
		"nobody receives one": {
			func(s story) { s.send(message0(0), message0(1)) },
			func(s story) { s.receive(1, 2, message0(1)) },
			Result{Sent: 2, Received: 1, Lost: 1},
		},
		"both receive and delete": {
			func(s story) {
				s.send(message0(0))
				s.receive(1, 2, message0(0))
				s.remove(3, 4, message0(0))
			},
			func(s story) {
				s.receive(1, 2, message0(0))
				s.remove(3, 4, message0(0))
			},
			Result{Sent: 1, Received: 1, Deleted: 2, Duplicates: 1},
		},
		"one lets its lease end": {
			func(s story) {
				s.send(message0(0))
				s.receive(1, 2, message0(0))
			},
			func(s story) {
				s.receive(40, 41, message0(0))
				s.remove(42, 43, message0(0))
			},
			Result{Sent: 1, Received: 1, Deleted: 1, Again: 1},
		},
		"one deletes too late": {
			func(s story) {
				s.send(message0(0))
				s.receive(1, 2, message0(0))
				s.remove(3, 50, message0(0))
			},
			func(s story) {
				s.receive(40, 41, message0(0))
				s.remove(42, 43, message0(0))
			},
			Result{Sent: 1, Received: 1, Deleted: 2, Again: 1},
		},
		"refused, and another has it": {
			func(s story) { s.Rejected(message0(0)) },
			func(s story) { s.receive(1, 2, message0(0)) },
			Result{Received: 1, Rejected: 1, Unsent: 1},
		},
		"refused, and the sender has it": {
			func(s story) {
				s.Rejected(message0(0))
				s.receive(1, 2, message0(0))
			},
			func(s story) { s.send(other(0, -1)) },
			Result{Sent: 1, Received: 1, Rejected: 1, Unsent: 1, Lost: 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var results []Result
			var traces [][]Trace
			for _, record := range []func(story){tc.first, tc.second} {
				s := newStory(2, 0)
				s.Keep()
				record(s)
				results, traces = append(results, s.Result(false)), append(traces, s.Traces())
			}
			got, err := Join(results, traces)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestJoinOfUnrelatedLedgers(t *testing.T) {
	s := newStory(1, 0)
	s.Keep()
	s.send(message0(0))
	same := [][]Trace{s.Traces(), s.Traces()}
	if _, err := Join([]Result{{}, {}}, same); !errors.Is(err, errShare) {
		t.Errorf("the same process twice: %v", err)
	}
}

// A process that shares a load remembers what it has deleted.
func TestKeep(t *testing.T) {
	s := newStory(1, 0)
	s.Keep()
	for i := range 2 * chunkSize {
		s.send(message0(i))
		s.receive(1, 2, message0(i))
		s.remove(3, 4, message0(i))
	}
	trace := s.Traces()[0]
	if n := count(trace.Sent, trace.Clean, true); n != 2*chunkSize {
		t.Errorf("%d messages remembered", n)
	}
}
