package operations_test

import (
	"testing"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// stuckLimit is how long declarations may fail without progress before their entries are reported as missing.
const stuckLimit = 2 * time.Minute

// behindRefused is a queue on the YDB topic of the queue "refused", so its declaration waits for that queue's.
const behindRefused = "refused@last"

func queuesFile(names ...string) (file teststack.Declarations) {
	for _, name := range names {
		file.Queues = append(file.Queues, declare.Queue{Name: name})
	}
	return file
}

// refuseQueue makes the creation of a queue's YDB topic fail until allow is called.
func refuseQueue(s *teststack.Stack, queue string) (allow func()) {
	return s.Control.Intercept(teststack.FailCalls("CreateTopic", "/local/"+queue))
}

func failToDeclare(s *teststack.Stack, file teststack.Declarations) {
	s.T.Helper()
	if s.TryDeclare(file) == nil {
		s.T.Fatal("the declarations were applied, want an error")
	}
}

func TestStuckDeclarationsReportMissingEntriesAfterTwoMinutes(t *testing.T) {
	t.Parallel()
	file := queuesFile("first", "refused", behindRefused)
	file.Topics = shopFile().Topics
	teststack.Run(t, awaiting(file), func(t *testing.T, s *teststack.Stack) {
		// Its creation could otherwise wait behind the refused one, and be the progress of the second attempt.
		_, _, err := s.Catalog.Create(t.Context(), catalog.CreateRequest{Name: "first"})
		testcheck.Must(t, err)

		allow := refuseQueue(s, "refused")
		failToDeclare(s, file)
		end := time.Now().Add(stuckLimit)
		getURL(s, behindRefused).want(503, notApplied).after(0)

		failToDeclare(s, file) // It finds the first queue again, which is no progress.
		testcheck.Elapse(time.Until(end) - time.Second)
		getURL(s, behindRefused).want(503, notApplied).after(0)
		s.WantSNS(publishEvent(s), "503")

		testcheck.Elapse(time.Second)
		getURL(s, behindRefused).want(400, missing)
		s.WantSNS(publishEvent(s), "404")
		allow()
		s.CreateQueue(behindRefused, nil)
	})
}

func TestFailedAttemptEndsTheDelay(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(_ *testing.T, s *teststack.Stack) {
		lookup := getURL(s, "shop-jobs")
		testcheck.Elapse(time.Second)
		failToDeclare(s, queuesFile("twice", "twice"))
		lookup.want(503, notApplied).after(time.Second)
	})
}

func TestFailedAttemptSettlesOnlyCompleteEntries(t *testing.T) {
	t.Parallel()
	file := shopFile()
	file.Queues = append(queuesFile("refused").Queues, file.Queues...)
	teststack.Run(t, awaiting(file), func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("shop-jobs")
		s.StoreQueue("shop-dead")
		s.CreateSNSTopic("shop-events", nil)
		allow := refuseQueue(s, "refused")
		failToDeclare(s, file)

		s.Send("shop-jobs", "m")
		getAttribute(s, "shop-jobs", "All").want(503, notApplied)
		s.WantSNS(publishEvent(s), "503")

		s.Call("DeleteQueue", object{"QueueUrl": "shop-dead"})
		getURL(s, "shop-dead").want(400, missing)

		// The catalog had the refused queue without its YDB topic. That is not a complete entry either.
		allow()
		s.Call("DeleteQueue", object{"QueueUrl": "refused"})
		getURL(s, "refused").want(503, notApplied)
	})
}

func TestProgressKeepsEntriesPending(t *testing.T) {
	t.Parallel()
	file := queuesFile("q", "last")
	file.Topics = []declared.Topic{{Name: "t", Subscriptions: []declared.Subscription{{Queue: "q"}}}}
	withTwoGateways(t, awaiting(file), func(s, other *teststack.Stack) {
		// Each attempt finds one more thing that the other gateway has created, and then fails.
		for _, part := range []teststack.Declarations{
			{},
			{Queues: file.Queues[:1]},
			{Topics: []declared.Topic{{Name: "t"}}},
			{Topics: file.Topics},
		} {
			other.Declare(part)
			part.Topics = append(part.Topics, declared.Topic{Name: "broken", Attributes: teststack.Attributes{"YdbTopic": "absent"}})
			failToDeclare(s, part)

			testcheck.Elapse(stuckLimit - time.Second)
			getURL(s, "last").want(503, notApplied).after(0)
		}
	})
}

func TestNewTopicAwaitsItsSubscriptionsUntilTheDeclarationsAreStuck(t *testing.T) {
	t.Parallel()
	withTwoGateways(t, awaiting(shopFile()), func(s, other *teststack.Stack) {
		other.CreateSNSTopic("shop-events", nil)
		testcheck.Elapse(time.Hour)
		failToDeclare(s, queuesFile("twice", "twice"))
		s.WantSNS(publishEvent(s), "503")

		testcheck.Elapse(stuckLimit)
		s.WantSNS(publishEvent(s), "200")
	})
}

func TestSlowAttemptKeepsEntriesPending(t *testing.T) {
	t.Parallel()
	file := queuesFile("refused", behindRefused)
	teststack.Run(t, awaiting(file), func(_ *testing.T, s *teststack.Stack) {
		allow := refuseQueue(s, "refused")
		failToDeclare(s, file)
		testcheck.Elapse(stuckLimit - time.Second)

		declared := make(chan error)
		go func() { declared <- s.TryDeclare(file) }()
		testcheck.Elapse(2 * time.Second)
		getURL(s, behindRefused).want(503, notApplied)

		allow()
		testcheck.Must(s.T, <-declared)
	})
}

func TestOutageDoesNotCountAsStuck(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(topicd.Passing) topicd.Fault{
		"of reads":  teststack.FailCalls("StreamRead", ""),
		"of writes": teststack.FailCalls("StreamWrite", ""),
	} {
		t.Run(name, func(t *testing.T) {
			file := queuesFile("first", "first@last")
			teststack.Run(t, awaiting(file), func(t *testing.T, s *teststack.Stack) {
				s.CreateQueue("other", nil)
				mend := s.Control.Intercept(fault)
				for end := time.Now().Add(stuckLimit + time.Minute); time.Now().Before(end); {
					failToDeclare(s, file)
					testcheck.Elapse(30 * time.Second)
				}

				mend()
				testcheck.Eventually(t, time.Minute, "the catalog is ready", func() bool { return s.Catalog.Ready() == nil })
				getURL(s, "first@last").want(503, notApplied)
			})
		})
	}
}

// A queue needs several schema operations, so a spent quota can allow no creation for much longer than the limit.
func TestSpentSchemaQuotaDoesNotCountAsStuck(t *testing.T) {
	t.Parallel()
	file := queuesFile("first", "first@last")
	teststack.Run(t, awaiting(file), func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("other", nil)
		s.Control.SetQuotas(topicd.Quotas{SchemaOperations: []topicd.RateLimit{{Count: 1, Per: 24 * time.Hour}}})

		for end := time.Now().Add(2 * stuckLimit); time.Now().Before(end); {
			failToDeclare(s, file)
			testcheck.Elapse(30 * time.Second)
			getURL(s, "first@last").want(503, notApplied)
		}
	})
}
