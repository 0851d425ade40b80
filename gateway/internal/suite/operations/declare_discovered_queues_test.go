package operations_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestFoundQueueKeepsItsHistoryUntilItsFirstPeriod(t *testing.T) {
	t.Parallel()
	teststack.RunWithExistingTopic(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		for _, name := range []string{"q", "q@shop"} {
			u := s.CreateQueue(name, nil)
			s.Call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"VisibilityTimeout": "60"}})
			if got := s.QueueAttributes(u)["ApproximateNumberOfMessages"]; got != "2" {
				t.Errorf("%s counts %v messages before it has a period, want 2", name, got)
			}
			testcheck.Elapse(10 * time.Second)
			s.WantNeverLoaded(name)

			s.Call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"MessageRetentionPeriod": fortnight}})
			if got := s.QueueAttributes(u)["ApproximateNumberOfMessages"]; got != "2" {
				t.Errorf("%s counts %v messages of the last 14 days, want 2", name, got)
			}
			s.WantDrained(name, "old", "new")
		}
	})
}

func TestFoundQueueGetsALongerDeclaredPeriod(t *testing.T) {
	t.Parallel()
	const policy = `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Resource":"*"}]}`
	teststack.RunWithExistingTopic(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{"MessageRetentionPeriod": fortnight, "DelaySeconds": "30", "Policy": policy}))
		s.WantDrained("q", "old")

		testcheck.Elapse(30 * time.Second)
		s.WantDrained("q", "new")
	})
}

func TestReceiveBeforeTheDeclaredPeriodExpiresNothing(t *testing.T) {
	t.Parallel()
	d := teststack.DeclaredQueue("q", teststack.Attributes{"MessageRetentionPeriod": fortnight})
	starting := teststack.Options{Gateway: func(o *gateway.Options) { o.Declarations = d.Queues }}
	teststack.RunWithExistingTopic(t, starting, func(_ *testing.T, s *teststack.Stack) {
		s.WantDrained("q", "old", "new")
	})
}

func TestFoundQueueChangesItsTopicOnlyAsDeclared(t *testing.T) {
	t.Parallel()
	for period, want := range map[string]time.Duration{"60": 24 * time.Hour, "345600": 97 * time.Hour} {
		teststack.Run(t, teststack.Options{Log: new(testcheck.Log), Profile: topicd.Profile251}, func(t *testing.T, s *teststack.Stack) {
			s.CreateYDBTopic("/local/q", 1, teststack.DefaultConsumer)
			s.WriteRecords("/local/q", 0, "shop", teststack.TextRecord("m"))
			testcheck.Elapse(2 * time.Minute)

			s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{"MessageRetentionPeriod": period, "DelaySeconds": "1"}))
			s.WantStoredAttribute("q", "MessageRetentionPeriod", period)
			if got := s.DescribeYDBTopic("/local/q").GetRetentionPeriod().AsDuration(); got != want {
				t.Errorf("with a period of %s s, the topic keeps messages for %v, want %v", period, got, want)
			}
		})
	}
}

func TestOnlyAShortFirstPeriodWaitsForTheJournal(t *testing.T) {
	t.Parallel()
	for period, want := range map[string]string{"60": "", "345600": "345600", fortnight: fortnight} {
		teststack.RunWithExistingTopic(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
			s.RejectJournal("q", Ydb.StatusIds_UNAUTHORIZED)
			testcheck.Elapse(2 * time.Minute)

			s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{"MessageRetentionPeriod": period}))
			s.WantStoredAttribute("q", "MessageRetentionPeriod", want)
		})
	}
}

// Another application can also add its consumer to a topic of the gateway.
func TestFoundQueueIsCountedThroughAnyGateway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log), Latency: 150 * time.Millisecond, Profile: topicd.ProfileCloud}, "a", "b")
		first := f.All[0]
		first.CreateQueue("q", nil)
		first.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", AddConsumers: []*Ydb_Topic.Consumer{{Name: "shop"}}})
		first.CreateQueue("q@shop", nil)

		for i, m := range f.All {
			m.Send(m.QueueURL("q"), "m")
			if got := m.Count(m.QueueURL("q@shop"), "ApproximateNumberOfMessages"); got != i+1 {
				t.Errorf("gateway %d counts %d messages, want %d", i, got, i+1)
			}
		}
		first.WantNeverLoaded("q@shop")
	})
}

func TestFoundQueueKeepsTheGuardIfItIsATarget(t *testing.T) {
	t.Parallel()
	for _, source := range []teststack.Declarations{teststack.DeclaredQueue("jobs", teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("q", 1)}), teststack.DeclaredSubscription("t", nil)} {
		teststack.RunWithExistingTopic(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
			s.Declare(source)
			testcheck.Elapse(2 * time.Minute)

			s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{"MessageRetentionPeriod": "60"}))
			s.WantDrained("q", "old", "new")
		})
	}
}
