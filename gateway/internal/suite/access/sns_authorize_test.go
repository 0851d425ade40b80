package access_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/gateway/sns"
	"sqsgate/internal/audit"
	"sqsgate/internal/testcheck"
)

func TestSNSPermissions(t *testing.T) {
	t.Parallel()
	s := teststack.SNSAuthStack(t, func(*gateway.Options) {})
	const denied = "403 AuthorizationError"
	subscriptions := map[string]string{}
	for _, name := range []string{"shop", "bank"} {
		s.WantOutcome(s.SNSAs("ADMIN", "CreateTopic", teststack.NewTopic(name)...), "200")
		subscriptions[name] = s.ServeXML(s.SNSAs("ADMIN", "Subscribe", teststack.NewSubscription(name, "shop")...)).Text("SubscriptionArn")
	}
	on := func(topic string) []string {
		return append(teststack.NewSubscription(topic, "shop"), "Name", topic, "ResourceArn", teststack.TopicPrefix+topic, "SubscriptionArn", subscriptions[topic], "Message", "m")
	}
	for _, action := range append(sns.Actions(), "sns:PublishBatch") {
		action = strings.TrimPrefix(action, sns.ActionPrefix)
		s.WantOutcome(s.SNSAs("QUEUES", action, on("shop")...), denied)
		s.WantOutcome(s.SNSAs("SENDER", action, on("shop")...), denied)
		if action != "ListTopics" && action != "ListSubscriptions" {
			s.WantOutcome(s.SNSAs("SHOP", action, on("bank")...), denied)
		} else if got := s.ServeXML(s.SNSAs("SHOP", action)).Text("TopicArn"); got != teststack.TopicPrefix+"shop" {
			t.Errorf("%s lists %q, want only the topic of the key", action, got)
		}
	}
	s.WantOutcome(s.SNSAs("SHOP", "Publish", on("shop")...), "200")
	s.WantOutcome(s.SNSAs("SHOP", "Publish", on("missing")...), denied)
	s.WantOutcome(s.SNSAs("SHOP", "Publish", "TopicArn", "arn:aws:sns:eu-west-3:000000000000:shop", "Message", "m"), "200")

	// Indirect effects need the permissions of the direct ones.
	s.WantOutcome(s.SNSAs("SHOP", "Subscribe", teststack.NewSubscription("shop", "shop-2", "RedrivePolicy", teststack.DeadLettersTo("shop-dead"))...), "200")
	s.WantOutcome(s.SNSAs("SHOP", "Subscribe", teststack.NewSubscription("shop", "bank")...),
		denied+" User: arn:aws:iam::000000000000:user/SHOP is not authorized to perform: sqs:SendMessage on resource: "+teststack.QueuePrefix+"bank")
	s.WantOutcome(s.SNSAs("SNS", "Subscribe", teststack.NewSubscription("shop", "shop")...), denied)
	s.WantOutcome(s.SNSAs("SHOP", "Subscribe", teststack.NewSubscription("shop", "shop-3", "RedrivePolicy", teststack.DeadLettersTo("bank"))...), denied)
	s.WantOutcome(s.SNSAs("SHOP", "SetSubscriptionAttributes", append(on("shop"), "AttributeName", "RedrivePolicy", "AttributeValue", teststack.DeadLettersTo("bank"))...), denied)
	s.WantOutcome(s.SNSAs("SHOP", "CreateTopic", teststack.NewTopic("shop-feed", "YdbTopic", "bank")...), denied)
	s.WantOutcome(s.SNSAs("SNS", "CreateTopic", "Name", "tagged", "Tags.member.1.Key", "k"), denied)

	s.WantOutcome(s.SNSRequest("ListTopics"), "403 MissingAuthenticationToken")
	s.WantOutcome(s.SignedFor("sqs", "ADMIN", s.SNSRequest("ListTopics")), "403 SignatureDoesNotMatch Credential should be scoped to correct service: 'sns'.")
	s.WantOutcome(s.SNSAs("ADMIN", "ListQueues"), "403 SignatureDoesNotMatch Credential should be scoped to correct service: 'sqs'.")
}

func TestSNSKeyLimits(t *testing.T) {
	t.Parallel()
	now := time.Now()
	s := teststack.SNSAuthStack(t, func(o *gateway.Options) {
		o.KeyLimits = map[string]gateway.KeyLimits{"SHOP": {Queues: 2}, "SNS": {RequestsPerSecond: 1}}
		o.Now = func() time.Time { return now }
	})
	s.WantOutcome(s.SNSAs("SNS", "CreateTopic", teststack.NewTopic("bank")...), "200")
	s.WantOutcome(s.SNSAs("SNS", "CreateTopic", teststack.NewTopic("bank")...), "400 Throttling")
	for range 2 { // a repeated request creates nothing
		s.WantOutcome(s.SNSAs("SHOP", "CreateTopic", teststack.NewTopic("shop")...), "200")
		s.WantOutcome(s.SNSAs("SHOP", "Subscribe", teststack.NewSubscription("shop", "shop")...), "200")
	}
	s.WantOutcome(s.SNSAs("SHOP", "CreateTopic", teststack.NewTopic("shop-2")...), "403 TopicLimitExceeded")
	s.WantOutcome(s.SNSAs("SHOP", "Subscribe", teststack.NewSubscription("shop", "shop-2")...), "403 SubscriptionLimitExceeded")
}

func TestSNSAudit(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s := teststack.SNSAuthStack(t, func(o *gateway.Options) { o.Audit = log })
	s.ServeXML(s.SNSAs("SHOP", "CreateTopic", teststack.NewTopic("shop", "DisplayName", "hush")...))
	s.ServeXML(s.SNSAs("SHOP", "Subscribe", teststack.NewSubscription("shop", "shop", "RawMessageDelivery", "true")...))
	s.ServeXML(s.SNSAs("SHOP", "Subscribe", append(teststack.NewSubscription("shop", ""), "Protocol", "https", "Endpoint", "https://user:hush@example.test")...))
	for _, action := range []string{"AddPermission", "RemovePermission"} {
		s.ServeXML(s.SNSAs("SHOP", action, "TopicArn", teststack.TopicPrefix+"shop", "Label", "l", "AWSAccountId.member.1", "111111111111", "ActionName.member.1", "Publish"))
	}
	s.ServeXML(s.SNSAs("SHOP", "Publish", "TopicArn", teststack.TopicPrefix+"shop", "Message", "hush"))
	s.ServeXML(s.SNSAs("SHOP", "Publish", "TopicArn", teststack.TopicPrefix+"bank", "Message", "hush"))

	var got []string
	for _, e := range teststack.AuditRecords(t, log, path) {
		got = append(got, strings.Join([]string{e.Action, string(e.Outcome), e.Resource, e.Detail, e.Principal, e.Reason}, "|"))
	}
	if diff := cmp.Diff([]string{
		"sns:CreateTopic|success|shop|DisplayName|SHOP|",
		"sns:Subscribe|success|shop|" + teststack.QueuePrefix + "shop RawMessageDelivery|SHOP|",
		"sns:Subscribe|failure|shop||SHOP|InvalidParameter",
		"sns:AddPermission|success|shop|l|SHOP|",
		"sns:RemovePermission|success|shop|l|SHOP|",
		"sns:Publish|denied|bank||SHOP|AuthorizationError",
	}, got); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
}
