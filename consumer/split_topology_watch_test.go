package consumer_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

func (s *stack) alter(req *Ydb_Topic.AlterTopicRequest) {
	s.t.Helper()
	req.Path = topic
	resp, err := s.conn.Topics().AlterTopic(s.t.Context(), req)
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

// addPartition adds partition 1 with one message.
func (s *stack) addPartition(body string) {
	s.t.Helper()
	s.alter(&Ydb_Topic.AlterTopicRequest{
		AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: new(int64(2))},
	})
	s.writeElsewhere(1, body)
}

// writeElsewhere writes a message of which the consumer is not told, as a Topic API client does.
func (s *stack) writeElsewhere(partition int64, body string) {
	s.t.Helper()
	serving := s.c
	s.c = s.another("writer")
	s.write(partition, plain(body)...)
	s.closeConsumer(s.c)
	s.c = serving
}

func TestAddedPartitionIsFound(t *testing.T) {
	for name, c := range map[string]struct {
		notify func(*stack)
		within time.Duration
	}{
		"by polling":                  {func(*stack) {}, 16 * time.Second},
		"after a change of the queue": {func(s *stack) { s.c.Configure(spec(false)) }, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				q := s.standard()
				s.wantNone(q, 0)
				s.addPartition("added")
				c.notify(s)
				if got := bodies(s.receive(q, c.within)); len(got) != 1 {
					t.Errorf("received %v within %v, want the message of the added partition", got, c.within)
				}
			})
		})
	}
}

func TestOnlyQueuesInUseArePolled(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.serves(s.standard, "a")
		testcheck.Elapse(time.Minute)
		topics := s.control.Calls("DescribeTopic")
		consumers := s.control.Calls("DescribeConsumer")
		testcheck.Elapse(2 * time.Minute)
		if n := s.control.Calls("DescribeTopic") - topics; n != 0 {
			t.Errorf("an unused queue was described %d times", n)
		}
		s.wantNone(s.standard(), 61*time.Second)
		if n := s.control.Calls("DescribeTopic") - topics; n != 4 {
			t.Errorf("a queue in use was described %d times in a minute, want 4", n)
		}
		if n := s.control.Calls("DescribeConsumer") - consumers; n != 0 {
			t.Errorf("the polls asked for statistics %d times", n)
		}
	})
}

func TestRemovedConsumerEndsALongPoll(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		q := s.standard()
		s.wantNone(q, 0)
		s.alter(&Ydb_Topic.AlterTopicRequest{DropConsumers: []string{shared}})
		_, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 1, Wait: 20 * time.Second})
		if !errors.Is(err, consumer.ErrQueueGone) {
			t.Errorf("the receive returned %v, want ErrQueueGone", err)
		}
	})
}

// With a Home and nothing to commit, only the readahead notices the drop before the next poll. YDB ends
// its session 10 s after the drop.
func TestDroppedTopicIsNoticedByTheReadahead(t *testing.T) {
	bubbleIn(t, homeMode, 1, func(t *testing.T, s *stack) {
		q := s.standard()
		s.wantNone(q, 0)
		s.dropTopic(topic)
		began := time.Now()
		_, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 1, Wait: 20 * time.Second})
		if took := time.Since(began); !errors.Is(err, consumer.ErrQueueGone) || took > 11*time.Second {
			t.Errorf("the receive returned %v after %v, want ErrQueueGone within a second of the session's end", err, took)
		}
	})
}
