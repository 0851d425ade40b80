package access_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/gateway/sigv4"
	"sqsgate/internal/audit"
	"sqsgate/internal/testcheck"
)

const shopUser = `{"AWS":"arn:aws:iam::000000000000:user/SHOP"}`

func queueWith(name string, attributes object) object {
	return object{"QueueName": name, "Attributes": attributes}
}

func TestCreatingGivesNoAccessToAnExistingTopic(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"off", "audit", "enforce"} {
		p := teststack.WithKeys(t, mode,
			sigv4.Key{AccessKeyID: "MAKER", Actions: []string{"CreateQueue"}},
			sigv4.Key{AccessKeyID: "READER", Actions: []string{"CreateQueue", "ReceiveMessage"}},
			sigv4.Key{AccessKeyID: "SHOP", Queues: []string{"orders"}})
		teststack.InBubble(t, p, func(t *testing.T, s *teststack.Stack) {
			open := object{"Policy": teststack.AccessPolicy(teststack.StatementOf("Allow", teststack.Anyone, "sqs:*"))}
			slow := object{teststack.WriteSpeed: "1024"}
			s.WantAs("MAKER", "CreateQueue", queueWith("orders", nil), "200")
			s.MakeTopic("/local/events", 1)
			s.WantAs("MAKER", "CreateQueue", queueWith("orders@mine", nil), "403 sqs:ReceiveMessage on resource: "+teststack.QueuePrefix+"orders@mine, which is needed because the YDB topic exists")
			s.WantAs("MAKER", "CreateQueue", queueWith("events", open), "403 sqs:ReceiveMessage")
			for _, name := range []string{"orders@mine", "events", "later@mine"} {
				s.WantAs("READER", "CreateQueue", queueWith(name, open), "403 sqs:SetQueueAttributes")
				s.WantAs("READER", "CreateQueue", queueWith(name, slow), "403 sqs:SetQueueAttributes")
			}
			if topic := s.Describe("/local/orders"); len(topic.GetConsumers()) != 1 || topic.GetPartitionWriteSpeedBytesPerSecond() != 1<<20 {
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
	for _, mode := range []string{"off", "audit", "enforce"} {
		p := teststack.WithKeys(t, mode,
			sigv4.Key{AccessKeyID: "BILLING", Queues: []string{"orders@billing"}},
			sigv4.Key{AccessKeyID: "CONSUMERS", Queues: []string{"orders@"}},
			sigv4.Key{AccessKeyID: "EXACT", Queues: []string{"orders@ydb-sqs-consumer"}})
		teststack.InBubble(t, p, func(_ *testing.T, s *teststack.Stack) {
			own := object{"QueueUrl": "orders@billing"}
			s.WantAs("BILLING", "CreateQueue", queueWith("orders@billing", nil), "200")
			s.WantAs("BILLING", "SendMessage", teststack.SendTo("orders@billing"), "200") // nothing else gets the message
			s.WantAs("ADMIN", "CreateQueue", queueWith("orders", nil), "200")
			s.WantAs("BILLING", "SendMessage", teststack.SendTo("orders@billing"), "403 the other queues and topics that share its YDB topic")
			s.WantAs("BILLING", "ReceiveMessage", object{"QueueUrl": "orders@billing", "WaitTimeSeconds": 1}, `200 "Body":"m"`)
			s.WantAs("BILLING", "SetQueueAttributes", teststack.ChangeOf("orders@billing", object{"VisibilityTimeout": "1", "MessageRetentionPeriod": "60"}), "200")
			s.WantAs("BILLING", "SetQueueAttributes", teststack.ChangeOf("orders@billing", object{"YdbTopicRetentionSeconds": "60"}), "403")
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
	teststack.InBubble(t, p, func(_ *testing.T, s *teststack.Stack) {
		s.Store("orders")
		s.Store("orders@billing")
		s.WantAs("WIDE", "SendMessage", teststack.SendTo("orders@billing"), "200")
		s.WantAs("NARROW", "SendMessage", teststack.SendTo("orders@billing"), "403")
	})
}

func TestOnlyTheQueueAndThePathDecideOnADelivery(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Gateway: teststack.EnforcePolicies}, func(_ *testing.T, s *teststack.Stack) {
		s.Store("orders", teststack.GrantToTopic("t"))
		s.Store("orders@billing")
		topic := s.FanOut("t", nil)
		s.SubscribeRaw(topic, "orders@billing")
		publish := func(body string) {
			s.WriteBodies(topic, body)
			testcheck.Elapse(5 * time.Second)
		}
		publish("ungranted")
		s.Store("orders", teststack.StatementOf("Allow", shopUser, "sqs:ReceiveMessage"))
		s.Store("orders@billing", teststack.GrantToTopic("t"))
		s.Store("orders@reader")
		publish("granted")
		s.Store("orders@audit", teststack.StatementOf("Deny", teststack.Anyone, "sqs:SendMessage"))
		s.FanOut("tap", teststack.Settings{"YdbTopic": "orders", "Policy": teststack.AccessPolicy(teststack.StatementOf("Deny", teststack.Anyone, "sns:Publish"))})
		publish("denied by others")
		s.WantError("SendMessage", teststack.SendTo("orders"), 403, "explicit deny")
		s.Store("orders", teststack.StatementOf("Deny", teststack.Service, "sqs:SendMessage"))
		publish("denied by the path")
		s.WantBodies("orders@billing", "granted", "denied by others")
	})
}

func TestDeletionLiftsNoDenyFromMessagesThatStay(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.WithKeys(t, "enforce", sigv4.Key{AccessKeyID: "SHOP"}), func(t *testing.T, s *teststack.Stack) {
		deny := []string{teststack.StatementOf("Deny", shopUser, "sqs:ReceiveMessage"), teststack.StatementOf("Deny", shopUser, "sqs:SetQueueAttributes")}
		s.MakeTopic("/local/theirs", 1, "ydb-sqs-consumer", "analytics")
		s.Store("theirs", deny...)
		s.WantAs("SHOP", "DeleteQueue", object{"QueueUrl": "theirs"}, "403 explicit deny in a resource-based policy, which is needed because the deletion removes a Deny")
		s.WantAs("ADMIN", "DeleteQueue", object{"QueueUrl": "theirs"}, "200")

		// A consumer that is added before the topic is dropped would keep the topic.
		s.Store("pay", deny...)
		s.Control.Delay("DropTopic", 1, time.Second)
		var deleting sync.WaitGroup
		deleting.Go(func() { s.WantAs("SHOP", "DeleteQueue", object{"QueueUrl": "pay"}, "200") })
		testcheck.Elapse(500 * time.Millisecond)
		if s.Catalog.Has("pay") || s.Describe("/local/pay") == nil {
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
	teststack.InBubble(t, p, func(_ *testing.T, s *teststack.Stack) {
		const ifTagged = `"Condition":{"StringEquals":{"aws:ResourceTag/pii":"yes"}}`
		tag := object{"QueueUrl": "orders@billing", "Tags": object{"pii": "yes"}}
		untag := object{"QueueUrl": "orders@billing", "TagKeys": []string{"pii"}}
		s.Store("orders@billing", teststack.StatementOf("Deny", shopUser, "sqs:ReceiveMessage"))
		s.WantAs("BILLING", "TagQueue", tag, "200")
		s.Store("orders@billing", teststack.StatementOf("Deny", shopUser, "sqs:ReceiveMessage", ifTagged))
		s.WantAs("BILLING", "TagQueue", tag, "403 depends on the tags")
		s.WantAs("BILLING", "UntagQueue", untag, "403 depends on the tags")
		s.WantAs("ADMIN", "UntagQueue", untag, "200")

		topicPolicy := teststack.AccessPolicy(teststack.StatementOf("Deny", shopUser, "sns:Subscribe", ifTagged))
		s.WantOutcome(s.SNSAs("ADMIN", "CreateTopic", teststack.NewTopic("feed", "YdbTopic", "orders", "Policy", topicPolicy)...), "200")
		s.WantOutcome(s.SNSAs("BILLING", "TagResource", "ResourceArn", teststack.TopicPrefix+"feed", "Tags.member.1.Key", "pii", "Tags.member.1.Value", "yes"), "403")
		s.WantOutcome(s.SNSAs("BILLING", "UntagResource", "ResourceArn", teststack.TopicPrefix+"feed", "TagKeys.member.1", "pii"), "403")
		s.WantOutcome(s.SNSAs("ADMIN", "UntagResource", "ResourceArn", teststack.TopicPrefix+"feed", "TagKeys.member.1", "pii"), "200")
	})
}

func TestPrefixWithTheDefaultConsumerNamesItsQueue(t *testing.T) {
	t.Parallel()
	const full = "orders@ydb-sqs-consumer"
	p := teststack.WithKeys(t, "off",
		sigv4.Key{AccessKeyID: "BOTH", Queues: []string{"orders@", full, "dead"}},
		sigv4.Key{AccessKeyID: "EXACT", Queues: []string{full, "dead"}})
	teststack.InBubble(t, p, func(_ *testing.T, s *teststack.Stack) {
		for _, name := range []string{"orders", "orders@billing", "dead"} {
			s.Store(name)
		}
		for _, key := range []string{"BOTH", "EXACT"} {
			s.WantAs(key, "SendMessage", teststack.SendTo(full), "200")
			s.WantAs(key, "SetQueueAttributes", teststack.ChangeOf(full, teststack.RedriveTo("dead")), "200")
		}
		s.WantAs("EXACT", "ReceiveMessage", object{"QueueUrl": "orders@billing"}, "403")
	})
}

// To the policy of an SNS topic, a queue on its YDB topic is a subscribed queue.
func TestSubscribeConditionsApplyToSharingQueues(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		s.Store("orders")
		s.Store("orders@other")
		s.WantOutcome(s.SNSAs("ADMIN", "CreateTopic", teststack.NewTopic("feed", "YdbTopic", "orders", "Policy", teststack.AccessPolicy(
			teststack.StatementOf("Deny", teststack.Anyone, "sns:Subscribe", `"Condition":{"StringNotEquals":{"sns:Protocol":"sqs"}}`),
			teststack.StatementOf("Deny", teststack.Anyone, "sns:Subscribe", `"Condition":{"StringNotEquals":{"sns:Endpoint":["`+teststack.QueuePrefix+`orders","`+teststack.QueuePrefix+`shop"]}}`),
		))...), "200")
		s.WantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": "orders"}, "200")
		s.WantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": "orders@other"}, "403")
		sub := s.ServeXML(s.SNSAs("ADMIN", "Subscribe", teststack.NewSubscription("feed", "shop")...)).Text("SubscriptionArn")
		s.WantOutcome(s.SNSAs("ADMIN", "SetSubscriptionAttributes", "SubscriptionArn", sub, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.DeadLettersTo("dead")), "200")
	})
}

func TestAuditNamesTheFirstDenial(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s := teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.Audit = log }).Serve(t)
	s.Store("shop@billing", teststack.StatementOf("Deny", shopUser, "sqs:ReceiveMessage", `"Sid":"no-reading"`))
	s.WantOutcome(s.SNSAs("SHOP", "CreateTopic", teststack.NewTopic("shop-tap", "YdbTopic", "shop")...), "403")
	records := teststack.AuditRecords(t, log, path)
	if len(records) != 1 || !strings.HasPrefix(records[0].Policy, `statement "no-reading" in the policy of `+teststack.QueuePrefix+"shop@billing denies") {
		t.Errorf("the audit log has %+v", records)
	}
}

func TestKeyLimitCountsSubscriptionsToOtherTopics(t *testing.T) {
	t.Parallel()
	p := teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.KeyLimits = map[string]gateway.KeyLimits{"SHOP": {Queues: 2}} })
	teststack.InBubble(t, p, func(_ *testing.T, s *teststack.Stack) {
		s.WantOutcome(s.SNSAs("ADMIN", "CreateTopic", teststack.NewTopic("news", "Policy", teststack.AccessPolicy(teststack.StatementOf("Allow", shopUser, "sns:Subscribe")))...), "200")
		s.WantOutcome(s.SNSAs("ADMIN", "Subscribe", teststack.NewSubscription("news", "bank")...), "200")
		for _, queue := range []string{"shop-1", "shop-2", "shop-2"} {
			s.WantOutcome(s.SNSAs("SHOP", "Subscribe", teststack.NewSubscription("news", queue)...), "200")
		}
		s.WantOutcome(s.SNSAs("SHOP", "Subscribe", teststack.NewSubscription("news", "shop-3")...), "403 SubscriptionLimitExceeded")
		s.WantOutcome(s.SNSAs("SHOP", "CreateTopic", teststack.NewTopic("shop")...), "403 TopicLimitExceeded")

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
	p := teststack.WithPolicies(t, "off", func(o *gateway.Options) { o.KeyLimits = map[string]gateway.KeyLimits{"SHOP": {Queues: limit}} })
	teststack.InBubble(t, p, func(_ *testing.T, s *teststack.Stack) {
		var requests sync.WaitGroup
		for i := range 2 * limit { // each name is requested twice
			name := fmt.Sprint("shop-", i/2)
			requests.Go(func() { s.WantAs("SHOP", "CreateQueue", queueWith(name, nil), "200") })
			requests.Go(func() { s.WantOutcome(s.SNSAs("SHOP", "CreateTopic", teststack.NewTopic(name)...), "200") })
		}
		requests.Wait()
		s.WantAs("SHOP", "CreateQueue", queueWith("shop-more", nil), "403 OverLimit")
		s.WantOutcome(s.SNSAs("SHOP", "CreateTopic", teststack.NewTopic("shop-more")...), "403 TopicLimitExceeded")
	})
}
