package topics_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// These tests change a subscription's settings while it has undelivered messages.

func setRequest(s *teststack.Stack, arn, name, value string) *http.Request {
	return s.SNSRequest("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", name, "AttributeValue", value)
}

// onlyVersion returns a filter policy for the bodies of event.
func onlyVersion(version int) string { return fmt.Sprintf(`{"version":[%d]}`, version) }

// event returns a body that names its version, and the version that the filter accepts when it is published.
func event(version, accepted int) string {
	return fmt.Sprintf(`{"version":%d,"accepted":%d}`, version, accepted)
}

func subscribeToVersion(s *teststack.Stack, name string, version int) string {
	return subscribeNew(s, name, "FilterPolicyScope", "MessageBody", "FilterPolicy", onlyVersion(version))
}

func TestBacklogKeepsItsFiltersAcrossSplitsAndARestart(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"t", "t.fifo"} {
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{Latency: latency})
			s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
			arn := subscribeToVersion(s, name, 0)
			restore := s.RejectWriteSessions(name)

			var want []string
			for accepted := range 3 {
				publishEach(s, name, event(0, accepted), event(1, accepted), event(2, accepted))
				want = append(want, event(accepted, accepted))
				testcheck.Elapse(time.Minute)

				began := time.Now()
				s.WantSNS(setRequest(s, arn, "FilterPolicy", onlyVersion(accepted+1)), "200")
				if took := time.Since(began); took > 10*latency {
					t.Errorf("%s: the change took %v", name, took)
				}
				if accepted == 1 {
					testcheck.Must(t, s.Control.Split(teststack.StateRoot+"/sns/"+name, 0))
				}
			}
			publishEach(s, name, event(2, 3), event(3, 3))

			testcheck.Must(t, s.Consumer.Close(t.Context()))
			restore()
			s = s.Restart(t, server)
			testcheck.Elapse(time.Minute)
			wantArrived(s, name, append(want, event(3, 3))...)
		})
	}
}

func TestFilterOfAnUnreadMessageIsKeptThroughAnyGateway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency, Log: new(testcheck.Log)}, "a", "b")
		arn := subscribeToVersion(f.All[0].Stack, "t", 0)
		testcheck.Elapse(time.Second)
		defer f.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction != topicd.FromClient && p.Method == "StreamRead" && p.Path == teststack.StateRoot+"/sns/t" {
				return topicd.Fault{Delay: time.Second}
			}
			return topicd.Fault{}
		})()

		var want []string
		for accepted := range 4 {
			publisher, admin := f.All[accepted%2], f.All[accepted/2]
			publishEach(publisher.Stack, "t", event(accepted, accepted), event(accepted+1, accepted))
			want = append(want, event(accepted, accepted))
			admin.WantSNS(setRequest(admin.Stack, arn, "FilterPolicy", onlyVersion(accepted+1)), "200")
		}
		testcheck.Elapse(time.Minute)
		wantArrived(f.All[0].Stack, "t", want...)
	})
}

func TestReplacedSettingsAreHidden(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		arn := subscribeToVersion(s, "t", 1)
		defer s.RejectWriteSessions("t")()
		publishEach(s, "t", event(1, 1))
		keys := func() []string { return s.CallSNS("GetSubscriptionAttributes", "SubscriptionArn", arn).Texts["key"] }
		before, shown := keys(), len(s.SubscriptionStatus("t", "t").Attributes)

		s.WantSNS(setRequest(s, arn, "FilterPolicy", onlyVersion(2)), "200")
		if after := keys(); !slices.Equal(after, before) {
			t.Errorf("the attributes are %q, want %q", after, before)
		}
		if got := s.SubscriptionStatus("t", "t").Attributes; len(got) != shown {
			t.Errorf("the admin API shows %v", got)
		}
		s.WantSNS(setRequest(s, arn, "YdbReplacedSettings", ""), "400 InvalidParameter")
	})
}

func TestChangeIsRefusedWhileTooManySettingsAreInUse(t *testing.T) {
	t.Parallel()
	for padding, fitting := range map[int]int{0: 32, 100 << 10: 2} {
		teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
			policy := func(version int) string {
				return fmt.Sprintf(`{"version":[%d,"%s"]}`, version, strings.Repeat("x", padding))
			}
			arn := subscribeNew(s, "t", "FilterPolicyScope", "MessageBody", "FilterPolicy", policy(0))
			restore := s.RejectWriteSessions("t")

			var want []string
			for version := range fitting {
				want = append(want, event(version, version))
				publishEach(s, "t", want[version])
				s.WantSNS(setRequest(s, arn, "FilterPolicy", policy(-1)), "200") // Nothing is published under this one.
				s.WantSNS(setRequest(s, arn, "FilterPolicy", policy(version+1)), "200")
			}
			want = append(want, event(fitting, fitting))
			publishEach(s, "t", want[fitting])
			s.WantSNS(setRequest(s, arn, "FilterPolicy", policy(-1)), "400 InvalidParameter Invalid parameter: the subscription has not yet delivered")
			s.WantSNS(setRequest(s, arn, "MessageRetentionPeriod", "600"), "200")

			restore()
			testcheck.Elapse(time.Minute)
			s.WantSNS(setRequest(s, arn, "FilterPolicy", policy(-1)), "200")
			wantArrived(s, "t", want...)
		})
	}
}

// The failing subscription keeps the topic's committed offset at 0.
func TestFilterCanBeChangedInALoopBesideAFailingSubscription(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := distantStack(t)
		arn := subscribeToVersion(s, "t", 0)
		s.CreateQueue("failing", nil)
		s.CallSNS("Subscribe", teststack.SubscribeParams("t", "failing")...)
		defer s.RejectWriteSessions("failing")()

		var want []string
		var changing time.Duration
		const rounds = 100
		for version := range rounds {
			want = append(want, event(version, version))
			publishEach(s, "t", want[version])
			began := time.Now()
			s.WantSNS(setRequest(s, arn, "FilterPolicy", onlyVersion(version+1)), "200")
			changing += time.Since(began)
		}
		testcheck.Elapse(time.Second)
		wantArrived(s, "t", want...)

		began := time.Now()
		s.WantSNS(setRequest(s, arn, "DeliveryPolicy", `{"a":1}`), "200")
		if other := time.Since(began); changing/rounds > other+latency/2 {
			t.Errorf("a change of the filter took %v, and that of another attribute %v", changing/rounds, other)
		}
	})
}

func TestBacklogKeepsItsFormatUnlessTheQueueRejectsIt(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		arn := subscribeNew(s, "t")
		topic, err := s.SNS().Topic(t.Context(), "t")
		testcheck.Must(t, err)
		publish := func(body string, attributes int) {
			m := codec.Message{Body: []byte(body)}
			for _, name := range teststack.Numbers(10, 10+attributes) {
				m.Attributes = append(m.Attributes, codec.Attribute{Name: "a" + name, DataType: "String", Value: []byte("v")})
			}
			s.PublishMessages(topic, m)
		}

		restore := s.RejectWriteSessions("t")
		publish("raw", 0)
		publish("repaired", 11)
		s.WantSNS(setRequest(s, arn, "RawMessageDelivery", "false"), "200")
		publish("wrapped", 0)
		publish("crowded", 11)
		testcheck.Elapse(time.Minute)

		s.WantSNS(setRequest(s, arn, "RawMessageDelivery", "true"), "200")
		publish("raw again", 0)
		s.WantSNS(setRequest(s, arn, "RawMessageDelivery", "false"), "200")
		testcheck.Elapse(time.Minute)
		restore()
		testcheck.Elapse(time.Minute)
		wantFormats(s, "t", "raw", "notification of repaired", "notification of wrapped", "notification of crowded", "raw again")

		restore = s.RejectWriteSessions("t")
		publish("blocking", 0)
		testcheck.Elapse(time.Second)
		publish("crowded", 11)
		s.WantSNS(setRequest(s, arn, "RawMessageDelivery", "true"), "200")
		testcheck.Elapse(time.Minute)
		restore()
		testcheck.Elapse(time.Minute)
		wantFormats(s, "t", "notification of blocking", "notification of crowded")
	})
}

// wantFormats drains a queue, and compares its raw messages and notifications in any order.
func wantFormats(s *teststack.Stack, queue string, want ...string) {
	s.T.Helper()
	got := s.Drain(queue)
	for i, body := range got {
		var notification struct{ Message string }
		if json.Unmarshal([]byte(body), &notification) == nil {
			got[i] = "notification of " + notification.Message
		}
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		s.T.Errorf("%s has got %q, want %q", queue, got, want)
	}
}

// storedFilters returns how many replaced settings the subscription of the queue "t" stores.
func storedFilters(s *teststack.Stack) int {
	sub, _, _ := s.Catalog.SNS().Cached(entry.Subscription("t", "t"))
	return strings.Count(sub.Attributes["YdbReplacedSettings"], `"ends"`)
}

func TestNoFilterAppliesToAnEarlierMessageOrOutlastsItsMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := distantStack(t)
		arn := subscribeToVersion(s, "t", 0)
		for version := 1; version <= 70; version++ {
			publishEach(s, "t", event(version, version-1))
			s.WantSNS(setRequest(s, arn, "FilterPolicy", onlyVersion(version)), "200")
			if n := storedFilters(s); n > 3 {
				t.Fatalf("after %d changes, the subscription stores %d replaced filters", version, n)
			}
		}

		testcheck.Elapse(time.Minute)
		wantArrived(s, "t")
		if n := storedFilters(s); n > 0 {
			t.Errorf("the idle subscription stores %d replaced filters", n)
		}
	})
}

func TestFilterOutlastsMessagesThatNoCheckpointCovers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency, Log: new(testcheck.Log)}, "a", "b")
		arn := subscribeToVersion(f.All[0].Stack, "t", 0)
		testcheck.Elapse(time.Minute)
		owner, other := f.SubscriptionOwner("t", "t")
		restore := f.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "StreamWrite" && strings.Contains(p.Path, "journal") {
				return topicd.Fault{Delay: time.Minute}
			}
			return topicd.Fault{}
		})

		for version := 1; version <= 5; version++ {
			publishEach(other.Stack, "t", event(5, version-1))
			testcheck.Elapse(time.Second)
			other.WantSNS(setRequest(other.Stack, arn, "FilterPolicy", onlyVersion(version)), "200")
		}
		if n := storedFilters(other.Stack); n != 5 {
			t.Errorf("the subscription stores %d replaced filters, want 5", n)
		}
		f.Kill(owner)
		restore()
		testcheck.Elapse(2 * time.Minute)
		wantArrived(other.Stack, "t")
	})
}

// A gateway does not follow a partition that was finished before its start.
func TestFilterDoesNotStayForAFinishedPartition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{Latency: latency})
		s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
		arn := subscribeToVersion(s, "t", 0)
		publishEach(s, "t", event(0, 0))
		testcheck.Must(t, s.Control.Split(teststack.StateRoot+"/sns/t", 0))
		testcheck.Elapse(time.Minute)

		s = s.Restart(t, server)
		s.WantSNS(setRequest(s, arn, "FilterPolicy", onlyVersion(1)), "200")
		testcheck.Elapse(time.Minute)
		if n := storedFilters(s); n > 0 {
			t.Errorf("the subscription stores %d replaced filters", n)
		}
	})
}

func TestChangeDoesNotWaitForAnAbsentOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency, Log: new(testcheck.Log)}, "a", "b")
		arn := subscribeToVersion(f.All[0].Stack, "t", 0)
		testcheck.Elapse(time.Minute)
		owner, other := f.SubscriptionOwner("t", "t")
		f.Kill(owner)

		for version := 1; version <= 3; version++ {
			publishEach(other.Stack, "t", event(version, version-1))
			began := time.Now()
			other.WantSNS(setRequest(other.Stack, arn, "FilterPolicy", onlyVersion(version)), "200")
			if took := time.Since(began); took > 100*time.Millisecond+5*latency {
				t.Errorf("change %d took %v", version, took)
			}
		}
	})
}
