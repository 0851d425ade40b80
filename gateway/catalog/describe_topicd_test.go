package catalog_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

func onStableAndMain(t *testing.T, test func(*testing.T, *server)) {
	t.Helper()
	onProfiles(t, test, topicd.Profile253, topicd.ProfileMain)
}

// after calls inject when the next response to the method passes.
func (s *server) after(method, path string, inject func()) {
	var hit atomic.Bool
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Method == method && p.Path == path && p.Direction != topicd.FromClient && !hit.Swap(true) {
			inject()
		}
		return topicd.Fault{}
	})
	s.t.Cleanup(func() {
		if !hit.Load() {
			s.t.Errorf("no %s response passed for %s", method, path)
		}
	})
}

func TestSubscriptionStartsAtTheEndOfASplittingPartition(t *testing.T) {
	onStableAndMain(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		topic := s.createWith(c, snsentry.Topic("t"), nil)
		s.publish(topic.Topic)
		s.control.IncompleteDescriptions(topic.Topic, 0, 3)
		q := s.createWith(c, snsentry.Subscription("t", "q"), nil)
		if start := s.wantStage(c, q, snsentry.Cursor).Start; start[0] != 1 {
			t.Errorf("the subscription starts at %v, want offset 1 of partition 0", start)
		}
		s.control.IncompleteDescriptions(topic.Topic, 0, 1000)
		_, _, err := c.SNS().Create(s.ctx(), catalog.CreateRequest{Name: snsentry.Subscription("t", "late")}, "")
		if !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("during a long split: %v, want ErrUnavailable", err)
		}
	})
}

func TestFailedLookupRejectsNoRequest(t *testing.T) {
	onStableAndMain(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.after("CreateTopic", "/local/q", func() { s.control.FailLookups("/local/q", 2) })
		q := s.createWith(c, "q", nil)
		s.control.FailLookups(q.Topic, 2)
		s.set(c, "q", unread, "600000")

		topic := s.createWith(c, snsentry.Topic("t"), nil)
		s.control.FailLookups(topic.Topic, 2)
		s.createWith(c, snsentry.Subscription("t", "q"), nil)

		s.control.FailLookups(q.Topic, 1000)
		if _, err := c.SetAttributes(s.ctx(), "q", attributes{unread: "700000"}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("while lookups keep failing: %v, want ErrUnavailable", err)
		}
	})
}

func TestDeleteNeedsNoCompleteDescription(t *testing.T) {
	onStableAndMain(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		s.control.IncompleteDescriptions(q.Topic, 0, 1000)
		_, err := c.Delete(s.ctx(), "q")
		testcheck.Must(s.t, err)
		if s.describe(q.Topic) != nil {
			t.Error("the topic still exists")
		}
	})
}

func TestScanPassesTopicsThatCannotBeDescribed(t *testing.T) {
	onStableAndMain(t, func(t *testing.T, s *server) {
		for _, topic := range []string{"/local/a", "/local/b", "/local/c", "/local/d"} {
			s.createTopic(topic, consumer)
			s.control.FailLookups(topic, 1000)
		}
		s.createTopic("/local/splitting", consumer)
		s.control.IncompleteDescriptions("/local/splitting", 0, 1000)
		c, _ := s.gateway(nil)
		testcheck.Sleep(10 * time.Second)
		if got := c.List("", "", 10); len(got) != 1 {
			t.Errorf("the scan found %v, want the queue of the splitting topic", got)
		}
	})
}

func TestStaleDescriptionDoesNotRaiseRetention(t *testing.T) {
	const twoWeeks = 14*24*time.Hour + time.Hour
	onProfiles(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createWith(c, "created", nil)
		s.createTopic("/local/adopted", consumer) // its consumer has no availability period
		for name, stale := range map[string]int{"created": 1000, "adopted": 2} {
			q, err := c.Get(s.ctx(), name)
			testcheck.Must(s.t, err)
			period := s.describe(q.Topic).GetRetentionPeriod().AsDuration()
			var release func()
			s.after("AlterTopic", q.Topic, func() { release = s.control.StaleDescriptions(q.Topic, stale) })
			s.set(c, name, unread, "1209600")
			release()
			s.wantPeriod(q.Topic, period)
			s.wantKept(q, twoWeeks)
		}

		s.createTopic("/local/bare")
		s.after("AlterTopic", "/local/bare", func() { s.control.StaleDescriptions("/local/bare", 2) })
		s.wantKept(s.createWith(c, "bare", attributes{unread: "1209600"}), twoWeeks)
		s.wantPeriod("/local/bare", 2*time.Hour)
	}, topicd.ProfileMain)
}
