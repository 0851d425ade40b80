package access_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// These tests are about the mode "deny", which is the default with access keys.

func setTopicPolicy(s *teststack.Stack, topic, policy, want string) {
	s.T.Helper()
	s.WantSNS(snsAs(s, "ADMIN", "SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+topic, "AttributeName", "Policy", "AttributeValue", policy), want)
}

func publishAs(s *teststack.Stack, key, topic, want string) {
	s.T.Helper()
	s.WantSNS(snsAs(s, key, "Publish", "TopicArn", teststack.TopicARNPrefix+topic, "Message", "m"), want)
}

func TestDenyDeniesAndAllowGrantsNothing(t *testing.T) {
	t.Parallel()
	policy := teststack.Policy(teststack.Statement("Allow", teststack.AnyPrincipal, "*"), teststack.Statement("Deny", shopUser, "*"))
	teststack.Run(t, teststack.WithPolicies(t, "deny"), func(t *testing.T, s *teststack.Stack) {
		attributes := teststack.Attributes{"Policy": policy}
		s.WantAs("ADMIN", "CreateQueue", queueWith("shop-set", object{"Policy": policy}), "200")
		s.CreateSNSTopic("shop-set", nil)
		publishAs(s, "SHOP", "shop-set", "200")
		setTopicPolicy(s, "shop-set", policy, "200")
		s.Declare(teststack.Declarations{
			Queues: []declare.Queue{{Name: "shop-declared", Attributes: attributes}},
			Topics: []declared.Topic{{Name: "shop-declared", Attributes: attributes}},
		})

		for _, name := range []string{"shop-set", "shop-declared"} {
			s.WantAs("ADMIN", "SendMessage", teststack.SendParams(name), "200")
			s.WantAs("SHOP", "ReceiveMessage", object{"QueueUrl": name}, "403 explicit deny")
			s.WantAs("GUEST", "ReceiveMessage", object{"QueueUrl": name}, "403 is denied")
			publishAs(s, "ADMIN", name, "200")
			publishAs(s, "SHOP", name, "403")
			publishAs(s, "GUEST", name, "403")
		}
		if got, want := fmt.Sprint(decisions(s)), "[deny request deny 4]"; got != want {
			t.Errorf("the decisions are %s, want %s", got, want)
		}
	})
}

func TestPolicyWithoutDenyLocksNobodyOut(t *testing.T) {
	t.Parallel()
	allow := teststack.Statement("Allow", teststack.AnyPrincipal, "*")
	teststack.Run(t, teststack.WithPolicies(t, "deny"), func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("shop")
		s.CreateSNSTopic("shop", nil)
		for _, policy := range []string{
			teststack.Policy(teststack.Statement("Allow", teststack.AnyPrincipal, "*", onCondition("DateAfter", "aws:CurrentTime", "2000"))),
			teststack.Policy(teststack.Statement("Allow", teststack.AnyPrincipal, "*", `"Effect":"Allow"`)),
			teststack.Policy(teststack.Statement("Allow", `{"AWS":"111122223333"}`, "*", `"Resource":"arn:aws:sqs:us-east-1:111122223333:shop"`)),
			`{"Statement":` + allow + `,"Statement":` + allow + `}`,
		} {
			s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams("shop", object{"Policy": policy}), "200")
			s.WantAs("SHOP", "SendMessage", teststack.SendParams("shop"), "200")
		}
		for _, policy := range []string{`{}`, `{"Statement":[{}]}`, `{"Version":1}`, teststack.Policy(teststack.Statement("allow", teststack.AnyPrincipal, "*"))} {
			setTopicPolicy(s, "shop", policy, "200")
			publishAs(s, "SHOP", "shop", "200")
		}
	})
}

func TestInvalidDenyIsRejectedOrFailsClosedForCallers(t *testing.T) {
	t.Parallel()
	deny := teststack.Statement("Deny", teststack.GuestPrincipal, "*")
	for name, policy := range map[string]string{
		"operator":   teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "*", onCondition("DateAfter", "aws:CurrentTime", "2000"))),
		"element":    teststack.Policy(teststack.Statement("Deny", teststack.GuestPrincipal, "*", `"Id":"a"`)),
		"effect":     teststack.Policy(teststack.Statement("deny", teststack.GuestPrincipal, "*")),
		"wildcard":   teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "*", onCondition("ArnNotLike", "aws:SourceArn", "arn:aws:sns:*"))),
		"repeated":   `{"Statement":` + deny + `,"Statement":` + teststack.Statement("Allow", teststack.AnyPrincipal, "*") + `}`,
		"unreadable": `{"Version":1,"Statement":` + deny + `}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.Run(t, teststack.WithPolicies(t, "deny"), func(t *testing.T, s *teststack.Stack) {
				s.StoreQueue("shop")
				topic := s.CreateSNSTopic("shop", nil)
				s.SubscribeRaw(topic, "shop")
				s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams("shop", object{"Policy": policy}), "400")
				setTopicPolicy(s, "shop", policy, "400")

				_, err := s.Catalog.SetAttributes(t.Context(), "shop", teststack.Attributes{"Policy": policy})
				testcheck.Must(t, err)
				s.WantAs("SHOP", "SendMessage", teststack.SendParams("shop"), "403 explicit deny")
				s.Publish(topic, "m")
				testcheck.Elapse(time.Minute)
				s.WantDeliveries("shop", "shop", 1, 0, 0, 0)
			})
		})
	}
}

func denyIf(operator, key, value string) []string {
	return []string{teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage", onCondition(operator, key, value))}
}

func TestOnlyAMatchingDenyStopsADelivery(t *testing.T) {
	t.Parallel()
	unlessFrom := func(topic string) []string {
		return []string{teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage", onCondition("ArnNotEquals", "aws:SourceArn", teststack.TopicARNPrefix+topic))}
	}
	cases := map[string]struct {
		statements []string
		delivered  int64
	}{
		"no-policy":   {nil, 1},
		"other-allow": {[]string{teststack.GrantToTopic("other")}, 1},
		"only-tls":    {[]string{teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:*", onCondition("Bool", "aws:SecureTransport", "false"))}, 1},
		"no-callers":  {[]string{teststack.Statement("Deny", `{"AWS":"000000000000"}`, "sqs:SendMessage")}, 1},
		"this-topic":  {unlessFrom("news"), 1},
		"other-topic": {unlessFrom("other"), 0},

		"service":      {[]string{teststack.Statement("Deny", `{"Service":"sns.amazonaws.com","AWS":"111122223333"}`, "*")}, 0},
		"named-topic":  {denyIf("ArnEquals", "aws:SourceArn", teststack.TopicARNPrefix+"news"), 0},
		"own-account":  {denyIf("StringEquals", "aws:SourceAccount", "000000000000"), 0},
		"unknown-key":  {denyIf("StringNotEqualsIfExists", "aws:SourceOrgID", "o-abc"), 1},
		"null-key":     {denyIf("Null", "aws:SourceOrgPaths", "true"), 1},
		"aws-account":  {denyIf("StringNotEquals", "aws:SourceAccount", "111122223333"), 1},
		"aws-topic":    {denyIf("ArnNotEquals", "aws:SourceArn", "arn:aws:sns:us-east-1:111122223333:news"), 1},
		"aws-resource": {[]string{teststack.Statement("Deny", teststack.AnyPrincipal, "*", `"NotResource":"arn:aws:sqs:us-east-1:111122223333:q"`)}, 1},
	}
	teststack.Run(t, teststack.WithPolicies(t, "deny"), func(t *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("news", nil)
		for queue, c := range cases {
			s.StoreQueue(queue, c.statements...)
			s.WantSNS(snsAs(s, "ADMIN", "Subscribe", teststack.SubscribeParams("news", queue)...), "200")
		}
		s.Publish(topic, "m")
		testcheck.Elapse(time.Minute)

		for queue, c := range cases {
			s.WantDeliveries("news", queue, c.delivered, 0, 0, 1-c.delivered)
			warnings := s.ReviewDeclarations(teststack.Declarations{Topics: []declared.Topic{{Name: "news", Subscriptions: []declared.Subscription{{Queue: queue}}}}}, "deny")
			if int64(len(warnings)) != 1-c.delivered {
				t.Errorf("%s: the review warns %q, but %d messages are delivered", queue, warnings, c.delivered)
			}
		}
	})
}

func TestDeniedSenderCannotGoThroughItsOwnTopic(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "deny"), func(_ *testing.T, s *teststack.Stack) {
		s.CreateSNSTopic("shop", nil)
		for queue, statement := range map[string]string{
			"shop-principal": teststack.Statement("Deny", shopUser, "sqs:SendMessage"),
			"shop-name":      teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:*", onCondition("StringEquals", "aws:username", "SHOP")),
			"shop-arn":       teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:*", onCondition("ArnLike", "aws:PrincipalArn", "arn:aws:iam::*:user/SH*")),
		} {
			s.StoreQueue(queue, statement)
			s.WantSNS(snsAs(s, "SHOP", "Subscribe", teststack.SubscribeParams("shop", queue)...), "403")
			s.WantSNS(snsAs(s, "ADMIN", "Subscribe", teststack.SubscribeParams("shop", queue)...), "200")
		}
	})
}

func TestUndecidableDenySparesDeliveriesOnlyInTheModeDeny(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		mode      string
		keys      []string
		delivered int64
	}{{"deny", nil, 1}, {"deny", []string{"aws:SourceOrgID=o-other"}, 0}, {"enforce", nil, 0}} {
		p := teststack.WithPolicies(t, c.mode, func(o *gateway.Options) { o.ConditionKeys = c.keys })
		teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
			topic := s.CreateSNSTopic("news", nil)
			s.StoreQueue("shop", append(denyIf("StringNotEquals", "aws:SourceOrgID", "o-abc"), teststack.GrantToTopic("news"))...)
			s.SubscribeRaw(topic, "shop")
			s.Publish(topic, "m")
			testcheck.Elapse(time.Minute)
			s.WantDeliveries("news", "shop", c.delivered, 0, 0, 1-c.delivered)
			s.WantAs("SHOP", "SendMessage", teststack.SendParams("shop"), "403 explicit deny")

			s.Server.Policies().LogWarnings(t.Context())
			if got := p.Log.Lines("level=WARN", "stops no SNS delivery"); int64(len(got)) != c.delivered {
				t.Errorf("%+v: got the warnings %q, want %d", c, got, c.delivered)
			}
		})
	}
}

// A confined task returns no messages to a queue that has stopped using the dead-letter queue.
func TestMoveTaskIsConfinedOnlyIfAMessageCameFromADenyingQueue(t *testing.T) {
	t.Parallel()
	admin := teststack.Statement("Deny", `{"AWS":"arn:aws:iam::000000000000:user/ADMIN"}`, "sqs:SendMessage")
	onlySNS := denyIf("ArnNotEquals", "aws:SourceArn", teststack.TopicARNPrefix+"news")[0]
	for _, c := range []struct {
		queue, statement string
		want             bool
	}{
		{"unrelated", admin, false},
		{"unrelated", onlySNS, false},
		{"former", teststack.Statement("Deny", shopUser, "sqs:SendMessage"), false},
		{"former", admin, true},
		{"former", onlySNS, true},
		{"former@audit", admin, true},
	} {
		teststack.Run(t, teststack.WithPolicies(t, "deny"), func(t *testing.T, s *teststack.Stack) {
			s.StoreQueue("dead")
			redrive := object{"RedrivePolicy": `{"deadLetterTargetArn":"` + teststack.QueueARNPrefix + `dead","maxReceiveCount":1}`}
			for _, name := range []string{"jobs", "former"} {
				s.WantAs("ADMIN", "CreateQueue", queueWith(name, redrive), "200")
				s.WantAs("ADMIN", "SendMessage", teststack.SendParams(name), "200")
				for range 2 {
					s.WantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": name, "VisibilityTimeout": 1, "WaitTimeSeconds": 1}, "200")
					testcheck.Elapse(5 * time.Second)
				}
			}
			s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams("former", object{"RedrivePolicy": ""}), "200")
			s.WantAs("ADMIN", "CreateQueue", object{"QueueName": c.queue}, "200")
			s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams(c.queue, object{"Policy": teststack.Policy(c.statement)}), "200")

			s.WantAs("ADMIN", "StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "dead"}, "200")
			if got := s.Catalog.Tasks("dead")[0]; got.Confined != c.want || got.ToMove != 2 {
				t.Errorf("%+v: the task has Confined=%t and %d messages, want 2", c, got.Confined, got.ToMove)
			}
		})
	}
}

func TestOnlyADenyOfTheRecordedAccountPreventsItsChange(t *testing.T) {
	t.Parallel()
	const former, otherUser = "111122223333", `"arn:aws:iam::111122223333:user/SHOP"`
	for statement, names := range map[string]bool{
		teststack.Statement("Deny", teststack.AnyPrincipal, "*", `"Resource":"arn:aws:sqs:*111122223333:shop"`):        true,
		teststack.Statement("Deny", `{"AWS":[`+otherUser+`,"arn:aws:iam::000000000000:user/GUEST"]}`, "*"):             true,
		denyIf("StringEquals", "aws:PrincipalAccount", former)[0]:                                                      true,
		teststack.Statement("Deny", `{"AWS":"111122223333"}`, "*", `"Sid":"000000000000"`):                             true,
		teststack.Statement("Deny", `{"AWS":[`+otherUser+`,"arn:aws:iam::000000000000:user/SHOP"]}`, "sqs:PurgeQueue"): false,
		teststack.Statement("Deny", `{"AWS":"444455556666"}`, "*"):                                                     false,
		teststack.Statement("Allow", `{"AWS":`+otherUser+`}`, "*"):                                                     false,
	} {
		for _, mode := range []string{"off", "audit", "deny", "enforce"} {
			teststack.Run(t, teststack.WithPolicies(t, mode), func(t *testing.T, s *teststack.Stack) {
				options := auth.Options{Catalog: s.Catalog, Policies: mode}
				attributes := teststack.Attributes{"Policy": teststack.Policy(statement)}
				replacing := teststack.Attributes{"Policy": ""}
				check := func(queue, topic teststack.Attributes, want string) {
					t.Helper()
					err := declare.CheckChange(options, []declare.Queue{{Name: "shop", Attributes: queue}}, []declared.Topic{{Name: "news", Attributes: topic}})
					fails := names && mode != "off" && want != ""
					if (err != nil) != fails || (fails && !strings.Contains(err.Error(), want)) {
						t.Errorf("%s, %s: got %v, want the error %q: %t", mode, statement, err, want, fails)
					}
				}
				record := func(account string) {
					testcheck.Must(t, s.Catalog.RecordARNSettings(t.Context(), catalog.ARNSettings{Account: account}))
					testcheck.Elapse(time.Second)
				}

				s.WantAs("ADMIN", "CreateQueue", object{"QueueName": "shop", "Attributes": attributes}, "200")
				s.WantAs("SHOP", "SendMessage", teststack.SendParams("shop"), "200")
				check(nil, nil, "")

				record(former)
				check(nil, nil, "queue shop")
				check(replacing, nil, "queue shop")

				s.WantAs("ADMIN", "DeleteQueue", object{"QueueUrl": "shop"}, "200")
				check(nil, nil, "")
				check(attributes, nil, "queue shop")
				check(nil, attributes, "SNS topic news")

				s.CreateSNSTopic("news", attributes)
				check(nil, replacing, "SNS topic news")

				options.Account = former
				check(attributes, nil, "")
			})
		}
	}
}
