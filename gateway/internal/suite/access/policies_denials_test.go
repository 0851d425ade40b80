package access_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/declare"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// These tests try each way in which a denial of SNS deliveries can begin, continue and end.

// deployment is a gateway that can be restarted. It has the SNS topic "t", to which the queue "q" is subscribed.
type deployment struct {
	*teststack.Stack
	t      *testing.T
	server *testserver.Server
}

// deploy runs a test on a deployment whose queue has had a policy with the statements for a minute.
func deploy(t *testing.T, mode string, statements func() []string, test func(*deployment)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := &deployment{t: t, server: testserver.Start(t, topicd.Options{Latency: 5 * time.Millisecond})}
		d.start(mode)
		d.StoreQueue("q", statements()...)
		d.SubscribeRaw(d.CreateSNSTopic("t", nil), "q")
		testcheck.Elapse(time.Minute)
		test(d)
	})
}

func (d *deployment) start(mode string, file ...declare.Queue) {
	d.Stack = teststack.New(d.t, teststack.Options{
		SharedServer: d.server, Log: new(testcheck.Log),
		Gateway: func(o *gateway.Options) { o.Policies, o.Declarations = mode, file },
		Catalog: func(o *catalog.Options) { o.RecordSettings = true },
	})
}

func (d *deployment) restart(mode string, file ...declare.Queue) {
	d.ShutDown()
	testcheck.Elapse(time.Second)
	d.start(mode, file...)
	testcheck.Elapse(100 * time.Millisecond)
}

// restartWithPolicy restarts the gateway with a configuration file that gives the queue a policy.
func (d *deployment) restartWithPolicy(statements ...string) {
	q := declare.Queue{Name: "q", Attributes: teststack.Attributes{"Policy": teststack.Policy(statements...)}}
	d.restart("enforce", q)
	d.publish("early")
	d.Declare(teststack.Declarations{Queues: []declare.Queue{q}})
}

func (d *deployment) publish(bodies ...string) { d.Publish(d.CreateSNSTopic("t", nil), bodies...) }

func (d *deployment) setPolicy(statements ...string) {
	d.Call("SetQueueAttributes", teststack.SetAttributesParams("q", object{"Policy": teststack.Policy(statements...)}))
}

func (d *deployment) tag(key string) {
	d.Call("TagQueue", object{"QueueUrl": "q", "Tags": object{key: "yes"}})
}

func (d *deployment) untag(key string) {
	d.Call("UntagQueue", object{"QueueUrl": "q", "TagKeys": []string{key}})
}

func (d *deployment) storedDenials() string {
	sub, _, _ := d.Catalog.SNS().Cached(entry.Subscription("t", "q"))
	return sub.Attributes["YdbDenials"]
}

func (d *deployment) storeDenials(record string) {
	_, err := d.Catalog.SetAttributes(d.t.Context(), entry.Subscription("t", "q"), teststack.Attributes{"YdbDenials": record})
	testcheck.Must(d.t, err)
}

// forgetDenials leaves the subscription as release 0.20 stores it.
func (d *deployment) forgetDenials() { d.storeDenials("") }

// wantNoRecord checks that the subscription has forgotten its denials.
func (d *deployment) wantNoRecord() {
	d.t.Helper()
	testcheck.Elapse(2 * time.Minute)
	if record := d.storedDenials(); record != "" {
		d.t.Errorf("the subscription still stores %s", record)
	}
}

// keepPublishing publishes numbers without a pause. The function that it returns stops that.
func (d *deployment) keepPublishing() (stop func()) {
	topic := d.CreateSNSTopic("t", nil)
	ctx, cancel := context.WithCancel(d.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			d.Publish(topic, strconv.Itoa(i))
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// allowedUnlessTagged returns a policy that denies deliveries while its queue has the tag "closed".
func allowedUnlessTagged() []string {
	byTag := teststack.Statement("Deny", teststack.SNSPrincipal, "sqs:SendMessage", `"Condition":{"Null":{"aws:ResourceTag/closed":"false"}}`)
	return []string{allowed()[0], byTag}
}

func allowed() []string {
	return []string{teststack.Statement("Allow", teststack.SNSPrincipal, "sqs:SendMessage", `"Sid":"sns"`)}
}

// deniedBetween returns a policy that denies deliveries for a period, which is given in seconds from now.
func deniedBetween(from, to int64) func() []string {
	return func() []string {
		now := time.Now().Unix()
		period := fmt.Sprintf(`"Condition":{"DateGreaterThan":{"aws:EpochTime":"%d"},"DateLessThan":{"aws:EpochTime":"%d"}}`, now+from, now+to)
		return []string{allowDeliveries(), teststack.Statement("Deny", teststack.SNSPrincipal, "sqs:SendMessage", period)}
	}
}

func TestBusySubscriptionThatIsUpToDateHoldsNothingBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		policy func() []string
		deny   func(*deployment)
	}{
		"SetQueueAttributes": {allowed, func(d *deployment) { d.setPolicy(denyDeliveries()) }},
		"RemovePermission":   {allowed, func(d *deployment) { d.Call("RemovePermission", object{"QueueUrl": "q", "Label": "sns"}) }},
		"TagQueue":           {allowedUnlessTagged, func(d *deployment) { d.tag("closed") }},
		"date":               {deniedBetween(61, 3600), func(*deployment) { testcheck.Elapse(2 * time.Second) }},
	} {
		t.Run(name, func(t *testing.T) {
			deploy(t, "enforce", c.policy, func(d *deployment) {
				stop := d.keepPublishing()
				testcheck.Elapse(200 * time.Millisecond)
				d.publish("owed")
				c.deny(d)
				d.publish("denied")
				stop()
				testcheck.Elapse(22 * time.Second)
				wantWaiting(d.Stack, "q", 0)

				d.setPolicy(allowDeliveries())
				if got := d.Drain("q"); !slices.Contains(got, "owed") || slices.Contains(got, "denied") {
					t.Errorf("the queue has got %q", got)
				}
				d.wantNoRecord()
			})
		})
	}
}

func TestDenialWithoutACallHoldsNothingBack(t *testing.T) {
	t.Parallel()
	for name, deny := range map[string]func(*deployment){
		"mode": func(d *deployment) { d.restart("enforce") },
		"file": func(d *deployment) { d.restartWithPolicy(denyDeliveries()) },
		"recreated queue": func(d *deployment) {
			d.restart("enforce")
			d.Call("DeleteQueue", object{"QueueUrl": "q"})
			d.forgetDenials()
			testcheck.Elapse(time.Minute)
			d.StoreQueue("q")
		},
	} {
		t.Run(name, func(t *testing.T) {
			deploy(t, "deny", func() []string { return nil }, func(d *deployment) {
				deny(d)
				d.publish("denied")
				testcheck.Elapse(22 * time.Second)
				wantWaiting(d.Stack, "q", 0)
				d.setPolicy(allowDeliveries())
				d.WantDrained("q")
			})
		})
	}
}

func TestChangeThatLeavesASubscriptionDeniedIsNoNewDenial(t *testing.T) {
	t.Parallel()
	permission := object{"QueueUrl": "q", "Label": "l", "AWSAccountIds": []string{"111122223333"}, "Actions": []string{"SendMessage"}}
	for name, change := range map[string]func(*deployment){
		"policy":        func(d *deployment) { d.setPolicy(allowDeliveries(), denyDeliveries()) },
		"AddPermission": func(d *deployment) { d.Call("AddPermission", permission) },
		"tags":          func(d *deployment) { d.tag("other") },
		"mode":          func(d *deployment) { d.restart("deny") },
		"file":          func(d *deployment) { d.restartWithPolicy(allowDeliveries(), denyDeliveries()) },
		"attribute and restart": func(d *deployment) {
			d.Call("SetQueueAttributes", teststack.SetAttributesParams("q", object{"VisibilityTimeout": "5"}))
			d.restart("enforce")
		},
		"dead-letter queue that denies too": func(d *deployment) {
			d.StoreQueue("dead", denyDeliveries())
			sub := d.SubscribeRaw(d.CreateSNSTopic("t", nil), "q")
			d.CallSNS("SetSubscriptionAttributes", "SubscriptionArn", teststack.TopicARNPrefix+"t:"+sub.ID,
				"AttributeName", "RedrivePolicy", "AttributeValue", teststack.SubscriptionRedrivePolicy("dead"))
		},
	} {
		for _, upgraded := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " upgraded=", upgraded), func(t *testing.T) {
				deploy(t, "enforce", func() []string { return []string{denyDeliveries()} }, func(d *deployment) {
					d.publish("before")
					if upgraded {
						d.forgetDenials()
						d.restart("enforce")
						testcheck.Elapse(5 * time.Second)
					}
					change(d)
					d.publish("after")
					testcheck.Elapse(22 * time.Second)
					wantWaiting(d.Stack, "q", 0)
				})
			})
		}
	}
}

func TestRestartChangesNoVerdictBehindABacklog(t *testing.T) {
	t.Parallel()
	byPolicy := func(d *deployment) { d.setPolicy(denyDeliveries()) }
	byCall := func(d *deployment) { d.setPolicy(allowDeliveries()) }
	unrecorded := func(d *deployment) {
		byPolicy(d)
		d.forgetDenials()
	}
	for name, c := range map[string]struct {
		policy     func() []string
		deny, lift func(*deployment)
		also       []string
	}{
		"call":        {policy: allowed, deny: byPolicy, lift: byCall},
		"file":        {policy: allowed, deny: byPolicy, lift: func(d *deployment) { d.restartWithPolicy(allowDeliveries()) }, also: []string{"early"}},
		"mode":        {policy: allowed, deny: byPolicy, lift: func(d *deployment) { d.restart("off") }},
		"tags":        {policy: allowedUnlessTagged, deny: func(d *deployment) { d.tag("closed") }, lift: func(d *deployment) { d.untag("closed") }},
		"date":        {policy: deniedBetween(65, 120), deny: func(*deployment) {}, lift: func(*deployment) { testcheck.Elapse(10 * time.Second) }},
		"lost record": {policy: allowed, deny: unrecorded, lift: byCall},
	} {
		t.Run(name, func(t *testing.T) {
			deploy(t, "enforce", c.policy, func(d *deployment) {
				restore := d.RejectWriteSessions("q")
				d.publish("backlog")
				c.deny(d)
				testcheck.Elapse(afterAttempt)
				d.publish("denied")
				testcheck.Elapse(35 * time.Second)
				d.restart("enforce")
				d.publish("young")
				c.lift(d)
				d.publish("allowed")

				testcheck.Elapse(2 * time.Minute)
				d.restart("off")
				restore()
				testcheck.Elapse(afterAttempt)
				got := slices.Sorted(slices.Values(d.Drain("q")))
				if want := slices.Sorted(slices.Values(append(c.also, "backlog", "young", "allowed"))); !slices.Equal(got, want) {
					t.Errorf("the queue has got %q, want %q", got, want)
				}
				d.wantNoRecord()
			})
		})
	}
}

// A failed write keeps the record of a denial that is lifted. Here no other gateway runs until the queue has changed again.
func TestUnwatchedEndOfADenialLosesNoBacklog(t *testing.T) {
	t.Parallel()
	deny := func(d *deployment) { d.setPolicy(denyDeliveries()) }
	restart := func(d *deployment) { d.restart("enforce") }
	for name, c := range map[string]struct {
		change, restart func(*deployment)
		also            []string
	}{
		"attribute": {restart: restart, change: func(d *deployment) {
			d.Call("SetQueueAttributes", teststack.SetAttributesParams("q", object{"VisibilityTimeout": "5"}))
		}},
		"denial":                     {change: deny, restart: restart},
		"denial that the file lifts": {change: deny, restart: func(d *deployment) { d.restartWithPolicy(allowDeliveries()) }, also: []string{"early"}},
	} {
		t.Run(name, func(t *testing.T) {
			deploy(t, "enforce", func() []string { return []string{denyDeliveries()} }, func(d *deployment) {
				stale := d.storedDenials()
				restore := d.RejectWriteSessions("q")
				d.setPolicy(allowDeliveries())
				d.publish("backlog")
				testcheck.Elapse(time.Minute)
				c.change(d)
				d.storeDenials(stale)

				c.restart(d)
				restore()
				testcheck.Elapse(time.Minute)
				d.setPolicy(allowDeliveries())
				d.WantDrained("q", append([]string{"backlog"}, c.also...)...)
				d.wantNoRecord()
			})
		})
	}
}

// The owner of the topic may be stopping, so the other gateways must not leave the record to it.
func TestGatewayThatDeliversNothingRecordsTheEndOfADenial(t *testing.T) {
	t.Parallel()
	deploy(t, "enforce", func() []string { return []string{denyDeliveries()} }, func(d *deployment) {
		testcheck.Elapse(10 * time.Second) // The next periodic review is 20 seconds away.
		stale := d.storedDenials()
		d.setPolicy(allowDeliveries())
		d.storeDenials(stale)

		testcheck.Elapse(2 * time.Second)
		if record := d.storedDenials(); !strings.Contains(record, `"until"`) {
			t.Errorf("the subscription stores %s", record)
		}
	})
}

func TestBacklogOutlastsManyDenials(t *testing.T) {
	t.Parallel()
	deploy(t, "deny", allowed, func(d *deployment) {
		restore := d.RejectWriteSessions("q")
		const remembered = 32
		want := []string{"denied 0"}
		for i := range remembered + 1 {
			d.publish(strconv.Itoa(i))
			want = append(want, strconv.Itoa(i))
			d.setPolicy(denyDeliveries())
			d.publish(fmt.Sprint("denied ", i))
			testcheck.Elapse(21 * time.Second)
			d.setPolicy(allowDeliveries())
		}

		restore()
		testcheck.Elapse(afterAttempt)
		if got := slices.Sorted(slices.Values(d.Drain("q"))); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			t.Errorf("the queue has got %q, want %q", got, want)
		}
		d.wantNoRecord()
	})
}

func TestDeadLetterQueueGetsNoMessageThatBothQueuesDeniedForGood(t *testing.T) {
	t.Parallel()
	inEnforcingModes(t, func(_ *testing.T, s *teststack.Stack, _ string) {
		s.StoreQueue("q", allowDeliveries())
		s.StoreQueue("dead", denyDeliveries())
		restore := publishBacklog(s, "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		s.StoreQueue("q", denyDeliveries())
		s.Publish(s.CreateSNSTopic("t", nil), "denied")
		testcheck.Elapse(time.Minute)
		restore()

		s.StoreQueue("dead", allowDeliveries())
		testcheck.Elapse(2 * time.Second)
		s.WantDeliveries("t", "q", 0, 0, 3, 1)
	})
}

// The new owner returns to the last checkpoint, and examines the delivered message again.
func TestFailoverJustAfterADenialHoldsNothingBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: 5 * time.Millisecond, Gateway: teststack.EnforcePolicies, Log: new(testcheck.Log)}, "a", "b")
		f.All[0].StoreQueue("q", allowDeliveries())
		topic := f.All[0].CreateSNSTopic("t", nil)
		f.All[0].SubscribeRaw(topic, "q")
		testcheck.Elapse(time.Minute)
		owner, other := f.SubscriptionOwner("t", "q")

		other.Publish(topic, "owed")
		other.StoreQueue("q", denyDeliveries())
		f.Kill(owner)
		other.Publish(topic, "denied")
		testcheck.Elapse(time.Minute)
		wantWaiting(other.Stack, "q", 0)
		other.StoreQueue("q", allowDeliveries())
		other.WantDrained("q", "owed")
	})
}

func TestEndOfABriefDenialCostsNoRoundTrip(t *testing.T) {
	t.Parallel()
	deploy(t, "enforce", allowed, func(d *deployment) {
		timed := func() time.Duration {
			began := time.Now()
			d.setPolicy(allowDeliveries())
			return time.Since(began)
		}
		usual := timed()
		d.setPolicy(denyDeliveries())
		if took := timed(); took > usual {
			t.Errorf("the end of a brief denial took %v, and another change %v", took, usual)
		}
		d.wantNoRecord()
	})
}

func TestBacklogOfASplitTopicOutlastsADenial(t *testing.T) {
	t.Parallel()
	deploy(t, "deny", allowed, func(d *deployment) {
		restore := d.RejectWriteSessions("q")
		split := func(partition int64) {
			testcheck.Must(t, d.Control.Split(teststack.StateRoot+"/sns/t", partition))
			testcheck.Elapse(time.Second)
		}
		d.publish("0", "1")
		split(0)
		d.publish("2", "3")
		d.setPolicy(denyDeliveries())
		d.publish("denied")
		split(1)
		split(2)
		d.publish("denied too")
		testcheck.Elapse(time.Minute)
		d.restart("deny")

		restore()
		d.setPolicy(allowDeliveries())
		testcheck.Elapse(afterAttempt)
		if got := slices.Sorted(slices.Values(d.Drain("q"))); !slices.Equal(got, teststack.Numbers(0, 4)) {
			t.Errorf("the queue has got %q", got)
		}
		d.wantNoRecord()
	})
}

func TestBacklogOutlastsADenialThatANewQueueOnThePathBegins(t *testing.T) {
	t.Parallel()
	inEnforcingModes(t, func(t *testing.T, s *teststack.Stack, _ string) {
		s.StoreQueue("q@billing", allowDeliveries())
		restore := publishBacklog(s, "q@billing")
		_, _, err := s.Catalog.Create(t.Context(), catalog.CreateRequest{Name: "q", Attributes: teststack.Attributes{"Policy": teststack.Policy(denyDeliveries())}})
		testcheck.Must(t, err)
		testcheck.Elapse(afterAttempt)
		restore()
		testcheck.Elapse(time.Minute)
		wantWaiting(s, "q@billing", 3)
	})
}

func TestPastDenialCoversNoMessageAfterTheClockIsSetBack(t *testing.T) {
	t.Parallel()
	var server testfault.Clock
	opts := teststack.WithPolicies(t, "deny")
	opts.Server = func(o *topicd.Options) { o.Clock = &server }
	opts.Consumer = func(o *consumer.Options) { o.CheckClock = true }
	teststack.Run(t, opts, func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("q", allowDeliveries())
		restore := publishBacklog(s, "q")
		topic := s.CreateSNSTopic("t", nil)
		s.StoreQueue("q", denyDeliveries())
		s.Publish(topic, "denied")
		testcheck.Elapse(10 * time.Minute)
		s.StoreQueue("q", allowDeliveries())
		testcheck.Elapse(time.Minute)

		server.Set(-5 * time.Minute)
		s.Publish(topic, "allowed")
		testcheck.Elapse(10 * time.Minute)
		restore()
		testcheck.Elapse(afterAttempt)
		s.WantDeliveries("t", "q", 4, 0, 0, 1)
	})
}

func TestDenialsAreHidden(t *testing.T) {
	t.Parallel()
	deploy(t, "deny", func() []string { return []string{denyDeliveries()} }, func(d *deployment) {
		arn := teststack.TopicARNPrefix + "t:" + d.SubscribeRaw(d.CreateSNSTopic("t", nil), "q").ID
		if keys := d.CallSNS("GetSubscriptionAttributes", "SubscriptionArn", arn).Texts["key"]; slices.Contains(keys, "YdbDenials") {
			t.Errorf("the attributes are %q", keys)
		}
		d.WantSNS(d.SNSRequest("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "YdbDenials", "AttributeValue", ""), "400 InvalidParameter")
	})
}
