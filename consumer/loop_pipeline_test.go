package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// roundTrip is the latency of a distant server.
const roundTrip = 20 * time.Millisecond

// distant runs test in virtual time with a server that responds after latency. Each partition has count
// messages, and the owner of the first one has measured the round trip.
func distant(t *testing.T, latency time.Duration, partitions int64, count int, test func(t *testing.T, s *stack, q *consumer.Queue)) {
	t.Helper()
	inEachMode(t, func(t *testing.T, m mode) {
		s := openWith(t, topicd.Options{FS: vfs.NewCrashableMem(), Latency: latency}, m.apply)
		defer s.close()
		s.createTopic(topic, partitions)
		of := spec(false)
		of.Settings.Retention = 0 // so that a repeated delete is not journaled
		q := s.c.Queue(of)
		s.write(0, plain("first")...)
		s.delete(q, s.want(q, "first")["first"])
		for p := range partitions {
			s.write(p, plain(numbered("m", count)...)...)
		}
		testcheck.Elapse(2 * time.Second)
		test(t, s, q)
	})
}

// onJournal intercepts the write requests and write responses of the journal.
func (s *stack) onJournal(f func(request bool, m proto.Message) topicd.Fault) (remove func()) {
	return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Method != "StreamWrite" || p.Path != journalPath() {
			return topicd.Fault{}
		}
		return f(p.Direction == topicd.FromClient, p.Message)
	})
}

// countAppends counts the journal's write requests from now on.
func (s *stack) countAppends() *atomic.Int64 {
	var n atomic.Int64
	s.onJournal(func(request bool, _ proto.Message) topicd.Fault {
		if request {
			n.Add(1)
		}
		return topicd.Fault{}
	})
	return &n
}

// staggered starts n calls, gap apart. The returned function waits for their errors.
func staggered(gap time.Duration, n int, call func(i int) error) (wait func() []error) {
	errs := make([]error, n)
	var calls sync.WaitGroup
	for i := range n {
		calls.Go(func() { errs[i] = call(i) })
		testcheck.Elapse(gap)
	}
	return func() []error {
		calls.Wait()
		return errs
	}
}

func receiveOne(ctx context.Context, q *consumer.Queue) ([]consumer.Received, error) {
	return q.Receive(ctx, consumer.ReceiveRequest{Max: 1, Visibility: time.Hour})
}

func TestCallsTakeOneRoundTrip(t *testing.T) {
	const clients, rounds = 16, 20
	distant(t, roundTrip, 1, clients*rounds, func(t *testing.T, s *stack, q *consumer.Queue) {
		appends, began := s.countAppends(), time.Now()
		var all sync.WaitGroup
		for i := range clients {
			all.Go(func() {
				calls := 0
				timed := func(what string, call func() error) bool {
					// Each call has its own pause of under a millisecond, so that the clients drift apart.
					calls++
					sleep(t.Context(), time.Duration((i*61+calls*379)%1000)*time.Microsecond)

					began := time.Now()
					err := call()
					if took := time.Since(began); err != nil || took < roundTrip || took > roundTrip*9/8 {
						t.Errorf("%s took %v: %v", what, took, err)
					}
					return !t.Failed()
				}
				for range rounds {
					var got []consumer.Received
					if !timed("a receive", func() (err error) { got, err = receiveOne(t.Context(), q); return err }) ||
						!timed("a delete", func() error { return q.Delete(t.Context(), []string{got[0].Handle})[0] }) {
						return
					}
				}
			})
		}
		all.Wait()
		if limit := int64(8 * time.Since(began) / roundTrip); appends.Load() > limit {
			t.Errorf("%d appends, want at most %d", appends.Load(), limit)
		}
	})
}

// Appends overlap only as far as the distance to the server justifies.
func TestAppendsInFlight(t *testing.T) {
	for latency, want := range map[time.Duration]int64{0: 1, 900 * time.Microsecond: 1, time.Millisecond: 4, roundTrip: 8} {
		distant(t, latency, 1, 20, func(t *testing.T, s *stack, q *consumer.Queue) {
			appends, release := s.countAppends(), s.control.HoldAcks(journalPath())
			wait := staggered(roundTrip/4, 20, func(int) error { _, err := receiveOne(t.Context(), q); return err })
			if got := appends.Load(); got != want {
				t.Errorf("latency %v: %d appends in flight, want %d", latency, got, want)
			}
			release()
			testcheck.Must(s.t, errors.Join(wait()...))
		})
	}
}

func TestThrottledAppendsDoNotOverlap(t *testing.T) {
	distant(t, roundTrip, 1, 20, func(t *testing.T, s *stack, q *consumer.Queue) {
		remove := s.onJournal(func(request bool, m proto.Message) topicd.Fault {
			response, ok := proto.Clone(m).(*Ydb_Topic.StreamWriteMessage_FromServer)
			if request || !ok {
				return topicd.Fault{}
			}
			response.GetWriteResponse().GetWriteStatistics().PartitionQuotaWaitTime = durationpb.New(roundTrip)
			return topicd.Fault{Response: response}
		})
		_, err := receiveOne(t.Context(), q)
		testcheck.Must(s.t, err)
		remove()
		appends := s.countAppends()
		for _, want := range []int64{1, 3} {
			appends.Store(0)
			wait := staggered(roundTrip/4, 3, func(int) error { _, err := receiveOne(t.Context(), q); return err })
			if got := appends.Load(); got != want {
				t.Errorf("%d appends in flight, want %d", got, want)
			}
			testcheck.Must(s.t, errors.Join(wait()...))
			testcheck.Elapse(time.Second)
		}
	})
}

// The second of four overlapping deletes is lost, and the server stores the others. Only the first
// one counts: in the responses, in the committed offset and in the replay.
func TestNothingTakesEffectAfterALostAppend(t *testing.T) {
	for name, lose := range map[string]func(s *stack) (release func()){
		"rejected": func(s *stack) func() { return s.control.RejectWrite(journalPath()) },
		"dropped without an error": func(s *stack) func() {
			var dropped atomic.Bool
			return s.onJournal(func(request bool, _ proto.Message) topicd.Fault {
				return topicd.Fault{Drop: request && !dropped.Swap(true)}
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			distant(t, roundTrip, 1, 4, func(t *testing.T, s *stack, q *consumer.Queue) {
				got := s.receive(q, 0)
				_, before, err := ydb.SourceOf(s.conn.Topics(), journalPath(), 0).Bounds(t.Context())
				testcheck.Must(s.t, err)
				errs := staggered(roundTrip/4, 5, func(i int) error {
					if i == 1 {
						defer lose(s)()
					}
					// The last call repeats a delete, so it has no append of its own.
					return q.Delete(t.Context(), []string{got[min(i, 3)].Handle})[0]
				})()
				for i, err := range errs {
					if i == 0 && err != nil || i > 0 && !errors.Is(err, consumer.ErrUnavailable) {
						t.Errorf("delete %d: %v", i, err)
					}
				}
				if _, end, err := ydb.SourceOf(s.conn.Topics(), journalPath(), 0).Bounds(t.Context()); err != nil || end < before+3 {
					t.Fatalf("the server stored %d records, want 3: %v", end-before, err)
				}
				testcheck.Elapse(10 * time.Second)
				s.wantCounts(q, 0, 3, 0)
				if offset := s.committed(topic, shared, 0); offset != got[1].Offset {
					t.Errorf("committed offset %d, want %d", offset, got[1].Offset)
				}
				s.delete(q, got[2])
				s.crash()
				testcheck.Elapse(time.Minute)
				s.want(s.standard(), "m1", "m3")
			})
		})
	}
}

// While later appends get no response, the offset is committed only as far as the acknowledged one
// allows, and the calls fail after one timeout.
func TestSilenceAfterOneOfSeveralAppends(t *testing.T) {
	distant(t, roundTrip, 1, 3, func(t *testing.T, s *stack, q *consumer.Queue) {
		got, began := s.receive(q, 0), time.Now()
		wait := staggered(roundTrip/4, 3, func(i int) error {
			if i == 1 {
				s.control.Silence("StreamWrite", journalPath())
			}
			return q.Delete(t.Context(), []string{got[i].Handle})[0]
		})
		testcheck.Elapse(3 * time.Second)
		if offset := s.committed(topic, shared, 0); offset != got[1].Offset {
			t.Errorf("committed offset %d, want %d", offset, got[1].Offset)
		}
		errs := wait()
		if errs[0] != nil || !errors.Is(errs[1], consumer.ErrUnavailable) || !errors.Is(errs[2], consumer.ErrUnavailable) {
			t.Errorf("the deletes return %v", errs)
		}
		if took := time.Since(began); took > ydb.ResponseTimeout+time.Second {
			t.Errorf("the deletes failed after %v", took)
		}
	})
}

func TestReceiveFromSeveralPartitionsTakesOneRoundTrip(t *testing.T) {
	distant(t, roundTrip, 4, 3, func(t *testing.T, s *stack, q *consumer.Queue) {
		for _, want := range []int{10, 2} {
			began := time.Now()
			if got := s.receive(q, 0); len(got) != want || time.Since(began) != roundTrip {
				t.Errorf("received %d messages in %v, want %d in %v", len(got), time.Since(began), want, roundTrip)
			}
		}
	})
}

// A partition whose append fails does not take the messages of the others out of the response.
func TestReceiveFromSeveralPartitionsWithAFailure(t *testing.T) {
	distant(t, roundTrip, 3, 3, func(t *testing.T, s *stack, q *consumer.Queue) {
		defer s.control.RejectWrite(journalPath())()
		if got := s.receive(q, 0); len(got) != 6 {
			t.Errorf("received %d messages, want 6", len(got))
		}
		testcheck.Elapse(10 * time.Second)
		s.wantCounts(q, 3, 6, 0)
	})
}

// A client that leaves while several partitions append its leases gets none of them, whether their
// appends are acknowledged by then or not.
func TestCancellingAReceiveFromSeveralPartitions(t *testing.T) {
	for _, leaveAfter := range []time.Duration{roundTrip / 2, 2 * roundTrip} {
		distant(t, roundTrip, 3, 3, func(t *testing.T, s *stack, q *consumer.Queue) {
			var delayed atomic.Bool
			s.onJournal(func(request bool, _ proto.Message) topicd.Fault {
				if request && !delayed.Swap(true) {
					return topicd.Fault{Delay: 3 * roundTrip}
				}
				return topicd.Fault{}
			})
			ctx, cancel := context.WithTimeout(t.Context(), leaveAfter)
			defer cancel()
			if got, err := q.Receive(ctx, tenForAMinute); len(got) > 0 || !errors.Is(err, consumer.ErrUnavailable) {
				t.Fatalf("received %d messages after leaving: %v", len(got), err)
			}
			testcheck.Elapse(time.Second)
			got := s.receive(q, 0)
			if len(got) != 9 || slices.ContainsFunc(got, func(m consumer.Received) bool { return m.ReceiveCount != 1 }) {
				t.Errorf("after %v: received %+v, want 9 messages for the first time", leaveAfter, got)
			}
		})
	}
}

// Receives that take more than the usual readahead in each round trip do not wait for messages to load.
func TestReadaheadCoversARoundTrip(t *testing.T) {
	testsize.Slow(t)
	const clients, each, rounds = 60, 50, 6
	distant(t, roundTrip, 1, 1, func(t *testing.T, s *stack, q *consumer.Queue) {
		s.write(0, slices.Repeat(plain(strings.Repeat("x", 700)), clients*each*rounds)...)
		testcheck.Elapse(time.Second)
		began := time.Now()
		wait := staggered(0, clients, func(int) error {
			for left := each * rounds; left > 0; {
				got, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: min(each, left), Visibility: time.Hour, Wait: time.Second})
				if err != nil || len(got) == 0 {
					return fmt.Errorf("%d messages are missing: %w", left, err)
				}
				s.c.Free(got)
				left -= len(got)
			}
			return nil
		})
		testcheck.Must(s.t, errors.Join(wait()...))
		if took, limit := time.Since(began), (rounds+3)*roundTrip; took > limit {
			t.Errorf("%d rounds of receives took %v, want at most %v", rounds, took, limit)
		}
	})
}

// Some append is always in flight, for longer than the timeout of one.
func TestEachOverlappingAppendGetsItsOwnTimeout(t *testing.T) {
	const latency, count = 400 * time.Millisecond, 40
	distant(t, latency, 1, 1, func(t *testing.T, s *stack, q *consumer.Queue) {
		m := s.want(q, "m0")["m0"]
		wait := staggered(2*ydb.ResponseTimeout/count, count, func(i int) error {
			change := consumer.VisibilityChange{Handle: m.Handle, Timeout: time.Hour + time.Duration(i)*time.Second}
			return q.ChangeVisibility(t.Context(), []consumer.VisibilityChange{change})[0]
		})
		testcheck.Must(t, errors.Join(wait()...))
	})
}
