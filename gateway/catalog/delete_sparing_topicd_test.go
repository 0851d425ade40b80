package catalog_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func TestAnotherGatewayKeepsASparedTopic(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		s.createTopic("/local/theirs")
		ctx, cancel := context.WithCancel(s.ctx())
		defer cancel()

		// The first gateway gets no further than its delete record.
		first, stop := s.gateway(func(o *catalog.Options) { o.Deleting = func(context.Context) { cancel() } })
		old := s.createWith(first, "theirs@billing", nil)
		_, err := first.DeleteSparingTopic(ctx, old.Name)
		testcheck.Must(t, err)
		stop()

		second, _ := s.gateway(nil)
		if q := s.createWith(second, old.Name, nil); q.TopicCreated != old.TopicCreated || q.Incarnation == old.Incarnation {
			t.Errorf("got %+v, want a new queue on the topic of %+v", q, old)
		}
	}, topicd.Profile251, topicd.ProfileMain)
}

func TestSparingDeleteFailsIfTheConsumerStays(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		s.createTopic("/local/theirs")
		c, _ := s.gateway(nil)
		q := s.createWith(c, "theirs@billing", nil)

		s.control.Fail("AlterTopic", 1, Ydb.StatusIds_UNAUTHORIZED)
		if _, err := c.DeleteSparingTopic(s.ctx(), q.Name); !errors.Is(err, catalog.ErrUnavailable) || !c.Has(q.Name) {
			t.Fatalf("the deletion returned %v, and left the queues %v", err, names(c))
		}

		_, err := c.DeleteSparingTopic(s.ctx(), q.Name)
		testcheck.Must(t, err)
		if topic := s.describe(q.Topic); topic == nil || len(topic.GetConsumers()) > 0 {
			t.Errorf("the topic is %v, want it without consumers", topic)
		}
	}, topicd.ProfileMain)
}

func TestSparingDeleteInAFullDatabase(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		s.createTopic("/local/theirs")
		c, _ := s.gateway(nil)
		q := s.createWith(c, "theirs@billing", nil)

		defer s.control.FillDatabase()()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // The gateway must first notice that writes are held.
		defer cancel()
		_, err := c.DeleteSparingTopic(ctx, q.Name)
		testcheck.Must(t, err)
		if topic := s.describe(q.Topic); topic == nil || len(topic.GetConsumers()) > 0 {
			t.Errorf("the topic is %v, want it without consumers", topic)
		}
	}, topicd.ProfileMain)
}

func TestRetryOfASparingDeleteLeavesALaterQueue(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		s.createTopic("/local/theirs", "app")
		slow, _ := s.gateway(nil)
		other, _ := s.gateway(nil)
		q := s.createWith(slow, "theirs@billing", nil)

		s.once("AlterTopic", q.Topic, topicd.Fault{Delay: 2 * time.Second, Status: Ydb.StatusIds_UNAVAILABLE})
		deleted := make(chan error, 1)
		go func() {
			_, err := slow.DeleteSparingTopic(s.ctx(), q.Name)
			deleted <- err
		}()
		testcheck.Sleep(time.Second)
		s.deleteQueue(other, q.Name)
		s.createWith(other, q.Name, nil)

		if err := <-deleted; !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("the slow deletion returned %v, want ErrNotFound", err)
		}
		if ydb.ConsumerOf(s.describe(q.Topic), "billing") == nil {
			t.Error("the later queue has lost its consumer")
		}
	}, topicd.ProfileMain)
}

// The SNS topic is in the catalog, but has yet to add its consumer to the queue's topic.
func TestDeleteSparesATopicThatAnSNSTopicAwaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		c, _ := s.gateway(nil)
		q := s.create(c, "events")

		s.control.Delay("AlterTopic", 1, 2*time.Second)
		created := make(chan error, 1)
		go func() {
			_, _, err := c.SNS().Create(t.Context(), catalog.CreateRequest{Name: snsentry.Topic("t")}, q.Name)
			created <- err
		}()
		testcheck.Elapse(time.Second)

		_, err := c.Delete(t.Context(), q.Name)
		testcheck.Must(t, err)
		testcheck.Must(t, <-created)
		if s.describe(q.Topic) == nil {
			t.Error("the topic was dropped")
		}
	})
}
