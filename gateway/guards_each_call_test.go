package gateway_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway"
	"sqsgate/gateway/sigv4"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/topicd"
)

// sendDuring sends a request with a fault, once the gateway is idle.
func (s *stack) sendDuring(fault *testserver.CallFault, r *http.Request) (got reply) {
	s.t.Helper()
	testcheck.Sleep(time.Second)

	fault.During(s.t, s.control, func() {
		var err error
		got, err = s.send(s.t.Context(), r)
		testcheck.Must(s.t, err)
	})
	return got
}

// declareDuring applies declarations with a fault, once the gateway is idle.
func (s *stack) declareDuring(fault *testserver.CallFault, d declarations) {
	s.t.Helper()
	testcheck.Sleep(time.Second)

	ctx, cancel := context.WithTimeout(s.t.Context(), 20*time.Second)
	defer cancel()
	fault.During(s.t, s.control, func() {
		err := s.server.DeclareAll(ctx, d.queues, d.topics)
		if !fault.Hit() {
			testcheck.Must(s.t, err)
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
				inBubble(t, withKeys(t, "off", key), func(t *testing.T, s *stack) {
					s.makeTopic(ordersTopic, 1, "shop")
					s.store(queue, statementOf("Deny", guest, "sqs:ReceiveMessage"))

					got := s.sendDuring(fault, s.signedFor("sqs", "TEAM", s.request(action, sendTo(queue))))
					unavailable := fault.Hit() && got.status == http.StatusServiceUnavailable
					if got.status != http.StatusForbidden && !unavailable {
						t.Errorf("the response is %d %s", got.status, got.body)
					}
				})
			})
		})
	}
}

func TestAdministratorDeletesAQueueWhoseTopicIsNotFoundAtFirst(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "enforce"), func(_ *testing.T, s *stack) {
		s.store("orders", statementOf("Deny", guest, "sqs:ReceiveMessage"))
		testcheck.Elapse(time.Second)

		s.control.Fail("DescribeTopic", 1, Ydb.StatusIds_SCHEME_ERROR)
		s.wantAs("ADMIN", "DeleteQueue", object{"QueueUrl": "orders"}, "200")
	})
}

func TestNoFailedCallTakesAnotherApplicationsConsumer(t *testing.T) {
	t.Parallel()
	testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
		withHistory(t, parts{}, func(t *testing.T, s *stack) {
			s.makeTopic(s.journalOf("q@shop")+"-other", 1) // The directory of the journals exists.
			s.control.OnCommit(func(e topicd.CommitEvent) {
				if e.Path == "/local/q" {
					t.Errorf("the gateway has committed: %+v", e)
				}
			})

			look := object{"QueueUrl": "q@shop", "AttributeNames": []string{"ApproximateNumberOfMessages", "YdbDefinition"}}
			got := s.sendDuring(fault, s.request("GetQueueAttributes", look))
			if strings.Contains(string(got.body), `\"use\":\"used\"`) {
				t.Errorf("the definition lets an import receive from the queue: %s", got.body)
			}

			testcheck.Elapse(10 * time.Second)
			s.wantNeverOpened("q@shop")
		})
	})
}

func TestNoFailedCallShortensThePeriodOfABacklog(t *testing.T) {
	t.Parallel()
	for _, holder := range []string{"dead", "jobs"} {
		t.Run(holder, func(t *testing.T) {
			testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
				inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
					s.create("dead", object{retentionPeriod: "3600"})
					s.create("jobs", redriveTo("dead"))
					s.write("/local/"+holder, 0, "shop", rawRecord("old"))
					testcheck.Elapse(10 * time.Second)

					s.declareDuring(fault, declaredQueue("dead", settings{retentionPeriod: "60"}))
					s.wantAttribute("dead", retentionPeriod, "3600")
				})
			})
		})
	}
}

func TestNoFailedCallExpiresTheHistoryOfAFoundQueue(t *testing.T) {
	t.Parallel()
	d := declaredQueue("q", settings{retentionPeriod: fortnight})
	starting := parts{gateway: func(o *gateway.Options) { o.Declarations = d.queues }}

	testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
		withHistory(t, starting, func(_ *testing.T, s *stack) {
			// The delete applies the declared period as a receive does, and is then rejected for its handle.
			s.sendDuring(fault, s.request("DeleteMessage", object{"QueueUrl": "q", "ReceiptHandle": "x"}))
			testcheck.Elapse(5 * time.Second)
			s.wantDrained("q", "old", "new")
		})
	})
}

// The second gateway continues from the checkpoint that the first one has saved during the fault.
func TestNoFailedCallMovesACheckpointPastAPublication(t *testing.T) {
	t.Parallel()
	testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{})
			s := startOn(t, server)
			s.create("q", nil)
			topic := s.fanOut("t", nil)
			s.subscribeRaw(topic, "q")
			testcheck.Elapse(time.Second)

			// The publication is stored before the fault begins, and reaches the gateway afterwards.
			stopDelaying := server.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				if p.Method == "StreamRead" && p.Direction == topicd.FromServer {
					f.Delay = time.Second
				}
				return f
			})
			s.writeBodies(topic, "m")
			synctest.Wait()
			stopDelaying()
			fault.During(t, server.Control, func() { testcheck.Elapse(3 * time.Second) })

			s = s.restartOn(t, server)
			testcheck.Elapse(5 * time.Second)
			s.wantBodies("q", "m")
		})
	})
}
