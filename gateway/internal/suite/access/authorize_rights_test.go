package access_test

import (
	"crypto/tls"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// Each key lacks exactly one of the rights that Security and Policies list for a request.
func TestRequestsNeedEachOfTheirFurtherRights(t *testing.T) {
	t.Parallel()
	actions := append(sns.Actions(), "CreateQueue", "DeleteQueue", "SetQueueAttributes", "AddPermission", "RemovePermission",
		"SendMessage", "ReceiveMessage", "DeleteMessage", "StartMessageMoveTask")
	keys := []sigv4.Key{{AccessKeyID: "BILLING", Queues: []string{"orders@", "dead"}, Topics: []string{"feed"}}}
	for i, action := range actions {
		keys = append(keys, sigv4.Key{AccessKeyID: "no-" + action, Actions: slices.Concat(actions[:i], actions[i+1:])})
	}
	p := teststack.WithKeys(t, "off", keys...)
	p.Catalog = teststack.AutoCreateConsumers

	teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("dead")
		s.StoreQueue("jobs")
		s.StoreQueue("orders@billing", teststack.Statement("Deny", teststack.GuestPrincipal, "sqs:PurgeQueue"))
		s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams("jobs", teststack.RedriveTo("dead")), "200")
		s.CreateSNSTopic("news", nil)
		topicPolicy := teststack.Policy(teststack.Statement("Deny", teststack.GuestPrincipal, "sns:Publish"))
		feed := s.CreateSNSTopic("feed", teststack.Attributes{"YdbTopic": "orders", "Policy": topicPolicy})
		subscription := teststack.TopicARNPrefix + "feed:" + s.SubscribeRaw(feed, "jobs").ID

		s.WantAs("ADMIN", "CreateQueue", queueWith("orders@own", teststack.RedriveTo("dead")), "200")
		s.WantAs("BILLING", "ListDeadLetterSourceQueues", object{"QueueUrl": "dead"}, `200 ["`+s.QueueURL("orders@own")+`"]`)

		for _, key := range []string{"no-ReceiveMessage", "no-DeleteMessage", "no-SendMessage"} {
			s.WantAs(key, "StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "dead"}, "403 AccessDenied")
			s.WantAs(key, "StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "dead", "DestinationArn": teststack.QueueARNPrefix + "jobs"}, "403 AccessDenied")
		}
		s.WantAs("no-SendMessage", "CreateQueue", queueWith("new", teststack.RedriveTo("dead")), "403 AccessDenied")
		s.WantAs("no-ReceiveMessage", "SetQueueAttributes", teststack.SetAttributesParams("orders@billing", teststack.RedriveTo("dead")), "403 sqs:ReceiveMessage")

		permission := object{"QueueUrl": "orders@billing", "Label": "l", "AWSAccountIds": []string{"111111111111"}, "Actions": []string{"*"}}
		for _, action := range []string{"AddPermission", "RemovePermission", "DeleteQueue"} {
			s.WantAs("BILLING", action, permission, "403 sqs:SetQueueAttributes")
		}
		s.WantAs("BILLING", "SetQueueAttributes", teststack.SetAttributesParams("orders@billing", object{"Policy": ""}), "403 sqs:SetQueueAttributes")

		onFeed := []string{"TopicArn", teststack.TopicARNPrefix + "feed", "Label", "l", "AWSAccountId.member.1", "111111111111", "ActionName.member.1", "Publish"}
		redrive := []string{"SubscriptionArn", subscription, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.SubscriptionRedrivePolicy("dead")}
		for _, tt := range []struct {
			action, right string
			params        []string
		}{
			{"CreateTopic", "sqs:ReceiveMessage", teststack.CreateTopicParams("tap", "YdbTopic", "orders")},
			{"CreateTopic", "sqs:SendMessage", teststack.CreateTopicParams("tap", "YdbTopic", "orders")},
			{"CreateTopic", "sqs:SetQueueAttributes", teststack.CreateTopicParams("tap", "YdbTopic", "orders", "Policy", topicPolicy)},
			{"AddPermission", "sqs:SetQueueAttributes", onFeed},
			{"RemovePermission", "sqs:SetQueueAttributes", onFeed},
			{"SetTopicAttributes", "sqs:SetQueueAttributes", append(onFeed, "AttributeName", "Policy", "AttributeValue", topicPolicy)},
			{"Publish", "sqs:SendMessage", append(onFeed, "Message", "m")},
			{"PublishBatch", "sqs:SendMessage", onFeed},
			{"SetSubscriptionAttributes", "sns:Subscribe", redrive},
			{"Subscribe", "sqs:ReceiveMessage", teststack.SubscribeParams("news", "orders@new")},
			{"DeleteTopic", "sqs:SetQueueAttributes", onFeed},
		} {
			key := "no-" + strings.TrimPrefix(tt.right, "sqs:")
			got := s.DoSNS(snsAs(s, key, tt.action, tt.params...))
			if got.Status != http.StatusForbidden || !strings.Contains(got.Text("Message"), " "+tt.right+" ") {
				s.T.Errorf("%s without %s: %s", tt.action, tt.right, got.Outcome())
			}
		}
	})
}

func TestDenyOfAnyUserOfATopicAppliesToTheOthers(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("shop", teststack.Statement("Deny", shopUser, "sqs:PurgeQueue"))
		s.StoreQueue("shop@billing", teststack.Statement("Deny", shopUser, "sqs:SetQueueAttributes"), teststack.Statement("Deny", shopUser, "sqs:ListQueueTags"))
		s.WantAs("SHOP", "PurgeQueue", object{"QueueUrl": "shop@billing"}, "403 explicit deny")
		s.WantAs("SHOP", "SetQueueAttributes", teststack.SetAttributesParams("shop", object{"Policy": ""}), "403 explicit deny")
		s.WantAs("SHOP", "ListQueueTags", object{"QueueUrl": "shop"}, "200")

		s.CreateSNSTopic("feed", teststack.Attributes{"YdbTopic": "shop", "Policy": teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sns:SetTopicAttributes"))})
		s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams("shop", object{"YdbPartitionWriteSpeedBytes": "1024"}), "403 explicit deny")
	})
}

func TestPoliciesSeeTheTagsOfEveryRequest(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		const ifProtected = `"Condition":{"ForAnyValue:StringEquals":{"aws:TagKeys":"protected"}}`
		s.StoreQueue("q", teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:*", ifProtected))
		s.CreateSNSTopic("t", teststack.Attributes{"Policy": teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sns:*", ifProtected))})

		// The grant for the first key must not be reused for the second one.
		for _, tt := range []struct{ key, want string }{{"free", "200"}, {"protected", "403"}} {
			onQueue := object{"QueueUrl": "q", "Tags": object{tt.key: "v"}, "TagKeys": []string{tt.key}}
			s.WantAs("ADMIN", "TagQueue", onQueue, tt.want)
			s.WantAs("ADMIN", "UntagQueue", onQueue, tt.want)

			onTopic := []string{"Name", "t", "ResourceArn", teststack.TopicARNPrefix + "t", "Tags.member.1.Key", tt.key, "Tags.member.1.Value", "v", "TagKeys.member.1", tt.key}
			for _, action := range []string{"TagResource", "CreateTopic", "UntagResource"} {
				s.WantSNS(snsAs(s, "ADMIN", action, onTopic...), tt.want)
			}
		}
		s.WantAs("ADMIN", "CreateQueue", object{"QueueName": "q", "tags": object{"free": "v"}}, "200")
		s.WantAs("ADMIN", "CreateQueue", object{"QueueName": "q", "tags": object{"protected": "v"}}, "403")

		s.WantSNS(snsAs(s, "ADMIN", "CreateTopic", teststack.CreateTopicParams("invalid", "Policy", teststack.Policy(`{"Sid":"a"}`))...), "400 InvalidParameter")
	})
}

func TestMoveTaskUnderPolicies(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(t *testing.T, s *teststack.Stack) {
		s.StoreQueue("dead")
		s.StoreQueue("jobs", teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage", `"Condition":{"StringNotEquals":{"aws:CalledViaLast":"sqs.amazonaws.com"}}`))
		s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams("jobs", teststack.RedriveTo("dead")), "200")

		s.WantAs("ADMIN", "SendMessage", teststack.SendParams("jobs"), "403")
		s.WantAs("ADMIN", "StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "dead"}, "200")
		if tasks := s.Catalog.Tasks("dead"); len(tasks) != 1 || !tasks[0].Confined {
			t.Errorf("the tasks are %+v, want one that is confined to the current sources", tasks)
		}
	})
}

func TestRightThatCannotBeCheckedIsNotGranted(t *testing.T) {
	t.Parallel()
	opts := teststack.WithPolicies(t, "enforce")
	opts.Catalog = func(o *catalog.Options) { o.DropExistingTopics = true }
	teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/orders", 1, "shop")
		s.StoreQueue("orders@billing", teststack.Statement("Allow", teststack.GuestPrincipal, "sqs:SendMessage"))
		s.WantAs("ADMIN", "SendMessage", teststack.SendParams("orders@billing"), "200")
		s.CreateYDBTopic("/local/shop", 1, "analytics")
		s.StoreQueue("shop", teststack.Statement("Deny", shopUser, "sqs:SetQueueAttributes"))

		defer s.Control.Intercept(teststack.FailCalls("DescribeTopic", "/local/orders"))()
		defer s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if p.Method == "DescribeTopic" && p.Path == "/local/shop" {
				f.Status = Ydb.StatusIds_UNAUTHORIZED
			}
			return f
		})()
		s.WantAs("SHOP", "DeleteQueue", object{"QueueUrl": "shop"}, "503")
		if !s.Catalog.Has("shop") {
			t.Error("the queue was deleted with its Deny")
		}
		s.WantAs("GUEST", "SendMessage", teststack.SendParams("orders@billing"), "503")

		// Only the catalog knows whether a name has a policy, or shares its topic.
		defer s.Control.Intercept(teststack.FailCalls("", teststack.CatalogTopic))()
		s.WantAs("GUEST", "SendMessage", teststack.SendParams("unknown"), "503")
	})
}

func TestTLSAndDeliveriesAreSecureTransports(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(t *testing.T, s *teststack.Stack) {
		s.StoreQueue("q", teststack.GrantToTopic("t"), teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage", `"Condition":{"Bool":{"aws:SecureTransport":false}}`))
		s.WantAs("ADMIN", "SendMessage", teststack.SendParams("q"), "403")
		r := s.Sign("sqs", "ADMIN", s.Request("SendMessage", teststack.SendParams("q")))
		r.TLS = new(tls.ConnectionState)
		s.WantSNS(r, "200")

		r = s.Sign("sqs", "ADMIN", s.SNSRequest("ListQueues"))
		r.TLS = new(tls.ConnectionState)
		if got := s.DoSNS(r).Text("QueueUrl"); !strings.HasPrefix(got, "https://") {
			t.Errorf("over TLS, the queue's URL is %q", got)
		}

		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		s.Publish(topic, "m")
		testcheck.Elapse(2 * time.Second)
		s.WantDeliveries("t", "q", 1, 0, 0, 0)
	})
}

func TestSubscriptionNeedsRoomForTheQueueThatItWouldCreate(t *testing.T) {
	t.Parallel()
	p := teststack.WithPolicies(t, "off", func(o *gateway.Options) { o.KeyLimits = map[string]auth.KeyLimits{"SHOP": {Queues: 2}} })
	p.Catalog = teststack.AutoCreateConsumers
	teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("shop")
		s.StoreQueue("shop@second")
		s.CreateSNSTopic("shop-news", nil)
		s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("shop-news", "shop@third")...), "403")
		s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("shop-news", "shop@second")...), "200")
	})
}

func TestPoliciesSeeEveryKeyOfACaller(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		for key, value := range map[string]string{
			"PrincipalArn": "arn:aws:iam::000000000000:user/GUEST", "PrincipalAccount": "000000000000", "PrincipalType": "User",
			"username": "GUEST", "userid": "GUEST", "PrincipalIsAWSService": "false", "ViaAWSService": "false",
			"RequestedRegion": "us-east-1", "ResourceAccount": "000000000000",
		} {
			s.StoreQueue("q", teststack.Statement("Allow", teststack.GuestPrincipal, "sqs:SendMessage", onCondition("StringEquals", "aws:"+key, value)))
			s.WantAs("GUEST", "SendMessage", object{"QueueUrl": "q", "MessageBody": key}, "200")
		}
	})
}

func TestPoliciesSeeEveryKeyOfADelivery(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Gateway: teststack.EnforcePolicies}, func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("q", teststack.Statement("Allow", teststack.SNSPrincipal, "sqs:SendMessage", `"Condition": {
			"DateGreaterThan": {"aws:CurrentTime": "1999-12-31"},
			"StringEquals": {
				"aws:SourceAccount": "000000000000", "aws:SourceOwner": "000000000000", "aws:RequestedRegion": "us-east-1",
				"aws:PrincipalServiceName": "sns.amazonaws.com", "aws:PrincipalIsAWSService": "true"}}`))
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		s.Publish(topic, "m")
		s.WantDrained("q", "m")
	})
}

func TestNoPolicyGrantsCreateTopic(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		s.CreateSNSTopic("t", teststack.Attributes{"Policy": teststack.Policy(teststack.Statement("Allow", shopUser, "sns:*"))})
		s.WantSNS(snsAs(s, "SHOP", "GetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+"t"), "200")
		s.WantSNS(snsAs(s, "SHOP", "CreateTopic", teststack.CreateTopicParams("t")...), "403")
	})
}

func TestKeyIsNotCheckedAgainstAnOutdatedCatalog(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithKeys(t, "off", sigv4.Key{AccessKeyID: "BILLING", Queues: []string{"orders@"}}), func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("orders")
		s.WantAs("BILLING", "SendMessage", teststack.SendParams("orders@new"), "403")

		defer s.Control.Intercept(teststack.FailCalls("", teststack.CatalogTopic))()
		s.WantAs("BILLING", "SendMessage", teststack.SendParams("orders@new"), "503")

		// The key alone decides on a name that it does not cover.
		s.WantAs("BILLING", "SendMessage", teststack.SendParams("other"), "403 "+s.QueueURL("other"))
	})
}
