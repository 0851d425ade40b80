package gateway_test

import (
	"strings"
	"testing"

	"sqsgate/internal/testcheck"
)

func TestStartWarnsOfStoredPoliciesOfAnotherAccount(t *testing.T) {
	t.Parallel()
	const (
		warning   = "stored policy names another account"
		otherUser = `"arn:aws:iam::111122223333:user/shop"`
		otherARN  = `"arn:aws:sqs:us-east-1:111122223333:resource"`
	)
	deny := func(principal string, members ...string) string {
		return statementOf("Deny", principal, "*", members...)
	}
	when := func(operator, key, value string) string {
		return deny(anyone, `"Condition":{"`+operator+`":{"`+key+`":`+value+`}}`)
	}
	warned := map[string]string{
		"resource":      deny(anyone, `"Resource":`+otherARN),
		"not-resource":  deny(anyone, `"NotResource":`+otherARN),
		"principal":     deny(`{"AWS":` + otherUser + `}`),
		"account":       deny(`{"AWS":"111122223333"}`, `"Resource":"*"`),
		"not-principal": `{"Effect":"Allow","Action":"*","NotPrincipal":{"AWS":` + otherUser + `}}`,
		"principal-arn": when("ArnLike", "aws:PrincipalArn", otherUser),
		"source-owner":  when("StringEquals", "AWS:SourceOwner", `"111122223333"`),
	}
	quiet := map[string]string{
		"own":           deny(shopUser, `"Resource":"`+queuePrefix+`own"`),
		"other-region":  deny(shopUser, `"Resource":"arn:aws:sqs:eu-west-2:000000000000:other-region"`),
		"both-accounts": deny(`{"AWS":[` + otherUser + `,"000000000000"]}`),
		"also-anyone":   deny(`{"AWS":[` + otherUser + `,"*"]}`),
		"any-account":   when("ArnLike", "aws:PrincipalArn", `[`+otherUser+`,"arn:aws:iam::*:user/shop"]`),
		"cross-account": statementOf("Allow", `{"AWS":"111122223333"}`, "*"),
		"tag":           when("StringEquals", "aws:ResourceTag/order", `"111122223333"`),
	}

	p := withPolicies(t, "enforce", withoutKeys)
	inBubble(t, p, func(t *testing.T, s *stack) {
		for _, statements := range []map[string]string{warned, quiet} {
			for name, statement := range statements {
				s.create(name, object{"Policy": accessPolicy(statement)})
			}
		}
		s.sns("CreateTopic", newTopic("events", "Policy", accessPolicy(warned["principal"]))...)
		s.server.LogWarnings(t.Context())

		lines := p.log.Lines("level=WARN", warning)
		if len(lines) != len(warned)+1 || len(p.log.Lines(warning, topicPrefix+"events ")) != 1 {
			t.Errorf("want a line for the topic and for %d queues, got:\n%s", len(warned), strings.Join(lines, "\n"))
		}
		for name := range warned {
			if len(p.log.Lines(warning, queuePrefix+name+" ")) != 1 {
				t.Errorf("the log does not name the queue %s", name)
			}
		}
	})

	off := withPolicies(t, "off", withoutKeys)
	inBubble(t, off, func(t *testing.T, s *stack) {
		s.create("resource", nil)
		_, err := s.catalog.SetAttributes(t.Context(), "resource", settings{"Policy": accessPolicy(warned["resource"])})
		testcheck.Must(t, err)

		s.server.LogWarnings(t.Context())
		if got := off.log.Lines("level=WARN", warning); len(got) > 0 {
			t.Errorf("without policies, the log has %q", got)
		}
	})
}
