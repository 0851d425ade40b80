package gateway_test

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
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/movetask"
	"sqsgate/gateway/sigv4"
	"sqsgate/gateway/sns"
	"sqsgate/internal/audit"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

const (
	anyone  = `"*"`
	guest   = `{"AWS":"arn:aws:iam::000000000000:user/GUEST"}`
	service = `{"Service":"sns.amazonaws.com"}`
)

// statementOf returns a statement. more holds further members.
func statementOf(effect, principal, action string, more ...string) string {
	return `{` + strings.Join(append(more, fmt.Sprintf(`"Effect":%q,"Principal":%s,"Action":%q`, effect, principal, action)), ",") + `}`
}

func accessPolicy(statements ...string) string {
	return `{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + `]}`
}

func grantToTopic(topic string) string {
	return statementOf("Allow", service, "sqs:SendMessage", `"Condition":{"ArnEquals":{"aws:SourceArn":"`+topicPrefix+topic+`"}}`)
}

func enforcePolicies(o *gateway.Options) { o.Policies = "enforce" }

// withPolicies has a key for everything, one for the names that start with shop, and one for nothing.
func withPolicies(t testing.TB, mode string, change ...func(*gateway.Options)) parts {
	t.Helper()
	v, err := sigv4.New(sigv4.Options{OtherServices: []string{"sns"}, Keys: []sigv4.Key{
		{AccessKeyID: "ADMIN", Secret: "hush"},
		{AccessKeyID: "SHOP", Secret: "hush", Queues: []string{"shop"}, Topics: []string{"shop"}},
		{AccessKeyID: "GUEST", Secret: "hush", Actions: []string{}},
	}})
	testcheck.Must(t, err)
	return parts{log: new(testcheck.Log), gateway: func(o *gateway.Options) {
		o.Auth, o.Policies, o.Registerer = v, mode, prometheus.NewRegistry()
		o.MoveTasks, err = movetask.New(movetask.Options{Catalog: o.Catalog})
		testcheck.Must(t, err)
		for _, f := range change {
			f(o)
		}
	}}
}

// wantAs calls an action with a key, and expects a status and, after a space, a part of the response.
func (s *stack) wantAs(key, action string, params object, want string) {
	s.t.Helper()
	got, err := s.send(s.t.Context(), s.signedFor("sqs", key, s.request(action, params)))
	testcheck.Must(s.t, err)
	if status, part, _ := strings.Cut(want, " "); fmt.Sprint(got.status) != status || !strings.Contains(string(got.body), part) {
		s.t.Errorf("%s by %s with %v: %d %s, want %s", action, key, params, got.status, got.body, want)
	}
}

// store creates a queue, or replaces its policy, without any validation.
func (s *stack) store(queue string, statements ...string) {
	s.t.Helper()
	_, _, err := s.catalog.Create(s.t.Context(), catalog.CreateRequest{Name: queue})
	testcheck.Must(s.t, err)
	if len(statements) > 0 {
		_, err = s.catalog.SetAttributes(s.t.Context(), queue, settings{"Policy": accessPolicy(statements...)})
		testcheck.Must(s.t, err)
	}
}

func sendTo(queue string) object { return object{"QueueUrl": queue, "MessageBody": "m"} }

// decisions returns the values of sqsgate_policy_decisions_total that are not zero.
func (s *stack) decisions() (list []string) {
	s.t.Helper()
	registry, _ := s.metrics.(*prometheus.Registry) // withPolicies sets one
	families, err := registry.Gather()
	testcheck.Must(s.t, err)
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
		p := withPolicies(t, mode)
		inBubble(t, p, func(t *testing.T, s *stack) {
			s.wantAs("ADMIN", "CreateQueue", object{"QueueName": "shop", "Attributes": object{"Policy": accessPolicy(
				statementOf("Allow", anyone, "sqs:SendMessage"),
				statementOf("Deny", `{"AWS":"arn:aws:iam::000000000000:user/SHOP"}`, "sqs:SendMessage", `"Sid":"no-shop"`),
			)}}, "200")
			s.wantAs("ADMIN", "SendMessage", sendTo("shop"), "200")
			s.wantAs("GUEST", "SendMessage", sendTo("shop"), want.allowed)
			s.wantAs("SHOP", "SendMessage", sendTo("shop"), want.denied)
			s.wantAs("SHOP", "SendMessageBatch", object{"QueueUrl": "shop", "Entries": []object{{"Id": "a", "MessageBody": "m"}}}, want.denied)
			if got := s.rejected("SendMessage", sendTo("shop")); !strings.Contains(got, "MissingAuthenticationToken") {
				t.Errorf("%s: an unsigned request: %s", mode, got)
			}

			s.store("ungranted")
			topic := s.fanOut("t", nil)
			s.subscribeRaw(topic, "ungranted")
			s.writeBodies(topic, "1", "2")
			testcheck.Elapse(5 * time.Second)
			s.wantOutcomes("t", "ungranted", int64(len(want.delivered)), 0, 0, int64(2-len(want.delivered)))
			if diff := cmp.Diff(want.decisions, s.decisions()); diff != "" {
				t.Errorf("%s: decisions (-want +got):\n%s", mode, diff)
			}
		})
		if len(p.log.Lines(want.warning)) == 0 {
			t.Errorf("%s: the log lacks %s: %q", mode, want.warning, p.log.Lines(""))
		}
	}
}

// With policies, a key's actions are checked together with the resource. No action may miss that check.
func TestPoliciesCoverEveryAction(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "enforce"), func(t *testing.T, s *stack) {
		s.store("open", statementOf("Allow", `{"AWS":"000000000000"}`, "sqs:*"))
		s.store("closed", statementOf("Allow", anyone, "sqs:*"), statementOf("Deny", `{"AWS":"000000000000"}`, "sqs:*"))
		on := func(queue string) object {
			return object{
				"QueueUrl": queue, "QueueName": queue, "SourceArn": queuePrefix + queue, "MessageBody": "m", "ReceiptHandle": "h", "VisibilityTimeout": 1,
				"Label": "l", "AWSAccountIds": []string{"111111111111"}, "Actions": []string{"*"}, "Entries": []object{{"Id": "a"}},
				"TaskHandle": api.TaskHandle{TaskID: "6ba7b810-9dad-41d1-80b4-00c04fd430c8", SourceARN: queuePrefix + queue}.String(),
			}
		}
		for _, action := range s.server.Actions() {
			for _, queue := range []string{"open", "closed", "missing"} {
				s.wantAs("GUEST", action, on(queue), "403 Access to the resource")
			}
			if action != "ListQueues" {
				s.wantAs("ADMIN", action, on("closed"), "403 explicit deny")
			}
		}

		subscriptions := map[string]string{}
		for _, name := range []string{"open", "closed"} {
			subscriptions[name] = topicPrefix + name + ":" + s.subscribeRaw(s.fanOut(name, nil), "open").ID
		}
		// This stores the default policy, whose principal is everyone.
		s.wantOutcome(s.snsAs("ADMIN", "AddPermission", "TopicArn", topicPrefix+"open", "Label", "l", "AWSAccountId.member.1", "000000000000", "ActionName.member.1", "Publish"), "200")
		s.wantOutcome(s.snsAs("ADMIN", "SetTopicAttributes", "TopicArn", topicPrefix+"closed", "AttributeName", "Policy", "AttributeValue", accessPolicy(statementOf("Deny", anyone, "sns:*"))), "200")
		onTopic := func(topic string) []string {
			return append(newSubscription(topic, "open"), "Name", topic, "ResourceArn", topicPrefix+topic, "SubscriptionArn", subscriptions[topic], "Message", "m")
		}
		for _, action := range append(sns.Actions(), "sns:PublishBatch") {
			action = strings.TrimPrefix(action, sns.ActionPrefix)
			s.wantOutcome(s.snsAs("GUEST", action, onTopic("open")...), "403 AuthorizationError")
			if action != "ListTopics" && action != "ListSubscriptions" {
				s.wantOutcome(s.snsAs("ADMIN", action, onTopic("closed")...), "403 AuthorizationError")
			}
		}

		// The console is exempt.
		r := s.request("", nil)
		testcheck.Must(t, s.server.Console().Call(r, audit.Event{Action: "SetQueueAttributes"}, object{"QueueUrl": "closed", "Attributes": object{"Policy": ""}}))
		testcheck.Must(t, s.server.Console().CallSNS(r, audit.Event{Action: "sns:SetTopicAttributes"},
			map[string][]string{"TopicArn": {topicPrefix + "closed"}, "AttributeName": {"Policy"}, "AttributeValue": {""}}))
		s.wantAs("ADMIN", "SendMessage", sendTo("closed"), "200")
		s.wantOutcome(s.snsAs("ADMIN", "Publish", onTopic("closed")...), "200")
	})
}

func TestTopicPolicyAllows(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "enforce"), func(t *testing.T, s *stack) {
		set := func(policy string) *http.Request {
			return s.snsAs("ADMIN", "SetTopicAttributes", "TopicArn", topicPrefix+"t", "AttributeName", "Policy", "AttributeValue", policy)
		}
		s.fanOut("t", nil)
		s.wantOutcome(set(accessPolicy(`{"Sid":"a"}`)), `400 InvalidParameter Invalid parameter: Policy: statement "a": its Effect`)
		s.wantOutcome(set(accessPolicy(statementOf("Allow", guest, "sns:*", `"Condition":{"StringLikeIfExists":{"sns:Endpoint":"*:guest-*"}}`))), "200")
		s.wantOutcome(s.snsAs("GUEST", "Publish", "TopicArn", topicPrefix+"t", "Message", "m"), "200")
		s.wantOutcome(s.snsAs("GUEST", "CreateTopic", newTopic("t")...), "403")
		for _, queue := range []string{"guest-1", "other"} {
			s.store(queue, statementOf("Allow", guest, "sqs:SendMessage"))
		}
		s.wantOutcome(s.snsAs("GUEST", "Subscribe", newSubscription("t", "other")...), "403")
		s.wantOutcome(s.snsAs("GUEST", "Subscribe", newSubscription("t", "guest-2")...), "403")
		s.wantOutcome(s.snsAs("GUEST", "Subscribe", newSubscription("t", "guest-1")...), "200")
		if got := s.serveXML(s.snsAs("GUEST", "ListSubscriptionsByTopic", "TopicArn", topicPrefix+"t")).text("Endpoint"); got != queuePrefix+"guest-1" {
			t.Errorf("the subscriptions are %q", got)
		}
		// A queue that accepts only its topic can be subscribed.
		s.store("strict", grantToTopic("t"), statementOf("Deny", anyone, "sqs:SendMessage", `"Condition":{"ArnNotEquals":{"aws:SourceArn":"`+topicPrefix+`t"}}`))
		s.wantOutcome(s.snsAs("ADMIN", "Subscribe", newSubscription("t", "strict")...), "200")
	})
}

func TestPolicyConditionsSeeTheRequest(t *testing.T) {
	t.Parallel()
	p := withPolicies(t, "enforce", func(o *gateway.Options) { o.Forwarders = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} })
	inBubble(t, p, func(t *testing.T, s *stack) {
		s.store("q",
			statementOf("Allow", guest, "sqs:SendMessage", `"Condition":{"IpAddress":{"aws:SourceIp":["203.0.113.0/24","10.0.0.1"]}}`),
			statementOf("Deny", anyone, "sqs:SendMessage", `"Condition":{"Bool":{"aws:SecureTransport":false}}`))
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
			r := s.signedFor("sqs", "GUEST", s.request("SendMessage", sendTo("q")))
			r.RemoteAddr, r.Header["X-Forwarded-Proto"] = tt.remote+":1000", []string{tt.scheme}
			if tt.address != "" {
				r.Header.Set("X-Forwarded-For", tt.address)
			}
			w := httptest.NewRecorder()
			s.handler.ServeHTTP(w, r)
			if w.Code != tt.want {
				t.Errorf("%+v: %d %s", tt, w.Code, w.Body)
			}
		}

		s.store("timed", statementOf("Allow", guest, "sqs:*", `"Condition":{"DateLessThan":{"aws:CurrentTime":"2000-01-01T00:01:00Z"},"StringNotEquals":{"aws:ResourceTag/env":"prod"},`+
			`"ForAllValues:StringEquals":{"aws:TagKeys":"env"}}`))
		s.wantAs("GUEST", "TagQueue", object{"QueueUrl": "timed", "Tags": object{"owner": "guest"}}, "403")
		s.wantAs("GUEST", "TagQueue", object{"QueueUrl": "timed", "Tags": object{"env": "prod"}}, "200")
		s.wantAs("GUEST", "SendMessage", sendTo("timed"), "403")
		s.wantAs("ADMIN", "UntagQueue", object{"QueueUrl": "timed", "TagKeys": []string{"env"}}, "200")
		s.wantAs("GUEST", "SendMessage", sendTo("timed"), "200")
		testcheck.Elapse(time.Minute)
		s.wantAs("GUEST", "SendMessage", sendTo("timed"), "403")

		s.store("regional", statementOf("Deny", anyone, "sqs:*", `"Resource":"arn:aws:sqs:eu-west-3:000000000000:regional"`))
		s.wantAs("ADMIN", "SendMessage", sendTo("regional"), "403")
		s.store("stored")
		s.wantAs("ADMIN", "SendMessage", sendTo("stored"), "200") // this grant must not outlive the policy
		s.store("stored", statementOf("Deny", anyone, "sqs:SendMessage", `"Condition":{"DateAfter":{"k":1}}`))
		s.wantAs("ADMIN", "SendMessage", sendTo("stored"), "403")
	})
}

func TestPoliciesApplyToIndirectPaths(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	redrive := func(queue, target string) object {
		return object{"QueueUrl": queue, "Attributes": object{"RedrivePolicy": `{"deadLetterTargetArn":"` + queuePrefix + target + `","maxReceiveCount":1}`}}
	}
	s := withPolicies(t, "enforce", func(o *gateway.Options) { o.Audit = log }).serve(t)
	for _, queue := range []string{"shop", "shop-dead", "guarded", "foreign"} {
		s.store(queue)
	}
	s.store("shared", statementOf("Allow", anyone, "sqs:SendMessage"))
	s.wantOutcome(s.snsAs("ADMIN", "CreateTopic", newTopic("feed", "YdbTopic", "guarded")...), "200")
	s.wantAs("ADMIN", "CreateQueue", object{"QueueName": "guarded@other"}, "200")
	s.wantAs("ADMIN", "SetQueueAttributes", redrive("guarded", "shop-dead"), "200")
	s.store("guarded", statementOf("Deny", anyone, "sqs:*Message", `"Sid":"keep-out"`))

	s.wantAs("SHOP", "SetQueueAttributes", redrive("shop", "shared"), "200")
	s.wantAs("SHOP", "SetQueueAttributes", redrive("shop", "foreign"), "403")
	s.wantAs("ADMIN", "SetQueueAttributes", redrive("shop", "guarded"), "403")
	s.wantAs("ADMIN", "StartMessageMoveTask", object{"SourceArn": queuePrefix + "shop-dead"}, "403")
	s.wantAs("ADMIN", "StartMessageMoveTask", object{"SourceArn": queuePrefix + "shop-dead", "DestinationArn": queuePrefix + "guarded"}, "403")
	s.wantAs("SHOP", "StartMessageMoveTask", object{"SourceArn": queuePrefix + "shop-dead", "DestinationArn": queuePrefix + "shared"}, "200")
	s.wantAs("ADMIN", "SendMessage", sendTo("guarded@other"), "403")
	s.wantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": "guarded@new"}, "403")
	s.wantOutcome(s.snsAs("ADMIN", "CreateTopic", newTopic("feed-2", "YdbTopic", "guarded")...), "403")
	s.wantOutcome(s.snsAs("ADMIN", "Publish", "TopicArn", topicPrefix+"feed", "Message", "m"), "403")
	s.wantOutcome(s.snsAs("ADMIN", "Subscribe", newSubscription("feed", "shop")...), "403")

	var got []string
	for _, e := range auditRecords(t, log, path) {
		if e.Outcome == audit.Denied {
			got = append(got, e.Policy)
		}
	}
	if len(got) != 9 || got[0] != "no statement in the policy of "+queuePrefix+"foreign allows sqs:SendMessage to arn:aws:iam::000000000000:user/SHOP" ||
		slices.ContainsFunc(got[1:], func(reason string) bool {
			return !strings.HasPrefix(reason, `statement "keep-out" in the policy of `+queuePrefix+"guarded denies sqs:")
		}) {
		t.Errorf("the audit log has the denials %q", got)
	}
}

func TestRestrictedTaskSparesFormerSources(t *testing.T) {
	t.Parallel()
	var runner *movetask.Runner
	inBubble(t, withPolicies(t, "off", func(o *gateway.Options) { runner = o.MoveTasks }), func(t *testing.T, s *stack) {
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { testcheck.Must(t, runner.Run(ctx, s.server)) })
		defer running.Wait()
		defer stop()
		s.store("shop-dead")
		for _, queue := range []string{"shop", "bank"} {
			redrive := object{"RedrivePolicy": `{"deadLetterTargetArn":"` + queuePrefix + `shop-dead","maxReceiveCount":1}`}
			s.wantAs("ADMIN", "CreateQueue", object{"QueueName": queue, "Attributes": redrive}, "200")
			s.wantAs("ADMIN", "SendMessage", sendTo(queue), "200")
			for range 2 {
				s.wantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": queue, "VisibilityTimeout": 0, "WaitTimeSeconds": 1}, "200")
			}
		}
		s.wantAs("ADMIN", "SetQueueAttributes", object{"QueueUrl": "bank", "Attributes": object{"RedrivePolicy": ""}}, "200")
		source := object{"SourceArn": queuePrefix + "shop-dead"}
		for _, step := range []struct{ key, task, bank string }{{"SHOP", "no longer uses this dead-letter queue", "0"}, {"ADMIN", "COMPLETED", "1"}} {
			s.wantAs(step.key, "StartMessageMoveTask", source, "200")
			testcheck.Elapse(time.Minute)
			s.wantAs(step.key, "ListMessageMoveTasks", source, "200 "+step.task)
			for queue, want := range map[string]string{"shop": "1", "bank": step.bank} {
				s.wantAs("ADMIN", "GetQueueAttributes", object{"QueueUrl": queue, "AttributeNames": []string{"All"}}, `200 "ApproximateNumberOfMessages":"`+want+`"`)
			}
		}
	})
}

func TestGetQueueURLCreatesOnlyWithPermission(t *testing.T) {
	t.Parallel()
	v, err := sigv4.New(sigv4.Options{Keys: []sigv4.Key{{AccessKeyID: "READER", Secret: "hush", Actions: []string{"GetQueueUrl"}}}})
	testcheck.Must(t, err)
	newStack(t, func(o *gateway.Options) { o.Auth, o.AutoCreateQueues = v, true }).wantAs("READER", "GetQueueUrl", object{"QueueName": "q"}, "400 QueueDoesNotExist")
}

func TestDeniedPublicationsAreDeadLetters(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{gateway: enforcePolicies}, func(t *testing.T, s *stack) {
		s.store("granted", grantToTopic("t"))
		s.store("dead", grantToTopic("t"))
		s.store("kept", grantToTopic("other"))
		s.store("lost", grantToTopic("t"), statementOf("Deny", anyone, "sqs:SendMessage"))
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "granted")
		sub := s.subscribeRaw(topic, "kept", "RedrivePolicy", deadLettersTo("dead"))
		s.subscribeRaw(topic, "lost", "RedrivePolicy", deadLettersTo("kept"))
		s.writeBodies(topic, "1")
		testcheck.Elapse(5 * time.Second)
		s.wantOutcomes("t", "lost", 0, 0, 0, 1)
		if got := s.subscriptionStatus("t", "lost").LastRejection; !strings.HasPrefix(got, "statement 2 in") || !strings.Contains(got, "dead-letter queue, because no statement") {
			t.Errorf("the last rejection is %q", got)
		}
		want := codec.Origin{
			Subscription: topicPrefix + "t:" + sub.ID, Queue: "kept",
			Reason: "no statement in the policy of " + queuePrefix + "kept allows sqs:SendMessage to " + topicPrefix + "t",
		}
		var dead codec.Record
		for _, m := range s.read("/local/dead", 0)[0].Metadata {
			dead.Metadata = append(dead.Metadata, codec.Item{Key: m.Key, Value: m.Value})
		}
		if got := codec.OriginOf(dead); got != want {
			t.Errorf("the dead letter has the origin %+v, want %+v", got, want)
		}
		s.store("kept", grantToTopic("t"))
		s.writeBodies(topic, "2")
		testcheck.Elapse(5 * time.Second)
		s.wantBodies("granted", "1", "2")
		s.wantBodies("dead", "1")
		s.wantBodies("kept", "2", "2") // one is the dead letter of lost
	})
}

// An owner that cannot read the catalog applies neither a revoked grant nor a lifted denial.
func TestDeliveriesWaitForTheCurrentPolicy(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := (&fleet{t: t, net: newNetwork(), before: func() {}, configure: enforcePolicies}).open([]string{"a", "b"})
		f.all[0].store("revoked", grantToTopic("t"))
		f.all[0].store("granted")
		topic := f.all[0].fanOut("t", nil)
		f.all[0].subscribeRaw(topic, "revoked")
		f.all[0].subscribeRaw(topic, "granted")
		testcheck.Elapse(5 * time.Second)
		owner, other := f.topicOwner("t", "granted")
		mend := owner.blindToTheCatalog()
		other.store("revoked", grantToTopic("other"))
		other.store("granted", grantToTopic("t"))
		other.writeBodies(topic, "1")
		testcheck.Elapse(time.Minute)
		mend()
		testcheck.Elapse(time.Minute)
		other.wantBodies("revoked")
		other.wantBodies("granted", "1")
	})
}

// BenchmarkSendUnderPolicy alternates between sends to a queue without a policy and to one with 20 statements,
// and reports the ratio of their median durations. Each of the denies is evaluated up to its condition.
func BenchmarkSendUnderPolicy(b *testing.B) {
	for name, statement := range map[string]string{
		"topics": grantToTopic("t"),
		"denies": statementOf("Deny", anyone, "sqs:Send*", `"Resource":"arn:aws:sqs:*:000000000000:*"`, `"Condition":{"IpAddress":{"aws:SourceIp":"203.0.113.0/24"}}`),
	} {
		b.Run(name, func(b *testing.B) {
			var sends [2]func()
			for i, mode := range []string{"off", "enforce"} {
				s := assemble(b, func(o *gateway.Options) { o.Policies = mode })
				s.store("orders", slices.Repeat([]string{statement}, 20*i)...)
				send := ordersURL + `,"MessageBody":"` + strings.Repeat("x", benchBody) + `"`
				sends[i] = func() { s.handle("SendMessage", send) }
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
		inBubble(t, withPolicies(t, mode), func(_ *testing.T, s *stack) {
			allow := object{"Policy": accessPolicy(`{"Effect":"Allow","Action":"sqs:*"}`)}
			s.wantAs("SHOP", "CreateQueue", queueWith("shop", allow), "200")
			s.wantAs("SHOP", "SendMessage", sendTo("shop"), "200")
			s.wantAs("GUEST", "SendMessage", sendTo("shop"), "403")

			deny := object{"Policy": accessPolicy(`{"Effect":"Deny","Action":"sqs:*"}`)}
			s.wantAs("SHOP", "SetQueueAttributes", changeOf("shop", deny), "400 either Principal or NotPrincipal")
		})
	}
}
