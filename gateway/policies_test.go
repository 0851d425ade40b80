package gateway_test

import (
	"errors"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"sqsgate/gateway"
	"sqsgate/gateway/sns/declared"
)

func onCondition(operator, key, value string) string {
	return `"Condition":{"` + operator + `":{"` + key + `":"` + value + `"}}`
}

func TestOnlyEnforceRejectsDefectivePolicies(t *testing.T) {
	t.Parallel()
	defective := []string{
		statementOf("Allow", anyone, "*", onCondition("DateAfter", "aws:CurrentTime", "2000")),
		statementOf("Allow", anyone, "*", onCondition("IpAddress", "aws:SourceIp", "")),
		statementOf("Allow", anyone, "*", `"Id":"a"`),
		statementOf("Allow", anyone, "*", `"Resource":"a","NotResource":5`),
		statementOf("Allow", `{"*":"*"}`, "*"),
		statementOf("Allow", `{"AWS":null}`, "*"),
		statementOf("Allow", `{"AWS":"arn:aws:iam::000000000000:user/*"}`, "*"),
	}
	for mode, status := range map[string]string{"off": "200", "audit": "200", "enforce": "400"} {
		p := withPolicies(t, mode)
		inBubble(t, p, func(t *testing.T, s *stack) {
			s.store("old")
			s.fanOut("old-topic", nil)
			for i, statement := range defective {
				name := string(rune('a' + i))
				policy := settings{"Policy": accessPolicy(statement)}
				s.wantAs("ADMIN", "CreateQueue", object{"QueueName": name, "Attributes": policy}, status)
				s.wantAs("ADMIN", "SetQueueAttributes", object{"QueueUrl": "old", "Attributes": policy}, status)
				s.wantOutcome(s.snsAs("ADMIN", "CreateTopic", newTopic(name, "Policy", policy["Policy"])...), status)
				s.wantOutcome(s.snsAs("ADMIN", "SetTopicAttributes", "TopicArn", topicPrefix+"old-topic", "AttributeName", "Policy", "AttributeValue", policy["Policy"]), status)

				queues := []gateway.Declaration{{Name: name, Attributes: policy}}
				topics := []declared.Topic{{Name: name, Attributes: policy}}
				for _, err := range []error{s.server.Declare(t.Context(), queues), s.server.DeclareTopics(t.Context(), topics)} {
					if (err == nil) != (status == "200") {
						t.Errorf("%s: declaring %s: %v", mode, statement, err)
					}
				}
				_, badQueue := errors.AsType[*gateway.DeclarationError](gateway.CheckDeclaredPolicies(queues, nil))
				_, badTopic := errors.AsType[*declared.Error](gateway.CheckDeclaredPolicies(nil, topics))
				if !badQueue || !badTopic {
					t.Errorf("%s passes the check of declared policies", statement)
				}
			}
		})
		want := 4 * len(defective) // once for each queue and topic
		if mode == "enforce" {
			want = 0
		}
		if got := p.log.Lines("enforce would reject it"); len(got) != want {
			t.Errorf("%s: %d warnings, want %d: %q", mode, len(got), want, got)
		}
	}
}

func TestDeadLetterQueueMayAcceptOnlyQueues(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "enforce"), func(_ *testing.T, s *stack) {
		s.store("shop-dead",
			statementOf("Deny", anyone, "sqs:SendMessage", onCondition("ArnNotLike", "aws:SourceArn", queuePrefix+"shop-j*s")),
			statementOf("Deny", `{"AWS":"arn:aws:iam::000000000000:user/SHOP"}`, "sqs:SendMessage"))
		redrive := object{"RedrivePolicy": `{"deadLetterTargetArn":"` + queuePrefix + `shop-dead","maxReceiveCount":3}`}
		s.wantAs("SHOP", "CreateQueue", object{"QueueName": "shop-jobs", "Attributes": redrive}, "403 explicit deny")
		s.wantAs("ADMIN", "CreateQueue", object{"QueueName": "shop-other", "Attributes": redrive}, "403 explicit deny")
		s.wantAs("ADMIN", "CreateQueue", object{"QueueName": "shop-jobs", "Attributes": redrive}, "200")
		s.wantAs("ADMIN", "SetQueueAttributes", object{"QueueUrl": "shop-jobs", "Attributes": redrive}, "200")
		s.wantAs("ADMIN", "SendMessage", sendTo("shop-dead"), "403 explicit deny")
	})
}

func TestEverySpellingOfAnARNIsDecidedAlike(t *testing.T) {
	t.Parallel()
	spellings := []string{
		queuePrefix + "jobs",
		queuePrefix + "jobs@ydb-sqs-consumer",
		"arn:aws:sqs:eu-west-3:000000000000:jobs",
		"arn:aws:sqs:elasticmq:000000000000:jobs",
		"arn:aws-cn:sqs:eu-west-3:000000000000:jobs",
		"yrn:yc:ymq:ru-central1:folder:jobs",
		"yrn:ya:sqs:ru-central1::/v1/6//local/4/jobs/16/ydb-sqs-consumer",
	}
	patterns := []string{"arn:aws-us-gov:sqs:us-gov-*:*:j*", "arn:aws:*:eu-west-3:000000000000:jobs"}
	inBubble(t, withPolicies(t, "enforce"), func(_ *testing.T, s *stack) {
		for i, listed := range append(patterns, spellings...) {
			for operator, want := range map[string]string{"ArnLike": "403", "ArnNotLike": "200"} {
				topic := operator + string(rune('a'+i))
				policy := accessPolicy(statementOf("Deny", anyone, "sns:Subscribe", onCondition(operator, "sns:Endpoint", listed)))
				s.wantOutcome(s.snsAs("ADMIN", "CreateTopic", newTopic(topic, "Policy", policy)...), "200")
				for _, endpoint := range spellings {
					s.wantOutcome(s.snsAs("ADMIN", "Subscribe", "TopicArn", topicPrefix+topic, "Protocol", "sqs", "Endpoint", endpoint), want)
				}
			}
			s.store("jobs", statementOf("Deny", `{"AWS":"arn:aws-cn:iam::000000000000:user/ADMIN"}`, "sqs:SendMessage", `"Resource":"`+listed+`"`))
			s.wantAs("ADMIN", "SendMessage", sendTo("jobs"), "403 explicit deny")
		}

		// In an incomplete ARN, the fourth field need not be a region.
		s.store("jobs", statementOf("Deny", anyone, "*", `"Resource":"arn:aws:*:000000000000:jobs"`, onCondition("ArnLike", "aws:PrincipalArn", "arn:aws:*:user/ADMIN")))
		s.wantAs("ADMIN", "SendMessage", sendTo("jobs"), "403 explicit deny")
	})
	inBubble(t, withPolicies(t, "enforce", func(o *gateway.Options) { o.StrictARNs = true }), func(_ *testing.T, s *stack) {
		for resource, want := range map[string]string{
			"arn:aws-cn:sqs:us-east-1:000000000000:jobs": "403",
			"arn:aws:sqs:eu-west-3:000000000000:jobs":    "200",
			"yrn:yc:ymq:ru-central1:folder:jobs":         "200",
		} {
			s.store("jobs", statementOf("Deny", anyone, "sqs:SendMessage", `"Resource":"`+resource+`"`))
			s.wantAs("ADMIN", "SendMessage", sendTo("jobs"), want)
		}
	})
}

func TestOnlyListedProxiesDescribeTheClient(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		implicit bool
		address  string
		want     int
	}{
		{false, "192.0.2.1", 200},
		{false, "192.0.2.1:4711", 200},
		{false, "[2001:db8::1]:4711", 200},
		{false, "203.0.113.5:4711", 403},
		{false, "[::ffff:203.0.113.5]:4711", 403},
		{false, "unknown", 403},
		{false, "192.0.2.1,", 403},
		{true, "192.0.2.1", 403},
	} {
		p := withPolicies(t, "enforce", func(o *gateway.Options) {
			o.Forwarders = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
			o.ImplicitForwarders = tt.implicit
		})
		inBubble(t, p, func(t *testing.T, s *stack) {
			s.store("q",
				statementOf("Deny", anyone, "*", onCondition("IpAddress", "aws:SourceIp", "203.0.113.0/24")),
				statementOf("Deny", anyone, "*", onCondition("Bool", "aws:SecureTransport", "false")))
			r := s.signedFor("sqs", "ADMIN", s.request("SendMessage", sendTo("q")))
			r.RemoteAddr = "127.0.0.1:1000"
			r.Header.Set("X-Forwarded-For", tt.address)
			r.Header.Set("X-Forwarded-Proto", "https")
			w := httptest.NewRecorder()
			s.handler.ServeHTTP(w, r)
			if w.Code != tt.want {
				t.Errorf("%+v: %d %s", tt, w.Code, w.Body)
			}
		})
	}
}

func TestConstantKeysAndWarnings(t *testing.T) {
	t.Parallel()
	policy := accessPolicy(
		statementOf("Deny", anyone, "sqs:SendMessage", `"Resource":"arn:aws:sqs:eu-west-3:000000000000:q"`, onCondition("StringNotEquals", "aws:PrincipalOrgID", "o-1")),
		statementOf("Deny", anyone, "sqs:PurgeQueue", `"Sid":"foreign"`, `"Resource":"arn:aws:sqs:us-east-1:111122223333:q"`))
	for _, tt := range []struct {
		keys     string
		want     string
		warnings int
	}{
		{"", "403", 1},
		{"aws:PrincipalOrgID=o-1", "200", 0},
		{"aws:PrincipalOrgID=o-2", "403", 0},
	} {
		p := withPolicies(t, "enforce", func(o *gateway.Options) { o.ConditionKeys = strings.Fields(tt.keys) })
		inBubble(t, p, func(_ *testing.T, s *stack) {
			s.wantAs("ADMIN", "CreateQueue", object{"QueueName": "q", "Attributes": object{"Policy": policy}}, "200")
			s.wantAs("ADMIN", "SendMessage", sendTo("q"), tt.want)
		})
		if got := p.log.Lines("aws:PrincipalOrgID"); len(got) != tt.warnings {
			t.Errorf("with %q, the warnings of the key are %q", tt.keys, got)
		}
		if got := p.log.Lines("Resource cannot match"); len(got) != 1 || !strings.Contains(got[0], "foreign") || strings.Contains(got[0], "statement 1") {
			t.Errorf("the warnings of resources are %q", got)
		}
	}
}
