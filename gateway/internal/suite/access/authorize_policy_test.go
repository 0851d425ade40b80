package access_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/gateway/movetask"
	"sqsgate/gateway/sigv4"
	"sqsgate/gateway/sns"
	"sqsgate/internal/audit"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

// decisions returns the values of sqsgate_policy_decisions_total that are not zero.
func decisions(s *teststack.Stack) (list []string) {
	s.T.Helper()
	registry, _ := s.Metrics.(*prometheus.Registry) // withPolicies sets one
	families, err := registry.Gather()
	testcheck.Must(s.T, err)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			l := m.GetLabel()
			if f.GetName() == "sqsgate_policy_decisions_total" && m.GetCounter().GetValue() > 0 {
				list = append(list, fmt.Sprint(l[2].GetValue(), " ", l[1].GetValue(), " ", l[0].GetValue(), " ", m.GetCounter().GetValue()))
			}
		}
	}
	return list
}

func TestPolicyModes(t *testing.T) {
	t.Parallel()
	for mode, want := range map[string]struct {
		denied, allowed, warning string
		decisions                []string
		delivered                []string
	}{
		"off":     {"200", "403", "Deny that is not enforced", nil, []string{"1", "2"}},
		"audit":   {"200", "403", `statement \"no-shop\" in the policy of`, []string{"audit request allow 1", "audit delivery deny 2", "audit request deny 2"}, []string{"1", "2"}},
		"enforce": {"403 explicit deny", "200", `statement \"no-shop\" in the policy of`, []string{"enforce request allow 1", "enforce delivery deny 2", "enforce request deny 2"}, nil},
	} {
		p := teststack.WithPolicies(t, mode)
		teststack.InBubble(t, p, func(t *testing.T, s *teststack.Stack) {
			s.WantAs("ADMIN", "CreateQueue", object{"QueueName": "shop", "Attributes": object{"Policy": teststack.AccessPolicy(
				teststack.StatementOf("Allow", teststack.Anyone, "sqs:SendMessage"),
				teststack.StatementOf("Deny", `{"AWS":"arn:aws:iam::000000000000:user/SHOP"}`, "sqs:SendMessage", `"Sid":"no-shop"`),
			)}}, "200")
			s.WantAs("ADMIN", "SendMessage", teststack.SendTo("shop"), "200")
			s.WantAs("GUEST", "SendMessage", teststack.SendTo("shop"), want.allowed)
			s.WantAs("SHOP", "SendMessage", teststack.SendTo("shop"), want.denied)
			s.WantAs("SHOP", "SendMessageBatch", object{"QueueUrl": "shop", "Entries": []object{{"Id": "a", "MessageBody": "m"}}}, want.denied)
			if got := s.Rejected("SendMessage", teststack.SendTo("shop")); !strings.Contains(got, "MissingAuthenticationToken") {
				t.Errorf("%s: an unsigned request: %s", mode, got)
			}

			s.Store("ungranted")
			topic := s.FanOut("t", nil)
			s.SubscribeRaw(topic, "ungranted")
			s.WriteBodies(topic, "1", "2")
			testcheck.Elapse(5 * time.Second)
			s.WantOutcomes("t", "ungranted", int64(len(want.delivered)), 0, 0, int64(2-len(want.delivered)))
			if diff := cmp.Diff(want.decisions, decisions(s)); diff != "" {
				t.Errorf("%s: decisions (-want +got):\n%s", mode, diff)
			}
		})
		if len(p.Log.Lines(want.warning)) == 0 {
			t.Errorf("%s: the log lacks %s: %q", mode, want.warning, p.Log.Lines(""))
		}
	}
}

// With policies, a key's actions are checked together with the resource. No action may miss that check.
func TestPoliciesCoverEveryAction(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.WithPolicies(t, "enforce"), func(t *testing.T, s *teststack.Stack) {
		s.Store("open", teststack.StatementOf("Allow", `{"AWS":"000000000000"}`, "sqs:*"))
		s.Store("closed", teststack.StatementOf("Allow", teststack.Anyone, "sqs:*"), teststack.StatementOf("Deny", `{"AWS":"000000000000"}`, "sqs:*"))
		on := func(queue string) object {
			return object{
				"QueueUrl": queue, "QueueName": queue, "SourceArn": teststack.QueuePrefix + queue, "MessageBody": "m", "ReceiptHandle": "h", "VisibilityTimeout": 1,
				"Label": "l", "AWSAccountIds": []string{"111111111111"}, "Actions": []string{"*"}, "Entries": []object{{"Id": "a"}},
				"TaskHandle": api.TaskHandle{TaskID: "6ba7b810-9dad-41d1-80b4-00c04fd430c8", SourceARN: teststack.QueuePrefix + queue}.String(),
			}
		}
		for _, action := range s.Server.Actions() {
			for _, queue := range []string{"open", "closed", "missing"} {
				s.WantAs("GUEST", action, on(queue), "403 Access to the resource")
			}
			if action != "ListQueues" {
				s.WantAs("ADMIN", action, on("closed"), "403 explicit deny")
			}
		}

		subscriptions := map[string]string{}
		for _, name := range []string{"open", "closed"} {
			subscriptions[name] = teststack.TopicPrefix + name + ":" + s.SubscribeRaw(s.FanOut(name, nil), "open").ID
		}
		// This stores the default policy, whose principal is everyone.
		s.WantOutcome(s.SNSAs("ADMIN", "AddPermission", "TopicArn", teststack.TopicPrefix+"open", "Label", "l", "AWSAccountId.member.1", "000000000000", "ActionName.member.1", "Publish"), "200")
		s.WantOutcome(s.SNSAs("ADMIN", "SetTopicAttributes", "TopicArn", teststack.TopicPrefix+"closed", "AttributeName", "Policy", "AttributeValue", teststack.AccessPolicy(teststack.StatementOf("Deny", teststack.Anyone, "sns:*"))), "200")
		onTopic := func(topic string) []string {
			return append(teststack.NewSubscription(topic, "open"), "Name", topic, "ResourceArn", teststack.TopicPrefix+topic, "SubscriptionArn", subscriptions[topic], "Message", "m")
		}
		for _, action := range append(sns.Actions(), "sns:PublishBatch") {
			action = strings.TrimPrefix(action, sns.ActionPrefix)
			s.WantOutcome(s.SNSAs("GUEST", action, onTopic("open")...), "403 AuthorizationError")
			if action != "ListTopics" && action != "ListSubscriptions" {
				s.WantOutcome(s.SNSAs("ADMIN", action, onTopic("closed")...), "403 AuthorizationError")
			}
		}

		// The console is exempt.
		r := s.Request("", nil)
		testcheck.Must(t, s.Server.Console().Call(r, audit.Event{Action: "SetQueueAttributes"}, object{"QueueUrl": "closed", "Attributes": object{"Policy": ""}}))
		testcheck.Must(t, s.Server.Console().CallSNS(r, audit.Event{Action: "sns:SetTopicAttributes"},
			map[string][]string{"TopicArn": {teststack.TopicPrefix + "closed"}, "AttributeName": {"Policy"}, "AttributeValue": {""}}))
		s.WantAs("ADMIN", "SendMessage", teststack.SendTo("closed"), "200")
		s.WantOutcome(s.SNSAs("ADMIN", "Publish", onTopic("closed")...), "200")
	})
}

func TestTopicPolicyAllows(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.WithPolicies(t, "enforce"), func(t *testing.T, s *teststack.Stack) {
		set := func(policy string) *http.Request {
			return s.SNSAs("ADMIN", "SetTopicAttributes", "TopicArn", teststack.TopicPrefix+"t", "AttributeName", "Policy", "AttributeValue", policy)
		}
		s.FanOut("t", nil)
		s.WantOutcome(set(teststack.AccessPolicy(`{"Sid":"a"}`)), `400 InvalidParameter Invalid parameter: Policy: statement "a": its Effect`)
		s.WantOutcome(set(teststack.AccessPolicy(teststack.StatementOf("Allow", teststack.Guest, "sns:*", `"Condition":{"StringLikeIfExists":{"sns:Endpoint":"*:guest-*"}}`))), "200")
		s.WantOutcome(s.SNSAs("GUEST", "Publish", "TopicArn", teststack.TopicPrefix+"t", "Message", "m"), "200")
		s.WantOutcome(s.SNSAs("GUEST", "CreateTopic", teststack.NewTopic("t")...), "403")
		for _, queue := range []string{"guest-1", "other"} {
			s.Store(queue, teststack.StatementOf("Allow", teststack.Guest, "sqs:SendMessage"))
		}
		s.WantOutcome(s.SNSAs("GUEST", "Subscribe", teststack.NewSubscription("t", "other")...), "403")
		s.WantOutcome(s.SNSAs("GUEST", "Subscribe", teststack.NewSubscription("t", "guest-2")...), "403")
		s.WantOutcome(s.SNSAs("GUEST", "Subscribe", teststack.NewSubscription("t", "guest-1")...), "200")
		if got := s.ServeXML(s.SNSAs("GUEST", "ListSubscriptionsByTopic", "TopicArn", teststack.TopicPrefix+"t")).Text("Endpoint"); got != teststack.QueuePrefix+"guest-1" {
			t.Errorf("the subscriptions are %q", got)
		}
		// A queue that accepts only its topic can be subscribed.
		s.Store("strict", teststack.GrantToTopic("t"), teststack.StatementOf("Deny", teststack.Anyone, "sqs:SendMessage", `"Condition":{"ArnNotEquals":{"aws:SourceArn":"`+teststack.TopicPrefix+`t"}}`))
		s.WantOutcome(s.SNSAs("ADMIN", "Subscribe", teststack.NewSubscription("t", "strict")...), "200")
	})
}

func TestPolicyConditionsSeeTheRequest(t *testing.T) {
	t.Parallel()
	p := teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.Forwarders = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} })
	teststack.InBubble(t, p, func(t *testing.T, s *teststack.Stack) {
		s.Store("q",
			teststack.StatementOf("Allow", teststack.Guest, "sqs:SendMessage", `"Condition":{"IpAddress":{"aws:SourceIp":["203.0.113.0/24","10.0.0.1"]}}`),
			teststack.StatementOf("Deny", teststack.Anyone, "sqs:SendMessage", `"Condition":{"Bool":{"aws:SecureTransport":false}}`))
		for _, tt := range []struct {
			remote, address, scheme string
			want                    int
		}{
			{"10.0.0.1", "203.0.113.7", "https", 200},
			{"10.0.0.1", "", "https", 200},
			{"10.0.0.1", "203.0.113.7", "https, http", 403},
			{"10.0.0.1", "203.0.113.7, 192.0.2.1", "https", 403},
			{"10.0.0.1", "unknown", "https", 403},
			{"203.0.113.7", "", "https", 403},
			{"192.0.2.1", "203.0.113.7", "https", 403},
		} {
			r := s.SignedFor("sqs", "GUEST", s.Request("SendMessage", teststack.SendTo("q")))
			r.RemoteAddr, r.Header["X-Forwarded-Proto"] = tt.remote+":1000", []string{tt.scheme}
			if tt.address != "" {
				r.Header.Set("X-Forwarded-For", tt.address)
			}
			w := httptest.NewRecorder()
			s.Handler.ServeHTTP(w, r)
			if w.Code != tt.want {
				t.Errorf("%+v: %d %s", tt, w.Code, w.Body)
			}
		}

		s.Store("timed", teststack.StatementOf("Allow", teststack.Guest, "sqs:*", `"Condition":{"DateLessThan":{"aws:CurrentTime":"2000-01-01T00:01:00Z"},"StringNotEquals":{"aws:ResourceTag/env":"prod"},`+
			`"ForAllValues:StringEquals":{"aws:TagKeys":"env"}}`))
		s.WantAs("GUEST", "TagQueue", object{"QueueUrl": "timed", "Tags": object{"owner": "guest"}}, "403")
		s.WantAs("GUEST", "TagQueue", object{"QueueUrl": "timed", "Tags": object{"env": "prod"}}, "200")
		s.WantAs("GUEST", "SendMessage", teststack.SendTo("timed"), "403")
		s.WantAs("ADMIN", "UntagQueue", object{"QueueUrl": "timed", "TagKeys": []string{"env"}}, "200")
		s.WantAs("GUEST", "SendMessage", teststack.SendTo("timed"), "200")
		testcheck.Elapse(time.Minute)
		s.WantAs("GUEST", "SendMessage", teststack.SendTo("timed"), "403")

		s.Store("regional", teststack.StatementOf("Deny", teststack.Anyone, "sqs:*", `"Resource":"arn:aws:sqs:eu-west-3:000000000000:regional"`))
		s.WantAs("ADMIN", "SendMessage", teststack.SendTo("regional"), "403")
		s.Store("stored")
		s.WantAs("ADMIN", "SendMessage", teststack.SendTo("stored"), "200") // this grant must not outlive the policy
		s.Store("stored", teststack.StatementOf("Deny", teststack.Anyone, "sqs:SendMessage", `"Condition":{"DateAfter":{"k":1}}`))
		s.WantAs("ADMIN", "SendMessage", teststack.SendTo("stored"), "403")
	})
}

func TestPoliciesApplyToIndirectPaths(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	redrive := func(queue, target string) object {
		return object{"QueueUrl": queue, "Attributes": object{"RedrivePolicy": `{"deadLetterTargetArn":"` + teststack.QueuePrefix + target + `","maxReceiveCount":1}`}}
	}
	s := teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.Audit = log }).Serve(t)
	for _, queue := range []string{"shop", "shop-dead", "guarded", "foreign"} {
		s.Store(queue)
	}
	s.Store("shared", teststack.StatementOf("Allow", teststack.Anyone, "sqs:SendMessage"))
	s.WantOutcome(s.SNSAs("ADMIN", "CreateTopic", teststack.NewTopic("feed", "YdbTopic", "guarded")...), "200")
	s.WantAs("ADMIN", "CreateQueue", object{"QueueName": "guarded@other"}, "200")
	s.WantAs("ADMIN", "SetQueueAttributes", redrive("guarded", "shop-dead"), "200")
	s.Store("guarded", teststack.StatementOf("Deny", teststack.Anyone, "sqs:*Message", `"Sid":"keep-out"`))

	s.WantAs("SHOP", "SetQueueAttributes", redrive("shop", "shared"), "200")
	s.WantAs("SHOP", "SetQueueAttributes", redrive("shop", "foreign"), "403")
	s.WantAs("ADMIN", "SetQueueAttributes", redrive("shop", "guarded"), "403")
	s.WantAs("ADMIN", "StartMessageMoveTask", object{"SourceArn": teststack.QueuePrefix + "shop-dead"}, "403")
	s.WantAs("ADMIN", "StartMessageMoveTask", object{"SourceArn": teststack.QueuePrefix + "shop-dead", "DestinationArn": teststack.QueuePrefix + "guarded"}, "403")
	s.WantAs("SHOP", "StartMessageMoveTask", object{"SourceArn": teststack.QueuePrefix + "shop-dead", "DestinationArn": teststack.QueuePrefix + "shared"}, "200")
	s.WantAs("ADMIN", "SendMessage", teststack.SendTo("guarded@other"), "403")
	s.WantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": "guarded@new"}, "403")
	s.WantOutcome(s.SNSAs("ADMIN", "CreateTopic", teststack.NewTopic("feed-2", "YdbTopic", "guarded")...), "403")
	s.WantOutcome(s.SNSAs("ADMIN", "Publish", "TopicArn", teststack.TopicPrefix+"feed", "Message", "m"), "403")
	s.WantOutcome(s.SNSAs("ADMIN", "Subscribe", teststack.NewSubscription("feed", "shop")...), "403")

	var got []string
	for _, e := range teststack.AuditRecords(t, log, path) {
		if e.Outcome == audit.Denied {
			got = append(got, e.Policy)
		}
	}
	if len(got) != 9 || got[0] != "no statement in the policy of "+teststack.QueuePrefix+"foreign allows sqs:SendMessage to arn:aws:iam::000000000000:user/SHOP" ||
		slices.ContainsFunc(got[1:], func(reason string) bool {
			return !strings.HasPrefix(reason, `statement "keep-out" in the policy of `+teststack.QueuePrefix+"guarded denies sqs:")
		}) {
		t.Errorf("the audit log has the denials %q", got)
	}
}

func TestRestrictedTaskSparesFormerSources(t *testing.T) {
	t.Parallel()
	var runner *movetask.Runner
	teststack.InBubble(t, teststack.WithPolicies(t, "off", func(o *gateway.Options) { runner = o.MoveTasks }), func(t *testing.T, s *teststack.Stack) {
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { testcheck.Must(t, runner.Run(ctx, s.Server)) })
		defer running.Wait()
		defer stop()
		s.Store("shop-dead")
		for _, queue := range []string{"shop", "bank"} {
			redrive := object{"RedrivePolicy": `{"deadLetterTargetArn":"` + teststack.QueuePrefix + `shop-dead","maxReceiveCount":1}`}
			s.WantAs("ADMIN", "CreateQueue", object{"QueueName": queue, "Attributes": redrive}, "200")
			s.WantAs("ADMIN", "SendMessage", teststack.SendTo(queue), "200")
			for range 2 {
				s.WantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": queue, "VisibilityTimeout": 0, "WaitTimeSeconds": 1}, "200")
			}
		}
		s.WantAs("ADMIN", "SetQueueAttributes", object{"QueueUrl": "bank", "Attributes": object{"RedrivePolicy": ""}}, "200")
		source := object{"SourceArn": teststack.QueuePrefix + "shop-dead"}
		for _, step := range []struct{ key, task, bank string }{{"SHOP", "no longer uses this dead-letter queue", "0"}, {"ADMIN", "COMPLETED", "1"}} {
			s.WantAs(step.key, "StartMessageMoveTask", source, "200")
			testcheck.Elapse(time.Minute)
			s.WantAs(step.key, "ListMessageMoveTasks", source, "200 "+step.task)
			for queue, want := range map[string]string{"shop": "1", "bank": step.bank} {
				s.WantAs("ADMIN", "GetQueueAttributes", object{"QueueUrl": queue, "AttributeNames": []string{"All"}}, `200 "ApproximateNumberOfMessages":"`+want+`"`)
			}
		}
	})
}

func TestGetQueueURLCreatesOnlyWithPermission(t *testing.T) {
	t.Parallel()
	v, err := sigv4.New(sigv4.Options{Keys: []sigv4.Key{{AccessKeyID: "READER", Secret: "hush", Actions: []string{"GetQueueUrl"}}}})
	testcheck.Must(t, err)
	teststack.NewStack(t, func(o *gateway.Options) { o.Auth, o.AutoCreateQueues = v, true }).WantAs("READER", "GetQueueUrl", object{"QueueName": "q"}, "400 QueueDoesNotExist")
}

func TestDeniedPublicationsAreDeadLetters(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Gateway: teststack.EnforcePolicies}, func(t *testing.T, s *teststack.Stack) {
		s.Store("granted", teststack.GrantToTopic("t"))
		s.Store("dead", teststack.GrantToTopic("t"))
		s.Store("kept", teststack.GrantToTopic("other"))
		s.Store("lost", teststack.GrantToTopic("t"), teststack.StatementOf("Deny", teststack.Anyone, "sqs:SendMessage"))
		topic := s.FanOut("t", nil)
		s.SubscribeRaw(topic, "granted")
		sub := s.SubscribeRaw(topic, "kept", "RedrivePolicy", teststack.DeadLettersTo("dead"))
		s.SubscribeRaw(topic, "lost", "RedrivePolicy", teststack.DeadLettersTo("kept"))
		s.WriteBodies(topic, "1")
		testcheck.Elapse(5 * time.Second)
		s.WantOutcomes("t", "lost", 0, 0, 0, 1)
		if got := s.SubscriptionStatus("t", "lost").LastRejection; !strings.HasPrefix(got, "statement 2 in") || !strings.Contains(got, "dead-letter queue, because no statement") {
			t.Errorf("the last rejection is %q", got)
		}
		want := codec.Origin{
			Subscription: teststack.TopicPrefix + "t:" + sub.ID, Queue: "kept",
			Reason: "no statement in the policy of " + teststack.QueuePrefix + "kept allows sqs:SendMessage to " + teststack.TopicPrefix + "t",
		}
		var dead codec.Record
		for _, m := range s.Read("/local/dead", 0)[0].Metadata {
			dead.Metadata = append(dead.Metadata, codec.Item{Key: m.Key, Value: m.Value})
		}
		if got := codec.OriginOf(dead); got != want {
			t.Errorf("the dead letter has the origin %+v, want %+v", got, want)
		}
		s.Store("kept", teststack.GrantToTopic("t"))
		s.WriteBodies(topic, "2")
		testcheck.Elapse(5 * time.Second)
		s.WantBodies("granted", "1", "2")
		s.WantBodies("dead", "1")
		s.WantBodies("kept", "2", "2") // one is the dead letter of lost
	})
}

// An owner that cannot read the catalog applies neither a revoked grant nor a lifted denial.
func TestDeliveriesWaitForTheCurrentPolicy(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := (&teststack.Fleet{T: t, Net: teststack.NewNetwork(), Before: func() {}, Configure: teststack.EnforcePolicies}).Open([]string{"a", "b"})
		f.All[0].Store("revoked", teststack.GrantToTopic("t"))
		f.All[0].Store("granted")
		topic := f.All[0].FanOut("t", nil)
		f.All[0].SubscribeRaw(topic, "revoked")
		f.All[0].SubscribeRaw(topic, "granted")
		testcheck.Elapse(5 * time.Second)
		owner, other := f.TopicOwner("t", "granted")
		mend := owner.BlindToTheCatalog()
		other.Store("revoked", teststack.GrantToTopic("other"))
		other.Store("granted", teststack.GrantToTopic("t"))
		other.WriteBodies(topic, "1")
		testcheck.Elapse(time.Minute)
		mend()
		testcheck.Elapse(time.Minute)
		other.WantBodies("revoked")
		other.WantBodies("granted", "1")
	})
}

// BenchmarkSendUnderPolicy alternates between sends to a queue without a policy and to one with 20 statements,
// and reports the ratio of their median durations. Each of the denies is evaluated up to its condition.
func BenchmarkSendUnderPolicy(b *testing.B) {
	for name, statement := range map[string]string{
		"topics": teststack.GrantToTopic("t"),
		"denies": teststack.StatementOf("Deny", teststack.Anyone, "sqs:Send*", `"Resource":"arn:aws:sqs:*:000000000000:*"`, `"Condition":{"IpAddress":{"aws:SourceIp":"203.0.113.0/24"}}`),
	} {
		b.Run(name, func(b *testing.B) {
			var sends [2]func()
			for i, mode := range []string{"off", "enforce"} {
				s := teststack.Assemble(b, func(o *gateway.Options) { o.Policies = mode })
				s.Store("orders", slices.Repeat([]string{statement}, 20*i)...)
				send := teststack.OrdersURL + `,"MessageBody":"` + strings.Repeat("x", teststack.BenchBody) + `"`
				sends[i] = func() { s.Handle("SendMessage", send) }
			}
			var took [2][]time.Duration
			for n := 0; b.Loop(); n++ {
				began := time.Now()
				sends[n%2]()
				took[n%2] = append(took[n%2], time.Since(began))
			}
			median := func(all []time.Duration) float64 { return float64(slices.Sorted(slices.Values(all))[len(all)/2]) }
			if len(took[1]) > 0 {
				b.ReportMetric(median(took[0]), "plain-ns")
				b.ReportMetric(median(took[1])/median(took[0]), "ratio")
			}
		})
	}
}

func TestAllowWithoutPrincipalGrantsNothing(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"off", "enforce"} {
		teststack.InBubble(t, teststack.WithPolicies(t, mode), func(_ *testing.T, s *teststack.Stack) {
			allow := object{"Policy": teststack.AccessPolicy(`{"Effect":"Allow","Action":"sqs:*"}`)}
			s.WantAs("SHOP", "CreateQueue", queueWith("shop", allow), "200")
			s.WantAs("SHOP", "SendMessage", teststack.SendTo("shop"), "200")
			s.WantAs("GUEST", "SendMessage", teststack.SendTo("shop"), "403")

			deny := object{"Policy": teststack.AccessPolicy(`{"Effect":"Deny","Action":"sqs:*"}`)}
			s.WantAs("SHOP", "SetQueueAttributes", teststack.ChangeOf("shop", deny), "400 either Principal or NotPrincipal")
		})
	}
}
