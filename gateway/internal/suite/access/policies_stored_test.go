package access_test

import (
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestStartWarnsOfStoredPoliciesOfAnotherAccount(t *testing.T) {
	t.Parallel()
	const (
		warning   = "stored policy names another account"
		otherUser = `"arn:aws:iam::111122223333:user/shop"`
		otherARN  = `"arn:aws:sqs:us-east-1:111122223333:resource"`
	)
	deny := func(principal string, members ...string) string {
		return teststack.Statement("Deny", principal, "*", members...)
	}
	when := func(operator, key, value string) string {
		return deny(teststack.AnyPrincipal, `"Condition":{"`+operator+`":{"`+key+`":`+value+`}}`)
	}
	warned := map[string]string{
		"resource":      deny(teststack.AnyPrincipal, `"Resource":`+otherARN),
		"not-resource":  deny(teststack.AnyPrincipal, `"NotResource":`+otherARN),
		"principal":     deny(`{"AWS":` + otherUser + `}`),
		"account":       deny(`{"AWS":"111122223333"}`, `"Resource":"*"`),
		"not-principal": `{"Effect":"Allow","Action":"*","NotPrincipal":{"AWS":` + otherUser + `}}`,
		"principal-arn": when("ArnLike", "aws:PrincipalArn", otherUser),
		"source-owner":  when("StringEquals", "AWS:SourceOwner", `"111122223333"`),
	}
	quiet := map[string]string{
		"own":           deny(shopUser, `"Resource":"`+teststack.QueueARNPrefix+`own"`),
		"other-region":  deny(shopUser, `"Resource":"arn:aws:sqs:eu-west-2:000000000000:other-region"`),
		"both-accounts": deny(`{"AWS":[` + otherUser + `,"000000000000"]}`),
		"also-anyone":   deny(`{"AWS":[` + otherUser + `,"*"]}`),
		"any-account":   when("ArnLike", "aws:PrincipalArn", `[`+otherUser+`,"arn:aws:iam::*:user/shop"]`),
		"cross-account": teststack.Statement("Allow", `{"AWS":"111122223333"}`, "*"),
		"tag":           when("StringEquals", "aws:ResourceTag/order", `"111122223333"`),
	}

	p := teststack.WithPolicies(t, "enforce", teststack.WithoutKeys)
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		for _, statements := range []map[string]string{warned, quiet} {
			for name, statement := range statements {
				s.CreateQueue(name, object{"Policy": teststack.Policy(statement)})
			}
		}
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("events", "Policy", teststack.Policy(warned["principal"]))...)
		s.Server.Policies().LogWarnings(t.Context())

		lines := p.Log.Lines("level=WARN", warning)
		if len(lines) != len(warned)+1 || len(p.Log.Lines(warning, teststack.TopicARNPrefix+"events ")) != 1 {
			t.Errorf("want a line for the topic and for %d queues, got:\n%s", len(warned), strings.Join(lines, "\n"))
		}
		for name := range warned {
			if len(p.Log.Lines(warning, teststack.QueueARNPrefix+name+" ")) != 1 {
				t.Errorf("the log does not name the queue %s", name)
			}
		}
	})

	off := teststack.WithPolicies(t, "off", teststack.WithoutKeys)
	teststack.Run(t, off, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("resource", nil)
		_, err := s.Catalog.SetAttributes(t.Context(), "resource", teststack.Attributes{"Policy": teststack.Policy(warned["resource"])})
		testcheck.Must(t, err)

		s.Server.Policies().LogWarnings(t.Context())
		if got := off.Log.Lines("level=WARN", warning); len(got) > 0 {
			t.Errorf("without policies, the log has %q", got)
		}
	})
}
