package consumer_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// lettered returns a record of a message group that repeats one letter.
func lettered(group, letter string, size int) codec.Record {
	r := text(letter, size)
	r.Metadata = []codec.Item{{Key: "__key", Value: []byte(group)}}
	return r
}

// drainLetters receives and deletes messages until a poll is empty, and returns their letters.
func (s *stack) drainLetters(q *consumer.Queue) (all string) {
	s.t.Helper()
	for range 1000 {
		got := s.receive(q, time.Second)
		if len(got) == 0 {
			break
		}
		all += letters(got)
		s.delete(q, got...)
	}
	return all
}

func TestOversizedMessageIsHeldUntilTheLimitIsRaised(t *testing.T) {
	for _, c := range []struct {
		fifo          bool
		before, after string
	}{
		{false, "abc", "X"},
		{true, "ac", "Xb"},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.put(topic, 0, "writer", lettered("g", "a", 1), lettered("g", "X", 70*kib), lettered("g", "b", 1), lettered("h", "c", 1))
				q := s.c.Queue(spec(c.fifo))
				if got := s.drainLetters(q); got != c.before {
					t.Errorf("received %q, want %q", got, c.before)
				}
				waiting := int64(len(c.after) - 1)
				s.wantCounts(q, waiting, 1, 0)

				appends := s.countAppends()
				testcheck.Elapse(10 * time.Minute)
				s.wantNone(q, time.Second)
				s.wantOversized(outcomes{"held": 1})
				if n := appends.Load(); n > 1 {
					t.Errorf("%d journal appends while the message was held, want at most a snapshot", n)
				}

				s.restart()
				q = s.c.Queue(spec(c.fifo))
				s.wantNone(q, time.Second)
				s.wantCounts(q, waiting, 1, 0)
				s.wantOversized(outcomes{})

				s.options.MaxResponseBytes = 128 * kib
				s.restart()
				if got := s.drainLetters(s.c.Queue(spec(c.fifo))); got != c.after {
					t.Errorf("received %q under the higher limit, want %q", got, c.after)
				}
			}, limited(false))
		})
	}
}

// More messages are held than one step of the state machine handles, and their bodies are read only once.
func TestManyOversizedMessagesBlockNoOther(t *testing.T) {
	const count = 300
	for _, fifo := range []bool{false, true} {
		small := func(o *consumer.Options) {
			o.MaxResponseBytes = 8 * kib
			o.BodyCacheBytes = 64 * kib
		}
		bubble(t, 1, func(t *testing.T, s *stack) {
			var records []codec.Record
			for i := range count {
				records = append(records, lettered(fmt.Sprint(i), "X", 9*kib))
			}
			s.put(topic, 0, "writer", append(records, lettered("other", "a", 1))...)
			q := s.c.Queue(spec(fifo))
			if got := s.drainLetters(q); got != "a" {
				t.Errorf("fifo %t: received %q, want a", fifo, got)
			}

			s.control.Intercept(func(p topicd.Passing) topicd.Fault {
				if m, ok := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer); ok && p.Path == topic && m.GetReadResponse() != nil {
					t.Errorf("fifo %t: the topic was read again", fifo)
				}
				return topicd.Fault{}
			})
			for range 5 {
				s.wantNone(q, 20*time.Second)
			}
			s.wantCounts(q, 0, count, 0)
		}, limited(false), small)
	}
}

// The held message is in a partition that has split. Its group waits in the child, until a new redrive policy moves the message.
func TestOversizedMessageHoldsItsGroupAcrossASplit(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.dropTopic(topic)
		s.createSplitting(topic)
		s.createTopic(dead, 1)
		s.put(topic, 0, "writer", lettered("g", "X", 70*kib))
		testcheck.Must(t, s.control.Split(topic, 0))
		s.put(topic, 1, "", lettered("g", "b", 1), lettered("h", "c", 1))
		if got := s.drainLetters(s.c.Queue(spec(true))); got != "c" {
			t.Errorf("received %q, want only the other group", got)
		}

		q := s.c.Queue(fifoWithOneReceive())
		if got := letters(s.receive(q, 0)); got != "b" {
			t.Errorf("a short poll under the redrive policy received %q, want b", got)
		}
		if got := s.stored(t, dead); !slices.Equal(got, []string{string(text("X", 70*kib).Data)}) {
			t.Errorf("%d dead letters, want the oversized message", len(got))
		}
	}, limited(false))
}
