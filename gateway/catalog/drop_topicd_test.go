package catalog_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

var notFoundFault = topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}

// injectInOrder applies the fault to the next call of each method for the topic, one method after another. It spares
// the request for end offsets that precedes a deletion.
func (s *server) injectInOrder(topic string, fault topicd.Fault, methods ...string) {
	var next atomic.Int32
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		n := int(next.Load())
		describe, _ := p.Message.(*Ydb_Topic.DescribeTopicRequest)
		if p.Path != topic || p.Direction != topicd.FromClient || describe.GetIncludeStats() {
			return topicd.Fault{}
		}
		if n == len(methods) || p.Method != methods[n] {
			return topicd.Fault{}
		}
		next.Add(1)
		return fault
	})
}

// currentDescription returns a fault that responds with the description that the topic has now.
func (s *server) currentDescription(topic string) topicd.Fault {
	s.t.Helper()
	resp, err := s.topics.DescribeTopic(s.ctx(), &Ydb_Topic.DescribeTopicRequest{Path: topic})
	testcheck.Must(s.t, err)
	return topicd.Fault{Response: resp}
}

// wantNewTopic creates the deleted queue again, and checks that it does not get its former topic.
func (s *server) wantNewTopic(c *catalog.Catalog, old *catalog.Queue) {
	s.t.Helper()
	if q := s.createWith(c, old.Name, nil); q.TopicCreated == old.TopicCreated {
		s.t.Error("the new queue has the topic of the deleted one")
	}
}

func TestDeleteKeepsAConsumerThatStaleDescriptionsLack(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		stale := s.currentDescription(q.Topic)
		_, err := ydb.AlterTopic(s.ctx(), s.topics, &Ydb_Topic.AlterTopicRequest{Path: q.Topic, AddConsumers: []*Ydb_Topic.Consumer{{Name: "billing"}}})
		testcheck.Must(s.t, err)
		s.injectInOrder(q.Topic, stale, "DescribeTopic", "DescribeTopic", "DescribeTopic")
		s.deleteQueue(c, "q")
		if left := s.describe(q.Topic).GetConsumers(); len(left) != 1 || left[0].GetName() != "billing" {
			t.Errorf("the topic has the consumers %v, want only the other application's", left)
		}
	}, topicd.ProfileMain)
}

// Earlier versions drop a topic only while it has the queue's consumer.
func TestInterruptedDeletionKeepsTheConsumerAndAltersOnce(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		first, stop := s.gateway(nil)
		old := s.createWith(first, "q", nil)
		var alters atomic.Int32
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if _, ok := p.Message.(*Ydb_Topic.AlterTopicRequest); ok && p.Path == old.Topic {
				alters.Add(1)
			}
			return topicd.Fault{}
		})
		release := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DropTopic" {
				return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
			}
			return topicd.Fault{}
		})
		s.deleteQueue(first, "q")
		stop()
		release()
		if ydb.ConsumerOf(s.describe(old.Topic), consumer) == nil {
			t.Error("the consumer was dropped before the topic")
		}
		second, _ := s.gateway(nil)
		s.wantNewTopic(second, &old)
		if n := alters.Load(); n != 1 {
			t.Errorf("%d alters, want 1", n)
		}
	}, topicd.ProfileMain)
}

func TestDeleteDropsATopicThatCannotBeAltered(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		s.control.Fail("AlterTopic", 1000, Ydb.StatusIds_UNAUTHORIZED)
		s.deleteQueue(c, "q")
		if s.describe(q.Topic) != nil {
			t.Error("the topic still exists")
		}
	}, topicd.ProfileMain)
}

func TestDeleteDistrustsTwoNotFoundResponses(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		old := s.createWith(c, "q", nil)
		s.injectInOrder(old.Topic, notFoundFault, "DropTopic", "DescribeTopic")
		s.deleteQueue(c, "q")
		s.wantNewTopic(c, &old)

		s.createTopic("/local/shared", consumer, "other")
		s.injectInOrder("/local/shared", notFoundFault, "AlterTopic", "DescribeTopic")
		_, err := c.Get(s.ctx(), "shared")
		testcheck.Must(s.t, err)
		s.deleteQueue(c, "shared")
		s.createWith(c, "shared", attributes{"VisibilityTimeout": "7"})
		if q, err := c.Get(s.ctx(), "shared"); err != nil || q.Attributes["VisibilityTimeout"] != "7" {
			t.Errorf("the former consumer was adopted: attributes %v, error %v", q.Attributes, err)
		}
	}, topicd.ProfileMain)
}

func TestDeleteInAPrivateDirectory(t *testing.T) {
	const topic = "/local/billing/t"
	for name, disturb := range map[string]func(*server){
		"the owner has dropped the topic": func(s *server) { s.dropTopic(topic) },
		"lookups of the drop fail":        func(s *server) { s.injectInOrder(topic, notFoundFault, "DropTopic", "DropTopic") },
		"descriptions fail":               func(s *server) { s.injectInOrder(topic, notFoundFault, "DescribeTopic", "DescribeTopic") },
		"the response is lost": func(s *server) {
			var lost atomic.Bool
			s.control.Intercept(func(p topicd.Passing) topicd.Fault {
				if _, ok := p.Message.(*Ydb_Topic.DropTopicResponse); ok && !lost.Swap(true) {
					return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
				}
				return topicd.Fault{}
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			onProfiles(t, func(_ *testing.T, s *server) {
				c, _ := s.gateway(dropExistingTopics)
				s.createTopic(topic, consumer)
				s.control.DenyDirectory("/local/billing")
				old, err := c.Get(s.ctx(), "billing/t")
				testcheck.Must(s.t, err)
				disturb(s)
				s.deleteQueue(c, old.Name)
				s.wantNewTopic(c, &old)
			}, topicd.ProfileMain)
		})
	}
}

func TestEarlierTopicDoesNotConfirmADrop(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		s.createTopic("/local/t")
		earlier := s.currentDescription("/local/t")
		s.dropTopic("/local/t")
		testcheck.Sleep(time.Second)
		s.createTopic("/local/t")
		id := ydb.TopicID(s.describe("/local/t").GetSelf())
		s.control.SkipChanges("/local/t", 1)
		s.injectInOrder("/local/t", earlier, "DescribeTopic")
		if err := ydb.DropTopic(s.ctx(), s.topics, "/local/t", id); !errors.Is(err, ydb.ErrUnconfirmed) {
			t.Errorf("a skipped drop: %v, want ErrUnconfirmed", err)
		}
	}, topicd.ProfileMain)
}

// beforeCreate calls f once, when the request to create the topic arrives.
func (s *server) beforeCreate(topic string, f func() topicd.Fault) {
	var seen atomic.Bool
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Method == "CreateTopic" && p.Path == topic && !seen.Swap(true) {
			return f()
		}
		return topicd.Fault{}
	})
}

func TestCreateDoesNotBindTheDroppedTopic(t *testing.T) {
	onProfiles(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(nil)
		old := s.createWith(c, "q", nil)
		stale := s.currentDescription(old.Topic)
		s.deleteQueue(c, "q")
		testcheck.Sleep(time.Second)
		s.beforeCreate(old.Topic, func() topicd.Fault {
			s.injectInOrder(old.Topic, stale, "DescribeTopic")
			return topicd.Fault{}
		})
		s.wantNewTopic(c, &old)
	}, topicd.ProfileMain)
}

// Stable releases report success for the creation of a topic that exists.
func TestRollbackKeepsATopicThatAnotherProgramHasJustCreated(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.beforeCreate("/local/q", func() topicd.Fault {
			s.createTopic("/local/q")
			return topicd.Fault{Response: &Ydb_Topic.CreateTopicResponse{Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS}}}
		})
		// The server adds the consumer without its availability period, and rejects a longer retention.
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			req, ok := p.Message.(*Ydb_Topic.AlterTopicRequest)
			if !ok || len(req.GetDropConsumers()) > 0 {
				return topicd.Fault{}
			}
			if add := req.GetAddConsumers(); len(add) == 1 && add[0].GetAvailabilityPeriod() == nil {
				return topicd.Fault{}
			}
			return topicd.Fault{Status: Ydb.StatusIds_BAD_REQUEST}
		})
		if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q", Attributes: attributes{unread: "1209600"}}); !errors.Is(err, catalog.ErrRejected) {
			t.Fatalf("Create: %v, want ErrRejected", err)
		}
		if topic := s.describe("/local/q"); topic == nil || len(topic.GetConsumers()) > 0 {
			t.Errorf("the topic is %v, want it to remain without consumers", topic)
		}
	}, topicd.ProfileNewest)
}

func TestDeleteLeavesATopicThatHasReplacedItsOwn(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(func(o *catalog.Options) {
			o.Deleting = func(context.Context) {
				s.dropTopic("/local/q")
				testcheck.Sleep(time.Second)
				s.createTopic("/local/q", consumer)
			}
		})
		q := s.createWith(c, "q", nil)

		s.deleteQueue(c, "q")
		if ydb.ConsumerOf(s.describe(q.Topic), consumer) == nil {
			t.Error("the deletion has removed the new topic or its consumer")
		}
	}, topicd.ProfileMain)
}

func TestNoQueueJoinsATopicWhoseDropIsUnfinished(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		old := s.createWith(c, "q", nil)
		s.always("DropTopic", old.Topic, Ydb.StatusIds_UNAVAILABLE)
		s.deleteQueue(c, "q")
		s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if request, _ := p.Message.(*Ydb_Topic.AlterTopicRequest); len(request.GetDropConsumers()) > 0 {
				f.Status = Ydb.StatusIds_UNAVAILABLE
			}
			return f
		})

		for _, name := range []string{"q", "q@other"} {
			if q, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: name}); !errors.Is(err, catalog.ErrUnavailable) {
				t.Errorf("creating %s returned %+v, %v", name, q, err)
			}
		}
	}, topicd.ProfileMain)
}

func TestTopicWithoutConsumersIsDroppedByALaterAttempt(t *testing.T) {
	for _, next := range []string{"q", "q@b", "q@other"} {
		onProfiles(t, func(t *testing.T, s *server) {
			first, stop := s.gateway(nil)
			old := s.createWith(first, "q", nil)
			s.createWith(first, "q@b", attributes{unread: "60"})

			// Each deletion sees the other's consumer, and then its drop of the topic fails.
			release := s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				switch p.Method {
				case "AlterTopic":
					f.Delay = 100 * time.Millisecond
				case "DropTopic":
					f.Status = Ydb.StatusIds_UNAVAILABLE
				}
				return f
			})
			var deleting sync.WaitGroup
			deleting.Go(func() { s.deleteQueue(first, "q") })
			deleting.Go(func() { s.deleteQueue(first, "q@b") })
			deleting.Wait()
			stop()
			release()
			if left := s.describe(old.Topic); left == nil || len(left.GetConsumers()) > 0 {
				t.Fatalf("the deletions have left %v, want a topic without consumers", left)
			}

			second, _ := s.gateway(nil)
			if q := s.createWith(second, next, nil); q.TopicCreated == old.TopicCreated {
				t.Errorf("%s has the topic of the deleted queues", next)
			}
		}, topicd.Profile251, topicd.ProfileMain)
	}
}

func TestStaleDescriptionWithoutConsumersDropsNoTopic(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		old := s.outliveQueue(c)
		empty := s.currentDescription(old.Topic)
		s.createWith(c, old.Name, nil)
		s.addConsumer(old.Topic, "app")

		s.injectInOrder(old.Topic, empty, "DescribeTopic", "DescribeTopic")
		s.deleteQueue(c, old.Name)
		if left := s.describe(old.Topic).GetConsumers(); len(left) != 1 || left[0].GetName() != "app" {
			t.Errorf("the topic has the consumers %v, want only the other application's", left)
		}
	}, topicd.ProfileMain)
}

func TestTopicIsDroppedIfItsConsumersLeaveDuringTheDrop(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		s.addConsumer(q.Topic, "app")

		isAlter := func(p topicd.Passing) bool { return p.Method == "AlterTopic" }
		err := s.whileHeld(isAlter, func() error {
			_, err := c.Delete(s.ctx(), "q")
			return err
		}, func() {
			s.alter(&Ydb_Topic.AlterTopicRequest{Path: q.Topic, DropConsumers: []string{"app", consumer}})
		})
		testcheck.Must(t, err)
		s.wantNewTopic(c, &q)
	}, topicd.Profile251, topicd.ProfileMain)
}

func TestQueueIsDeletedWithoutItsEndOffsets(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		release := s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if req, _ := p.Message.(*Ydb_Topic.DescribeTopicRequest); req.GetIncludeStats() && p.Path == q.Topic {
				f.Delay = time.Minute
			}
			return f
		})
		s.deleteQueue(c, "q")
		release()
		if s.describe(q.Topic) != nil {
			t.Error("the topic still exists")
		}
	})
}
