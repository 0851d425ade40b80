package operations_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestResetMakesEntriesPendingAgain(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(t *testing.T, s *teststack.Stack) {
		s.Declare(shopFile())
		failToDeclare(s, queuesFile("twice", "twice")) // The reset must forget this failure.
		testcheck.Elapse(stuckLimit)

		testcheck.Must(t, s.Server.Clear(t.Context()))
		lookup := getURL(s, "shop-jobs")
		publish := startRequest(s, publishEvent(s))
		testcheck.Elapse(time.Second)
		s.Declare(shopFile())

		lookup.want(503, notApplied).after(time.Second)
		publish.want(503, notApplied).after(time.Second)
		s.WantSNS(publishEvent(s), "200")
		s.WantDrained("shop-jobs", "m")
	})
}

func TestFailedResetIsAFailedAttempt(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(t *testing.T, s *teststack.Stack) {
		s.Control.Intercept(teststack.FailCalls("ListDirectory", ""))
		ctx, cancel := context.WithTimeout(t.Context(), requestTimeout)
		defer cancel()
		if s.Server.Clear(ctx) == nil {
			t.Fatal("the reset succeeded, want an error")
		}

		getURL(s, "shop-jobs").want(503, notApplied).after(0)
		testcheck.Elapse(stuckLimit)
		getURL(s, "shop-jobs").want(400, missing)
	})
}

func TestResetEndsThePollsOfDeclaredQueuesWithoutMessages(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(t *testing.T, s *teststack.Stack) {
		poll := func(queue string) *runningRequest {
			return startRequest(s, s.Request("ReceiveMessage", object{"QueueUrl": queue, "WaitTimeSeconds": 20}))
		}
		s.Declare(shopFile())
		s.CreateQueue("other", nil)

		declared := []*runningRequest{poll("shop-jobs"), poll("shop-dead")}
		undeclared := poll("other")
		testcheck.Must(t, s.Server.Clear(t.Context()))
		s.Declare(shopFile())
		s.Send("shop-jobs", "for the next test")

		for _, r := range declared {
			r.want(200, "{}").after(0)
		}
		undeclared.want(400, missing)
		s.WantDrained("shop-jobs", "for the next test")

		deleted := poll("shop-dead")
		s.Call("DeleteQueue", object{"QueueUrl": "shop-dead"})
		deleted.want(400, missing)
	})
}

// A request starts in every round trip of a reset, so the reset meets each step of each action.
func TestNoRequestFindsADeclaredEntryMissingDuringAReset(t *testing.T) {
	t.Parallel()
	file := shopFile()
	for name, request := range map[string]func(s *teststack.Stack) *http.Request{
		"SendMessage": func(s *teststack.Stack) *http.Request {
			return s.Request("SendMessage", teststack.SendParams("shop-jobs"))
		},
		"TagQueue": func(s *teststack.Stack) *http.Request {
			return s.Request("TagQueue", object{"QueueUrl": "shop-jobs", "Tags": object{"k": "v"}})
		},
		"CreateQueue": func(s *teststack.Stack) *http.Request {
			return s.Request("CreateQueue", object{"QueueName": "shop-jobs"})
		},
		"Publish": publishEvent,
		"SetTopicAttributes": func(s *teststack.Stack) *http.Request {
			return s.SNSRequest("SetTopicAttributes", "TopicArn", shopEventsARN, "AttributeName", "DisplayName", "AttributeValue", "x")
		},
		"TagResource": func(s *teststack.Stack) *http.Request {
			return s.SNSRequest("TagResource", "ResourceArn", shopEventsARN, "Tags.member.1.Key", "k", "Tags.member.1.Value", "v")
		},
	} {
		t.Run(name, func(t *testing.T) {
			opts := awaiting(file)
			opts.Server = func(o *topicd.Options) { o.Latency = 2 * time.Millisecond }
			teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
				s.Declare(file)

				cleared := make(chan error, 1)
				time.AfterFunc(10*time.Millisecond, func() { cleared <- s.Server.Clear(t.Context()) })
				var running []*runningRequest
				for len(cleared) == 0 && len(running) < 1000 {
					running = append(running, startRequest(s, request(s)))
					testcheck.Sleep(2 * time.Millisecond)
				}
				testcheck.Must(t, <-cleared)
				s.Declare(file)

				for _, r := range running {
					<-r.done
					if status := r.response.Status; status != 200 && status != 503 {
						t.Errorf("got %d %s, want 200 or 503", status, r.response.Body)
					}
				}
				s.WantStoredAttribute("shop-jobs", "YdbShards", "2")
			})
		})
	}
}

func TestDeletedSNSTopicIsMissingOnceItWasApplied(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(_ *testing.T, s *teststack.Stack) {
		s.Declare(shopFile())
		s.CallSNS("DeleteTopic", "TopicArn", shopEventsARN)
		s.WantSNS(publishEvent(s), "404")
	})
}

func TestDroppedTopicOfAnAppliedQueueIsMissing(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(_ *testing.T, s *teststack.Stack) {
		s.Declare(shopFile())
		s.DropYDBTopic("/local/shop-dead")
		s.WantError("SendMessage", teststack.SendParams("shop-dead"), 400, missing)
	})
}

func TestDeclarationsCanGetStuckAfterAReset(t *testing.T) {
	t.Parallel()
	file := queuesFile("first", "refused", behindRefused)
	teststack.Run(t, awaiting(file), func(t *testing.T, s *teststack.Stack) {
		s.Declare(file)
		testcheck.Must(t, s.Server.Clear(t.Context()))

		refuseQueue(s, "refused")
		failToDeclare(s, file)
		getURL(s, behindRefused).want(503, notApplied)

		testcheck.Elapse(stuckLimit)
		failToDeclare(s, file)
		getURL(s, behindRefused).want(400, missing)
	})
}
