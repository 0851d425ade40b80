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
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/sns"
	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

// decisions returns the values of sqsgate_policy_decisions_total that are not zero.
func decisions(s *teststack.Stack) (list []string) {
	s.T.Helper()
	registry, _ := s.Metrics.(*prometheus.Registry) // WithPolicies sets one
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
		"audit":   {"403 explicit deny", "403", "policy would change the decision", []string{"audit request allow 1", "audit delivery deny 2", "deny request deny 2"}, []string{"1", "2"}},
		"deny":    {"403 explicit deny", "403", `statement \"no-shop\" in the policy of`, []string{"deny request deny 2"}, []string{"1", "2"}},
		"enforce": {"403 explicit deny", "200", `statement \"no-shop\" in the policy of`, []string{"enforce request allow 1", "enforce delivery deny 2", "enforce request deny 2"}, nil},
	} {
		p := teststack.WithPolicies(t, mode)
		teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
			s.WantAs("ADMIN", "CreateQueue", object{"QueueName": "shop", "Attributes": object{"Policy": teststack.Policy(
				teststack.Statement("Allow", teststack.AnyPrincipal, "sqs:SendMessage"),
				teststack.Statement("Deny", `{"AWS":"arn:aws:iam::000000000000:user/SHOP"}`, "sqs:SendMessage", `"Sid":"no-shop"`),
			)}}, "200")
			s.WantAs("ADMIN", "SendMessage", teststack.SendParams("shop"), "200")
			s.WantAs("GUEST", "SendMessage", teststack.SendParams("shop"), want.allowed)
			s.WantAs("SHOP", "SendMessage", teststack.SendParams("shop"), want.denied)
			s.WantAs("SHOP", "SendMessageBatch", object{"QueueUrl": "shop", "Entries": []object{{"Id": "a", "MessageBody": "m"}}}, want.denied)
			if got := s.ErrorCode("SendMessage", teststack.SendParams("shop")); !strings.Contains(got, "MissingAuthenticationToken") {
				t.Errorf("%s: an unsigned request: %s", mode, got)
			}

			s.StoreQueue("ungranted")
			topic := s.CreateSNSTopic("t", nil)
			s.SubscribeRaw(topic, "ungranted")
			s.Publish(topic, "1", "2")
			testcheck.Elapse(25 * time.Second)
			s.WantDeliveries("t", "ungranted", int64(len(want.delivered)), 0, 0, int64(2-len(want.delivered)))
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
	checkEveryAction(t, "audit")
	checkEveryAction(t, "deny")
	checkEveryAction(t, "enforce")
}

func checkEveryAction(t *testing.T, mode string) {
	t.Helper()
	teststack.Run(t, teststack.WithPolicies(t, mode), func(t *testing.T, s *teststack.Stack) {
		s.StoreQueue("open", teststack.Statement("Allow", `{"AWS":"000000000000"}`, "sqs:*"))
		s.StoreQueue("closed", teststack.Statement("Allow", teststack.AnyPrincipal, "sqs:*"), teststack.Statement("Deny", `{"AWS":"000000000000"}`, "sqs:*"))
		on := func(queue string) object {
			return object{
				"QueueUrl": queue, "QueueName": queue, "SourceArn": teststack.QueueARNPrefix + queue, "MessageBody": "m", "ReceiptHandle": "h", "VisibilityTimeout": 1,
				"Label": "l", "AWSAccountIds": []string{"111111111111"}, "Actions": []string{"*"}, "Entries": []object{{"Id": "a"}},
				"TaskHandle": api.TaskHandle{TaskID: "6ba7b810-9dad-41d1-80b4-00c04fd430c8", SourceARN: teststack.QueueARNPrefix + queue}.String(),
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
			subscriptions[name] = teststack.TopicARNPrefix + name + ":" + s.SubscribeRaw(s.CreateSNSTopic(name, nil), "open").ID
		}
		// This stores the default policy, whose principal is everyone.
		s.WantSNS(snsAs(s, "ADMIN", "AddPermission", "TopicArn", teststack.TopicARNPrefix+"open", "Label", "l", "AWSAccountId.member.1", "000000000000", "ActionName.member.1", "Publish"), "200")
		s.WantSNS(snsAs(s, "ADMIN", "SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+"closed", "AttributeName", "Policy", "AttributeValue", teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sns:*"))), "200")
		onTopic := func(topic string) []string {
			return append(teststack.SubscribeParams(topic, "open"), "Name", topic, "ResourceArn", teststack.TopicARNPrefix+topic, "SubscriptionArn", subscriptions[topic], "Message", "m")
		}
		for _, action := range append(sns.Actions(), "sns:PublishBatch") {
			action = strings.TrimPrefix(action, sns.ActionPrefix)
			s.WantSNS(snsAs(s, "GUEST", action, onTopic("open")...), "403 AuthorizationError")
			if action != "ListTopics" && action != "ListSubscriptions" {
				s.WantSNS(snsAs(s, "ADMIN", action, onTopic("closed")...), "403 AuthorizationError")
			}
		}

		// The console is exempt.
		r := s.Request("", nil)
		testcheck.Must(t, s.Server.Console().Call(r, audit.Event{Action: "SetQueueAttributes"}, object{"QueueUrl": "closed", "Attributes": object{"Policy": ""}}))
		testcheck.Must(t, s.Server.Console().CallSNS(r, audit.Event{Action: "sns:SetTopicAttributes"},
			map[string][]string{"TopicArn": {teststack.TopicARNPrefix + "closed"}, "AttributeName": {"Policy"}, "AttributeValue": {""}}))
		s.WantAs("ADMIN", "SendMessage", teststack.SendParams("closed"), "200")
		s.WantSNS(snsAs(s, "ADMIN", "Publish", onTopic("closed")...), "200")
	})
}

func TestTopicPolicyAllows(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(t *testing.T, s *teststack.Stack) {
		set := func(policy string) *http.Request {
			return snsAs(s, "ADMIN", "SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+"t", "AttributeName", "Policy", "AttributeValue", policy)
		}
		s.CreateSNSTopic("t", nil)
		s.WantSNS(set(teststack.Policy(`{"Sid":"a"}`)), `400 InvalidParameter Invalid parameter: Policy: statement "a": its Effect`)
		s.WantSNS(set(teststack.Policy(teststack.Statement("Allow", teststack.GuestPrincipal, "sns:*", `"Condition":{"StringLikeIfExists":{"sns:Endpoint":"*:guest-*"}}`))), "200")
		s.WantSNS(snsAs(s, "GUEST", "Publish", "TopicArn", teststack.TopicARNPrefix+"t", "Message", "m"), "200")
		s.WantSNS(snsAs(s, "GUEST", "CreateTopic", teststack.CreateTopicParams("t")...), "403")
		for _, queue := range []string{"guest-1", "other"} {
			s.StoreQueue(queue, teststack.Statement("Allow", teststack.GuestPrincipal, "sqs:SendMessage"))
		}
		s.WantSNS(snsAs(s, "GUEST", "Subscribe", teststack.SubscribeParams("t", "other")...), "403")
		s.WantSNS(snsAs(s, "GUEST", "Subscribe", teststack.SubscribeParams("t", "guest-2")...), "403")
		s.WantSNS(snsAs(s, "GUEST", "Subscribe", teststack.SubscribeParams("t", "guest-1")...), "200")
		if got := s.DoSNS(snsAs(s, "GUEST", "ListSubscriptionsByTopic", "TopicArn", teststack.TopicARNPrefix+"t")).Text("Endpoint"); got != teststack.QueueARNPrefix+"guest-1" {
			t.Errorf("the subscriptions are %q", got)
		}
		// A queue that accepts only its topic can be subscribed.
		s.StoreQueue("strict", teststack.GrantToTopic("t"), teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage", `"Condition":{"ArnNotEquals":{"aws:SourceArn":"`+teststack.TopicARNPrefix+`t"}}`))
		s.WantSNS(snsAs(s, "ADMIN", "Subscribe", teststack.SubscribeParams("t", "strict")...), "200")
	})
}

func TestPolicyConditionsSeeTheRequest(t *testing.T) {
	t.Parallel()
	p := teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.Forwarders = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} })
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		s.StoreQueue("q",
			teststack.Statement("Allow", teststack.GuestPrincipal, "sqs:SendMessage", `"Condition":{"IpAddress":{"aws:SourceIp":["203.0.113.0/24","10.0.0.1"]}}`),
			teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage", `"Condition":{"Bool":{"aws:SecureTransport":false}}`))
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
			r := s.Sign("sqs", "GUEST", s.Request("SendMessage", teststack.SendParams("q")))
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

		s.StoreQueue("timed", teststack.Statement("Allow", teststack.GuestPrincipal, "sqs:*", `"Condition":{"DateLessThan":{"aws:CurrentTime":"2000-01-01T00:01:00Z"},"StringNotEquals":{"aws:ResourceTag/env":"prod"},`+
			`"ForAllValues:StringEquals":{"aws:TagKeys":"env"}}`))
		s.WantAs("GUEST", "TagQueue", object{"QueueUrl": "timed", "Tags": object{"owner": "guest"}}, "403")
		s.WantAs("GUEST", "TagQueue", object{"QueueUrl": "timed", "Tags": object{"env": "prod"}}, "200")
		s.WantAs("GUEST", "SendMessage", teststack.SendParams("timed"), "403")
		s.WantAs("ADMIN", "UntagQueue", object{"QueueUrl": "timed", "TagKeys": []string{"env"}}, "200")
		s.WantAs("GUEST", "SendMessage", teststack.SendParams("timed"), "200")
		testcheck.Elapse(time.Minute)
		s.WantAs("GUEST", "SendMessage", teststack.SendParams("timed"), "403")

		s.StoreQueue("regional", teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:*", `"Resource":"arn:aws:sqs:eu-west-3:000000000000:regional"`))
		s.WantAs("ADMIN", "SendMessage", teststack.SendParams("regional"), "403")
		s.StoreQueue("stored")
		s.WantAs("ADMIN", "SendMessage", teststack.SendParams("stored"), "200") // this grant must not outlive the policy
		s.StoreQueue("stored", teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage", `"Condition":{"DateAfter":{"k":1}}`))
		s.WantAs("ADMIN", "SendMessage", teststack.SendParams("stored"), "403")
	})
}

func TestPoliciesApplyToIndirectPaths(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	redrive := func(queue, target string) object {
		return object{"QueueUrl": queue, "Attributes": object{"RedrivePolicy": `{"deadLetterTargetArn":"` + teststack.QueueARNPrefix + target + `","maxReceiveCount":1}`}}
	}
	s := teststack.Serve(t, teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.Audit = log }))
	for _, queue := range []string{"shop", "shop-dead", "guarded", "foreign"} {
		s.StoreQueue(queue)
	}
	s.StoreQueue("shared", teststack.Statement("Allow", teststack.AnyPrincipal, "sqs:SendMessage"))
	s.WantSNS(snsAs(s, "ADMIN", "CreateTopic", teststack.CreateTopicParams("feed", "YdbTopic", "guarded")...), "200")
	s.WantAs("ADMIN", "CreateQueue", object{"QueueName": "guarded@other"}, "200")
	s.WantAs("ADMIN", "SetQueueAttributes", redrive("guarded", "shop-dead"), "200")
	s.StoreQueue("guarded", teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:*Message", `"Sid":"keep-out"`))

	s.WantAs("SHOP", "SetQueueAttributes", redrive("shop", "shared"), "200")
	s.WantAs("SHOP", "SetQueueAttributes", redrive("shop", "foreign"), "403")
	s.WantAs("ADMIN", "SetQueueAttributes", redrive("shop", "guarded"), "403")
	s.WantAs("ADMIN", "StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "shop-dead"}, "403")
	s.WantAs("ADMIN", "StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "shop-dead", "DestinationArn": teststack.QueueARNPrefix + "guarded"}, "403")
	s.WantAs("SHOP", "StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "shop-dead", "DestinationArn": teststack.QueueARNPrefix + "shared"}, "200")
	s.WantAs("ADMIN", "SendMessage", teststack.SendParams("guarded@other"), "403")
	s.WantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": "guarded@new"}, "403")
	s.WantSNS(snsAs(s, "ADMIN", "CreateTopic", teststack.CreateTopicParams("feed-2", "YdbTopic", "guarded")...), "403")
	s.WantSNS(snsAs(s, "ADMIN", "Publish", "TopicArn", teststack.TopicARNPrefix+"feed", "Message", "m"), "403")
	s.WantSNS(snsAs(s, "ADMIN", "Subscribe", teststack.SubscribeParams("feed", "shop")...), "403")

	var got []string
	for _, e := range teststack.AuditRecords(t, log, path) {
		if e.Outcome == audit.Denied {
			got = append(got, e.Policy)
		}
	}
	if len(got) != 9 || got[0] != "no statement in the policy of "+teststack.QueueARNPrefix+"foreign allows sqs:SendMessage to arn:aws:iam::000000000000:user/SHOP" ||
		slices.ContainsFunc(got[1:], func(reason string) bool {
			return !strings.HasPrefix(reason, `statement "keep-out" in the policy of `+teststack.QueueARNPrefix+"guarded denies sqs:")
		}) {
		t.Errorf("the audit log has the denials %q", got)
	}
}

func TestRestrictedTaskSparesFormerSources(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "off"), func(t *testing.T, s *teststack.Stack) {
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { testcheck.Must(t, s.Server.RunMoveTasks(ctx)) })
		defer running.Wait()
		defer stop()
		s.StoreQueue("shop-dead")
		for _, queue := range []string{"shop", "bank"} {
			redrive := object{"RedrivePolicy": `{"deadLetterTargetArn":"` + teststack.QueueARNPrefix + `shop-dead","maxReceiveCount":1}`}
			s.WantAs("ADMIN", "CreateQueue", object{"QueueName": queue, "Attributes": redrive}, "200")
			s.WantAs("ADMIN", "SendMessage", teststack.SendParams(queue), "200")
			for range 2 {
				s.WantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": queue, "VisibilityTimeout": 0, "WaitTimeSeconds": 1}, "200")
			}
		}
		s.WantAs("ADMIN", "SetQueueAttributes", object{"QueueUrl": "bank", "Attributes": object{"RedrivePolicy": ""}}, "200")
		source := object{"SourceArn": teststack.QueueARNPrefix + "shop-dead"}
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
	teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) { o.Auth, o.AutoCreateQueues = v, true }}).WantAs("READER", "GetQueueUrl", object{"QueueName": "q"}, "400 QueueDoesNotExist")
}

func TestDeniedPublicationsAreDeadLetters(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Gateway: teststack.EnforcePolicies}, func(t *testing.T, s *teststack.Stack) {
		s.StoreQueue("granted", teststack.GrantToTopic("t"))
		s.StoreQueue("dead", teststack.GrantToTopic("t"))
		s.StoreQueue("kept", teststack.GrantToTopic("other"))
		s.StoreQueue("lost", teststack.GrantToTopic("t"), teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:SendMessage"))
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "granted")
		sub := s.SubscribeRaw(topic, "kept", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		s.SubscribeRaw(topic, "lost", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("kept"))
		s.Publish(topic, "1")
		testcheck.Elapse(25 * time.Second)
		s.WantDeliveries("t", "lost", 0, 0, 0, 1)
		if got := s.SubscriptionStatus("t", "lost").LastRejection; !strings.HasPrefix(got, "statement 2 in") || !strings.Contains(got, "dead-letter queue, because no statement") {
			t.Errorf("the last rejection is %q", got)
		}
		want := codec.Origin{
			Subscription: teststack.TopicARNPrefix + "t:" + sub.ID, Queue: "kept",
			Reason: "no statement in the policy of " + teststack.QueueARNPrefix + "kept allows sqs:SendMessage to " + teststack.TopicARNPrefix + "t",
		}
		var dead codec.Record
		for _, m := range s.ReadRecords("/local/dead", 0)[0].Metadata {
			dead.Metadata = append(dead.Metadata, codec.Item{Key: m.Key, Value: m.Value})
		}
		if got := codec.OriginOf(dead); got != want {
			t.Errorf("the dead letter has the origin %+v, want %+v", got, want)
		}
		s.StoreQueue("kept", teststack.GrantToTopic("t"))
		s.Publish(topic, "2")
		testcheck.Elapse(25 * time.Second)
		s.WantDrained("granted", "1", "2")
		s.WantDrained("dead", "1")
		s.WantDrained("kept", "2", "2") // one is the dead letter of lost
	})
}

// An owner that cannot read the catalog applies neither a revoked grant nor a lifted denial.
func TestDeliveriesWaitForTheCurrentPolicy(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Gateway: teststack.EnforcePolicies}, "a", "b")
		f.All[0].StoreQueue("revoked", teststack.GrantToTopic("t"))
		f.All[0].StoreQueue("granted")
		topic := f.All[0].CreateSNSTopic("t", nil)
		f.All[0].SubscribeRaw(topic, "revoked")
		f.All[0].SubscribeRaw(topic, "granted")
		testcheck.Elapse(5 * time.Second)
		owner, other := f.SubscriptionOwner("t", "granted")
		mend := owner.CutCatalog()
		other.StoreQueue("revoked", teststack.GrantToTopic("other"))
		other.StoreQueue("granted", teststack.GrantToTopic("t"))
		other.Publish(topic, "1")
		testcheck.Elapse(time.Minute)
		mend()
		testcheck.Elapse(time.Minute)
		other.WantDrained("revoked")
		other.WantDrained("granted", "1")
	})
}

// BenchmarkSendUnderPolicy alternates between sends to a queue without a policy and to one with 20 statements,
// and reports the ratio of their median durations. Each of the denies is evaluated up to its condition.
func BenchmarkSendUnderPolicy(b *testing.B) {
	for name, statement := range map[string]string{
		"topics": teststack.GrantToTopic("t"),
		"denies": teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:Send*", `"Resource":"arn:aws:sqs:*:000000000000:*"`, `"Condition":{"IpAddress":{"aws:SourceIp":"203.0.113.0/24"}}`),
	} {
		b.Run(name, func(b *testing.B) {
			var sends [2]func()
			for i, mode := range []string{"off", "enforce"} {
				s := teststack.New(b, teststack.Options{Gateway: func(o *gateway.Options) { o.Policies = mode }})
				s.StoreQueue("orders", slices.Repeat([]string{statement}, 20*i)...)
				send := `"QueueUrl":"http://127.0.0.1:9324/000000000000/orders","MessageBody":"` + strings.Repeat("x", 1024) + `"`
				sends[i] = func() { s.CallRaw("SendMessage", send) }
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
		teststack.Run(t, teststack.WithPolicies(t, mode), func(_ *testing.T, s *teststack.Stack) {
			allow := object{"Policy": teststack.Policy(`{"Effect":"Allow","Action":"sqs:*"}`)}
			s.WantAs("SHOP", "CreateQueue", queueWith("shop", allow), "200")
			s.WantAs("SHOP", "SendMessage", teststack.SendParams("shop"), "200")
			s.WantAs("GUEST", "SendMessage", teststack.SendParams("shop"), "403")

			deny := object{"Policy": teststack.Policy(`{"Effect":"Deny","Action":"sqs:*"}`)}
			s.WantAs("SHOP", "SetQueueAttributes", teststack.SetAttributesParams("shop", deny), "400 either Principal or NotPrincipal")
		})
	}
}
