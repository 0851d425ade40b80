package access_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

const shopUser = `{"AWS":"arn:aws:iam::000000000000:user/SHOP"}`

func queueWith(name string, attributes object) object {
	return object{"QueueName": name, "Attributes": attributes}
}

func TestCreatingGivesNoAccessToAnExistingTopic(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"off", "audit", "deny", "enforce"} {
		p := teststack.WithKeys(t, mode,
			sigv4.Key{AccessKeyID: "MAKER", Actions: []string{"CreateQueue"}},
			sigv4.Key{AccessKeyID: "READER", Actions: []string{"CreateQueue", "ReceiveMessage"}},
			sigv4.Key{AccessKeyID: "SHOP", Queues: []string{"orders"}})
		teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
			open := object{"Policy": teststack.Policy(teststack.Statement("Allow", teststack.AnyPrincipal, "sqs:*"))}
			slow := object{"YdbPartitionWriteSpeedBytes": "1024"}
			s.WantAs("MAKER", "CreateQueue", queueWith("orders", nil), "200")
			s.CreateYDBTopic("/local/events", 1)
			s.WantAs("MAKER", "CreateQueue", queueWith("orders@mine", nil), "403 sqs:ReceiveMessage on resource: "+teststack.QueueARNPrefix+"orders@mine, which is needed because the YDB topic exists")
			s.WantAs("MAKER", "CreateQueue", queueWith("events", open), "403 sqs:ReceiveMessage")
			for _, name := range []string{"orders@mine", "events", "later@mine"} {
				s.WantAs("READER", "CreateQueue", queueWith(name, open), "403 sqs:SetQueueAttributes")
				s.WantAs("READER", "CreateQueue", queueWith(name, slow), "403 sqs:SetQueueAttributes")
			}
			if topic := s.DescribeYDBTopic("/local/orders"); len(topic.GetConsumers()) != 1 || topic.GetPartitionWriteSpeedBytesPerSecond() != 1<<20 {
				t.Errorf("%s: denied requests have changed the topic: %v", mode, topic)
			}

			s.WantAs("READER", "CreateQueue", queueWith("orders@mine", object{"Policy": "", "MessageRetentionPeriod": "60"}), "200")
			s.WantAs("SHOP", "CreateQueue", queueWith("orders@shop", open), "200")
			s.WantAs("MAKER", "CreateQueue", queueWith("orders@shop", open), "200") // a repetition creates nothing
			s.WantAs("MAKER", "CreateQueue", queueWith("alone", slow), "200")
		})
	}
}

func TestKeyForOneConsumer(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"off", "audit", "deny", "enforce"} {
		p := teststack.WithKeys(t, mode,
			sigv4.Key{AccessKeyID: "BILLING", Queues: []string{"orders@billing"}},
			sigv4.Key{AccessKeyID: "CONSUMERS", Queues: []string{"orders@"}},
			sigv4.Key{AccessKeyID: "EXACT", Queues: []string{"orders@ydb-sqs-consumer"}})
		teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
			own := object{"QueueUrl": "orders@billing"}
			s.WantAs("BILLING", "CreateQueue", queueWith("orders@billing", nil), "200")
			s.WantAs("BILLING", "SendMessage", teststack.SendParams("orders@billing"), "200") // nothing else gets the message
			s.WantAs("ADMIN", "CreateQueue", queueWith("orders", nil), "200")
			s.WantAs("BILLING", "SendMessage", teststack.SendParams("orders@billing"), "403 the other queues and topics that share its YDB topic")
			s.WantAs("BILLING", "ReceiveMessage", object{"QueueUrl": "orders@billing", "WaitTimeSeconds": 1}, `200 "Body":"m"`)
			s.WantAs("BILLING", "SetQueueAttributes", teststack.SetAttributesParams("orders@billing", object{"VisibilityTimeout": "1", "MessageRetentionPeriod": "60"}), "200")
			s.WantAs("BILLING", "SetQueueAttributes", teststack.SetAttributesParams("orders@billing", object{"YdbTopicRetentionSeconds": "60"}), "403")
			s.WantAs("BILLING", "PurgeQueue", own, "200")
			s.WantAs("BILLING", "DeleteQueue", own, "200")

			s.WantAs("CONSUMERS", "DeleteQueue", object{"QueueUrl": "orders@ydb-sqs-consumer"}, "403")
			s.WantAs("EXACT", "ReceiveMessage", object{"QueueUrl": "orders@ydb-sqs-consumer", "WaitTimeSeconds": 1}, `200 "Body":"m"`)
		})
	}
}

// A grant that needed one key's rights on another queue must not serve a second key of the same principal.
func TestCachedGrantsBelongToOneKey(t *testing.T) {
	t.Parallel()
	p := teststack.WithKeys(t, "enforce",
		sigv4.Key{AccessKeyID: "WIDE", Principal: "p", Queues: []string{"orders"}},
		sigv4.Key{AccessKeyID: "NARROW", Principal: "p", Queues: []string{"orders@billing"}})
	teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("orders")
		s.StoreQueue("orders@billing")
		s.WantAs("WIDE", "SendMessage", teststack.SendParams("orders@billing"), "200")
		s.WantAs("NARROW", "SendMessage", teststack.SendParams("orders@billing"), "403")
	})
}

func TestOnlyTheQueueAndThePathDecideOnADelivery(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Gateway: teststack.EnforcePolicies}, func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("orders", teststack.GrantToTopic("t"))
		s.StoreQueue("orders@billing")
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "orders@billing")
		publish := func(body string) {
			s.Publish(topic, body)
			testcheck.Elapse(25 * time.Second)
		}
		publish("ungranted")
		s.StoreQueue("orders", teststack.Statement("Allow", shopUser, "sqs:ReceiveMessage"))
		s.StoreQueue("orders@billing", teststack.GrantToTopic("t"))
		s.StoreQueue("orders@reader")
		publish("granted")
		s.StoreQueue("orders@audit", teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage"))
		s.CreateSNSTopic("tap", teststack.Attributes{"YdbTopic": "orders", "Policy": teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sns:Publish"))})
		publish("denied by others")
		s.WantError("SendMessage", teststack.SendParams("orders"), 403, "explicit deny")
		s.StoreQueue("orders", teststack.Statement("Deny", teststack.SNSPrincipal, "sqs:SendMessage"))
		publish("denied by the path")
		s.WantDrained("orders@billing", "granted", "denied by others")
	})
}

func TestDeletionLiftsNoDenyFromMessagesThatStay(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithKeys(t, "enforce", sigv4.Key{AccessKeyID: "SHOP"}), func(t *testing.T, s *teststack.Stack) {
		deny := []string{teststack.Statement("Deny", shopUser, "sqs:ReceiveMessage"), teststack.Statement("Deny", shopUser, "sqs:SetQueueAttributes")}
		s.CreateYDBTopic("/local/theirs", 1, "ydb-sqs-consumer", "analytics")
		s.StoreQueue("theirs", deny...)
		s.WantAs("SHOP", "DeleteQueue", object{"QueueUrl": "theirs"}, "403 explicit deny in a resource-based policy, which is needed because the deletion removes a Deny")
		s.WantAs("ADMIN", "DeleteQueue", object{"QueueUrl": "theirs"}, "200")

		// A consumer that is added before the topic is dropped would keep the topic.
		s.StoreQueue("pay", deny...)
		s.Control.Delay("DropTopic", 1, time.Second)
		var deleting sync.WaitGroup
		deleting.Go(func() { s.WantAs("SHOP", "DeleteQueue", object{"QueueUrl": "pay"}, "200") })
		testcheck.Elapse(500 * time.Millisecond)
		if s.Catalog.Has("pay") || s.DescribeYDBTopic("/local/pay") == nil {
			t.Error("the deletion is not between its record and the drop")
		}
		s.WantAs("SHOP", "CreateQueue", queueWith("pay@shop", nil), "403 explicit deny in a resource-based policy on its YDB topic")
		deleting.Wait()
		s.WantAs("SHOP", "CreateQueue", queueWith("pay@shop", nil), "200")
	})
}

func TestTagsThatASharedPolicyUsesNeedItsAdministrator(t *testing.T) {
	t.Parallel()
	p := teststack.WithKeys(t, "enforce", sigv4.Key{AccessKeyID: "BILLING", Queues: []string{"orders@billing"}, Topics: []string{"feed"}})
	teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
		const ifTagged = `"Condition":{"StringEquals":{"aws:ResourceTag/pii":"yes"}}`
		tag := object{"QueueUrl": "orders@billing", "Tags": object{"pii": "yes"}}
		untag := object{"QueueUrl": "orders@billing", "TagKeys": []string{"pii"}}
		s.StoreQueue("orders@billing", teststack.Statement("Deny", shopUser, "sqs:ReceiveMessage"))
		s.WantAs("BILLING", "TagQueue", tag, "200")
		s.StoreQueue("orders@billing", teststack.Statement("Deny", shopUser, "sqs:ReceiveMessage", ifTagged))
		s.WantAs("BILLING", "TagQueue", tag, "403 depends on the tags")
		s.WantAs("BILLING", "UntagQueue", untag, "403 depends on the tags")
		s.WantAs("ADMIN", "UntagQueue", untag, "200")

		topicPolicy := teststack.Policy(teststack.Statement("Deny", shopUser, "sns:Subscribe", ifTagged))
		s.WantSNS(snsAs(s, "ADMIN", "CreateTopic", teststack.CreateTopicParams("feed", "YdbTopic", "orders", "Policy", topicPolicy)...), "200")
		s.WantSNS(snsAs(s, "BILLING", "TagResource", "ResourceArn", teststack.TopicARNPrefix+"feed", "Tags.member.1.Key", "pii", "Tags.member.1.Value", "yes"), "403")
		s.WantSNS(snsAs(s, "BILLING", "UntagResource", "ResourceArn", teststack.TopicARNPrefix+"feed", "TagKeys.member.1", "pii"), "403")
		s.WantSNS(snsAs(s, "ADMIN", "UntagResource", "ResourceArn", teststack.TopicARNPrefix+"feed", "TagKeys.member.1", "pii"), "200")
	})
}

func TestPrefixWithTheDefaultConsumerNamesItsQueue(t *testing.T) {
	t.Parallel()
	const full = "orders@ydb-sqs-consumer"
	p := teststack.WithKeys(t, "off",
		sigv4.Key{AccessKeyID: "BOTH", Queues: []string{"orders@", full, "dead"}},
		sigv4.Key{AccessKeyID: "EXACT", Queues: []string{full, "dead"}})
	teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
		for _, name := range []string{"orders", "orders@billing", "dead"} {
			s.StoreQueue(name)
		}
		for _, key := range []string{"BOTH", "EXACT"} {
			s.WantAs(key, "SendMessage", teststack.SendParams(full), "200")
			s.WantAs(key, "SetQueueAttributes", teststack.SetAttributesParams(full, teststack.RedriveTo("dead")), "200")
		}
		s.WantAs("EXACT", "ReceiveMessage", object{"QueueUrl": "orders@billing"}, "403")
	})
}

// To the policy of an SNS topic, a queue on its YDB topic is a subscribed queue.
func TestSubscribeConditionsApplyToSharingQueues(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("orders")
		s.StoreQueue("orders@other")
		s.WantSNS(snsAs(s, "ADMIN", "CreateTopic", teststack.CreateTopicParams("feed", "YdbTopic", "orders", "Policy", teststack.Policy(
			teststack.Statement("Deny", teststack.AnyPrincipal, "sns:Subscribe", `"Condition":{"StringNotEquals":{"sns:Protocol":"sqs"}}`),
			teststack.Statement("Deny", teststack.AnyPrincipal, "sns:Subscribe", `"Condition":{"StringNotEquals":{"sns:Endpoint":["`+teststack.QueueARNPrefix+`orders","`+teststack.QueueARNPrefix+`shop"]}}`),
		))...), "200")
		s.WantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": "orders"}, "200")
		s.WantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": "orders@other"}, "403")
		sub := s.DoSNS(snsAs(s, "ADMIN", "Subscribe", teststack.SubscribeParams("feed", "shop")...)).Text("SubscriptionArn")
		s.WantSNS(snsAs(s, "ADMIN", "SetSubscriptionAttributes", "SubscriptionArn", sub, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.SubscriptionRedrivePolicy("dead")), "200")
	})
}

func TestAuditNamesTheFirstDenial(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s := teststack.Serve(t, teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.Audit = log }))
	s.StoreQueue("shop@billing", teststack.Statement("Deny", shopUser, "sqs:ReceiveMessage", `"Sid":"no-reading"`))
	s.WantSNS(snsAs(s, "SHOP", "CreateTopic", teststack.CreateTopicParams("shop-tap", "YdbTopic", "shop")...), "403")
	records := teststack.AuditRecords(t, log, path)
	if len(records) != 1 || !strings.HasPrefix(records[0].Policy, `statement "no-reading" in the policy of `+teststack.QueueARNPrefix+"shop@billing denies") {
		t.Errorf("the audit log has %+v", records)
	}
}

func TestKeyLimitCountsSubscriptionsToOtherTopics(t *testing.T) {
	t.Parallel()
	p := teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.KeyLimits = map[string]auth.KeyLimits{"SHOP": {Queues: 2}} })
	teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
		s.WantSNS(snsAs(s, "ADMIN", "CreateTopic", teststack.CreateTopicParams("news", "Policy", teststack.Policy(teststack.Statement("Allow", shopUser, "sns:Subscribe")))...), "200")
		s.WantSNS(snsAs(s, "ADMIN", "Subscribe", teststack.SubscribeParams("news", "bank")...), "200")
		for _, queue := range []string{"shop-1", "shop-2", "shop-2"} {
			s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("news", queue)...), "200")
		}
		s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("news", "shop-3")...), "403 SubscriptionLimitExceeded")
		s.WantSNS(snsAs(s, "SHOP", "CreateTopic", teststack.CreateTopicParams("shop")...), "403 TopicLimitExceeded")

		for _, queue := range []string{"shop-1", "shop-2", "shop-2@ydb-sqs-consumer"} {
			s.WantAs("SHOP", "CreateQueue", queueWith(queue, nil), "200")
		}
		s.WantAs("SHOP", "CreateQueue", queueWith("shop-1@second", nil), "403 OverLimit")
	})
}

// A queue or topic is in the catalog before its request ends, and must count only once.
func TestKeyLimitAdmitsConcurrentCreations(t *testing.T) {
	t.Parallel()
	const limit = 8
	p := teststack.WithPolicies(t, "off", func(o *gateway.Options) { o.KeyLimits = map[string]auth.KeyLimits{"SHOP": {Queues: limit}} })
	teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
		var requests sync.WaitGroup
		for i := range 2 * limit { // each name is requested twice
			name := fmt.Sprint("shop-", i/2)
			requests.Go(func() { s.WantAs("SHOP", "CreateQueue", queueWith(name, nil), "200") })
			requests.Go(func() { s.WantSNS(snsAs(s, "SHOP", "CreateTopic", teststack.CreateTopicParams(name)...), "200") })
		}
		requests.Wait()
		s.WantAs("SHOP", "CreateQueue", queueWith("shop-more", nil), "403 OverLimit")
		s.WantSNS(snsAs(s, "SHOP", "CreateTopic", teststack.CreateTopicParams("shop-more")...), "403 TopicLimitExceeded")
	})
}
