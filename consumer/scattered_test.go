package consumer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// scatter writes count messages of size bytes in twenty groups and finishes all but those of the
// first group. On a FIFO queue the first of these is in flight and locks the others; on a standard
// queue all are in flight. It returns the messages in flight.
func (s *stack) scatter(fifo bool, count, size int) (inFlight []consumer.Received) {
	s.t.Helper()
	q := s.c.Queue(spec(fifo))
	padding := strings.Repeat(".", size)
	for from := 0; from < count; from += 100 {
		list := make([]message, 100)
		for i := range list {
			list[i] = message{body: fmt.Sprint(from+i, padding), group: fmt.Sprint("g", i%20), deduplication: fmt.Sprint(from + i)}
		}
		s.write(0, list...)
		want := len(list)
		if fifo {
			want = 95
			if from == 0 {
				inFlight = s.receiveMany(q, 1)
			}
		}
		for ; want > 0; want -= 5 {
			var done []consumer.Received
			for _, m := range s.receiveMany(q, 5) {
				if m.Offset%20 == 0 {
					inFlight = append(inFlight, m)
				} else {
					done = append(done, m)
				}
			}
			if len(done) > 0 {
				s.delete(q, done...)
			}
		}
	}
	return inFlight
}

// A restart does not read scattered unfinished messages, nor the log around them. The first short poll
// finds the visible message, and the unfinished ones are redelivered intact and in order.
func TestRestartWithScatteredMessages(t *testing.T) {
	testsize.Large(t)
	const count = 2000
	for _, fifo := range []bool{false, true} {
		for name, goOn := range restarts {
			t.Run(fmt.Sprintf("%s, fifo %v", name, fifo), func(t *testing.T) {
				bubble(t, 1, func(t *testing.T, s *stack) {
					inFlight := s.scatter(fifo, count, 100)
					testcheck.Elapse(6 * time.Minute) // for a snapshot, which a crash does not write
					s.write(0, message{body: "waits", group: "new", deduplication: "new"})
					testcheck.Elapse(2 * time.Second)
					goOn(s)
					read, stop := s.countReads()
					defer stop()
					q := s.c.Queue(spec(fifo))
					got := s.receive(q, 0)
					if !slices.Equal(bodies(got), []string{"waits"}) {
						t.Fatalf("the first short poll received %q", bodies(got))
					}
					if n := read.Load(); n > 5 {
						t.Errorf("%d messages were read to find one", n)
					}
					s.delete(q, got...)
					s.wantCounts(q, int64(count/20-len(inFlight)), int64(len(inFlight)), 0)
					s.releaseAll(q, inFlight)
					var back []consumer.Received
					for len(back) < count/20 {
						got := s.receiveMany(q, 10)
						s.delete(q, got...)
						back = append(back, got...)
					}
					if !fifo {
						slices.SortFunc(back, func(a, b consumer.Received) int { return int(a.Offset - b.Offset) })
					}
					for i, m := range back {
						if want := fmt.Sprint(20*i, strings.Repeat(".", 100)); string(m.Record.Data) != want {
							t.Fatalf("message %d is %q", i, m.Record.Data)
						}
					}
				})
			})
		}
	}
}

// Messages that no snapshot has recorded are read after a crash, but long stretches of finished
// messages between them are skipped.
func TestCrashSkipsFinishedBytes(t *testing.T) {
	testsize.Large(t)
	bubbleWithoutBlobs(t, func(t *testing.T, s *stack) {
		s.scatter(false, 200, 100_000)
		s.write(0, plain("waits")...)
		s.crash()
		read, stop := s.countReads()
		defer stop()
		if got := bodies(s.receive(s.standard(), 0)); !slices.Equal(got, []string{"waits"}) {
			t.Fatalf("the first short poll received %d messages", len(got))
		}
		if n := read.Load(); n > 50 {
			t.Errorf("%d of 201 messages were read to find 11", n)
		}
	})
}

// Recorded messages that the topic's retention has removed do not come back with a restart.
func TestRestartDropsRemovedMessages(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		s.scatter(false, 200, 100)
		s.restart()
		testcheck.Must(s.t, s.control.Expire(topic))
		q := s.standard()
		s.wantNone(q, time.Second)
		s.wantCounts(q, 0, 0, 0)
	})
}

// The recorded messages of a child partition still wait for their group in the parent.
func TestRecordedMessagesWaitForTheParent(t *testing.T) {
	splitting(t, func(_ *testing.T, s *stack) {
		s.write(0, grouped("locked", "first")...)
		q := s.fifo()
		first := s.receiveMany(q, 1)
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.write(1, append(grouped("locked", "second"), grouped("free", numbered("m", 10)...)...)...)
		s.delete(q, s.receiveMany(q, 10)...)
		s.restart()
		q = s.fifo()
		s.wantNone(q, time.Minute)
		s.delete(q, first...)
		s.want(q, "second")
	})
}

// delayReads delays each response with messages of the queue.
func (s *stack) delayReads(delay time.Duration) (stop func()) {
	return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer) // nil for other messages
		for _, d := range m.GetReadResponse().GetPartitionData() {
			if !strings.HasPrefix(d.GetBatches()[0].GetProducerId(), "sc/") {
				return topicd.Fault{Delay: delay}
			}
		}
		return topicd.Fault{}
	})
}

// After a restart a short poll waits for a slow server rather than miss a message, but not forever.
func TestShortPollWaitsForRecovery(t *testing.T) {
	for delay, want := range map[time.Duration]int{2 * time.Second: 1, 8 * time.Second: 1, 30 * time.Second: 0} {
		t.Run(delay.String(), func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.write(0, plain("waits")...)
				s.restart()
				defer s.delayReads(delay)()
				began := time.Now()
				got := s.receive(s.standard(), 0)
				if took := time.Since(began); len(got) != want || took > min(delay, 20*time.Second)+200*time.Millisecond {
					t.Errorf("received %d messages after %v, want %d", len(got), took, want)
				}
			})
		})
	}
}

// The bodies of a locked FIFO group do not keep the responses alive in which they were read.
func TestLockedGroupHoldsOnlyItsBodies(t *testing.T) {
	testsize.Large(t)
	const count, size = 1000, 32_000
	bubble(t, 1, func(t *testing.T, s *stack) {
		for from := 0; from < count; from += 100 {
			list := make([]message, 100)
			for i := range list {
				list[i] = message{body: strings.Repeat(".", size), group: fmt.Sprint("g", i%20), deduplication: fmt.Sprint(from + i)}
			}
			s.write(0, list...)
		}
		s.crash() // so that the messages are read from the store
		q := s.fifo()
		s.receiveMany(q, 1)
		for range count / 20 {
			s.delete(q, s.receiveMany(q, 19)...)
		}
		testcheck.Elapse(2 * time.Second)
		heap() // The next collection empties the sync.Pools.
		open := int64(heap())
		s.restart()
		synctest.Wait()
		if held, locked := open-int64(heap()), int64(count/20*size); held > 2*locked {
			t.Errorf("the queue holds %d bytes for bodies of %d bytes", held, locked)
		}
	})
}
