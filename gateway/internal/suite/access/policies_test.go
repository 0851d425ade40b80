package access_test

import (
	"errors"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"sqsgate/gateway"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/teststack"
)

func onCondition(operator, key, value string) string {
	return `"Condition":{"` + operator + `":{"` + key + `":"` + value + `"}}`
}

func TestOnlyEnforceRejectsDefectivePolicies(t *testing.T) {
	t.Parallel()
	defective := []string{
		teststack.Statement("Allow", teststack.AnyPrincipal, "*", onCondition("DateAfter", "aws:CurrentTime", "2000")),
		teststack.Statement("Allow", teststack.AnyPrincipal, "*", onCondition("IpAddress", "aws:SourceIp", "")),
		teststack.Statement("Allow", teststack.AnyPrincipal, "*", `"Id":"a"`),
		teststack.Statement("Allow", teststack.AnyPrincipal, "*", `"Resource":"a","NotResource":5`),
		teststack.Statement("Allow", `{"*":"*"}`, "*"),
		teststack.Statement("Allow", `{"AWS":null}`, "*"),
		teststack.Statement("Allow", `{"AWS":"arn:aws:iam::000000000000:user/*"}`, "*"),
	}
	for mode, status := range map[string]string{"off": "200", "audit": "200", "enforce": "400"} {
		p := teststack.WithPolicies(t, mode)
		teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
			s.StoreQueue("old")
			s.CreateSNSTopic("old-topic", nil)
			for i, statement := range defective {
				name := string(rune('a' + i))
				policy := teststack.Attributes{"Policy": teststack.Policy(statement)}
				s.WantAs("ADMIN", "CreateQueue", object{"QueueName": name, "Attributes": policy}, status)
				s.WantAs("ADMIN", "SetQueueAttributes", object{"QueueUrl": "old", "Attributes": policy}, status)
				s.WantSNS(snsAs(s, "ADMIN", "CreateTopic", teststack.CreateTopicParams(name, "Policy", policy["Policy"])...), status)
				s.WantSNS(snsAs(s, "ADMIN", "SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+"old-topic", "AttributeName", "Policy", "AttributeValue", policy["Policy"]), status)

				queues := []declare.Queue{{Name: name, Attributes: policy}}
				topics := []declared.Topic{{Name: name, Attributes: policy}}
				for _, err := range []error{s.Server.Declarer().Declare(t.Context(), queues), s.Server.Declarer().DeclareAll(t.Context(), nil, topics)} {
					if (err == nil) != (status == "200") {
						t.Errorf("%s: declaring %s: %v", mode, statement, err)
					}
				}
				_, badQueue := errors.AsType[*declare.QueueError](declare.CheckPolicies(auth.Options{Policies: "enforce"}, queues, nil))
				_, badTopic := errors.AsType[*declared.Error](declare.CheckPolicies(auth.Options{Policies: "enforce"}, nil, topics))
				if !badQueue || !badTopic {
					t.Errorf("%s passes the check of declared policies", statement)
				}
			}
		})
		want := 4 * len(defective) // once for each queue and topic
		if mode == "enforce" {
			want = 0
		}
		if got := p.Log.Lines("enforce would reject it"); len(got) != want {
			t.Errorf("%s: %d warnings, want %d: %q", mode, len(got), want, got)
		}
	}
}

func TestDeadLetterQueueMayAcceptOnlyQueues(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("shop-dead",
			teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage", onCondition("ArnNotLike", "aws:SourceArn", teststack.QueueARNPrefix+"shop-j*s")),
			teststack.Statement("Deny", `{"AWS":"arn:aws:iam::000000000000:user/SHOP"}`, "sqs:SendMessage"))
		redrive := object{"RedrivePolicy": `{"deadLetterTargetArn":"` + teststack.QueueARNPrefix + `shop-dead","maxReceiveCount":3}`}
		s.WantAs("SHOP", "CreateQueue", object{"QueueName": "shop-jobs", "Attributes": redrive}, "403 explicit deny")
		s.WantAs("ADMIN", "CreateQueue", object{"QueueName": "shop-other", "Attributes": redrive}, "403 explicit deny")
		s.WantAs("ADMIN", "CreateQueue", object{"QueueName": "shop-jobs", "Attributes": redrive}, "200")
		s.WantAs("ADMIN", "SetQueueAttributes", object{"QueueUrl": "shop-jobs", "Attributes": redrive}, "200")
		s.WantAs("ADMIN", "SendMessage", teststack.SendParams("shop-dead"), "403 explicit deny")
	})
}

func TestEverySpellingOfAnARNIsDecidedAlike(t *testing.T) {
	t.Parallel()
	spellings := []string{
		teststack.QueueARNPrefix + "jobs",
		teststack.QueueARNPrefix + "jobs@ydb-sqs-consumer",
		"arn:aws:sqs:eu-west-3:000000000000:jobs",
		"arn:aws:sqs:elasticmq:000000000000:jobs",
		"arn:aws-cn:sqs:eu-west-3:000000000000:jobs",
		"yrn:yc:ymq:ru-central1:folder:jobs",
		"yrn:ya:sqs:ru-central1::/v1/6//local/4/jobs/16/ydb-sqs-consumer",
	}
	patterns := []string{"arn:aws-us-gov:sqs:us-gov-*:*:j*", "arn:aws:*:eu-west-3:000000000000:jobs"}
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		for i, listed := range append(patterns, spellings...) {
			for operator, want := range map[string]string{"ArnLike": "403", "ArnNotLike": "200"} {
				topic := operator + string(rune('a'+i))
				policy := teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sns:Subscribe", onCondition(operator, "sns:Endpoint", listed)))
				s.WantSNS(snsAs(s, "ADMIN", "CreateTopic", teststack.CreateTopicParams(topic, "Policy", policy)...), "200")
				for _, endpoint := range spellings {
					s.WantSNS(snsAs(s, "ADMIN", "Subscribe", "TopicArn", teststack.TopicARNPrefix+topic, "Protocol", "sqs", "Endpoint", endpoint), want)
				}
			}
			s.StoreQueue("jobs", teststack.Statement("Deny", `{"AWS":"arn:aws-cn:iam::000000000000:user/ADMIN"}`, "sqs:SendMessage", `"Resource":"`+listed+`"`))
			s.WantAs("ADMIN", "SendMessage", teststack.SendParams("jobs"), "403 explicit deny")
		}

		// In an incomplete ARN, the fourth field need not be a region.
		s.StoreQueue("jobs", teststack.Statement("Deny", teststack.AnyPrincipal, "*", `"Resource":"arn:aws:*:000000000000:jobs"`, onCondition("ArnLike", "aws:PrincipalArn", "arn:aws:*:user/ADMIN")))
		s.WantAs("ADMIN", "SendMessage", teststack.SendParams("jobs"), "403 explicit deny")
	})
	teststack.Run(t, teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.StrictARNs = true }), func(_ *testing.T, s *teststack.Stack) {
		for resource, want := range map[string]string{
			"arn:aws-cn:sqs:us-east-1:000000000000:jobs": "403",
			"arn:aws:sqs:eu-west-3:000000000000:jobs":    "200",
			"yrn:yc:ymq:ru-central1:folder:jobs":         "200",
		} {
			s.StoreQueue("jobs", teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage", `"Resource":"`+resource+`"`))
			s.WantAs("ADMIN", "SendMessage", teststack.SendParams("jobs"), want)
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
		p := teststack.WithPolicies(t, "enforce", func(o *gateway.Options) {
			o.Forwarders = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
			o.ImplicitForwarders = tt.implicit
		})
		teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
			s.StoreQueue("q",
				teststack.Statement("Deny", teststack.AnyPrincipal, "*", onCondition("IpAddress", "aws:SourceIp", "203.0.113.0/24")),
				teststack.Statement("Deny", teststack.AnyPrincipal, "*", onCondition("Bool", "aws:SecureTransport", "false")))
			r := s.Sign("sqs", "ADMIN", s.Request("SendMessage", teststack.SendParams("q")))
			r.RemoteAddr = "127.0.0.1:1000"
			r.Header.Set("X-Forwarded-For", tt.address)
			r.Header.Set("X-Forwarded-Proto", "https")
			w := httptest.NewRecorder()
			s.Handler.ServeHTTP(w, r)
			if w.Code != tt.want {
				t.Errorf("%+v: %d %s", tt, w.Code, w.Body)
			}
		})
	}
}

func TestConstantKeysAndWarnings(t *testing.T) {
	t.Parallel()
	policy := teststack.Policy(
		teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage", `"Resource":"arn:aws:sqs:eu-west-3:000000000000:q"`, onCondition("StringNotEquals", "aws:PrincipalOrgID", "o-1")),
		teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:PurgeQueue", `"Sid":"foreign"`, `"Resource":"arn:aws:sqs:us-east-1:000000000000:other"`))
	for _, tt := range []struct {
		keys     string
		want     string
		warnings int
	}{
		{"", "403", 1},
		{"aws:PrincipalOrgID=o-1", "200", 0},
		{"aws:PrincipalOrgID=o-2", "403", 0},
	} {
		p := teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.ConditionKeys = strings.Fields(tt.keys) })
		teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
			s.WantAs("ADMIN", "CreateQueue", object{"QueueName": "q", "Attributes": object{"Policy": policy}}, "200")
			s.WantAs("ADMIN", "SendMessage", teststack.SendParams("q"), tt.want)
		})
		if got := p.Log.Lines("aws:PrincipalOrgID"); len(got) != tt.warnings {
			t.Errorf("with %q, the warnings of the key are %q", tt.keys, got)
		}
		if got := p.Log.Lines("Resource cannot match"); len(got) != 1 || !strings.Contains(got[0], "foreign") || strings.Contains(got[0], "statement 1") {
			t.Errorf("the warnings of resources are %q", got)
		}
	}
}
