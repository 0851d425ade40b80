package consumer_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// unequal is a stack whose topic has four partitions, each with a name and its own number of messages. A message's body
// is the name of its partition and its offset. Each message has a group of its own.
type unequal struct {
	*stack
	names []string // by partition ID
}

var unequalBodies = strings.Fields("a0 a1 b0 b1 b2 b3 b4 c0 c1 c2")

// withUnequalPartitions runs a test with the partitions in both orders. The move target "x" is the dead-letter topic.
func withUnequalPartitions(t *testing.T, test func(t *testing.T, s unequal)) {
	t.Helper()
	testcheck.InBothOrders(t, []string{"a", "empty", "b", "c"}, func(t *testing.T, names []string) {
		bubble(t, int64(len(names)), func(t *testing.T, plainStack *stack) {
			s := unequal{plainStack, names}
			s.resolveOnly("x")
			s.moving(t)
			s.add(unequalBodies...)

			test(t, s)
		})
	})
}

func (s unequal) id(name string) int64 { return int64(slices.Index(s.names, name)) }

// add writes each message to the partition that its first letter names.
func (s unequal) add(bodies ...string) {
	s.t.Helper()
	for _, body := range bodies {
		s.write(s.id(body[:1]), grouped(body, body)...)
	}
}

// ends returns end offsets for all partitions.
func (s unequal) ends(a, b, c int64) []consumer.Offsets {
	return []consumer.Offsets{
		{Partition: s.id("a"), End: a},
		{Partition: s.id("empty")},
		{Partition: s.id("b"), End: b},
		{Partition: s.id("c"), End: c},
	}
}

func (s unequal) wantCommits(a, b, c int64) {
	s.t.Helper()
	want := make([]int64, len(s.names))
	for _, p := range s.ends(a, b, c) {
		want[p.Partition] = p.End
	}

	testcheck.Elapse(5 * time.Second)
	s.wantCommitted(want...)
}

// wantOnly receives the messages, and checks that no other is visible.
func (s *stack) wantOnly(q *consumer.Queue, want ...string) map[string]consumer.Received {
	s.t.Helper()
	got := s.want(q, want...)
	s.wantNone(q, 0)

	return got
}

func (s *stack) deadLetterQueue(fifo bool) *consumer.Queue {
	of := spec(fifo)
	of.Topic = dead

	return s.c.Queue(of)
}

func wantEntryErrors(t *testing.T, got []error, want ...error) {
	t.Helper()
	if !slices.EqualFunc(got, want, errors.Is) {
		t.Errorf("the entries returned %v, want %v", got, want)
	}
}

func TestDeletesAndReturnsAlternateBetweenPartitions(t *testing.T) {
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		q := s.fifo()
		m := s.want(q, unequalBodies...)
		s.hide(q, m["b3"], 0)
		s.want(q, "b3") // The first handle has now expired.

		errs := q.Delete(t.Context(), []string{m["b1"].Handle, "junk", m["c2"].Handle, m["b3"].Handle, m["a0"].Handle, m["b0"].Handle})
		wantEntryErrors(t, errs, nil, consumer.ErrHandle, nil, consumer.ErrExpired, nil, nil)
		s.wantCommits(1, 2, 0)

		errs = q.Return(t.Context(), []string{m["b4"].Handle, m["c0"].Handle, m["b3"].Handle, m["b2"].Handle}, false)
		wantEntryErrors(t, errs, nil, nil, consumer.ErrExpired, nil)
		s.wantCounts(q, 3, 3, 0)
		s.wantOnly(q, "b2", "b4", "c0")

		s.kill()
		testcheck.Elapse(time.Minute)
		s.wantOnly(s.fifo(), "a1", "b2", "b3", "b4", "c0", "c1")
	})
}

func TestVisibilityChangesAlternateBetweenPartitions(t *testing.T) {
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		q := s.standard()
		m := s.want(q, unequalBodies...)
		testcheck.Elapse(time.Second)

		errs := q.ChangeVisibility(t.Context(), []consumer.VisibilityChange{
			{Handle: m["b4"].Handle, Timeout: 29 * time.Second},
			{Handle: m["c0"].Handle, Timeout: 12 * time.Hour},
			{Handle: m["a1"].Handle, Timeout: 9 * time.Second},
			{Handle: m["b0"].Handle, Timeout: 12 * time.Hour, Repeated: true},
			{Handle: m["c2"].Handle, Timeout: 39 * time.Second},
			{Handle: m["b2"].Handle, Timeout: 19 * time.Second, Repeated: true},
		})
		wantEntryErrors(t, errs, nil, consumer.ErrTooLong, nil, consumer.ErrInDoubt, nil, nil)

		for _, want := range []string{"a1", "b2", "b4", "c2"} {
			testcheck.Elapse(10 * time.Second)
			if got := bodies(s.receive(q, 0)); !slices.Equal(got, []string{want}) {
				t.Errorf("%v became visible, want %s", got, want)
			}
		}
	})
}

// A change that finds its message deleted succeeds only if it is a retry that would have ended the visibility timeout.
func TestEachRetriedVisibilityChangeGetsItsOwnResult(t *testing.T) {
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		q := s.standard()
		m := s.want(q, unequalBodies...)
		for _, body := range []string{"a1", "b1", "b3", "c2"} {
			s.delete(q, m[body])
		}

		changes := []consumer.VisibilityChange{
			{Handle: m["b1"].Handle, Repeated: true},
			{Handle: m["a1"].Handle},
			{Handle: m["b3"].Handle, Timeout: time.Second, Repeated: true},
			{Handle: m["c2"].Handle, Timeout: time.Second},
		}
		wantEntryErrors(t, q.ChangeVisibility(t.Context(), changes), nil, consumer.ErrGone, consumer.ErrInDoubt, consumer.ErrGone)

		slices.Reverse(changes)
		wantEntryErrors(t, q.ChangeVisibility(t.Context(), changes), consumer.ErrGone, consumer.ErrInDoubt, consumer.ErrGone, nil)
	})
}

func TestPurgeStopsAtTheEndOfEachPartition(t *testing.T) {
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		q := s.standard()
		testcheck.Must(t, q.PurgeTo(t.Context(), s.ends(1, 4, 2)))
		s.wantOnly(q, "a1", "b4", "c2")
		s.wantCommits(1, 4, 2)

		testcheck.Must(t, q.PurgeTo(t.Context(), nil))
		s.add("a2", "c3")
		s.wantOnly(q, "a2", "c3")
		s.wantCommits(2, 5, 3)
	})
}

func TestMoveStopsAtTheEndOfEachPartition(t *testing.T) {
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		q := s.fifo()
		s.wantCounts(q, 10, 0, 0)
		ends := s.ends(1, 4, 2)

		for _, round := range []struct{ left, moved int }{{7, 4}, {3, 3}, {0, 0}} {
			counts, err := q.CountBelow(t.Context(), ends, false)
			if want := (consumer.Counts{Visible: int64(round.left)}); err != nil || counts != want {
				t.Errorf("counted %+v, %v; want %+v", counts, err, want)
			}

			moved, err := q.MoveBelow(t.Context(), consumer.TargetOf("x"), 4, ends)
			if err != nil || moved != round.moved {
				t.Errorf("moved %d, %v; want %d", moved, err, round.moved)
			}
		}

		s.wantOnly(q, "a1", "b4", "c2")
		s.wantOnly(s.deadLetterQueue(true), "a0", "b0", "b1", "b2", "b3", "c0", "c1")
	})
}

func TestRejectedMovesAreReleasedInEachPartition(t *testing.T) {
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		s.onlyRaw()
		s.write(s.id("a"), message{body: "a2", codec: codec.Gzip})
		s.write(s.id("b"), message{body: "b5", codec: codec.Gzip}, message{body: "b6"})
		q := s.standard()
		s.wantCounts(q, 13, 0, 0)

		moved, err := startMove(t.Context(), s.c, q, consumer.TargetOf("x"), 20)
		if _, unmovable := errors.AsType[*consumer.UnmovableError](err); !unmovable || moved != 10 {
			t.Errorf("moved %d, %v; want 10 and an UnmovableError", moved, err)
		}
		s.wantCounts(q, 0, 3, 0)

		testcheck.Must(t, q.ReleaseRejected(t.Context()))
		s.wantCounts(q, 3, 0, 0)
		s.wantOnly(s.deadLetterQueue(false), unequalBodies...)
	})
}

// Messages of different partitions have equal offsets, and their moves have equal sequence numbers.
func TestDeadLettersOfEachPartitionKeepTheirIdentity(t *testing.T) {
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		received := s.want(s.fifo(), unequalBodies...)

		of := s.fifoSpec()
		of.Settings = oneReceive().Settings
		q := s.c.Queue(of)
		for _, m := range received {
			s.hide(q, m, 0)
		}
		s.wantNone(q, time.Second)
		s.wantCommits(2, 5, 3)

		for body, m := range s.wantOnly(s.deadLetterQueue(true), unequalBodies...) {
			want := codec.MessageID("/local", topic, s.id(body[:1]), received[body].Offset)
			hasID := func(item codec.Item) bool { return strings.Contains(string(item.Value), want) }
			if !slices.ContainsFunc(m.Record.Metadata, hasID) {
				t.Errorf("%s has the metadata %q, want the message ID %s", body, m.Record.Metadata, want)
			}
		}
	})
}

func TestEditChangesOnlyItsPartition(t *testing.T) {
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		q := s.standard()
		s.wantCounts(q, 10, 0, 0)

		changed, err := q.Edit(t.Context(), lease.Discard, s.id("b"), []lease.Pick{{Offset: 0}, {Offset: 1}, {Offset: 3}})
		if err != nil || changed != 3 {
			t.Errorf("discarded %d, %v; want 3", changed, err)
		}
		s.wantOnly(q, "a0", "a1", "b2", "b4", "c0", "c1", "c2")
	})
}

func TestShorterRetentionAppliesToEachPartition(t *testing.T) {
	withUnequalPartitions(t, func(_ *testing.T, s unequal) {
		testcheck.Elapse(2 * time.Minute)
		s.add("a2", "a3", "b5")
		s.wantCounts(s.standard(), 13, 0, 0)

		of := spec(false)
		of.Settings.Retention = time.Minute
		q := s.c.Queue(of)

		s.wantCounts(q, 3, 0, 0)
		s.wantOnly(q, "a2", "a3", "b5")
	})
}

func TestMovesAlternateBetweenTargets(t *testing.T) {
	const other = "/local/other"
	testcheck.InBothOrders(t, []string{dead, other, "/local/missing", dead, other, other}, func(t *testing.T, targets []string) {
		bubble(t, 1, func(t *testing.T, s *stack) {
			s.options.Resolve = func(target uint64, _ string) (consumer.Destination, bool) {
				i := slices.IndexFunc(targets, func(path string) bool { return consumer.TargetOf(path) == target })
				return consumer.Destination{Topic: targets[max(i, 0)], Consumer: shared}, i >= 0
			}
			s.moving(t)
			s.createTopic(other, 1)
			want := make(map[string][]string)
			for i, body := range numbered("m", len(targets)) {
				s.write(0, grouped(targets[i], body)...) // Only a group keeps its order.
				want[targets[i]] = append(want[targets[i]], body)
			}

			if moved, err := s.redriveEach(s.fifo(), targets...); moved != 5 || err == nil {
				t.Errorf("moved %d, %v; want 5 and an error", moved, err)
			}

			for _, path := range []string{dead, other} {
				if got := s.stored(t, path); !slices.Equal(got, want[path]) {
					t.Errorf("%s has %v, want %v", path, got, want[path])
				}
			}
			s.wantOnly(s.fifo(), want["/local/missing"]...)
		})
	})
}

func TestEachDuplicateOfABatchGetsThePositionOfItsOriginal(t *testing.T) {
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		q := s.fifo()
		bodies := []string{"a2", "c1", "b4", "a3", "a0"}
		var batch []message
		for _, body := range bodies {
			batch = append(batch, grouped(body, body)...)
		}

		for range 2 {
			for i, got := range s.sendTo(q, s.id("a"), batch...) {
				want := consumer.Written{Partition: s.id(bodies[i][:1]), Offset: int64(bodies[i][1] - '0')}
				if got.Written != want {
					t.Errorf("%s is at %+v, want %+v", bodies[i], got.Written, want)
				}
			}
		}
		s.wantCounts(q, 12, 0, 0)
	})
}

func TestFailingJournalFailsOnlyItsEntries(t *testing.T) {
	withUnequalPartitions(t, func(t *testing.T, s unequal) {
		q := s.standard()
		m := s.want(q, unequalBodies...)
		s.faultAppendsOf(func() { s.delete(q, m["b0"]) }, topicd.Fault{Status: unavailable})

		errs := q.Delete(t.Context(), []string{m["a1"].Handle, m["b1"].Handle, m["c0"].Handle, m["b4"].Handle})
		wantEntryErrors(t, errs, nil, consumer.ErrUnavailable, nil, consumer.ErrUnavailable)
	})
}
