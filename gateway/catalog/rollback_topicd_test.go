package catalog_test

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// withJournals makes a catalog act as if its queues had journals.
func withJournals(o *catalog.Options) {
	o.Journals = fakeJournals{}
	o.RefreshInterval = 10 * time.Second
}

// interruptRollback leaves the consumer of a rejected queue on the existing topic /local/theirs. The gateway stops
// between its forget record and its discard record.
func (s *server) interruptRollback(name string) {
	s.t.Helper()
	s.createTopic("/local/theirs")
	c, stop := s.gateway(withJournals)
	defer s.control.Intercept(rejectRetention)()

	ctx, cancel := context.WithCancel(s.ctx())
	defer cancel()
	defer s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		for _, m := range request.GetWriteRequest().GetMessages() {
			if bytes.Contains(m.GetData(), []byte(`"discard"`)) {
				cancel()
				return topicd.Fault{Drop: true}
			}
		}
		return topicd.Fault{}
	})()

	_, _, err := c.Create(ctx, catalog.CreateRequest{Name: name, FIFO: name != "theirs", Attributes: attributes{unread: "1209600"}})
	stop()
	if consumers := s.describe("/local/theirs").GetConsumers(); !errors.Is(err, catalog.ErrRejected) || len(consumers) != 1 {
		s.t.Fatalf("Create returned %v, and left the consumers %v", err, consumers)
	}
}

func TestCreateCompletesAnInterruptedRollback(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		const name = "theirs@billing.fifo"
		s.interruptRollback(name)
		c, _ := s.gateway(withJournals)
		if q, err := c.Get(s.ctx(), name); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("the rejected queue is %+v, %v", q, err)
		}

		q, created, err := c.Create(s.ctx(), catalog.CreateRequest{Name: name, FIFO: true, Attributes: attributes{unread: "3600"}})
		if err != nil || !created || !q.FIFO {
			t.Errorf("the corrected request returned %+v, %v, %v", q, created, err)
		}
	}, topicd.Profile251)
}

func TestScanCompletesAnInterruptedRollback(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		s.interruptRollback("theirs")
		c, _ := s.gateway(withJournals)
		testcheck.Sleep(2 * time.Minute)
		if topic := s.describe("/local/theirs"); topic == nil || len(topic.GetConsumers()) > 0 || len(names(c)) > 0 {
			t.Fatalf("the topic is %v, and the queues are %v", topic, names(c))
		}

		// The rollback is over, so it leaves a consumer that is added later.
		_, err := s.topics.AlterTopic(s.ctx(), &Ydb_Topic.AlterTopicRequest{Path: "/local/theirs", AddConsumers: []*Ydb_Topic.Consumer{{Name: consumer}}})
		testcheck.Must(t, err)
		_, err = c.Get(s.ctx(), "theirs")
		testcheck.Must(t, err)
	}, topicd.Profile251)
}

func TestRollbackDropsItsOwnTopicAlthoughExistingTopicsStay(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		other, _ := s.gateway(nil)
		// The other gateway completes and deletes the queue before the first one creates the topic again.
		s.once("CreateTopic", "/local/q", topicd.Fault{Delay: time.Second})
		deleted := make(chan error, 1)
		time.AfterFunc(100*time.Millisecond, func() {
			_, err := other.Delete(s.ctx(), "q")
			deleted <- err
		})

		_, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q"})
		testcheck.Must(t, <-deleted)
		if topic := s.describe("/local/q"); !errors.Is(err, catalog.ErrNotFound) || topic != nil {
			t.Errorf("Create returned %v, and left the topic %v", err, topic)
		}
	})
}

func TestRollbackKeepsATopicThatHasMessages(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.control.Intercept(rejectRetention)
		s.once("AlterTopic", "/local/q", topicd.Fault{Delay: time.Second, Status: Ydb.StatusIds_BAD_REQUEST})
		time.AfterFunc(time.Second/2, func() { s.publish("/local/q") })

		_, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q", Attributes: attributes{unread: "1209600"}})
		if topic := s.describe("/local/q"); !errors.Is(err, catalog.ErrRejected) || topic == nil || len(topic.GetConsumers()) > 0 {
			t.Errorf("Create returned %v, and left the topic %v; want it without consumers", err, topic)
		}
	}, topicd.Profile251)
}
