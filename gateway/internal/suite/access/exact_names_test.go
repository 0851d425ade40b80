package access_test

import (
	"slices"
	"strings"
	"testing"

	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestExactNameCoversOnlyItsQueueAndConsumers(t *testing.T) {
	t.Parallel()
	options := teststack.WithKeys(t, "deny",
		sigv4.Key{AccessKeyID: "SHOP", Queues: []string{"=orders", "=dead"}, Topics: []string{"=news"}},
		sigv4.Key{AccessKeyID: "BILLING", Queues: []string{"=orders@billing"}},
		sigv4.Key{AccessKeyID: "LONG", Queues: []string{"=orders@" + api.DefaultConsumer}})
	withKeys := options.Gateway
	options.Gateway = func(o *gateway.Options) {
		withKeys(o)
		o.KeyLimits = map[string]auth.KeyLimits{"SHOP": {Queues: 4}}
	}

	teststack.Run(t, options, func(t *testing.T, s *teststack.Stack) {
		s.CreateSNSTopic("news", nil)
		others := []string{"orders2", "orders-eu", "orders2@billing", "order", "dead2"}
		for _, name := range others {
			s.WantAs("SHOP", "CreateQueue", object{"QueueName": name}, "403")
			s.StoreQueue(name)
		}
		own := []string{"dead", "orders", "orders@billing", "orders@billing2"}
		for _, name := range own {
			s.WantAs("SHOP", "CreateQueue", object{"QueueName": name}, "200")
		}
		s.WantAs("SHOP", "CreateQueue", object{"QueueName": "orders@audit"}, "403 Queue limit")
		s.WantAs("SHOP", "SetQueueAttributes", object{"QueueUrl": "orders", "Attributes": teststack.RedriveTo("dead")}, "200")

		for _, name := range slices.Concat(own, others) {
			status := func(allowed bool) string { return map[bool]string{true: "200", false: "403"}[allowed] }
			want := status(slices.Contains(own, name))
			s.WantAs("SHOP", "SendMessage", teststack.SendParams(name), want)
			s.WantAs("SHOP", "ReceiveMessage", object{"QueueUrl": name}, want)
			s.WantAs("BILLING", "ReceiveMessage", object{"QueueUrl": name}, status(name == "orders@billing"))
			s.WantAs("LONG", "ReceiveMessage", object{"QueueUrl": name}, status(name == "orders"))
		}
		for _, name := range others {
			s.WantAs("SHOP", "SetQueueAttributes", object{"QueueUrl": "orders", "Attributes": teststack.RedriveTo(name)}, "403")
			s.WantAs("SHOP", "StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "dead", "DestinationArn": teststack.QueueARNPrefix + name}, "403")
			s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("news", name)...), "403")
		}
		s.WantAs("BILLING", "SendMessage", teststack.SendParams("orders@billing"), "403")
		s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("news", "orders")...), "200")

		s.CreateSNSTopic("news2", nil)
		publishAs(s, "SHOP", "news", "200")
		publishAs(s, "SHOP", "news2", "403")
		if got := s.DoSNS(snsAs(s, "SHOP", "ListTopics")).Text("TopicArn"); got != teststack.TopicARNPrefix+"news" {
			t.Errorf("the key lists the topics %s, want only news", got)
		}

		listed, err := s.Do(t.Context(), s.Sign("sqs", "SHOP", s.Request("ListQueues", object{})))
		testcheck.Must(t, err)
		for _, name := range slices.Concat(own, others) {
			if strings.Contains(string(listed.Body), "/"+name+`"`) != slices.Contains(own, name) {
				t.Errorf("%s: the key lists %s, want %v", name, listed.Body, own)
			}
		}
	})
}
