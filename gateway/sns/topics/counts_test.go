package topics_test

import (
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// These tests count the messages of a subscribed queue.

func TestRecreatedTopicDoesNotSlowItsQueue(t *testing.T) {
	t.Parallel()
	shortPoll := map[string]any{"WaitTimeSeconds": 0}
	for _, name := range []string{"t", "t.fifo"} {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			for _, bodies := range [][]string{{"1", "2", "3"}, {"4"}} {
				subscribeNew(s, name)
				testcheck.Elapse(time.Second)
				publishEach(s, name, bodies...)
				if got := s.Receive(name, shortPoll); len(got) != len(bodies) {
					t.Errorf("%s: a short poll got %d messages, want %d", name, len(got), len(bodies))
				}

				began := time.Now()
				s.Receive(name, shortPoll)
				s.WantVisible(name, 0)
				if took := time.Since(began); took > 100*time.Millisecond {
					t.Errorf("%s: an empty poll and a count took %v", name, took)
				}
				s.CallSNS("DeleteTopic", "TopicArn", teststack.TopicARNPrefix+name)
				s.Call("DeleteQueue", map[string]any{"QueueUrl": name})
			}
		})
	}
}
