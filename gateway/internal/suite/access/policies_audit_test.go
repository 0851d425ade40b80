package access_test

import (
	"fmt"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestAuditAppliesEachDenyAndOnlyReportsTheRest(t *testing.T) {
	t.Parallel()
	p := teststack.WithPolicies(t, "audit")
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		s.StoreQueue("shop", teststack.Statement("Deny", shopUser, "*"), teststack.Statement("Allow", teststack.GuestPrincipal, "*"))
		s.StoreQueue("shop-closed", teststack.Statement("Deny", teststack.SNSPrincipal, "*"))
		s.StoreQueue("shop-undecidable", append(denyIf("StringNotEquals", "aws:SourceOrgID", "o-abc"), teststack.GrantToTopic("shop"))...)
		topic := s.CreateSNSTopic("shop", nil)

		s.WantAs("SHOP", "ReceiveMessage", object{"QueueUrl": "shop"}, "403 explicit deny")
		s.WantAs("GUEST", "ReceiveMessage", object{"QueueUrl": "shop"}, "403 is denied")
		s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("shop", "shop")...), "403")
		setTopicPolicy(s, "shop", teststack.Policy(teststack.Statement("deny", teststack.GuestPrincipal, "*")), "400")

		delivered := map[string]int64{"shop": 1, "shop-closed": 0, "shop-undecidable": 1}
		for queue := range delivered {
			s.SubscribeRaw(topic, queue)
		}
		s.Publish(topic, "m")
		testcheck.Elapse(time.Minute)
		for queue, n := range delivered {
			s.WantDeliveries("shop", queue, n, 0, 0, 1-n)
		}

		const want = "[audit request allow 1 audit delivery deny 2 deny delivery deny 1 deny request deny 2]"
		if got := fmt.Sprint(decisions(s)); got != want {
			t.Errorf("the decisions are %s, want %s", got, want)
		}
	})
	if got := p.Log.Lines("would change the decision"); len(got) != 3 {
		t.Errorf("the log has %q, want one Allow and two deliveries", got)
	}
}
