package declarations_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

func TestFoundQueueKeepsItsHistoryUntilItsFirstPeriod(t *testing.T) {
	t.Parallel()
	teststack.WithHistory(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		for _, name := range []string{"q", "q@shop"} {
			u := s.URLOf(name)
			s.Call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"VisibilityTimeout": "60"}})
			if got := s.Attributes(u)["ApproximateNumberOfMessages"]; got != "1" {
				t.Errorf("%s counts %v messages of the last four days, want 1", name, got)
			}
			testcheck.Elapse(10 * time.Second)
			s.WantNeverOpened(name)

			s.Call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{teststack.RetentionPeriod: teststack.Fortnight}})
			if got := s.Attributes(u)["ApproximateNumberOfMessages"]; got != "2" {
				t.Errorf("%s counts %v messages of the last 14 days, want 2", name, got)
			}
			s.WantDrained(name, "old", "new")
		}
	})
}

func TestFoundQueueGetsALongerDeclaredPeriod(t *testing.T) {
	t.Parallel()
	const policy = `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Resource":"*"}]}`
	teststack.WithHistory(t, teststack.Parts{}, func(_ *testing.T, s *teststack.Stack) {
		s.MustDeclare(teststack.DeclaredQueue("q", teststack.Settings{teststack.RetentionPeriod: teststack.Fortnight, "DelaySeconds": "30", "Policy": policy}))
		s.WantDrained("q", "old")

		testcheck.Elapse(30 * time.Second)
		s.WantDrained("q", "new")
	})
}

func TestFoundQueueGetsItsDeclaredPeriodBeforeAnEarlyReceive(t *testing.T) {
	t.Parallel()
	d := teststack.DeclaredQueue("q", teststack.Settings{teststack.RetentionPeriod: teststack.Fortnight})
	starting := teststack.Parts{Gateway: func(o *gateway.Options) { o.Declarations = d.Queues }}
	teststack.WithHistory(t, starting, func(_ *testing.T, s *teststack.Stack) {
		s.WantDrained("q", "old", "new")
	})
}

func TestFoundQueueChangesItsTopicOnlyAsDeclared(t *testing.T) {
	t.Parallel()
	for period, want := range map[string]time.Duration{"60": 24 * time.Hour, "345600": 97 * time.Hour} {
		teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log), Profile: topicd.Profile251}, func(t *testing.T, s *teststack.Stack) {
			s.MakeTopic("/local/q", 1, teststack.DefaultConsumer)
			s.Write("/local/q", 0, "shop", teststack.RawRecord("m"))
			testcheck.Elapse(2 * time.Minute)

			s.MustDeclare(teststack.DeclaredQueue("q", teststack.Settings{teststack.RetentionPeriod: period, "DelaySeconds": "1"}))
			s.WantAttribute("q", teststack.RetentionPeriod, period)
			if got := s.Describe("/local/q").GetRetentionPeriod().AsDuration(); got != want {
				t.Errorf("with a period of %s s, the topic keeps messages for %v, want %v", period, got, want)
			}
		})
	}
}

func TestLongerFirstPeriodFailsUntilTheJournalCanBeDescribed(t *testing.T) {
	t.Parallel()
	for _, status := range []Ydb.StatusIds_StatusCode{Ydb.StatusIds_UNAUTHORIZED, Ydb.StatusIds_SCHEME_ERROR} {
		teststack.WithHistory(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
			s.Messages(s.URLOf("q"), nil)
			restore := s.RejectJournal("q", status)

			d := teststack.DeclaredQueue("q", teststack.Settings{teststack.RetentionPeriod: teststack.Fortnight})
			err := s.TryDeclare(d)
			if _, final := errors.AsType[*gateway.DeclarationError](err); err == nil || final {
				t.Errorf("after %s, got %v, want an error that the start retries", status, err)
			}

			restore()
			s.MustDeclare(d)
			if s.StoredEntry("q").ExpiredBefore.IsZero() {
				t.Errorf("after %s, the raise restores expired messages", status)
			}
		})
	}
}

func TestOtherFirstPeriodsKeepTheDefaultIfTheJournalCannotBeDescribed(t *testing.T) {
	t.Parallel()
	for _, period := range []string{"60", "345600"} {
		teststack.WithHistory(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
			s.URLOf("q")
			s.RejectJournal("q", Ydb.StatusIds_UNAUTHORIZED)
			testcheck.Elapse(2 * time.Minute)

			s.MustDeclare(teststack.DeclaredQueue("q", teststack.Settings{teststack.RetentionPeriod: period}))
			if got := s.StoredEntry("q").Attributes[teststack.RetentionPeriod]; got != "345600" {
				t.Errorf("with a declared period of %s s, the stored one is %q, want 345600", period, got)
			}
		})
	}
}

// Another application can also add its consumer to a topic of the gateway.
func TestFoundQueueIsCountedThroughAnyGateway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &teststack.Fleet{T: t, Net: teststack.NewNetwork(), Before: func() {}, Log: new(testcheck.Log), Latency: 150 * time.Millisecond, Profile: topicd.ProfileCloud}
		first := f.Open([]string{"a", "b"}).All[0]
		first.Create("q", nil)
		first.Alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", AddConsumers: []*Ydb_Topic.Consumer{{Name: "shop"}}})

		for i, m := range f.All {
			m.SendBodies(m.URLOf("q"), "m")
			if got := m.Count(m.URLOf("q@shop"), "ApproximateNumberOfMessages"); got != i+1 {
				t.Errorf("gateway %d counts %d messages, want %d", i, got, i+1)
			}
		}
		first.WantNeverOpened("q@shop")
	})
}

func TestFoundQueueKeepsTheGuardIfItIsATarget(t *testing.T) {
	t.Parallel()
	for _, source := range []teststack.Declarations{teststack.DeclaredQueue("jobs", teststack.Settings{"RedrivePolicy": teststack.DeclaredRedrive("q")}), teststack.DeclaredSubscription("t", nil)} {
		teststack.WithHistory(t, teststack.Parts{}, func(_ *testing.T, s *teststack.Stack) {
			s.MustDeclare(source)
			testcheck.Elapse(2 * time.Minute)

			s.MustDeclare(teststack.DeclaredQueue("q", teststack.Settings{teststack.RetentionPeriod: "60"}))
			s.WantDrained("q", "new")
		})
	}
}
