package operations_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const (
	// notApplied and missing are parts of the responses for a pending queue or SNS topic, and for a missing one.
	notApplied = "not yet applied the declaration"
	missing    = "does not exist"

	requestTimeout = 10 * time.Second
	shopEventsARN  = teststack.TopicARNPrefix + "shop-events"
)

// shopFile declares the sharded queue shop-jobs, its dead-letter queue, and an SNS topic that delivers to it.
func shopFile() teststack.Declarations {
	return teststack.Declarations{
		Queues: []declare.Queue{
			{Name: "shop-jobs", Attributes: teststack.Attributes{"YdbShards": "2", "RedrivePolicy": teststack.RedrivePolicy("shop-dead", 1)}},
			{Name: "shop-dead@ydb-sqs-consumer"},
		},
		Topics: []declared.Topic{{Name: "shop-events", Subscriptions: []declared.Subscription{
			{Queue: "shop-jobs", Attributes: teststack.Attributes{"RawMessageDelivery": "true"}},
		}}},
	}
}

// announce returns a value for teststack.Options.Gateway that makes the declarations of a file pending.
func announce(file teststack.Declarations) func(*gateway.Options) {
	return func(o *gateway.Options) {
		o.Declarations = file.Queues
		o.DeclaredTopics = file.Topics
		o.RequestTimeout = requestTimeout
	}
}

// awaiting returns the options of a gateway that has yet to apply a file.
func awaiting(file teststack.Declarations) teststack.Options {
	return teststack.Options{Gateway: announce(file), Log: new(testcheck.Log)}
}

// runningRequest is a request that a test does not wait for at once.
type runningRequest struct {
	s    *teststack.Stack
	done chan struct{}

	response teststack.Response
	err      error
	took     time.Duration
}

// startRequest sends a request, and returns when the gateway has responded or is waiting.
func startRequest(s *teststack.Stack, request *http.Request) *runningRequest {
	r := &runningRequest{s: s, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		began := time.Now()
		r.response, r.err = s.Do(s.T.Context(), request)
		r.took = time.Since(began)
	}()

	synctest.Wait()
	return r
}

// want waits for the response, and checks its status and a phrase of its body.
func (r *runningRequest) want(status int, phrase string) *runningRequest {
	r.s.T.Helper()
	<-r.done
	testcheck.Must(r.s.T, r.err)
	if r.response.Status != status || !strings.Contains(string(r.response.Body), phrase) {
		r.s.T.Errorf("got %d %s, want %d with %q", r.response.Status, r.response.Body, status, phrase)
	}
	return r
}

// after checks how long the response has taken, to within a quarter of a second.
func (r *runningRequest) after(want time.Duration) {
	r.s.T.Helper()
	if (r.took - want).Abs() > time.Second/4 {
		r.s.T.Errorf("the response took %v, want %v", r.took, want)
	}
}

func getURL(s *teststack.Stack, queue string) *runningRequest {
	return startRequest(s, s.Request("GetQueueUrl", object{"QueueName": queue}))
}

func getAttribute(s *teststack.Stack, queue, attribute string) *runningRequest {
	return startRequest(s, s.Request("GetQueueAttributes", object{"QueueUrl": queue, "AttributeNames": []string{attribute}}))
}

func publishEvent(s *teststack.Stack) *http.Request {
	return s.SNSRequest("Publish", "TopicArn", shopEventsARN, "Message", "m")
}

// requestsForShop returns requests that name a queue or the SNS topic of shopFile. They also need the queue "other" and
// the SNS topic "news".
func requestsForShop(s *teststack.Stack) []*http.Request {
	const entry = "PublishBatchRequestEntries.member.1."
	jobs := object{"QueueUrl": "shop-jobs"}
	return []*http.Request{
		s.Request("GetQueueUrl", object{"QueueName": "shop-jobs"}),
		s.Request("GetQueueUrl", object{"QueueName": "shop-jobs@ydb-sqs-consumer"}),
		s.Request("GetQueueUrl", object{"QueueName": "shop-dead"}),
		s.Request("CreateQueue", object{"QueueName": "shop-jobs"}),
		s.Request("CreateQueue", object{"QueueName": "source", "Attributes": teststack.RedriveTo("shop-dead")}),
		s.Request("SetQueueAttributes", teststack.SetAttributesParams("other", teststack.RedriveTo("shop-dead"))),
		s.Request("SendMessage", teststack.SendParams("shop-jobs")),
		s.Request("ReceiveMessage", jobs),
		s.Request("GetQueueAttributes", jobs),
		s.Request("ListQueueTags", jobs),
		s.Request("PurgeQueue", jobs),
		s.Request("DeleteQueue", jobs),

		publishEvent(s),
		s.SNSRequest("PublishBatch", "TopicArn", shopEventsARN, entry+"Id", "a", entry+"Message", "m"),
		s.SNSRequest("CreateTopic", "Name", "shop-events"),
		s.SNSRequest("GetTopicAttributes", "TopicArn", shopEventsARN),
		s.SNSRequest("SetTopicAttributes", "TopicArn", shopEventsARN, "AttributeName", "DisplayName", "AttributeValue", "x"),
		s.SNSRequest("ListTagsForResource", "ResourceArn", shopEventsARN),
		s.SNSRequest("ListSubscriptionsByTopic", "TopicArn", shopEventsARN),
		s.SNSRequest("Subscribe", teststack.SubscribeParams("shop-events", "other")...),
		s.SNSRequest("Subscribe", teststack.SubscribeParams("news", "shop-jobs")...),
		s.SNSRequest("DeleteTopic", "TopicArn", shopEventsARN),
	}
}

func TestPendingEntriesAreUnavailable(t *testing.T) {
	t.Parallel()
	for _, automatic := range []bool{false, true} {
		t.Run(fmt.Sprint("automatic queues ", automatic), func(t *testing.T) {
			log := new(testcheck.Log)
			opts := teststack.Options{Log: log, Gateway: func(o *gateway.Options) {
				announce(shopFile())(o)
				o.AutoCreateQueues = automatic
			}}
			teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
				s.CreateQueue("other", nil)
				s.CreateSNSTopic("news", nil)

				var running []*runningRequest
				for _, request := range requestsForShop(s) {
					running = append(running, startRequest(s, request))
				}
				for _, r := range running {
					r.want(503, notApplied).after(requestTimeout)
				}
				getAttribute(s, "undeclared", "All").want(400, missing).after(0)

				s.Declare(shopFile())
				s.WantStoredAttribute("shop-jobs", "YdbShards", "2")
				s.Call("CreateQueue", object{"QueueName": "shop-jobs"})
				s.CallSNS("CreateTopic", "Name", "shop-events")
				if log.String() != "" {
					t.Errorf("got warnings, want none:\n%s", log)
				}
			})
		})
	}
}

func TestPendingQueueIsDiscoveredOnItsTopic(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/shop-dead", 1, "ydb-sqs-consumer")
		getURL(s, "shop-dead").want(200, "shop-dead").after(0)
	})
}

func TestRestartServesCompleteEntriesAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{Latency: time.Millisecond})
		first := teststack.New(t, teststack.Options{SharedServer: server})
		first.Declare(shopFile())
		first.Restart(t, server)
		server.Control.SetQuotas(topicd.Quotas{SchemaOperations: []topicd.RateLimit{{Count: 1, Per: time.Hour}}})
		first.CreateYDBTopic("/local/last", 1)

		opts := awaiting(shopFile())
		opts.SharedServer = server
		s := teststack.New(t, opts)
		published := startRequest(s, publishEvent(s))
		getAttribute(s, "shop-jobs", "All").want(200, "RedrivePolicy")
		published.want(200, "MessageId").after(0)
		s.Send("shop-dead", "m")
	})
}

func TestPendingEntriesAreHiddenFromCallersWithoutPermission(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"off", "enforce"} {
		teststack.Run(t, teststack.WithPolicies(t, mode, announce(shopFile())), func(_ *testing.T, s *teststack.Stack) {
			for _, request := range requestsForShop(s) {
				service := "sns"
				if request.Header.Get("X-Amz-Target") != "" {
					service = "sqs"
				}
				startRequest(s, s.Sign(service, "GUEST", request)).want(403, "").after(0)
			}
		})
	}
}

func TestNewQueueShowsNoAttributesWithoutItsRedrivePolicy(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("shop-jobs")
		s.StoreQueue("shop-dead")
		create := object{"QueueName": "shop-jobs", "Attributes": teststack.RedriveTo("shop-dead")}

		getAttribute(s, "shop-jobs", "All").want(503, notApplied)
		getAttribute(s, "shop-jobs", "RedrivePolicy").want(503, notApplied)
		s.WantError("CreateQueue", create, 503, notApplied)

		getAttribute(s, "shop-jobs", "VisibilityTimeout").want(200, "30")
		getAttribute(s, "shop-dead", "All").want(200, "VisibilityTimeout")
		s.CreateQueue("shop-jobs", nil)
		s.Send("shop-jobs", "m")

		s.Declare(shopFile())
		getAttribute(s, "shop-jobs", "All").want(200, "RedrivePolicy")
		s.Call("CreateQueue", create)

		s.Call("SetQueueAttributes", teststack.SetAttributesParams("shop-jobs", object{"RedrivePolicy": ""}))
		getAttribute(s, "shop-jobs", "All").want(200, "VisibilityTimeout")
	})
}

func TestOldQueueShowsItsAttributesWithoutItsRedrivePolicy(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("shop-jobs")
		failToDeclare(s, queuesFile("twice", "twice")) // A queue stays new until the declarations are stuck.
		testcheck.Elapse(5*time.Minute - time.Second)
		getAttribute(s, "shop-jobs", "All").want(503, notApplied).after(0)

		testcheck.Elapse(time.Second)
		getAttribute(s, "shop-jobs", "All").want(200, "VisibilityTimeout")
	})
}

func TestErrorIsDelayedUntilARetryWouldSucceed(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(_ *testing.T, s *teststack.Stack) {
		send := startRequest(s, s.Request("SendMessage", teststack.SendParams("shop-jobs")))
		redrive := getAttribute(s, "shop-jobs", "RedrivePolicy")
		create := startRequest(s, s.SNSRequest("CreateTopic", "Name", "shop-events"))
		publish := startRequest(s, publishEvent(s))

		testcheck.Elapse(time.Second)
		s.StoreQueue("shop-jobs")
		testcheck.Elapse(time.Second)
		s.CreateSNSTopic("shop-events", nil)
		testcheck.Elapse(time.Second)
		s.Declare(shopFile())

		send.want(503, notApplied).after(time.Second)
		create.want(503, notApplied).after(2 * time.Second)
		redrive.want(503, notApplied).after(3 * time.Second)
		publish.want(503, notApplied).after(3 * time.Second)
		s.WantDrained("shop-jobs") // The delayed requests have stored nothing.
	})
}

func TestShutdownEndsTheDelay(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(_ *testing.T, s *teststack.Stack) {
		time.AfterFunc(time.Second, s.Server.Drain)
		getURL(s, "shop-jobs").want(503, notApplied).after(time.Second)
	})
}

// delayOnce delays the next message of a DescribeTopic call for a path by a second.
func delayOnce(s *teststack.Stack, direction topicd.Direction, path string) {
	var delayed atomic.Bool
	s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
		if p.Method == "DescribeTopic" && p.Direction == direction && p.Path == path && !delayed.Swap(true) {
			f.Delay = time.Second
		}
		return f
	})
}

// withTwoGateways runs a test on a gateway with the given options, and on one with the defaults.
func withTwoGateways(t *testing.T, opts teststack.Options, test func(s, other *teststack.Stack)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		opts.SharedServer = testserver.Start(t, topicd.Options{})
		s := teststack.New(t, opts)
		other := teststack.New(t, teststack.Options{SharedServer: opts.SharedServer})
		testcheck.Elapse(time.Second)
		test(s, other)
	})
}

func TestQueueThatIsCreatedJustAfterALookupIsNotMissing(t *testing.T) {
	t.Parallel()
	withTwoGateways(t, awaiting(shopFile()), func(s, other *teststack.Stack) {
		delayOnce(s, topicd.FromServer, "/local/shop-jobs")
		lookup := getURL(s, "shop-jobs")
		other.Declare(shopFile())

		lookup.want(503, notApplied).after(time.Second)
		getURL(s, "shop-jobs").want(200, "shop-jobs")
	})
}

// denyingFile declares a queue and an SNS topic whose policies deny everything.
func denyingFile() teststack.Declarations {
	denyAll := teststack.Attributes{"Policy": teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "*"))}
	file := teststack.DeclaredQueue("shop-jobs", denyAll)
	file.Topics = []declared.Topic{{Name: "shop-events", Attributes: denyAll}}
	return file
}

func TestPolicyAppliesToAQueueThatIsCreatedDuringTheLookup(t *testing.T) {
	t.Parallel()
	for action, params := range map[string]object{
		"SendMessage":          teststack.SendParams("shop-jobs"),
		"GetQueueUrl":          {"QueueName": "shop-jobs"},
		"ListMessageMoveTasks": {"SourceArn": teststack.QueueARNPrefix + "shop-jobs"},
	} {
		t.Run(action, func(t *testing.T) {
			withTwoGateways(t, teststack.WithPolicies(t, "enforce", announce(denyingFile())), func(s, other *teststack.Stack) {
				delayOnce(s, topicd.FromClient, "/local/shop-jobs")
				request := startRequest(s, s.Sign("sqs", "SHOP", s.Request(action, params)))
				other.Declare(denyingFile())
				request.want(403, "explicit deny").after(time.Second)
			})
		})
	}
}

func TestPolicyAppliesToATopicThatIsCreatedDuringTheCheck(t *testing.T) {
	t.Parallel()
	withTwoGateways(t, teststack.WithPolicies(t, "enforce", announce(denyingFile())), func(s, other *teststack.Stack) {
		// The authorization asks for the end of the catalog's log first. Delay the request after that.
		var calls atomic.Int32
		s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			asksForEnd := strings.HasPrefix(p.Method, "Describe") && p.Direction == topicd.FromClient && p.Path == teststack.CatalogTopic
			if asksForEnd && calls.Add(1) == 2 {
				f.Delay = time.Second
			}
			return f
		})

		request := startRequest(s, s.Sign("sns", "SHOP", publishEvent(s)))
		other.Declare(denyingFile())
		request.want(403, "explicit deny").after(time.Second)
	})
}
