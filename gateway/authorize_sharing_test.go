package gateway_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/sigv4"
	"sqsgate/internal/audit"
	"sqsgate/internal/testcheck"
)

const shopUser = `{"AWS":"arn:aws:iam::000000000000:user/SHOP"}`

// withKeys configures a gateway with a policy mode, the given keys, and the key ADMIN, which has every right.
func withKeys(t *testing.T, mode string, keys ...sigv4.Key) parts {
	t.Helper()
	keys = append(keys, sigv4.Key{AccessKeyID: "ADMIN"})
	for i := range keys {
		keys[i].Secret = "hush"
	}
	v, err := sigv4.New(sigv4.Options{OtherServices: []string{"sns"}, Keys: keys})
	testcheck.Must(t, err)
	return withPolicies(t, mode, func(o *gateway.Options) { o.Auth = v })
}

func queueWith(name string, attributes object) object {
	return object{"QueueName": name, "Attributes": attributes}
}

func changeOf(name string, attributes object) object {
	return object{"QueueUrl": name, "Attributes": attributes}
}

func TestCreatingGivesNoAccessToAnExistingTopic(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"off", "audit", "enforce"} {
		p := withKeys(t, mode,
			sigv4.Key{AccessKeyID: "MAKER", Actions: []string{"CreateQueue"}},
			sigv4.Key{AccessKeyID: "READER", Actions: []string{"CreateQueue", "ReceiveMessage"}},
			sigv4.Key{AccessKeyID: "SHOP", Queues: []string{"orders"}})
		inBubble(t, p, func(t *testing.T, s *stack) {
			open := object{"Policy": accessPolicy(statementOf("Allow", anyone, "sqs:*"))}
			slow := object{writeSpeed: "1024"}
			s.wantAs("MAKER", "CreateQueue", queueWith("orders", nil), "200")
			s.makeTopic("/local/events", 1)
			s.wantAs("MAKER", "CreateQueue", queueWith("orders@mine", nil), "403 sqs:ReceiveMessage on resource: "+queuePrefix+"orders@mine, which is needed because the YDB topic exists")
			s.wantAs("MAKER", "CreateQueue", queueWith("events", open), "403 sqs:ReceiveMessage")
			for _, name := range []string{"orders@mine", "events", "later@mine"} {
				s.wantAs("READER", "CreateQueue", queueWith(name, open), "403 sqs:SetQueueAttributes")
				s.wantAs("READER", "CreateQueue", queueWith(name, slow), "403 sqs:SetQueueAttributes")
			}
			if topic := s.describe("/local/orders"); len(topic.GetConsumers()) != 1 || topic.GetPartitionWriteSpeedBytesPerSecond() != 1<<20 {
				t.Errorf("%s: denied requests have changed the topic: %v", mode, topic)
			}

			s.wantAs("READER", "CreateQueue", queueWith("orders@mine", object{"Policy": "", "MessageRetentionPeriod": "60"}), "200")
			s.wantAs("SHOP", "CreateQueue", queueWith("orders@shop", open), "200")
			s.wantAs("MAKER", "CreateQueue", queueWith("orders@shop", open), "200") // a repetition creates nothing
			s.wantAs("MAKER", "CreateQueue", queueWith("alone", slow), "200")
		})
	}
}

func TestKeyForOneConsumer(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"off", "audit", "enforce"} {
		p := withKeys(t, mode,
			sigv4.Key{AccessKeyID: "BILLING", Queues: []string{"orders@billing"}},
			sigv4.Key{AccessKeyID: "CONSUMERS", Queues: []string{"orders@"}},
			sigv4.Key{AccessKeyID: "EXACT", Queues: []string{"orders@ydb-sqs-consumer"}})
		inBubble(t, p, func(_ *testing.T, s *stack) {
			own := object{"QueueUrl": "orders@billing"}
			s.wantAs("BILLING", "CreateQueue", queueWith("orders@billing", nil), "200")
			s.wantAs("BILLING", "SendMessage", sendTo("orders@billing"), "200") // nothing else gets the message
			s.wantAs("ADMIN", "CreateQueue", queueWith("orders", nil), "200")
			s.wantAs("BILLING", "SendMessage", sendTo("orders@billing"), "403 the other queues and topics that share its YDB topic")
			s.wantAs("BILLING", "ReceiveMessage", object{"QueueUrl": "orders@billing", "WaitTimeSeconds": 1}, `200 "Body":"m"`)
			s.wantAs("BILLING", "SetQueueAttributes", changeOf("orders@billing", object{"VisibilityTimeout": "1", "MessageRetentionPeriod": "60"}), "200")
			s.wantAs("BILLING", "SetQueueAttributes", changeOf("orders@billing", object{"YdbTopicRetentionSeconds": "60"}), "403")
			s.wantAs("BILLING", "PurgeQueue", own, "200")
			s.wantAs("BILLING", "DeleteQueue", own, "200")

			s.wantAs("CONSUMERS", "DeleteQueue", object{"QueueUrl": "orders@ydb-sqs-consumer"}, "403")
			s.wantAs("EXACT", "ReceiveMessage", object{"QueueUrl": "orders@ydb-sqs-consumer", "WaitTimeSeconds": 1}, `200 "Body":"m"`)
		})
	}
}

// A grant that needed one key's rights on another queue must not serve a second key of the same principal.
func TestCachedGrantsBelongToOneKey(t *testing.T) {
	t.Parallel()
	p := withKeys(t, "enforce",
		sigv4.Key{AccessKeyID: "WIDE", Principal: "p", Queues: []string{"orders"}},
		sigv4.Key{AccessKeyID: "NARROW", Principal: "p", Queues: []string{"orders@billing"}})
	inBubble(t, p, func(_ *testing.T, s *stack) {
		s.store("orders")
		s.store("orders@billing")
		s.wantAs("WIDE", "SendMessage", sendTo("orders@billing"), "200")
		s.wantAs("NARROW", "SendMessage", sendTo("orders@billing"), "403")
	})
}

func TestOnlyTheQueueAndThePathDecideOnADelivery(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{gateway: enforcePolicies}, func(_ *testing.T, s *stack) {
		s.store("orders", grantToTopic("t"))
		s.store("orders@billing")
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "orders@billing")
		publish := func(body string) {
			s.writeBodies(topic, body)
			testcheck.Elapse(5 * time.Second)
		}
		publish("ungranted")
		s.store("orders", statementOf("Allow", shopUser, "sqs:ReceiveMessage"))
		s.store("orders@billing", grantToTopic("t"))
		s.store("orders@reader")
		publish("granted")
		s.store("orders@audit", statementOf("Deny", anyone, "sqs:SendMessage"))
		s.fanOut("tap", settings{"YdbTopic": "orders", "Policy": accessPolicy(statementOf("Deny", anyone, "sns:Publish"))})
		publish("denied by others")
		s.wantError("SendMessage", sendTo("orders"), 403, "explicit deny")
		s.store("orders", statementOf("Deny", service, "sqs:SendMessage"))
		publish("denied by the path")
		s.wantBodies("orders@billing", "granted", "denied by others")
	})
}

func TestDeletionLiftsNoDenyFromMessagesThatStay(t *testing.T) {
	t.Parallel()
	inBubble(t, withKeys(t, "enforce", sigv4.Key{AccessKeyID: "SHOP"}), func(t *testing.T, s *stack) {
		deny := []string{statementOf("Deny", shopUser, "sqs:ReceiveMessage"), statementOf("Deny", shopUser, "sqs:SetQueueAttributes")}
		s.makeTopic("/local/theirs", 1, "ydb-sqs-consumer", "analytics")
		s.store("theirs", deny...)
		s.wantAs("SHOP", "DeleteQueue", object{"QueueUrl": "theirs"}, "403 explicit deny in a resource-based policy, which is needed because the deletion removes a Deny")
		s.wantAs("ADMIN", "DeleteQueue", object{"QueueUrl": "theirs"}, "200")

		// A consumer that is added before the topic is dropped would keep the topic.
		s.store("pay", deny...)
		s.control.Delay("DropTopic", 1, time.Second)
		var deleting sync.WaitGroup
		deleting.Go(func() { s.wantAs("SHOP", "DeleteQueue", object{"QueueUrl": "pay"}, "200") })
		testcheck.Elapse(500 * time.Millisecond)
		if s.catalog.Has("pay") || s.describe("/local/pay") == nil {
			t.Error("the deletion is not between its record and the drop")
		}
		s.wantAs("SHOP", "CreateQueue", queueWith("pay@shop", nil), "403 explicit deny in a resource-based policy on its YDB topic")
		deleting.Wait()
		s.wantAs("SHOP", "CreateQueue", queueWith("pay@shop", nil), "200")
	})
}

func TestTagsThatASharedPolicyUsesNeedItsAdministrator(t *testing.T) {
	t.Parallel()
	p := withKeys(t, "enforce", sigv4.Key{AccessKeyID: "BILLING", Queues: []string{"orders@billing"}, Topics: []string{"feed"}})
	inBubble(t, p, func(_ *testing.T, s *stack) {
		const ifTagged = `"Condition":{"StringEquals":{"aws:ResourceTag/pii":"yes"}}`
		tag := object{"QueueUrl": "orders@billing", "Tags": object{"pii": "yes"}}
		untag := object{"QueueUrl": "orders@billing", "TagKeys": []string{"pii"}}
		s.store("orders@billing", statementOf("Deny", shopUser, "sqs:ReceiveMessage"))
		s.wantAs("BILLING", "TagQueue", tag, "200")
		s.store("orders@billing", statementOf("Deny", shopUser, "sqs:ReceiveMessage", ifTagged))
		s.wantAs("BILLING", "TagQueue", tag, "403 depends on the tags")
		s.wantAs("BILLING", "UntagQueue", untag, "403 depends on the tags")
		s.wantAs("ADMIN", "UntagQueue", untag, "200")

		topicPolicy := accessPolicy(statementOf("Deny", shopUser, "sns:Subscribe", ifTagged))
		s.wantOutcome(s.snsAs("ADMIN", "CreateTopic", newTopic("feed", "YdbTopic", "orders", "Policy", topicPolicy)...), "200")
		s.wantOutcome(s.snsAs("BILLING", "TagResource", "ResourceArn", topicPrefix+"feed", "Tags.member.1.Key", "pii", "Tags.member.1.Value", "yes"), "403")
		s.wantOutcome(s.snsAs("BILLING", "UntagResource", "ResourceArn", topicPrefix+"feed", "TagKeys.member.1", "pii"), "403")
		s.wantOutcome(s.snsAs("ADMIN", "UntagResource", "ResourceArn", topicPrefix+"feed", "TagKeys.member.1", "pii"), "200")
	})
}

func TestPrefixWithTheDefaultConsumerNamesItsQueue(t *testing.T) {
	t.Parallel()
	const full = "orders@ydb-sqs-consumer"
	p := withKeys(t, "off",
		sigv4.Key{AccessKeyID: "BOTH", Queues: []string{"orders@", full, "dead"}},
		sigv4.Key{AccessKeyID: "EXACT", Queues: []string{full, "dead"}})
	inBubble(t, p, func(_ *testing.T, s *stack) {
		for _, name := range []string{"orders", "orders@billing", "dead"} {
			s.store(name)
		}
		for _, key := range []string{"BOTH", "EXACT"} {
			s.wantAs(key, "SendMessage", sendTo(full), "200")
			s.wantAs(key, "SetQueueAttributes", changeOf(full, redriveTo("dead")), "200")
		}
		s.wantAs("EXACT", "ReceiveMessage", object{"QueueUrl": "orders@billing"}, "403")
	})
}

// To the policy of an SNS topic, a queue on its YDB topic is a subscribed queue.
func TestSubscribeConditionsApplyToSharingQueues(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "enforce"), func(_ *testing.T, s *stack) {
		s.store("orders")
		s.store("orders@other")
		s.wantOutcome(s.snsAs("ADMIN", "CreateTopic", newTopic("feed", "YdbTopic", "orders", "Policy", accessPolicy(
			statementOf("Deny", anyone, "sns:Subscribe", `"Condition":{"StringNotEquals":{"sns:Protocol":"sqs"}}`),
			statementOf("Deny", anyone, "sns:Subscribe", `"Condition":{"StringNotEquals":{"sns:Endpoint":["`+queuePrefix+`orders","`+queuePrefix+`shop"]}}`),
		))...), "200")
		s.wantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": "orders"}, "200")
		s.wantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": "orders@other"}, "403")
		sub := s.serveXML(s.snsAs("ADMIN", "Subscribe", newSubscription("feed", "shop")...)).text("SubscriptionArn")
		s.wantOutcome(s.snsAs("ADMIN", "SetSubscriptionAttributes", "SubscriptionArn", sub, "AttributeName", "RedrivePolicy", "AttributeValue", deadLettersTo("dead")), "200")
	})
}

func TestAuditNamesTheFirstDenial(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s := withPolicies(t, "enforce", func(o *gateway.Options) { o.Audit = log }).serve(t)
	s.store("shop@billing", statementOf("Deny", shopUser, "sqs:ReceiveMessage", `"Sid":"no-reading"`))
	s.wantOutcome(s.snsAs("SHOP", "CreateTopic", newTopic("shop-tap", "YdbTopic", "shop")...), "403")
	records := auditRecords(t, log, path)
	if len(records) != 1 || !strings.HasPrefix(records[0].Policy, `statement "no-reading" in the policy of `+queuePrefix+"shop@billing denies") {
		t.Errorf("the audit log has %+v", records)
	}
}

func TestKeyLimitCountsSubscriptionsToOtherTopics(t *testing.T) {
	t.Parallel()
	p := withPolicies(t, "enforce", func(o *gateway.Options) { o.KeyLimits = map[string]gateway.KeyLimits{"SHOP": {Queues: 2}} })
	inBubble(t, p, func(_ *testing.T, s *stack) {
		s.wantOutcome(s.snsAs("ADMIN", "CreateTopic", newTopic("news", "Policy", accessPolicy(statementOf("Allow", shopUser, "sns:Subscribe")))...), "200")
		s.wantOutcome(s.snsAs("ADMIN", "Subscribe", newSubscription("news", "bank")...), "200")
		for _, queue := range []string{"shop-1", "shop-2", "shop-2"} {
			s.wantOutcome(s.snsAs("SHOP", "Subscribe", newSubscription("news", queue)...), "200")
		}
		s.wantOutcome(s.snsAs("SHOP", "Subscribe", newSubscription("news", "shop-3")...), "403 SubscriptionLimitExceeded")
		s.wantOutcome(s.snsAs("SHOP", "CreateTopic", newTopic("shop")...), "403 TopicLimitExceeded")

		for _, queue := range []string{"shop-1", "shop-2", "shop-2@ydb-sqs-consumer"} {
			s.wantAs("SHOP", "CreateQueue", queueWith(queue, nil), "200")
		}
		s.wantAs("SHOP", "CreateQueue", queueWith("shop-1@second", nil), "403 OverLimit")
	})
}

// A queue or topic is in the catalog before its request ends, and must count only once.
func TestKeyLimitAdmitsConcurrentCreations(t *testing.T) {
	t.Parallel()
	const limit = 8
	p := withPolicies(t, "off", func(o *gateway.Options) { o.KeyLimits = map[string]gateway.KeyLimits{"SHOP": {Queues: limit}} })
	inBubble(t, p, func(_ *testing.T, s *stack) {
		var requests sync.WaitGroup
		for i := range 2 * limit { // each name is requested twice
			name := fmt.Sprint("shop-", i/2)
			requests.Go(func() { s.wantAs("SHOP", "CreateQueue", queueWith(name, nil), "200") })
			requests.Go(func() { s.wantOutcome(s.snsAs("SHOP", "CreateTopic", newTopic(name)...), "200") })
		}
		requests.Wait()
		s.wantAs("SHOP", "CreateQueue", queueWith("shop-more", nil), "403 OverLimit")
		s.wantOutcome(s.snsAs("SHOP", "CreateTopic", newTopic("shop-more")...), "403 TopicLimitExceeded")
	})
}
