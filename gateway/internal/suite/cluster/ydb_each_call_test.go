package cluster_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// sendDuring sends a request with a fault, once the gateway is idle.
func sendDuring(s *teststack.Stack, fault *testserver.CallFault, r *http.Request) (got teststack.Response) {
	s.T.Helper()
	testcheck.Sleep(time.Second)

	fault.During(s.T, s.Control, func() {
		var err error
		got, err = s.Do(s.T.Context(), r)
		testcheck.Must(s.T, err)
	})
	return got
}

// declareDuring applies declarations with a fault, once the gateway is idle.
func declareDuring(s *teststack.Stack, fault *testserver.CallFault, d teststack.Declarations) {
	s.T.Helper()
	testcheck.Sleep(time.Second)

	ctx, cancel := context.WithTimeout(s.T.Context(), 20*time.Second)
	defer cancel()
	fault.During(s.T, s.Control, func() {
		err := s.Server.Declarer().DeclareAll(ctx, d.Queues, d.Topics)
		if !fault.Hit() {
			testcheck.Must(s.T, err)
		}
	})
}

func TestNoFailedCallGrantsARight(t *testing.T) {
	t.Parallel()

	// Each request is denied only because another application has a consumer on the topic.
	for action, queue := range map[string]string{"SendMessage": "orders@billing", "DeleteQueue": "orders"} {
		t.Run(action, func(t *testing.T) {
			testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
				key := sigv4.Key{AccessKeyID: "TEAM", Queues: []string{queue}, Actions: []string{action}}
				opts := teststack.WithKeys(t, "off", key)
				opts.Catalog = func(o *catalog.Options) { o.DropExistingTopics = true }
				teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
					s.CreateYDBTopic("/local/orders", 1, "shop")
					s.StoreQueue(queue, teststack.Statement("Deny", teststack.GuestPrincipal, "sqs:ReceiveMessage"))

					got := sendDuring(s, fault, s.Sign("sqs", "TEAM", s.Request(action, teststack.SendParams(queue))))
					unavailable := fault.Hit() && got.Status == http.StatusServiceUnavailable
					if got.Status != http.StatusForbidden && !unavailable {
						t.Errorf("the response is %d %s", got.Status, got.Body)
					}
				})
			})
		})
	}
}

func TestAdministratorDeletesAQueueWhoseTopicIsNotFoundAtFirst(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("orders", teststack.Statement("Deny", teststack.GuestPrincipal, "sqs:ReceiveMessage"))
		testcheck.Elapse(time.Second)

		s.Control.Fail("DescribeTopic", 1, Ydb.StatusIds_SCHEME_ERROR)
		s.WantAs("ADMIN", "DeleteQueue", object{"QueueUrl": "orders"}, "200")
	})
}

func TestNoFailedCallKeepsACreateQueueFromBeingUndone(t *testing.T) {
	t.Parallel()
	testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
		teststack.RunWithExistingTopic(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			s.Control.OnCommit(func(e topicd.CommitEvent) {
				if e.Path == "/local/q" {
					t.Errorf("the gateway has committed: %+v", e)
				}
			})
			testcheck.Elapse(time.Second)

			sendDuring(s, fault, s.Request("CreateQueue", object{"QueueName": "q@shop"}))
			s.QueueAttributes(s.CreateQueue("q@shop", nil))
			testcheck.Elapse(2 * time.Minute)
			if !ydb.IsQueueConsumer(ydb.ConsumerOf(s.DescribeYDBTopic("/local/q"), "shop")) {
				t.Error("the queue's consumer has no mark")
			}

			s.Call("DeleteQueue", object{"QueueUrl": "q@shop"})
			s.WantConsumers("/local/q", "shop", teststack.DefaultConsumer)
		})
	})
}

func TestNoFailedCallShortensThePeriodOfABacklog(t *testing.T) {
	t.Parallel()
	for _, holder := range []string{"dead", "jobs"} {
		t.Run(holder, func(t *testing.T) {
			testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
				teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
					s.CreateQueue("dead", object{"MessageRetentionPeriod": "3600"})
					s.CreateQueue("jobs", teststack.RedriveTo("dead"))
					s.WriteRecords("/local/"+holder, 0, "shop", teststack.TextRecord("old"))
					testcheck.Elapse(10 * time.Second)

					declareDuring(s, fault, teststack.DeclaredQueue("dead", teststack.Attributes{"MessageRetentionPeriod": "60"}))
					s.WantStoredAttribute("dead", "MessageRetentionPeriod", "3600")
				})
			})
		})
	}
}

// The second gateway continues from the checkpoint that the first one has saved during the fault.
func TestNoFailedCallMovesACheckpointPastAPublication(t *testing.T) {
	t.Parallel()
	testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{})
			s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
			s.CreateQueue("q", nil)
			topic := s.CreateSNSTopic("t", nil)
			s.SubscribeRaw(topic, "q")
			testcheck.Elapse(time.Second)

			// The publication is stored before the fault begins, and reaches the gateway afterwards.
			stopDelaying := server.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				if p.Method == "StreamRead" && p.Direction == topicd.FromServer {
					f.Delay = time.Second
				}
				return f
			})
			s.Publish(topic, "m")
			synctest.Wait()
			stopDelaying()
			fault.During(t, server.Control, func() { testcheck.Elapse(3 * time.Second) })

			s = s.Restart(t, server)
			testcheck.Elapse(5 * time.Second)
			s.WantDrained("q", "m")
		})
	})
}
