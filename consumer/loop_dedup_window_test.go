package consumer_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// A FIFO partition whose messages are finished is taken over without reading them, and still has their
// IDs.
func TestTakeoverReadsNoBodies(t *testing.T) {
	testsize.Slow(t)
	for name, goOn := range restarts {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				q := s.fifo()
				for k := range 30 {
					var list []message
					for i := range 100 {
						id := fmt.Sprint(k*100 + i)
						list = append(list, message{body: strings.Repeat("m", 1000), group: "g" + id, deduplication: "d" + id, private: true})
					}
					s.write(0, list...)
					s.delete(q, s.receiveMany(q, 100)...)
					testcheck.Elapse(time.Second)
				}
				goOn(s)
				read, stop := s.countReads()
				defer stop()
				q = s.fifo()
				if !s.probe(q, "d0", "g0").duplicate {
					t.Error("the id of a message that was sent half a minute ago is free")
				}
				if n := read.Load(); n > 200 {
					t.Errorf("%d of 3000 messages were read, which are done with", n)
				}
				s.write(0, message{body: "copy", group: "g1", deduplication: "d1", private: true})
				s.wantNone(q, time.Second)
			})
		})
	}
}

// IDs are freed when they expire, even if nothing more is sent.
func TestIDsOfAnIdleQueueAreFreed(t *testing.T) {
	testsize.Slow(t)
	for name, goOn := range goOnWith {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				var list []message
				for i := range 2000 {
					id := fmt.Sprint(i)
					list = append(list, message{body: "m", group: "g" + id, deduplication: "d" + id, private: true})
				}
				s.write(0, list...)
				q := s.fifo()
				s.delete(q, s.receiveMany(q, 2000)...)
				goOn(s)
				q = s.fifo()
				s.wantNone(q, 0)
				if n := q.IDs(); n < 4000 {
					t.Errorf("%d ids are held a moment after the last send, want 4000", n)
				}
				testcheck.Elapse(10 * time.Minute)
				if n := q.IDs(); n > 0 {
					t.Errorf("%d ids are held ten minutes after the last send", n)
				}
			})
		})
	}
}

// A copy that is loaded after its original has left the window is still a duplicate. If a takeover has found it
// unloaded, the five minutes count from the copy.
func TestLateCopyCountsForSendsUntilItExpires(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.write(0, hidden("first", "g"))
		testcheck.Elapse(250 * time.Second)
		s.write(0, grouped("h", numbered("h", 2500)...)...)
		s.write(0, hidden("copy", "g"))
		testcheck.Elapse(70 * time.Second)
		q := s.fifo()
		testcheck.Elapse(3 * time.Second)
		for left := 2501; left > 0; {
			got := s.receive(q, time.Second)
			s.delete(q, got...)
			left -= len(got)
		}
		s.wantNone(q, time.Second)
		if !s.probe(q, "d", "g").duplicate {
			t.Fatal("a send is no duplicate 73 s after the copy")
		}
		testcheck.Elapse(230 * time.Second)
		if s.probe(s.fifo(), "d", "g").duplicate {
			t.Error("a send is a duplicate five minutes after the copy")
		}
	})
}

// sends sends a message with the ID d unless it is a duplicate, and reports whether it is one.
func (s *stack) sends(q *consumer.Queue, id int64, body, group string) bool {
	s.t.Helper()
	return s.sendTo(q, id, message{body: body, group: group, deduplication: "d"})[0].duplicate
}

// The deduplication window includes the IDs in children that wait for a parent with a backlog.
func TestWindowHoldsChildrenThatWait(t *testing.T) {
	testsize.Slow(t)
	for _, count := range []int{short, long} {
		for name, goOn := range goOnWith {
			t.Run(fmt.Sprint(count, ", ", name), func(t *testing.T) {
				splitting(t, func(t *testing.T, s *stack) {
					s.writeBacklog(count)
					q := s.fifo()
					testcheck.Elapse(time.Second)
					testcheck.Must(s.t, s.control.Split(topic, 0))
					testcheck.Elapse(time.Second)
					if s.sends(q, 1, "first", "x") {
						t.Error("the first is a duplicate")
					}
					goOn(s)
					q = s.fifo()
					if !s.sends(q, 2, "second", "y") {
						t.Error("the id of a message that was sent a moment ago is free")
					}
					testcheck.Elapse(5 * time.Minute)
					if s.sends(q, 2, "third", "y") {
						t.Error("the id is taken after the window")
					}
				})
			})
		}
	}
}

// failJournalOfSecond fails the given number of attempts to open the journal of partition 1.
func (s *stack) failJournalOfSecond(times int32) (remove func()) {
	var failed atomic.Int32
	return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		in, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		producer := in.GetInitRequest().GetProducerId()
		if strings.HasPrefix(producer, "sc/") && strings.HasSuffix(producer, "/1") && failed.Add(1) <= times {
			return topicd.Fault{Status: unavailable}
		}
		return topicd.Fault{}
	})
}

// failReads fails all reads of the queue's topic.
func (s *stack) failReads() (remove func()) {
	return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		in, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
		settings := in.GetInitRequest().GetTopicsReadSettings()
		if len(settings) == 1 && settings[0].GetPath() == topic && in.GetInitRequest().GetConsumer() == "" {
			return topicd.Fault{Status: unavailable}
		}
		return topicd.Fault{}
	})
}

func TestSendWaitsForAPartitionThatFailsBriefly(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		s.write(1, hidden("first", "x"))
		defer s.failJournalOfSecond(3)()

		if c := s.probe(s.fifo(), "d", "y"); !c.duplicate || c.Partition != 1 || c.Offset != 0 {
			t.Errorf("the ID of a message in the partition that has failed: %+v", c)
		}
	})
}

// Sends go on without the keys that cannot be read. A retry is then stored, but not delivered.
func TestUnreadablePartitionDoesNotBlockSends(t *testing.T) {
	for name, fail := range map[string]func(*stack) func(){
		"journal": func(s *stack) func() { return s.failJournalOfSecond(1000) },
		"log":     (*stack).failReads,
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 2, func(t *testing.T, s *stack) {
				s.write(1, hidden("first", "x"))
				mend := fail(s)
				q := s.fifo()

				began := time.Now()
				s.sendTo(q, 1, hidden("retry", "x"))
				if took := time.Since(began); took < consumer.WindowWait || took > consumer.WindowWait+time.Second {
					t.Errorf("the send took %v", took)
				}

				mend()
				testcheck.Elapse(10 * time.Second) // longer than any backoff
				s.delete(q, s.want(q, "first")["first"])
				s.wantNone(q, 10*time.Second)
			})
		})
	}
}

// A send that is in flight during a purge, and whose message is purged, leaves no ID.
func TestPurgeClearsTheIDOfASendInFlight(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.fifo()
		writeAndPurge := func(records []partition.Message) []partition.Result {
			results := s.writeTo(0)(records)
			testcheck.Must(t, q.PurgeTo(t.Context(), nil))
			return results
		}
		purged := sendWith(t.Context(), q, writeAndPurge, message{body: "purged", group: "g", deduplication: "d"})[0]
		testcheck.Must(t, purged.Err)

		s.wantNone(q, time.Minute)
		if s.probe(q, "d", "g").duplicate {
			t.Error("a send is answered as a duplicate of a purged message")
		}
	})
}

// At the budget, new IDs are throttled but duplicates are not. The memory is free again when they expire.
func TestSendsAtTheDeduplicationBudget(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.fifo()
		send := func(id string) error {
			return sendWith(t.Context(), q, s.writeTo(0), message{body: "m", group: "g", deduplication: id})[0].Err
		}
		burst := func(prefix string) (accepted int) {
			for i := range 1000 {
				if err := send(fmt.Sprint(prefix, i)); err == nil {
					accepted++
				} else if !errors.Is(err, consumer.ErrThrottled) {
					t.Fatal(err)
				}
			}
			return accepted
		}
		// Half of the 600 IDs are free, and a bucket holds a batch and a second of the rate.
		if n := burst("a"); n != 300+10+2 {
			t.Errorf("%d sends of a burst were accepted, want 312", n)
		}
		if !s.probe(q, "a0", "g").duplicate {
			t.Error("a retry is not recognized at the budget")
		}
		testcheck.Elapse(2 * time.Second)
		if err := send("a999"); err != nil {
			t.Errorf("a throttled send fails again two seconds later: %v", err)
		}
		testcheck.Elapse(5*time.Minute + 2*time.Second)
		q = s.fifo()
		if n := burst("b"); n < 300 {
			t.Errorf("%d sends were accepted after five minutes, want at least 300", n)
		}
	}, func(o *consumer.Options) { o.DeduplicationBytes = 600 * 64 })
}

func TestResendAtTheBudgetIsNotCountedAgain(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		registry, _ := s.options.Registerer.(*prometheus.Registry)
		q := s.fifo()
		var batch []codec.Message
		for i := range 400 {
			batch = append(batch, codec.Message{Body: []byte("m"), GroupID: "g", DeduplicationID: fmt.Sprint(i), DelaySeconds: -1})
		}
		q.Send(t.Context(), batch[:310], s.writeTo(0))

		first := q.Send(t.Context(), batch[390:], s.writeTo(0))[0].Err
		again := q.Resend(t.Context(), batch[390:], s.writeTo(0))[0].Err

		if !errors.Is(first, consumer.ErrThrottled) || !errors.Is(again, consumer.ErrThrottled) {
			t.Fatalf("the attempts got %v and %v, want both throttled", first, again)
		}
		const name = "sqsgate_consumer_deduplication_throttled_total"
		if got := testcheck.MetricSum(t, registry, name); got != 10 {
			t.Errorf("%s is %v, want 10", name, got)
		}
	}, func(o *consumer.Options) {
		o.DeduplicationBytes = 600 * 64
		o.Registerer = prometheus.NewRegistry()
	})
}

// The budget gives the memory of expired IDs to other queues, so a large queue frees them as they
// expire, even if it gets no more messages.
func TestManyIDsAreFreedAsTheyExpire(t *testing.T) {
	testsize.Slow(t)
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.fifo()
		for _, prefix := range []string{"early", "late"} {
			list := make([]message, 10_000)
			for i := range list {
				id := fmt.Sprint(prefix, i)
				list[i] = message{body: "m", group: id, deduplication: id, private: true}
			}
			s.write(0, list...)
			s.delete(q, s.receiveMany(q, len(list))...)
			testcheck.Elapse(200 * time.Second)
		}
		if n := q.IDs(); n != 2*10_000 {
			t.Errorf("%d IDs are held, want only the late ones, in the window and in the machine", n)
		}
	})
}
