package access_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/sns"
	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// snsAuthStack has a key for everything, keys for some queues or SQS actions, and one for the names
// that start with shop.
func snsAuthStack(t *testing.T, change func(*gateway.Options)) *teststack.Stack {
	t.Helper()
	v, err := sigv4.New(sigv4.Options{OtherServices: []string{"sns"}, Keys: []sigv4.Key{
		{AccessKeyID: "ADMIN", Secret: "hush"},
		{AccessKeyID: "QUEUES", Secret: "hush", Queues: []string{"shop"}},
		{AccessKeyID: "SENDER", Secret: "hush", Actions: []string{"SendMessage", "AddPermission"}},
		{AccessKeyID: "SHOP", Secret: "hush", Queues: []string{"shop"}, Topics: []string{"shop"}},
		{AccessKeyID: "SNS", Secret: "hush", Actions: []string{"sns:CreateTopic", "sns:Subscribe", "sns:Publish"}},
		{AccessKeyID: "WORKER", Secret: "hush", Actions: []string{"sns:CreateTopic", "SendMessage", "ReceiveMessage"}},
	}})
	testcheck.Must(t, err)
	return teststack.New(t, teststack.Options{Gateway: func(o *gateway.Options) {
		o.Auth = v
		change(o)
	}})
}

func snsAs(s *teststack.Stack, key, action string, params ...string) *http.Request {
	s.T.Helper()
	return s.Sign("sns", key, s.SNSRequest(action, params...))
}

func TestSNSPermissions(t *testing.T) {
	t.Parallel()
	s := snsAuthStack(t, func(*gateway.Options) {})
	const denied = "403 AuthorizationError"
	subscriptions := map[string]string{}
	for _, name := range []string{"shop", "bank"} {
		s.WantSNS(snsAs(s, "ADMIN", "CreateTopic", teststack.CreateTopicParams(name)...), "200")
		subscriptions[name] = s.DoSNS(snsAs(s, "ADMIN", "Subscribe", teststack.SubscribeParams(name, "shop")...)).Text("SubscriptionArn")
	}
	on := func(topic string) []string {
		return append(teststack.SubscribeParams(topic, "shop"), "Name", topic, "ResourceArn", teststack.TopicARNPrefix+topic, "SubscriptionArn", subscriptions[topic], "Message", "m")
	}
	for _, action := range append(sns.Actions(), "sns:PublishBatch") {
		action = strings.TrimPrefix(action, sns.ActionPrefix)
		s.WantSNS(snsAs(s, "QUEUES", action, on("shop")...), denied)
		s.WantSNS(snsAs(s, "SENDER", action, on("shop")...), denied)
		if action != "ListTopics" && action != "ListSubscriptions" {
			s.WantSNS(snsAs(s, "SHOP", action, on("bank")...), denied)
		} else if got := s.DoSNS(snsAs(s, "SHOP", action)).Text("TopicArn"); got != teststack.TopicARNPrefix+"shop" {
			t.Errorf("%s lists %q, want only the topic of the key", action, got)
		}
	}
	s.WantSNS(snsAs(s, "SHOP", "Publish", on("shop")...), "200")
	s.WantSNS(snsAs(s, "SHOP", "Publish", on("missing")...), denied)
	s.WantSNS(snsAs(s, "SHOP", "Publish", "TopicArn", "arn:aws:sns:eu-west-3:000000000000:shop", "Message", "m"), "200")

	// Indirect effects need the permissions of the direct ones.
	s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("shop", "shop-2", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("shop-dead"))...), "200")
	s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("shop", "bank")...),
		denied+" User: arn:aws:iam::000000000000:user/SHOP is not authorized to perform: sqs:SendMessage on resource: "+teststack.QueueARNPrefix+"bank")
	s.WantSNS(snsAs(s, "SNS", "Subscribe", teststack.SubscribeParams("shop", "shop")...), denied)
	s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("shop", "shop-3", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("bank"))...), denied)
	s.WantSNS(snsAs(s, "SHOP", "SetSubscriptionAttributes", append(on("shop"), "AttributeName", "RedrivePolicy", "AttributeValue", teststack.SubscriptionRedrivePolicy("bank"))...), denied)
	s.WantSNS(snsAs(s, "SHOP", "CreateTopic", teststack.CreateTopicParams("shop-feed", "YdbTopic", "bank")...), denied)
	s.WantSNS(snsAs(s, "SNS", "CreateTopic", "Name", "tagged", "Tags.member.1.Key", "k"), denied)

	s.WantSNS(s.SNSRequest("ListTopics"), "403 MissingAuthenticationToken")
	s.WantSNS(s.Sign("sqs", "ADMIN", s.SNSRequest("ListTopics")), "403 SignatureDoesNotMatch Credential should be scoped to correct service: 'sns'.")
	s.WantSNS(snsAs(s, "ADMIN", "ListQueues"), "403 SignatureDoesNotMatch Credential should be scoped to correct service: 'sqs'.")
}

func TestSNSKeyLimits(t *testing.T) {
	t.Parallel()
	now := time.Now()
	s := snsAuthStack(t, func(o *gateway.Options) {
		o.KeyLimits = map[string]auth.KeyLimits{"SHOP": {Queues: 2}, "SNS": {RequestsPerSecond: 1}}
		o.Now = func() time.Time { return now }
	})
	s.WantSNS(snsAs(s, "SNS", "CreateTopic", teststack.CreateTopicParams("bank")...), "200")
	s.WantSNS(snsAs(s, "SNS", "CreateTopic", teststack.CreateTopicParams("bank")...), "400 Throttling")
	for range 2 { // a repeated request creates nothing
		s.WantSNS(snsAs(s, "SHOP", "CreateTopic", teststack.CreateTopicParams("shop")...), "200")
		s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("shop", "shop")...), "200")
	}
	s.WantSNS(snsAs(s, "SHOP", "CreateTopic", teststack.CreateTopicParams("shop-2")...), "403 TopicLimitExceeded")
	s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("shop", "shop-2")...), "403 SubscriptionLimitExceeded")
}

func TestSNSAudit(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s := snsAuthStack(t, func(o *gateway.Options) { o.Audit = log })
	s.DoSNS(snsAs(s, "SHOP", "CreateTopic", teststack.CreateTopicParams("shop", "DisplayName", "hush")...))
	s.DoSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("shop", "shop", "RawMessageDelivery", "true")...))
	s.DoSNS(snsAs(s, "SHOP", "Subscribe", append(teststack.SubscribeParams("shop", ""), "Protocol", "https", "Endpoint", "https://user:hush@example.test")...))
	for _, action := range []string{"AddPermission", "RemovePermission"} {
		s.DoSNS(snsAs(s, "SHOP", action, "TopicArn", teststack.TopicARNPrefix+"shop", "Label", "l", "AWSAccountId.member.1", "111111111111", "ActionName.member.1", "Publish"))
	}
	s.DoSNS(snsAs(s, "SHOP", "Publish", "TopicArn", teststack.TopicARNPrefix+"shop", "Message", "hush"))
	s.DoSNS(snsAs(s, "SHOP", "Publish", "TopicArn", teststack.TopicARNPrefix+"bank", "Message", "hush"))

	var got []string
	for _, e := range teststack.AuditRecords(t, log, path) {
		got = append(got, strings.Join([]string{e.Action, string(e.Outcome), e.Resource, e.Detail, e.Principal, e.Reason}, "|"))
	}
	if diff := cmp.Diff([]string{
		"sns:CreateTopic|success|shop|DisplayName|SHOP|",
		"sns:Subscribe|success|shop|" + teststack.QueueARNPrefix + "shop RawMessageDelivery|SHOP|",
		"sns:Subscribe|failure|shop||SHOP|InvalidParameter",
		"sns:AddPermission|success|shop|l|SHOP|",
		"sns:RemovePermission|success|shop|l|SHOP|",
		"sns:Publish|denied|bank||SHOP|AuthorizationError",
	}, got); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
}

func TestSettingsOfAQueuesTopicNeedSetQueueAttributes(t *testing.T) {
	t.Parallel()
	s := snsAuthStack(t, func(*gateway.Options) {})
	s.CreateYDBTopic("/local/bank", 1)
	const speed, denied = "YdbPartitionWriteSpeedBytes", "403 AuthorizationError"
	set := func(key, topic, name, value string) *http.Request {
		return snsAs(s, key, "SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+topic, "AttributeName", name, "AttributeValue", value)
	}
	s.WantSNS(snsAs(s, "WORKER", "CreateTopic", teststack.CreateTopicParams("shop", "YdbTopic", "bank", speed, "131072")...), denied)
	s.WantSNS(snsAs(s, "WORKER", "CreateTopic", teststack.CreateTopicParams("shop", "YdbTopic", "bank")...), "200")
	s.WantSNS(set("SHOP", "shop", speed, "131072"), denied)
	if got := s.DescribeYDBTopic("/local/bank").GetPartitionWriteSpeedBytesPerSecond(); got == 131072 {
		t.Error("the write speed was changed")
	}
	s.WantSNS(set("SHOP", "shop", "DisplayName", "x"), "200")
	s.WantSNS(set("ADMIN", "shop", speed, "131072"), "200")
	s.WantSNS(snsAs(s, "WORKER", "CreateTopic", teststack.CreateTopicParams("own", speed, "131072")...), "200")
}
