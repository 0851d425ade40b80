package gateway_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsv4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway"
	"sqsgate/gateway/sigv4"
	"sqsgate/gateway/sns"
	"sqsgate/internal/audit"
	"sqsgate/internal/testcheck"
)

// snsAuthStack has a key for everything, keys for some queues or SQS actions, and one for the names
// that start with shop.
func snsAuthStack(t *testing.T, change func(*gateway.Options)) *stack {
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
	return assemble(t, func(o *gateway.Options) {
		o.Auth = v
		change(o)
	})
}

func (s *stack) signedFor(service, key string, r *http.Request) *http.Request {
	s.t.Helper()
	testcheck.Must(s.t, awsv4.NewSigner().SignHTTP(r.Context(), aws.Credentials{AccessKeyID: key, SecretAccessKey: "hush"}, r, digestOf(r), service, "eu-west-3", time.Now()))
	return r
}

func (s *stack) snsAs(key, action string, params ...string) *http.Request {
	s.t.Helper()
	return s.signedFor("sns", key, s.snsRequest(action, params...))
}

func TestSNSPermissions(t *testing.T) {
	t.Parallel()
	s := snsAuthStack(t, func(*gateway.Options) {})
	const denied = "403 AuthorizationError"
	subscriptions := map[string]string{}
	for _, name := range []string{"shop", "bank"} {
		s.wantOutcome(s.snsAs("ADMIN", "CreateTopic", newTopic(name)...), "200")
		subscriptions[name] = s.serveXML(s.snsAs("ADMIN", "Subscribe", newSubscription(name, "shop")...)).text("SubscriptionArn")
	}
	on := func(topic string) []string {
		return append(newSubscription(topic, "shop"), "Name", topic, "ResourceArn", topicPrefix+topic, "SubscriptionArn", subscriptions[topic], "Message", "m")
	}
	for _, action := range append(sns.Actions(), "sns:PublishBatch") {
		action = strings.TrimPrefix(action, sns.ActionPrefix)
		s.wantOutcome(s.snsAs("QUEUES", action, on("shop")...), denied)
		s.wantOutcome(s.snsAs("SENDER", action, on("shop")...), denied)
		if action != "ListTopics" && action != "ListSubscriptions" {
			s.wantOutcome(s.snsAs("SHOP", action, on("bank")...), denied)
		} else if got := s.serveXML(s.snsAs("SHOP", action)).text("TopicArn"); got != topicPrefix+"shop" {
			t.Errorf("%s lists %q, want only the topic of the key", action, got)
		}
	}
	s.wantOutcome(s.snsAs("SHOP", "Publish", on("shop")...), "200")
	s.wantOutcome(s.snsAs("SHOP", "Publish", on("missing")...), denied)
	s.wantOutcome(s.snsAs("SHOP", "Publish", "TopicArn", "arn:aws:sns:eu-west-3:000000000000:shop", "Message", "m"), "200")

	// Indirect effects need the permissions of the direct ones.
	s.wantOutcome(s.snsAs("SHOP", "Subscribe", newSubscription("shop", "shop-2", "RedrivePolicy", deadLettersTo("shop-dead"))...), "200")
	s.wantOutcome(s.snsAs("SHOP", "Subscribe", newSubscription("shop", "bank")...),
		denied+" User: arn:aws:iam::000000000000:user/SHOP is not authorized to perform: sqs:SendMessage on resource: "+queuePrefix+"bank")
	s.wantOutcome(s.snsAs("SNS", "Subscribe", newSubscription("shop", "shop")...), denied)
	s.wantOutcome(s.snsAs("SHOP", "Subscribe", newSubscription("shop", "shop-3", "RedrivePolicy", deadLettersTo("bank"))...), denied)
	s.wantOutcome(s.snsAs("SHOP", "SetSubscriptionAttributes", append(on("shop"), "AttributeName", "RedrivePolicy", "AttributeValue", deadLettersTo("bank"))...), denied)
	s.wantOutcome(s.snsAs("SHOP", "CreateTopic", newTopic("shop-feed", "YdbTopic", "bank")...), denied)
	s.wantOutcome(s.snsAs("SNS", "CreateTopic", "Name", "tagged", "Tags.member.1.Key", "k"), denied)

	s.wantOutcome(s.snsRequest("ListTopics"), "403 MissingAuthenticationToken")
	s.wantOutcome(s.signedFor("sqs", "ADMIN", s.snsRequest("ListTopics")), "403 SignatureDoesNotMatch Credential should be scoped to correct service: 'sns'.")
	s.wantOutcome(s.snsAs("ADMIN", "ListQueues"), "403 SignatureDoesNotMatch Credential should be scoped to correct service: 'sqs'.")
}

func TestSNSKeyLimits(t *testing.T) {
	t.Parallel()
	now := time.Now()
	s := snsAuthStack(t, func(o *gateway.Options) {
		o.KeyLimits = map[string]gateway.KeyLimits{"SHOP": {Queues: 2}, "SNS": {RequestsPerSecond: 1}}
		o.Now = func() time.Time { return now }
	})
	s.wantOutcome(s.snsAs("SNS", "CreateTopic", newTopic("bank")...), "200")
	s.wantOutcome(s.snsAs("SNS", "CreateTopic", newTopic("bank")...), "400 Throttling")
	for range 2 { // a repeated request creates nothing
		s.wantOutcome(s.snsAs("SHOP", "CreateTopic", newTopic("shop")...), "200")
		s.wantOutcome(s.snsAs("SHOP", "Subscribe", newSubscription("shop", "shop")...), "200")
	}
	s.wantOutcome(s.snsAs("SHOP", "CreateTopic", newTopic("shop-2")...), "403 TopicLimitExceeded")
	s.wantOutcome(s.snsAs("SHOP", "Subscribe", newSubscription("shop", "shop-2")...), "403 SubscriptionLimitExceeded")
}

func TestSNSAudit(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s := snsAuthStack(t, func(o *gateway.Options) { o.Audit = log })
	s.serveXML(s.snsAs("SHOP", "CreateTopic", newTopic("shop", "DisplayName", "hush")...))
	s.serveXML(s.snsAs("SHOP", "Subscribe", newSubscription("shop", "shop", "RawMessageDelivery", "true")...))
	s.serveXML(s.snsAs("SHOP", "Subscribe", append(newSubscription("shop", ""), "Protocol", "https", "Endpoint", "https://user:hush@example.test")...))
	for _, action := range []string{"AddPermission", "RemovePermission"} {
		s.serveXML(s.snsAs("SHOP", action, "TopicArn", topicPrefix+"shop", "Label", "l", "AWSAccountId.member.1", "111111111111", "ActionName.member.1", "Publish"))
	}
	s.serveXML(s.snsAs("SHOP", "Publish", "TopicArn", topicPrefix+"shop", "Message", "hush"))
	s.serveXML(s.snsAs("SHOP", "Publish", "TopicArn", topicPrefix+"bank", "Message", "hush"))

	var got []string
	for _, e := range auditRecords(t, log, path) {
		got = append(got, strings.Join([]string{e.Action, string(e.Outcome), e.Resource, e.Detail, e.Principal, e.Reason}, "|"))
	}
	if diff := cmp.Diff([]string{
		"sns:CreateTopic|success|shop|DisplayName|SHOP|",
		"sns:Subscribe|success|shop|" + queuePrefix + "shop RawMessageDelivery|SHOP|",
		"sns:Subscribe|failure|shop||SHOP|InvalidParameter",
		"sns:AddPermission|success|shop|l|SHOP|",
		"sns:RemovePermission|success|shop|l|SHOP|",
		"sns:Publish|denied|bank||SHOP|AuthorizationError",
	}, got); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
}
