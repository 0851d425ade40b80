package access_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"sqsgate/gateway/auth"
	"sqsgate/gateway/console"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

func TestWhichPoliciesGetAWarning(t *testing.T) {
	t.Parallel()
	deny := func(principal, action string, members ...string) teststack.Attributes {
		return teststack.Attributes{"Policy": teststack.Policy(teststack.Statement("Deny", principal, action, members...))}
	}
	for name, c := range map[string]struct {
		owner      string
		attributes teststack.Attributes
		want       string
	}{
		"sending":                {"jobs@a", deny(teststack.AnyPrincipal, "sqs:SendMessage"), "of queue jobs@a also applies to queue jobs, SNS topic tap if"},
		"receiving":              {"jobs@a", deny(shopUser, "sqs:Receive*"), "of queue jobs@a also applies to queue jobs, SNS topic tap if"},
		"purging the path":       {"jobs", deny(teststack.AnyPrincipal, "sqs:PurgeQueue"), "of queue jobs also applies to queue jobs@a if"},
		"deliveries to the path": {"jobs", deny(teststack.SNSPrincipal, "sqs:SendMessage"), "of queue jobs also applies to queue jobs@a if"},
		"publishing":             {"tap", deny(teststack.AnyPrincipal, "sns:Publish"), "of SNS topic tap also applies to queue jobs, queue jobs@a if"},
		"a loop":                 {"jobs", teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("jobs@dead", 1)}, "the RedrivePolicy of queue jobs has no effect"},
		"purging a consumer":     {"jobs@a", deny(teststack.AnyPrincipal, "sqs:PurgeQueue"), ""},
		"a consumer's delivery":  {"jobs@a", deny(teststack.SNSPrincipal, "sqs:SendMessage"), ""},
		"another resource":       {"jobs@a", deny(teststack.AnyPrincipal, "sqs:*", `"Resource":"`+teststack.QueueARNPrefix+`alone"`), ""},
		"an Allow":               {"jobs", teststack.Attributes{"Policy": teststack.Policy(teststack.Statement("Allow", teststack.AnyPrincipal, "sqs:*"))}, ""},
		"no other queue":         {"alone", deny(teststack.AnyPrincipal, "sqs:*"), ""},
		"another topic":          {"alone", teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("jobs@dead", 1)}, ""},
	} {
		of := map[string]teststack.Attributes{c.owner: c.attributes}
		var queues []declare.Queue
		for _, queue := range []string{"jobs", "jobs@a", "alone"} {
			queues = append(queues, declare.Queue{Name: queue, Attributes: of[queue]})
		}
		topics := []declared.Topic{{Name: "tap", Attributes: teststack.Attributes{"YdbTopic": "jobs", "Policy": of["tap"]["Policy"]}}}
		got := declare.Warnings(auth.Options{Policies: "enforce"}, queues, topics)
		if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		got = declare.Warnings(auth.Options{}, queues, topics)
		if (len(got) > 0) != (name == "a loop") {
			t.Errorf("%s, without policies: got %q", name, got)
		}
	}
}

func TestWarningsAreLoggedAndShown(t *testing.T) {
	t.Parallel()
	p := teststack.WithPolicies(t, "enforce", teststack.WithoutKeys)
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		wantLines := func(text string, want int) {
			t.Helper()
			if got := p.Log.Lines("level=WARN", text); len(got) != want {
				t.Errorf("the log has %q, want %d lines with %q", got, want, text)
			}
		}
		readOnly := object{"Policy": teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage"))}
		const orders = "the Deny in statement 1 of the Policy of queue orders@audit also applies to queue orders if"
		s.CreateQueue("orders@audit", readOnly)
		wantLines("orders@audit", 0)
		s.CreateQueue("orders", nil)
		wantLines(orders, 1)

		s.CreateQueue("jobs", nil)
		s.CreateQueue("jobs@dead", nil)
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("tap", "YdbTopic", "jobs")...)
		s.CallSNS("SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+"tap", "AttributeName", "Policy", "AttributeValue", teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sns:Publish")))
		wantLines("of SNS topic tap also applies", 1)
		s.Call("SetQueueAttributes", teststack.SetAttributesParams("jobs@dead", readOnly))
		wantLines("of queue jobs@dead also applies", 1)

		_, err := s.Catalog.SetAttributes(t.Context(), "jobs", teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("jobs@dead", 1)})
		testcheck.Must(t, err)
		s.Server.Policies().LogWarnings(t.Context())
		wantLines(orders, 2)
		wantLines("of SNS topic tap also applies", 2)
		wantLines("the RedrivePolicy of queue jobs has no effect", 1)

		v := s.OpenConsole(console.Options{})
		if page := teststack.PageText(v.Request(http.StatusOK, "/ui/queues/jobs/dead-letters", nil).Body.String()); !strings.Contains(page, "so messages stay in this queue") {
			t.Errorf("the page of dead letters is %.900s", page)
		}
		for _, queue := range []string{"orders", "orders@audit"} {
			described, err := s.Server.Overview().Describe(t.Context(), queue)
			testcheck.Must(t, err)
			page := teststack.PageText(v.Request(http.StatusOK, "/ui/queues/"+strings.ReplaceAll(queue, "@", "%40"), nil).Body.String())
			isWarning := func(text string) bool { return strings.Contains(text, orders) }
			if !slices.ContainsFunc(described.Warnings, isWarning) || !isWarning(page) {
				t.Errorf("%s has the warnings %q, and its page is %.600s", queue, described.Warnings, page)
			}
		}
	})
}

func TestManyWarningsStaySmall(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := teststack.WithPolicies(t, "enforce", teststack.WithoutKeys)
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		readOnly := object{"Policy": teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage"))}
		for _, n := range teststack.Numbers(0, 25) {
			s.CreateQueue("orders@c"+n, readOnly)
		}
		s.CreateQueue("pay", nil)
		s.CreateQueue("pay@audit", readOnly)
		if got := p.Log.Lines("level=WARN", "of queue pay@audit also applies"); len(got) != 1 {
			t.Errorf("the warning about another topic was logged as %q", got)
		}
		described, err := s.Server.Overview().Describe(t.Context(), "orders@c0")
		testcheck.Must(t, err)
		if got := described.Warnings; len(got) != 21 || !strings.Contains(got[0], ", and others if") || got[20] != "5 more warnings are in the log" {
			t.Errorf("the queue has the warnings %q", got)
		}
	})
}
