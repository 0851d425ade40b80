package consumer_test

import (
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// Each story changes a closed queue that has one visible message, and returns the counts that it then has.
func TestCountsOfAClosedQueueAreNotOutdated(t *testing.T) {
	count := watchers()["counts"]
	for name, story := range map[string]func(*testing.T, *stack, *consumer.Spec) consumer.Counts{
		"the delay of an arrival ends": func(_ *testing.T, s *stack, of *consumer.Spec) consumer.Counts {
			s.write(0, message{body: "delayed", delay: 5})
			count(s, *of)
			testcheck.Elapse(6 * time.Second)
			return consumer.Counts{Visible: 2}
		},
		"an arrival expires": func(_ *testing.T, s *stack, of *consumer.Spec) consumer.Counts {
			s.deadLetter("old", time.Hour-5*time.Second)
			count(s, *of)
			testcheck.Elapse(6 * time.Second)
			return consumer.Counts{Visible: 1}
		},
		"an arrival cannot be read": func(_ *testing.T, s *stack, _ *consumer.Spec) consumer.Counts {
			s.write(0, plain("new")...)
			s.control.Fail("StreamRead", 1, unavailable)
			return consumer.Counts{Visible: 2}
		},
		"the topic removes the message": func(t *testing.T, s *stack, _ *consumer.Spec) consumer.Counts {
			testcheck.Must(t, s.control.Expire(topic))
			return consumer.Counts{}
		},
		"the queue is created again": func(_ *testing.T, s *stack, of *consumer.Spec) consumer.Counts {
			s.dropTopic(topic)
			s.createTopic(topic, 1)
			of.Incarnation++
			return consumer.Counts{}
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				of := retaining(false, time.Hour)
				s.write(0, plain("m")...)
				s.wantCounts(s.c.Queue(of), 1, 0, 0)
				testcheck.Elapse(2 * time.Minute)
				if s.c.Open(of) {
					t.Fatal("the queue is still open")
				}

				want := story(t, s, &of)
				if got := count(s, of); got != want {
					t.Errorf("counts %+v, want %+v", got, want)
				}
			}, idleAfter(time.Minute))
		})
	}
}
