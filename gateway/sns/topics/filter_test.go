package topics_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestMalformedOrIsRejectedUnlessStoredOrDeclared(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		const policy, invalid = `{"$or":["a","b"]}`, "400 InvalidParameter Invalid parameter: "
		s.CreateQueue("stored", nil)
		s.CreateQueue("declared", nil)
		topic := s.CreateSNSTopic("t", nil)
		arn := teststack.TopicARNPrefix + "t:" + s.SubscribeRaw(topic, "stored", "FilterPolicy", policy).ID

		set := func(name, value, want string) {
			s.WantSNS(s.SNSRequest("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", name, "AttributeValue", value), want)
		}
		s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("t", "new", "FilterPolicy", policy)...), invalid+"Attributes Reason: FilterPolicy: $or must")
		set("FilterPolicy", `{"$or":{"a":[1]}}`, invalid+"FilterPolicy: $or must")
		set("FilterPolicyScope", "MessageBody", "200")
		set("RawMessageDelivery", "true", "200")

		attributes := teststack.Attributes{"FilterPolicy": policy, "FilterPolicyScope": "MessageBody", "RawMessageDelivery": "true"}
		subscriptions := []declared.Subscription{{Queue: "stored", Attributes: attributes}, {Queue: "declared", Attributes: attributes}}
		testcheck.Must(t, s.Server.Declarer().DeclareAll(t.Context(), nil, []declared.Topic{{Name: "t", Subscriptions: subscriptions}}))
		if n := strings.Count(log.String(), "has a malformed $or"); n != 2 {
			t.Errorf("got %d warnings, want one for each declaration", n)
		}

		s.Publish(topic, `{"a":1}`, `{"$or":"b"}`)
		s.WantDrained("stored", `{"$or":"b"}`)
		s.WantDrained("declared", `{"$or":"b"}`)
	})
}

// The backlog is cached with the values of the first policy's field, and later messages with those of the second.
func TestEachBodyFilterSeesItsOwnFields(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("slow/q", nil)
		topic := s.CreateSNSTopic("t", nil)
		sub := s.SubscribeRaw(topic, "slow/q", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"a":[1]}`)
		body := func(a, b int) string { return fmt.Sprintf(`{"a":%d,"b":%d,"c":"%010000d"}`, a, b, 0) }

		release := s.Control.ThrottleWrites("/local/slow", time.Hour)
		s.Publish(topic, body(1, 1))
		testcheck.Elapse(time.Second)
		s.Publish(topic, body(1, 2), body(2, 1))
		testcheck.Elapse(time.Second)
		s.CallSNS("SetSubscriptionAttributes", "SubscriptionArn", teststack.TopicARNPrefix+"t:"+sub.ID, "AttributeName", "FilterPolicy", "AttributeValue", `{"b":[1]}`)

		release()
		s.Publish(topic, body(3, 1), body(1, 3))
		testcheck.Elapse(time.Minute)
		s.WantDrained("slow/q", body(1, 1), body(1, 2), body(3, 1))
	})
}
