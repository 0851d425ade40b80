package topics_test

import (
	"slices"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestLookupsFollowTheSubscriptions(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		wantTopics := func(want ...string) {
			t.Helper()
			if got := s.SNS().SubscribedBy("q"); !slices.Equal(got, want) {
				t.Errorf("the queue is subscribed to %v, want %v", got, want)
			}
		}
		wantKnown := func(topic, id string, want bool) {
			t.Helper()
			if _, known := s.SNS().KnownSubscription(topic, id); known != want {
				t.Errorf("topic %s knows the ID: %v, want %v", topic, known, want)
			}
		}
		a, b := s.CreateSNSTopic("a", nil), s.CreateSNSTopic("b", nil)
		ofB := s.SubscribeRaw(b, "q")
		first := s.SubscribeRaw(a, "q")
		s.SubscribeRaw(s.CreateSNSTopic("c", nil), "q@other")
		wantTopics("a", "b")
		wantKnown("a", first.ID, true)
		wantKnown("a", ofB.ID, false)

		testcheck.Must(t, s.SNS().Unsubscribe(t.Context(), "a", first.ID))
		second := s.SubscribeRaw(a, "q")
		wantKnown("a", first.ID, false)
		wantKnown("a", second.ID, true)

		testcheck.Must(t, s.SNS().DeleteTopic(t.Context(), "a"))
		wantTopics("b")
		wantKnown("a", second.ID, false)
	})
}

func TestDeadLetterQueueExcludesItsNeighborsOnlyWhileItIsSet(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateSNSTopic("t", nil)
		redrive := func(queue string) string { return `{"deadLetterTargetArn":"` + teststack.QueueARNPrefix + queue + `"}` }
		subscribe := func(queue string) string {
			return s.CallSNS("Subscribe", teststack.SubscribeParams("t", queue, "RedrivePolicy", redrive("dead@one"))...).Text("SubscriptionArn")
		}
		setRedrive := func(arn, queue string) []string {
			return []string{"SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", redrive(queue)}
		}
		first, second := subscribe("q1"), subscribe("q2")

		wantShared := func(action string, params []string) {
			t.Helper()
			if r := s.DoSNS(s.SNSRequest(action, params...)); !strings.Contains(r.Text("Message"), "share a YDB topic") {
				t.Errorf("%s %v: %v", action, params, r)
			}
		}
		wantShared("SetSubscriptionAttributes", setRedrive(first, "dead@two"))
		s.CallSNS("Unsubscribe", "SubscriptionArn", second)
		s.CallSNS("SetSubscriptionAttributes", setRedrive(first, "dead@two")...)
		wantShared("Subscribe", teststack.SubscribeParams("t", "dead@one"))
		s.CallSNS("SetSubscriptionAttributes", setRedrive(first, "elsewhere")...)
		s.CallSNS("Subscribe", teststack.SubscribeParams("t", "dead@one")...)
	})
}
