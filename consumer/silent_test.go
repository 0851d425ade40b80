package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// recovery is how soon a queue must serve again after one call or session has stopped responding.
const recovery = 15 * time.Second

// serves checks that a new message is received and deleted within recovery, by a client that retries.
func (s *stack) serves(queue func() *consumer.Queue, body string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), recovery)
	defer cancel()
	s.write(0, grouped("g", body)...)
	for ctx.Err() == nil {
		got, _ := queue().Receive(ctx, consumer.ReceiveRequest{Max: 1, Visibility: time.Second, Wait: time.Second})
		if len(got) == 1 && queue().Delete(ctx, []string{got[0].Handle})[0] == nil {
			return
		}
		sleep(ctx, 100*time.Millisecond)
	}
	s.t.Fatalf("%q was not received and deleted within %v: %v", body, recovery, s.c.Ready())
}

// commits checks that the server's committed offset reaches want within recovery.
func (s *stack) commits(partition, want int64) {
	s.t.Helper()
	sleep(s.t.Context(), recovery)
	if got := s.committed(topic, shared, partition); got != want {
		s.t.Errorf("partition %d is committed to %d, want %d", partition, got, want)
	}
}

func TestOpeningSurvivesACallWithoutResponse(t *testing.T) {
	for name, call := range map[string]struct{ method, scope string }{
		"read session":     {"StreamRead", topic},
		"consumer offsets": {"DescribeConsumer", topic},
		"journal topic":    {"DescribeTopic", stateRoot},
		"journal creation": {"CreateTopic", stateRoot},
		"journal session":  {"StreamWrite", stateRoot},
		"journal offset":   {"DescribeConsumer", stateRoot},
		"journal replay":   {"StreamRead", stateRoot},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(_ *testing.T, s *stack) {
				s.control.Stall(call.method, call.scope, 1)
				s.serves(s.fifo, "a")
			})
		})
	}
}

// The sessions go silent just after the server has sent a certain message.
func TestOpeningSurvivesASessionThatGoesSilent(t *testing.T) {
	for name, lost := range map[string]func(topicd.Passing) bool{
		"partition assignment": func(p topicd.Passing) bool {
			m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
			return m.GetStartPartitionSessionRequest() != nil
		},
		"fence acknowledgement": func(p topicd.Passing) bool {
			m, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromServer)
			return m.GetWriteResponse() != nil && p.Path != topic
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				once := make(chan struct{}, 1)
				once <- struct{}{}
				s.control.Intercept(func(p topicd.Passing) topicd.Fault {
					if lost(p) {
						select {
						case <-once:
							return topicd.Fault{Drop: true}
						default:
						}
					}
					return topicd.Fault{}
				})
				s.serves(s.standard, "a")
				if len(once) > 0 {
					t.Error("no message was lost")
				}
			})
		})
	}
}

func TestServingSurvivesSilentSessions(t *testing.T) {
	for _, method := range []string{"StreamRead", "StreamWrite"} {
		t.Run(method, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.serves(s.standard, "a")
				testcheck.Elapse(5 * time.Minute)
				if s.control.Silence(method, "") == 0 {
					t.Fatal("no session was open")
				}
				s.serves(s.standard, "b")
				s.commits(0, 2)
			})
		})
	}
}

func TestOnlyQueuesInUseAreProbed(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.serves(s.standard, "a")
		testcheck.Elapse(time.Minute)
		probes := make(chan struct{}, 100)
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient); m.GetPartitionSessionStatusRequest() != nil {
				probes <- struct{}{}
			}
			return topicd.Fault{}
		})
		sessions := s.control.Calls("StreamRead")
		testcheck.Elapse(5 * time.Minute)
		if len(probes) != 0 {
			t.Errorf("an unused queue sent %d probes", len(probes))
		}
		s.wantNone(s.standard(), 72*time.Second)
		if len(probes) != 14 {
			t.Errorf("a polled queue sent %d probes in 72 s, want 14", len(probes))
		}
		if n := s.control.Calls("StreamRead") - sessions; n != 0 {
			t.Errorf("%d healthy sessions were replaced", n)
		}
	})
}

func TestSlowClusterMakesProgress(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		s.write(0, grouped("g", "a")...)
		s.control.Intercept(func(topicd.Passing) topicd.Fault { return topicd.Fault{Delay: 700 * time.Millisecond} })
		q := s.fifo()
		s.delete(q, s.receive(q, time.Minute)...)
		s.commits(0, 1)
		testcheck.Must(s.t, s.c.Ready())
	})
}

// One node hangs: the journals of two partitions and the readers go silent together.
func TestTimeoutsDoNotAddUp(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		s.write(0, plain("a")...)
		s.write(1, plain("b")...)
		got := s.want(s.standard(), "a", "b")
		s.control.Silence("StreamWrite", "")
		s.control.Silence("StreamRead", "")
		began := time.Now()
		for _, c := range []struct {
			body string
			by   time.Duration
		}{{"a", 5500 * time.Millisecond}, {"b", 7500 * time.Millisecond}} {
			for time.Since(began) < recovery && s.standard().Delete(t.Context(), []string{got[c.body].Handle})[0] != nil {
				testcheck.Elapse(100 * time.Millisecond)
			}
			if took := time.Since(began); took > c.by {
				t.Errorf("%q was deleted after %v, want at most %v", c.body, took, c.by)
			}
		}
	})
}

// A silent read session does not learn that the server has assigned its partition to another gateway.
func TestFencedOwnerProbesItsReadSession(t *testing.T) {
	bubbleIn(t, soleMode, 1, func(t *testing.T, s *stack) {
		s.serves(s.standard, "a")
		testcheck.Elapse(5 * time.Minute)
		s.control.Silence("StreamRead", "")
		s.control.KillSessions(topic)
		other := s.another("other:1")
		defer s.closeConsumer(other)
		other.Queue(spec(false))
		testcheck.Elapse(2 * recovery)
		sessions := s.control.Calls("StreamWrite")
		testcheck.Elapse(time.Minute)
		if n := s.control.Calls("StreamWrite") - sessions; n != 0 {
			t.Errorf("the gateways took the journal from each other %d times in a minute", n)
		}
		testcheck.Must(s.t, s.c.Ready())
		testcheck.Must(s.t, other.Ready())
	})
}
