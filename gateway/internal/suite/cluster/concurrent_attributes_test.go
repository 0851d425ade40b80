package cluster_test

import (
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// atTwoGateways runs a test with enough latency that concurrent requests read the same attributes.
func atTwoGateways(t *testing.T, test func(t *testing.T, a, b *teststack.FleetMember)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: 5 * time.Millisecond}, "a", "b")
		test(t, f.All[0], f.All[1])
	})
}

func concurrently(calls ...func()) {
	var running sync.WaitGroup
	for _, call := range calls {
		running.Go(call)
	}
	running.Wait()
	testcheck.Sleep(time.Second) // Both gateways have read the changes.
}

func wantStatements(t *testing.T, policy string, labels ...string) {
	t.Helper()
	for _, label := range labels {
		if !strings.Contains(policy, `"`+label+`"`) {
			t.Errorf("the policy lacks the statement %s: %s", label, policy)
		}
	}
}

func TestConcurrentChangesOfAQueuePolicyLoseNoStatement(t *testing.T) {
	t.Parallel()
	atTwoGateways(t, func(t *testing.T, a, b *teststack.FleetMember) {
		const deny = `{"Statement":[{"Sid":"NoIntern","Effect":"Deny","Principal":{"AWS":"arn:aws:iam::000000000000:user/intern"},"Action":"sqs:*"}]}`
		add := func(at *teststack.FleetMember, label string) func() {
			return func() {
				at.Call("AddPermission", object{"QueueUrl": "q", "Label": label, "AWSAccountIds": []string{"111111111111"}, "Actions": []string{"SendMessage"}})
			}
		}
		policy := func() string { return a.CatalogEntry("q").Attributes["Policy"] }
		a.CreateQueue("q", nil)
		testcheck.Sleep(time.Second)

		concurrently(add(a, "One"), add(b, "Two"))
		wantStatements(t, policy(), "One", "Two")

		concurrently(func() { a.Call("RemovePermission", object{"QueueUrl": "q", "Label": "One"}) }, add(b, "Three"))
		wantStatements(t, policy(), "Two", "Three")
		if strings.Contains(policy(), `"One"`) {
			t.Errorf("a removed statement is back: %s", policy())
		}

		concurrently(func() { a.Call("SetQueueAttributes", teststack.SetAttributesParams("q", object{"Policy": deny})) }, func() {
			testcheck.Sleep(time.Millisecond)
			add(b, "Four")()
		})
		wantStatements(t, policy(), "NoIntern")
	})
}

func TestConcurrentChangesOfATopicPolicyLoseNoStatement(t *testing.T) {
	t.Parallel()
	atTwoGateways(t, func(t *testing.T, a, b *teststack.FleetMember) {
		const arn = teststack.TopicARNPrefix + "t"
		add := func(at *teststack.FleetMember, label string) func() {
			return func() {
				at.CallSNS("AddPermission", "TopicArn", arn, "Label", label, "AWSAccountId.member.1", "111111111111", "ActionName.member.1", "Publish")
			}
		}
		a.CreateSNSTopic("t", nil)
		testcheck.Sleep(time.Second)

		concurrently(add(a, "One"), add(b, "Two"))
		topic, err := a.SNS().Topic(t.Context(), "t")
		testcheck.Must(t, err)
		wantStatements(t, topic.Attributes["Policy"], "One", "Two")
	})
}

func TestBusyGatewayDoesNotStarveAnothersChanges(t *testing.T) {
	t.Parallel()
	atTwoGateways(t, func(t *testing.T, a, b *teststack.FleetMember) {
		const rounds = 100
		a.CreateQueue("q", nil)
		testcheck.Sleep(time.Second)

		var done atomic.Bool
		round := 0
		concurrently(func() {
			for ; round < rounds && !done.Load(); round++ {
				a.Call("SetQueueAttributes", teststack.SetAttributesParams("q", object{"VisibilityTimeout": strconv.Itoa(round)}))
			}
		}, func() {
			defer done.Store(true)
			b.Call("SetQueueAttributes", teststack.SetAttributesParams("q", object{"MessageRetentionPeriod": "86400", "VisibilityTimeout": "1"}))
			b.Call("AddPermission", object{"QueueUrl": "q", "Label": "One", "AWSAccountIds": []string{"111111111111"}, "Actions": []string{"SendMessage"}})
		})
		if round == rounds {
			t.Error("the changes had to wait until the other gateway was idle")
		}
	})
}
