package admin_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const queuePeriod, topicPeriod = "MessageRetentionPeriod", "YdbTopicRetentionSeconds"

func wantTopicRetention(s *teststack.Stack, want time.Duration) {
	s.T.Helper()
	if got := s.DescribeYDBTopic("/local/q").GetRetentionPeriod().AsDuration(); got != want {
		s.T.Errorf("the topic's retention is %v, want %v", got, want)
	}
}

func setPeriod(s *teststack.Stack, name, seconds string) {
	s.T.Helper()
	s.Call("SetQueueAttributes", teststack.SetAttributesParams("q", object{name: seconds}))
}

// storeWithoutEffect gives the queue q a YdbTopicRetentionSeconds of 5 while a reader prevents its effect, and drops the reader.
func storeWithoutEffect(s *teststack.Stack) {
	addPlainConsumer(s, "ledger")
	setPeriod(s, topicPeriod, "5")
	dropConsumer(s, "ledger")
}

func TestOnlyALowerTopicRetentionShortensIt(t *testing.T) {
	t.Parallel()
	declare := func(s *teststack.Stack, name, seconds string) {
		s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{name: seconds}))
	}
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", object{topicPeriod: "3600"})
		storeWithoutEffect(s)

		setPeriod(s, queuePeriod, "400000")
		wantTopicRetention(s, time.Hour)
		declare(s, queuePeriod, "500000")
		wantTopicRetention(s, time.Hour)
		setPeriod(s, queuePeriod, "86400")
		wantTopicRetention(s, time.Hour)
		declare(s, topicPeriod, "600")
		testcheck.Elapse(10 * time.Minute) // The retention is checked again after a change.
		wantTopicRetention(s, time.Hour)

		setPeriod(s, topicPeriod, "900") // The client has seen 3600.
		wantTopicRetention(s, 15*time.Minute)
		declare(s, topicPeriod, "60")
		wantTopicRetention(s, time.Minute)
	})
}

func TestRaisingAPeriodNeverShortensAnSNSTopicsRetention(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		declare := func(ofTopic, ofSubscription string) {
			d := teststack.DeclaredSubscription("events", teststack.Attributes{queuePeriod: ofSubscription})
			d.Topics[0].Attributes = teststack.Attributes{topicPeriod: ofTopic}
			s.Declare(d)
		}
		declare("3600", "400000")
		topic, err := s.SNS().Topic(t.Context(), "events")
		testcheck.Must(t, err)
		path := topic.Entry.Topic
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: path, AddConsumers: []*Ydb_Topic.Consumer{{Name: "ledger"}}})
		declare("5", "400000")
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: path, DropConsumers: []string{"ledger"}})

		declare("600", "500000")
		testcheck.Elapse(10 * time.Minute)
		if got := s.DescribeYDBTopic(path).GetRetentionPeriod().AsDuration(); got != time.Hour {
			t.Errorf("the topic's retention is %v, want an hour", got)
		}
	})
}

func TestTopicRetentionFollowsOnlyALowerPeriodWithoutAvailabilityPeriods(t *testing.T) {
	t.Parallel()
	old := teststack.Options{Server: func(o *topicd.Options) { o.Profile = topicd.Profile244 }, Log: new(testcheck.Log)}
	teststack.Run(t, old, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", object{queuePeriod: "3600", topicPeriod: "86400"})
		storeWithoutEffect(s)
		v := s.OpenConsole(console.Options{})

		v.Post("/ui/queues/q", "do", "attributes", queuePeriod, "7200")
		wantTopicRetention(s, 24*time.Hour)

		const want = queuePeriod + ": This shortens the topic's retention from 1 d to 1 h 10 min."
		if got := problemsOf(v, "/ui/queues/q", "do=attributes&"+queuePeriod+"=600"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		v.Post("/ui/queues/q", "do", "attributes", queuePeriod, "600", "erase", "600")
		wantTopicRetention(s, 70*time.Minute)
	})
}

func TestSaveReportsTheRetentionInEffect(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.Send(s.CreateQueue("q", object{topicPeriod: "86400"}), "deleted")
		s.WantDrained("q", "deleted")
		s.CreateQueue("q@billing", object{topicPeriod: "7200"})
		addPlainConsumer(s, "ledger")
		testcheck.Elapse(time.Minute)
		v := s.OpenConsole(console.Options{})
		save := func(seconds, consent string) string {
			return v.Post("/ui/queues/q", "do", "attributes", topicPeriod, seconds, "erase", consent)
		}

		// Nothing is lost, so there is no question.
		const notice = "saved. But YdbTopicRetentionSeconds is 86400, and not 5, " +
			"because the consumer ledger has no availability period"
		v.WantPage(http.StatusOK, save("5", ""), notice)

		dropConsumer(s, "ledger")
		question := problemsOf(v, "/ui/queues/q", "do=attributes&"+topicPeriod+"=5")
		if !strings.HasSuffix(question, "This shortens the topic's retention from 1 d to 2 h.") {
			t.Errorf("the question is %q", question)
		}
		v.WantPage(http.StatusOK, save("5", "5"), "is 7200, and not 5, because queue q@billing asks for that.")
		wantNo(t, v.WantPage(http.StatusOK, save("9000", ""), "The attributes were saved."), "But Ydb")
	})
}
