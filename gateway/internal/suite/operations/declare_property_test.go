package operations_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// Whatever clients do to what is declared, the next start succeeds and restores the attributes that cannot conflict.
func TestServerStartsAfterAnyRequests(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const seeds, starts, requests = 20, 4, 40
	conflicts := 0
	for seed := range uint64(seeds) {
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{})
			c := &meddlingClient{Stack: teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)}), random: rand.New(rand.NewPCG(seed, 0))}
			defer func() {
				if t.Failed() {
					t.Logf("seed %d:\n%s", seed, strings.Join(c.history, "\n"))
				}
			}()

			d := contestedDeclarations()
			c.Declare(d)
			for range starts {
				for range requests {
					choiceOf(c.random, c.changeQueue, c.changeQueue, c.changeTopic, c.changeSubscription)()
				}
				conflicts += len(c.ReviewDeclarations(d, "off"))

				c.history = append(c.history, "restart")
				c.Stack = c.Restart(t, server)
				c.Declare(d)
				c.wantRestored(d)
			}
		})
	}
	if conflicts < seeds {
		t.Errorf("the requests caused only %d conflicts", conflicts)
	}
}

func contestedDeclarations() teststack.Declarations {
	d := teststack.Declarations{Queues: []declare.Queue{
		{Name: "jobs", Attributes: teststack.Attributes{"YdbMaxActivePartitions": "2", "RedrivePolicy": teststack.RedrivePolicy("dead", 1), "SqsManagedSseEnabled": "true"}},
		{Name: "jobs@audit", Attributes: teststack.Attributes{"MessageRetentionPeriod": "600"}},
		{Name: "dead", Attributes: teststack.Attributes{"YdbShards": "2", "YdbMinActivePartitions": "2", "YdbTopicRetentionSeconds": "3600"}},
		{Name: "jobs.fifo", Attributes: teststack.Attributes{"DeduplicationScope": "queue", "YdbDefaultGroup": "single", "KmsMasterKeyId": "declared"}},
	}, Topics: []declared.Topic{
		{Name: "t", Attributes: teststack.Attributes{"YdbMaxActivePartitions": "2"}},
		{Name: "t.fifo", Attributes: teststack.Attributes{"FifoThroughputScope": "Topic", "YdbDefaultGroup": "single"}},
	}}

	for i := range d.Queues {
		q := &d.Queues[i]
		q.Attributes["Policy"] = teststack.Policy(teststack.Statement("Allow", teststack.AnyPrincipal, "sqs:SendMessage", `"Sid":"declared"`))
		q.Attributes["VisibilityTimeout"] = "7"
		q.Tags = teststack.Attributes{"team": "a"}
	}
	for i := range d.Topics {
		t := &d.Topics[i]
		t.Attributes["Policy"] = teststack.Policy(teststack.Statement("Allow", teststack.AnyPrincipal, "sns:Publish"))
		t.Subscriptions = []declared.Subscription{{Queue: "jobs", Attributes: teststack.Attributes{
			"RawMessageDelivery": "true", "FilterPolicyScope": "MessageAttributes", "RedrivePolicy": teststack.SubscriptionRedrivePolicy("dead"), "MessageRetentionPeriod": "600",
		}}}
	}
	return d
}

// meddlingClient makes random requests, and keeps a history of those that the server accepts.
type meddlingClient struct {
	*teststack.Stack
	random  *rand.Rand
	history []string
}

func choiceOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func (c *meddlingClient) trySQS(action string, params object) {
	if c.Succeeds(action, params, http.StatusBadRequest) {
		c.history = append(c.history, fmt.Sprint(action, " ", params))
	}
}

func (c *meddlingClient) trySNS(action string, params ...string) {
	if c.DoSNS(c.SNSRequest(action, params...)).Status == http.StatusOK {
		c.history = append(c.history, fmt.Sprint(action, " ", params))
	}
}

func (c *meddlingClient) changeQueue() {
	name := choiceOf(c.random, "jobs", "jobs@audit", "dead", "jobs.fifo")
	u := c.QueueURL(name)
	number := fmt.Sprint(1 + c.random.IntN(6))
	attributes := choiceOf(c.random,
		object{"YdbMinActivePartitions": number},
		object{"YdbMaxActivePartitions": number},
		object{"YdbShards": number},
		object{"YdbTopicRetentionSeconds": "7200"},
		object{"MessageRetentionPeriod": choiceOf(c.random, "60", "1209600")},
		object{"VisibilityTimeout": number, "Policy": ""},
		object{"RedrivePolicy": choiceOf(c.random, "", teststack.RedrivePolicy("jobs", 1))},
		object{"RedriveAllowPolicy": `{"redrivePermission":"denyAll"}`},
		object{"DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId"},
		object{"KmsMasterKeyId": "other"},
		object{"SqsManagedSseEnabled": "true"},
	)

	switch c.random.IntN(12) {
	case 0:
		c.trySQS("DeleteQueue", object{"QueueUrl": u})
	case 1, 2:
		if strings.HasSuffix(name, ".fifo") {
			attributes["FifoQueue"] = "true"
		}
		c.trySQS("CreateQueue", object{"QueueName": name, "Attributes": attributes})
	case 3:
		c.trySQS("UntagQueue", object{"QueueUrl": u, "TagKeys": []string{"team"}})
		c.trySQS("TagQueue", object{"QueueUrl": u, "Tags": fullTags()})
	case 4:
		c.trySQS("SendMessage", object{"QueueUrl": u, "MessageBody": "m"})
	default:
		c.trySQS("SetQueueAttributes", object{"QueueUrl": u, "Attributes": attributes})
	}
}

func (c *meddlingClient) changeTopic() {
	name := choiceOf(c.random, "t", "t.fifo")
	attribute := choiceOf(c.random,
		[]string{"YdbMinActivePartitions", "4"},
		[]string{"YdbMaxActivePartitions", "8"},
		[]string{"FifoThroughputScope", "MessageGroup"},
		[]string{"Policy", teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sns:Publish"))},
	)

	switch c.random.IntN(8) {
	case 0:
		c.trySNS("DeleteTopic", "TopicArn", teststack.TopicARNPrefix+name)
	case 1, 2:
		c.trySNS("CreateTopic", teststack.CreateTopicParams(name, attribute...)...)
	default:
		c.trySNS("SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+name, "AttributeName", attribute[0], "AttributeValue", attribute[1])
	}
}

func (c *meddlingClient) changeSubscription() {
	topic := choiceOf(c.random, "t", "t.fifo")
	attributes := choiceOf(c.random,
		[]string{"FilterPolicyScope", "MessageBody", "FilterPolicy", `{"a":{"b":[1]}}`},
		[]string{"FilterPolicy", `{"a":[1]}`},
		[]string{"RawMessageDelivery", "false"},
		[]string{"RedrivePolicy", ""},
		[]string{"MessageRetentionPeriod", "1209600"},
	)

	stored := c.CatalogEntry(entry.Subscription(topic, "jobs"))
	if stored.Name == "" {
		c.trySNS("Subscribe", teststack.SubscribeParams(topic, "jobs", attributes...)...)
		return
	}

	arn := teststack.TopicARNPrefix + topic + ":" + entry.ID(stored.Consumer)
	if c.random.IntN(6) == 0 {
		c.trySNS("Unsubscribe", "SubscriptionArn", arn)
		return
	}
	for i := 0; i < len(attributes); i += 2 {
		c.trySNS("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", attributes[i], "AttributeValue", attributes[i+1])
	}
}

func (c *meddlingClient) wantRestored(d teststack.Declarations) {
	c.T.Helper()
	for _, q := range d.Queues {
		c.WantStoredAttribute(q.Name, "VisibilityTimeout", "7")
		if policy := c.CatalogEntry(q.Name).Attributes["Policy"]; !strings.Contains(policy, "declared") {
			c.T.Errorf("%s has the Policy %q", q.Name, policy)
		}
	}
	for _, t := range d.Topics {
		c.WantStoredAttribute(entry.Topic(t.Name), "Policy", t.Attributes["Policy"])
		c.WantStoredAttribute(entry.Subscription(t.Name, "jobs"), "RawMessageDelivery", "true")
	}
}
