package mixed_test

import (
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

const topicPeriod = "YdbTopicRetentionSeconds"

func wantTopicPeriod(s *teststack.Stack, want time.Duration) {
	s.T.Helper()
	if got := s.DescribeYDBTopic("/local/q").GetRetentionPeriod().AsDuration(); got != want {
		s.T.Errorf("the topic keeps messages for %v, want %v", got, want)
	}
}

func TestTopicRetentionStaysForABacklogWithoutAChosenPeriod(t *testing.T) {
	t.Parallel()
	for name, shorten := range map[string]func(*teststack.Stack){
		"created with it": func(s *teststack.Stack) { s.CreateQueue("q", object{topicPeriod: "3600"}) },
		"set":             func(s *teststack.Stack) { setOne(s, s.CreateQueue("q", nil), topicPeriod, "3600") },
		"declared": func(s *teststack.Stack) {
			s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{topicPeriod: "3600"}))
		},
		"sibling": func(s *teststack.Stack) {
			s.CreateQueue("q", nil)
			s.CreateQueue("q@other", object{period: "60", topicPeriod: "3600"})
		},
		"SNS topic": func(s *teststack.Stack) {
			s.CreateQueue("q", nil)
			s.CreateSNSTopic("news", teststack.Attributes{"YdbTopic": "q", topicPeriod: "3600"})
		},
		"loaded": func(s *teststack.Stack) {
			s.Receive(s.CreateQueue("q", nil), object{"VisibilityTimeout": 0})
			setOne(s, "q", topicPeriod, "3600")
		},
	} {
		t.Run(name, func(t *testing.T) {
			runInThePast(t, func(t *testing.T, app *pastApplication) {
				app.createBacklog("q")
				s := app.startGateway(t)
				shorten(s)
				testcheck.Elapse(5 * time.Minute)
				wantTopicPeriod(s, 14*day)

				setOne(s, "q", period, longestPeriod)
				setOne(s, "q", topicPeriod, "3600")
				wantTopicPeriod(s, time.Hour)
				testcheck.Elapse(time.Minute)
				wantInAnyOrder(s, "q", "new", "old")
			})
		})
	}
}

// The consumer's availability period keeps every message that the topic's period has kept.
func TestShortTopicRetentionFallsWithoutAChosenPeriod(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/q", 1)
		setOne(s, s.CreateQueue("q", nil), topicPeriod, "3600")
		wantTopicPeriod(s, time.Hour)
	})
}
