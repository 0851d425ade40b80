package gateway_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"sqsgate/gateway"
	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

func TestWhichPoliciesGetAWarning(t *testing.T) {
	t.Parallel()
	deny := func(principal, action string, members ...string) settings {
		return settings{"Policy": accessPolicy(statementOf("Deny", principal, action, members...))}
	}
	for name, c := range map[string]struct {
		owner      string
		attributes settings
		want       string
	}{
		"sending":                {"jobs@a", deny(anyone, "sqs:SendMessage"), "of queue jobs@a also applies to queue jobs, SNS topic tap if"},
		"receiving":              {"jobs@a", deny(shopUser, "sqs:Receive*"), "of queue jobs@a also applies to queue jobs, SNS topic tap if"},
		"purging the path":       {"jobs", deny(anyone, "sqs:PurgeQueue"), "of queue jobs also applies to queue jobs@a if"},
		"deliveries to the path": {"jobs", deny(service, "sqs:SendMessage"), "of queue jobs also applies to queue jobs@a if"},
		"publishing":             {"tap", deny(anyone, "sns:Publish"), "of SNS topic tap also applies to queue jobs, queue jobs@a if"},
		"a loop":                 {"jobs", settings{"RedrivePolicy": loopingPolicy}, "the RedrivePolicy of queue jobs has no effect"},
		"purging a consumer":     {"jobs@a", deny(anyone, "sqs:PurgeQueue"), ""},
		"a consumer's delivery":  {"jobs@a", deny(service, "sqs:SendMessage"), ""},
		"another resource":       {"jobs@a", deny(anyone, "sqs:*", `"Resource":"`+queuePrefix+`alone"`), ""},
		"an Allow":               {"jobs", settings{"Policy": accessPolicy(statementOf("Allow", anyone, "sqs:*"))}, ""},
		"no other queue":         {"alone", deny(anyone, "sqs:*"), ""},
		"another topic":          {"alone", settings{"RedrivePolicy": loopingPolicy}, ""},
	} {
		of := map[string]settings{c.owner: c.attributes}
		var queues []gateway.Declaration
		for _, queue := range []string{"jobs", "jobs@a", "alone"} {
			queues = append(queues, gateway.Declaration{Name: queue, Attributes: of[queue]})
		}
		topics := []declared.Topic{{Name: "tap", Attributes: settings{"YdbTopic": "jobs", "Policy": of["tap"]["Policy"]}}}
		got := gateway.DeclarationWarnings(gateway.Options{Policies: "enforce"}, queues, topics)
		if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		got = gateway.DeclarationWarnings(gateway.Options{}, queues, topics)
		if (len(got) > 0) != (name == "a loop") {
			t.Errorf("%s, without policies: got %q", name, got)
		}
	}
}

func TestWarningsAreLoggedAndShown(t *testing.T) {
	t.Parallel()
	p := withPolicies(t, "enforce", withoutKeys)
	inBubble(t, p, func(t *testing.T, s *stack) {
		wantLines := func(text string, want int) {
			t.Helper()
			if got := p.log.Lines("level=WARN", text); len(got) != want {
				t.Errorf("the log has %q, want %d lines with %q", got, want, text)
			}
		}
		readOnly := object{"Policy": accessPolicy(statementOf("Deny", anyone, "sqs:SendMessage"))}
		const orders = "the Deny in statement 1 of the Policy of queue orders@audit also applies to queue orders if"
		s.create("orders@audit", readOnly)
		wantLines("orders@audit", 0)
		s.create("orders", nil)
		wantLines(orders, 1)

		s.create("jobs", nil)
		s.create("jobs@dead", nil)
		s.sns("CreateTopic", newTopic("tap", "YdbTopic", "jobs")...)
		s.sns("SetTopicAttributes", "TopicArn", topicPrefix+"tap", "AttributeName", "Policy", "AttributeValue", accessPolicy(statementOf("Deny", anyone, "sns:Publish")))
		wantLines("of SNS topic tap also applies", 1)
		s.call("SetQueueAttributes", changeOf("jobs@dead", readOnly))
		wantLines("of queue jobs@dead also applies", 1)

		_, err := s.catalog.SetAttributes(t.Context(), "jobs", settings{"RedrivePolicy": loopingPolicy})
		testcheck.Must(t, err)
		s.server.LogWarnings(t.Context())
		wantLines(orders, 2)
		wantLines("of SNS topic tap also applies", 2)
		wantLines("the RedrivePolicy of queue jobs has no effect", 1)

		v := s.visit(console.Options{})
		if page := pageText(v.request(http.StatusOK, "/ui/queues/jobs/dead-letters", nil).Body.String()); !strings.Contains(page, "so messages stay in this queue") {
			t.Errorf("the page of dead letters is %.900s", page)
		}
		for _, queue := range []string{"orders", "orders@audit"} {
			described, err := s.server.Overview().Describe(t.Context(), queue)
			testcheck.Must(t, err)
			page := pageText(v.request(http.StatusOK, "/ui/queues/"+strings.ReplaceAll(queue, "@", "%40"), nil).Body.String())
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
	p := withPolicies(t, "enforce", withoutKeys)
	inBubble(t, p, func(t *testing.T, s *stack) {
		readOnly := object{"Policy": accessPolicy(statementOf("Deny", anyone, "sqs:SendMessage"))}
		for _, n := range numbers(0, 25) {
			s.create("orders@c"+n, readOnly)
		}
		s.create("pay", nil)
		s.create("pay@audit", readOnly)
		if got := p.log.Lines("level=WARN", "of queue pay@audit also applies"); len(got) != 1 {
			t.Errorf("the warning about another topic was logged as %q", got)
		}
		described, err := s.server.Overview().Describe(t.Context(), "orders@c0")
		testcheck.Must(t, err)
		if got := described.Warnings; len(got) != 21 || !strings.Contains(got[0], ", and others if") || got[20] != "5 more warnings are in the log" {
			t.Errorf("the queue has the warnings %q", got)
		}
	})
}
