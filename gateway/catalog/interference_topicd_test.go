package catalog_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// Both gateways announce that they take the drop over. The loser must wait for it like the winner.
func TestNoQueueJoinsATopicThatAnotherGatewayBeginsToDrop(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		first, _ := s.gateway(nil)
		second, _ := s.gateway(nil)
		old := s.createWith(first, "q", nil)
		s.always("DropTopic", old.Topic, Ydb.StatusIds_UNAVAILABLE)
		s.deleteQueue(first, "q")
		testcheck.Sleep(5 * time.Second)

		s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if alter, _ := p.Message.(*Ydb_Topic.AlterTopicRequest); len(alter.GetDropConsumers()) > 0 {
				f.Status = Ydb.StatusIds_UNAVAILABLE
			}
			if isRecord(p) {
				f.Delay = 100 * time.Millisecond
			}
			return f
		})

		var creations sync.WaitGroup
		for name, c := range map[string]*catalog.Catalog{"q@a": first, "q@b": second} {
			creations.Go(func() {
				if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: name}); !errors.Is(err, catalog.ErrUnavailable) {
					t.Errorf("creating %s returned %v", name, err)
				}
			})
		}
		creations.Wait()
	}, topicd.ProfileMain)
}

func TestChangeLeavesAQueueThatHasReplacedItsOwn(t *testing.T) {
	for _, change := range []attributes{{"VisibilityTimeout": "7"}, {"YdbTopicRetentionSeconds": "86400"}} {
		onProfiles(t, func(t *testing.T, s *server) {
			c, _ := s.gateway(nil)
			other, _ := s.gateway(nil)
			q := s.createWith(c, "q", nil)

			_, err := c.Update(s.ctx(), "q", func(catalog.Queue) (catalog.Edit, error) {
				s.deleteQueue(other, "q")
				testcheck.Sleep(time.Second)
				s.createTopic(q.Topic, consumer)
				return catalog.Edit{Set: change}, nil
			})
			if !errors.Is(err, catalog.ErrNotFound) {
				t.Errorf("setting %v returned %v, want ErrNotFound", change, err)
			}
			s.wantPeriod(q.Topic, 2*time.Hour)
		}, topicd.ProfileMain)
	}
}

// A rejection would tell the client that the name is free.
func TestRollbackThatCannotBeginIsNoRejection(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.control.Intercept(rejectRetention)
		s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if request, _ := p.Message.(*Ydb_Topic.DescribeTopicRequest); p.Path == "/local/q" && request.GetIncludeStats() {
				f.Status = Ydb.StatusIds_UNAVAILABLE
			}
			return f
		})

		_, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q", Attributes: attributes{unread: "1209600"}})
		if !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("got %v, want ErrUnavailable", err)
		}
	}, topicd.Profile251)
}

func TestUndescribedTopicMayHaveOtherConsumers(t *testing.T) {
	const topic = "/local/billing/t"
	for name, disturb := range map[string]func(*server){
		"in a private directory": func(s *server) {
			s.control.DenyDirectory("/local/billing")
			s.always("DescribeTopic", topic, Ydb.StatusIds_BAD_REQUEST)
		},
		"without a listing": func(s *server) {
			s.always("DescribeTopic", topic, Ydb.StatusIds_SCHEME_ERROR)
			s.control.Fail("ListDirectory", 1000, Ydb.StatusIds_BAD_REQUEST)
		},
	} {
		inBubble(t, func(t *testing.T, s *server) {
			c, _ := s.gateway(nil)
			s.createTopic(topic, "other")
			disturb(s)

			if got, err := c.Unadopted(s.ctx(), "billing/t"); !errors.Is(err, catalog.ErrUnavailable) {
				t.Errorf("%s: got %q, %v", name, got, err)
			}
		})
	}
}

// Another gateway may have deleted the subscription.
func TestSubscriptionIsNotConfirmedWithoutTheLog(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createWith(c, snsentry.Topic("t"), nil)
		sub := s.createWith(c, snsentry.Subscription("t", "q"), nil)

		defer s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if p.Path == "/local/sqsgate/catalog" {
				f.Status = Ydb.StatusIds_UNAUTHORIZED
			}
			return f
		})()
		if _, _, err := c.SNS().Create(s.ctx(), catalog.CreateRequest{Name: sub.Name}, ""); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("got %v, want ErrUnavailable", err)
		}
	})
}

func TestRetentionOfASubscriptionIsRestoredAfterALateAlter(t *testing.T) {
	onProfiles(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(func(o *catalog.Options) { o.RefreshInterval = time.Minute })
		topic := s.createWith(c, snsentry.Topic("t"), nil)
		testcheck.Sleep(4 * time.Minute)
		s.createWith(c, snsentry.Subscription("t", "q"), attributes{unread: "1209600"})
		needed := s.describe(topic.Topic).GetRetentionPeriod().AsDuration()

		s.alter(&Ydb_Topic.AlterTopicRequest{Path: topic.Topic, SetRetentionPeriod: durationpb.New(time.Hour)})
		testcheck.Sleep(4 * time.Minute)
		s.wantPeriod(topic.Topic, needed)
	}, topicd.Profile251)
}

func TestTopicRetentionOfAnotherQueueIsNotLoweredEvenBriefly(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createWith(c, "q", attributes{"YdbTopicRetentionSeconds": "86400"})
		s.createWith(c, "q@other", nil)

		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if request, _ := p.Message.(*Ydb_Topic.AlterTopicRequest); request.GetSetRetentionPeriod() != nil {
				t.Errorf("the retention was changed: %v", request)
			}
			return topicd.Fault{}
		})
		s.set(c, "q@other", "YdbTopicRetentionSeconds", "3600")
	}, topicd.ProfileMain)
}

func TestSplitThresholdOfAnOperatorIsNotLowered(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		s.alter(&Ydb_Topic.AlterTopicRequest{Path: q.Topic, AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{
			AlterAutoPartitioningSettings: &Ydb_Topic.AlterAutoPartitioningSettings{
				SetPartitionWriteSpeed: &Ydb_Topic.AlterAutoPartitioningWriteSpeedStrategy{SetUpUtilizationPercent: new(int32(77))},
			},
		}})

		c.HeldBack(q.Topic, s.describe(q.Topic).GetPartitionWriteSpeedBytesPerSecond()/10)
		testcheck.Sleep(time.Second)
		thresholds := s.describe(q.Topic).GetPartitioningSettings().GetAutoPartitioningSettings().GetPartitionWriteSpeed()
		if got := thresholds.GetUpUtilizationPercent(); got != 77 {
			t.Errorf("the threshold is %d, want 77", got)
		}
	})
}
