package mixed_test

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const oneDay = "86400"

func reportedPeriod(s *teststack.Stack, queue string) any {
	s.T.Helper()
	result := s.Call("GetQueueAttributes", object{"QueueUrl": queue, "AttributeNames": []string{period}})
	return teststack.Nested(result, "Attributes")[period]
}

// wantReported checks the period in the metrics, GetQueueAttributes and the admin API.
func wantReported(t *testing.T, s *teststack.Stack, queue, want string) {
	t.Helper()
	gauge := teststack.NewScraper(t, s, teststack.AllQueues()).Refreshed()["retention_seconds "+queue]
	for source, got := range map[string]any{
		"the metric":         strconv.Itoa(int(gauge)),
		"GetQueueAttributes": reportedPeriod(s, queue),
		"the admin API":      s.DescribeQueue(queue).Attributes[period],
	} {
		if got != want {
			t.Errorf("%s reports %v for %s, want %s", source, got, queue, want)
		}
	}
}

func wantNoStoredPeriod(s *teststack.Stack, queue string) {
	s.T.Helper()
	if q, _ := s.Catalog.Cached(queue); q.Attributes[period] != "" {
		s.T.Errorf("%s has stored the period %s", queue, q.Attributes[period])
	}
}

func setTopicPeriod(s *teststack.Stack, topic string, d time.Duration) {
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/" + topic, SetRetentionPeriod: durationpb.New(d)})
}

func TestQueueReportsTheRetentionThatHolds(t *testing.T) {
	t.Parallel()
	for profile, want := range map[topicd.Profile]struct{ own, existing string }{
		topicd.Profile244:    {defaultPeriod, oneDay},
		topicd.Profile251:    {defaultPeriod, oneDay},
		topicd.Profile253:    {defaultPeriod, oneDay},
		topicd.ProfileStrict: {oneDay, oneDay},
		topicd.ProfileCloud:  {defaultPeriod, defaultPeriod},
	} {
		t.Run(string(profile), func(t *testing.T) {
			teststack.Run(t, teststack.Options{Profile: profile, Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
				s.CreateYDBTopic("/local/created", 1)
				s.CreateYDBTopic("/local/found", 1, teststack.DefaultConsumer)
				s.CreateQueue("created", nil)
				s.CreateQueue("own", nil)
				s.Call("GetQueueUrl", object{"QueueName": "found"})

				for queue, want := range map[string]string{"own": want.own, "created": want.existing, "found": want.existing} {
					wantReported(t, s, queue, want)

					// A client may repeat what it has read, in any request.
					s.CreateQueue(queue, nil)
					s.CreateQueue(queue, object{period: want})
					s.Declare(teststack.DeclaredQueue(queue, nil))
					s.Call("SetQueueAttributes", object{"QueueUrl": queue, "Attributes": object{period: want, "DelaySeconds": "0"}})
					if want == oneDay {
						wantNoStoredPeriod(s, queue)
					}
					wantReported(t, s, queue, want)

					s.CreateQueue(queue+"-copy", object{period: want})
					wantReported(t, s, queue+"-copy", want)
				}
			})
		})
	}
}

func TestReportedRetentionExpiresNothing(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Profile: topicd.Profile251, Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/q", 1)
		setTopicPeriod(s, "q", 5*time.Second)
		s.Send(s.CreateQueue("q", nil), "kept in the last block")
		wantReported(t, s, "q", "60")
		setOne(s, "q", period, "60")

		testcheck.Elapse(2 * time.Minute)
		if warnings := strings.Join(s.DescribeQueue("q").Warnings, "\n"); !strings.Contains(warnings, "a message is lost at 1m0s") {
			t.Errorf("the warnings are %q, want one about the oldest message", warnings)
		}
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q", "retention is 1 min")
		s.WantDrained("q", "kept in the last block")
	})
}

func TestReportedRetentionFollowsTheTopic(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Profile: topicd.Profile251, Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		want := func(seconds string) {
			t.Helper()
			if got := reportedPeriod(s, "q"); got != seconds {
				t.Errorf("the queue reports %v, want %s", got, seconds)
			}
		}
		s.CreateYDBTopic("/local/q", 1)
		s.CreateQueue("q", nil)

		describes := s.Control.Calls("DescribeTopic")
		for range 20 {
			want(oneDay)
		}
		if n := s.Control.Calls("DescribeTopic") - describes; n > 0 {
			t.Errorf("the requests have made %d DescribeTopic calls, want none", n)
		}

		setTopicPeriod(s, "q", 2*day)
		testcheck.Elapse(time.Minute)
		want("172800")
		setOne(s, "q", "YdbTopicRetentionSeconds", "259200")
		want("259200")
		setOne(s, "q", period, defaultPeriod)
		if q := s.CatalogEntry("q"); s.Catalog.KnownRetention(&q) != 345600 {
			t.Errorf("the next scrape would report %d, want the new period", s.Catalog.KnownRetention(&q))
		}
		want(defaultPeriod)

		setTopicPeriod(s, "q", time.Hour)
		testcheck.Elapse(3 * time.Minute) // The gateway undoes a change that soon follows its own.
		setTopicPeriod(s, "q", time.Hour)
		testcheck.Elapse(16 * time.Minute)
		want("3600")
		setOne(s, "q", period, "600")
		want("600")
	})
}

// One day is both a common choice and YDB's default.
func TestChosenPeriodThatEqualsTheTopicsIsStored(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/orders", 1, "billing")
		s.CreateQueue("orders@billing", object{period: oneDay})
		s.Receive("orders@billing", nil)
		testcheck.Elapse(2 * time.Minute)
		wantReported(t, s, "orders@billing", oneDay)
	})
}
