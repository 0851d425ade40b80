package mixed_test

import (
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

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
		"unknown backlog": func(s *teststack.Stack) {
			s.CreateQueue("q", nil)
			defer s.RejectJournal("q", Ydb.StatusIds_UNAUTHORIZED)()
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
				wantPeriodRequired(s, "q")

				setOne(s, "q", period, longestPeriod)
				setOne(s, "q", topicPeriod, "3600")
				wantTopicPeriod(s, time.Hour)
				testcheck.Elapse(time.Minute)
				wantInAnyOrder(s, "q", "new", "old")
			})
		})
	}
}

func TestTopicRetentionFallsWithoutOldMessages(t *testing.T) {
	t.Parallel()
	runInThePast(t, func(t *testing.T, app *pastApplication) {
		app.createTopic("q")
		app.clock.Set(-3 * day)
		app.WriteRecords("/local/q", 0, "app", teststack.TextRecord("recent"))
		app.clock.Set(0)

		s := app.startGateway(t)
		setOne(s, s.CreateQueue("q", nil), topicPeriod, "3600")
		wantTopicPeriod(s, time.Hour)
		testcheck.Elapse(time.Minute)
		s.WantDrained("q", "recent")
	})
}
