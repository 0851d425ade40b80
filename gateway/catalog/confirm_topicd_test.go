package catalog_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// misreport makes the next count drops and alters of a path ineffective.
type misreport func(path string, count int) (release func())

// withMisreports runs a test once for each response that hides that a request had no effect.
func withMisreports(t *testing.T, test func(*testing.T, *server, misreport)) {
	t.Helper()
	for name, fault := range map[string]func(*topicd.Control, string, int) func(){
		"skipped": (*topicd.Control).SkipChanges, "failed lookup": (*topicd.Control).FailChangeLookups,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newServerWith(t, func(o *topicd.Options) { o.Profile = topicd.ProfileMain })
				test(t, s, func(path string, count int) func() { return fault(s.control, path, count) })
			})
		})
	}
}

func (s *server) deleteQueue(c *catalog.Catalog, name string) {
	s.t.Helper()
	_, err := c.Delete(s.ctx(), name)
	testcheck.Must(s.t, err)
}

func TestIneffectiveDropIsRepeated(t *testing.T) {
	withMisreports(t, func(t *testing.T, s *server, fault misreport) {
		c, _ := s.gateway(dropExistingTopics)
		s.createTopic("/local/dir/adopted", consumer)
		s.createTopic("/local/shared", consumer, "other")
		s.createWith(c, "created", nil)
		for _, name := range []string{"created", "dir/adopted", "shared"} {
			fault("/local/"+name, 1)
			s.deleteQueue(c, name)
		}
		sns := s.createWith(c, snsentry.Topic("t"), nil)
		fault(sns.Topic, 1)
		testcheck.Must(s.t, c.SNS().Delete(s.ctx(), sns.Name))
		for _, topic := range []string{"/local/created", "/local/dir/adopted", sns.Topic} {
			if s.describe(topic) != nil {
				t.Errorf("%s still exists", topic)
			}
		}
		if left := s.describe("/local/shared").GetConsumers(); len(left) != 1 || left[0].GetName() != "other" {
			t.Errorf("the shared topic has the consumers %v, want only the other one", left)
		}
	})
}

func TestNameStaysReservedUntilTheDropTakesEffect(t *testing.T) {
	withMisreports(t, func(t *testing.T, s *server, fault misreport) {
		c, _ := s.gateway(nil)
		old := s.createWith(c, "q", nil)
		release := fault(old.Topic, 1000)
		s.deleteQueue(c, "q")
		if _, err := c.Get(s.ctx(), "q"); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("Get: %v, want ErrNotFound", err)
		}
		if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q"}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("Create: %v, want ErrUnavailable", err)
		}
		release()
		if q := s.createWith(c, "q", nil); q.TopicCreated == old.TopicCreated {
			t.Error("the new queue has the topic of the deleted one")
		}
	})
}

func TestIneffectiveAlterIsRepeatedOrFails(t *testing.T) {
	const speed = "YdbPartitionWriteSpeedBytes"
	withMisreports(t, func(t *testing.T, s *server, fault misreport) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		for attribute, value := range (attributes{speed: "2097152", "YdbMaxActivePartitions": "7", unread: "1209600", all: "172800"}) {
			fault(q.Topic, 2)
			s.set(c, "q", attribute, value)
		}
		topic := s.describe(q.Topic)
		if topic.GetPartitionWriteSpeedBytesPerSecond() != 2<<20 || topic.GetPartitioningSettings().GetMaxActivePartitions() != 7 {
			t.Errorf("the topic lacks the write speed or the partition count: %v", topic)
		}
		s.wantKept(q, 14*24*time.Hour+time.Hour)
		s.wantPeriod(q.Topic, 48*time.Hour)

		s.createTopic("/local/bare")
		fault("/local/bare", 2)
		s.wantKept(s.createWith(c, "bare", nil), fourDays)

		fault(q.Topic, 1000)
		var requests atomic.Int32
		s.control.OnHit(func(topicd.Hit) { requests.Add(1) })
		if _, err := c.SetAttributes(s.ctx(), "q", attributes{speed: "524288"}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("while alters have no effect: %v, want ErrUnavailable", err)
		}
		if now, err := c.Get(s.ctx(), "q"); err != nil || now.Attributes[speed] != "2097152" {
			t.Errorf("the queue has the attributes %v, error %v", now.Attributes, err)
		}
		if n := requests.Load(); n != ydb.ConfirmAttempts {
			t.Errorf("%d requests, want %d", n, ydb.ConfirmAttempts)
		}
	})
}

func TestIneffectiveAlterOfTheLogIsRepeated(t *testing.T) {
	withMisreports(t, func(t *testing.T, s *server, fault misreport) {
		s.createTopic(logPath)
		fault(logPath, 1)
		s.gateway(nil)
		if !ydb.ConsumerOf(s.describe(logPath), "catalog").GetImportant() {
			t.Error("the log has no important consumer")
		}
	})
}

func TestDeleteDropsAConsumerThatAStaleDescriptionLacks(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createTopic("/local/q", "other")
		q := s.createWith(c, "q", nil)
		s.control.StaleDescriptions(q.Topic, 1)
		s.deleteQueue(c, "q")
		if ydb.ConsumerOf(s.describe(q.Topic), consumer) != nil {
			t.Error("the consumer still exists")
		}
	}, topicd.ProfileMain)
}

// The topic calls report a topic as missing if the user may not describe it.
func TestDeleteWaitsForAHiddenTopic(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		old := s.createWith(c, "q", nil)
		s.once("DescribeTopic", old.Topic, topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR})
		s.deleteQueue(c, "q")
		if q := s.createWith(c, "q", nil); q.TopicCreated == old.TopicCreated {
			t.Error("the new queue has the topic of the deleted one")
		}
	}, topicd.ProfileNewest)
}

func TestEarlyRejectionIsNoReasonForAFallback(t *testing.T) {
	for _, rejections := range []int{1, 4, 7, 10} {
		synctest.Test(t, func(t *testing.T) {
			s := newServer(t)
			s.control.Fail("CreateTopic", rejections, Ydb.StatusIds_BAD_REQUEST)
			s.gateway(nil)
			log := s.describe(logPath)
			if !ydb.ConsumerOf(log, "catalog").GetImportant() || log.GetPartitionWriteSpeedBytesPerSecond() != 10<<20 {
				t.Errorf("after %d rejections the log has fallback settings: %v", rejections, log)
			}
			if log.GetRetentionStorageMb() != 0 {
				t.Errorf("after %d rejections the log has reserved storage", rejections)
			}
			s.wantPeriod(logPath, 24*time.Hour)
		})
	}
}

func TestLongStalenessDoesNotRaiseRetention(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createTopic("/local/q", consumer) // its consumer has no availability period
		q, err := c.Get(s.ctx(), "q")
		testcheck.Must(s.t, err)
		resp, err := s.topics.DescribeTopic(s.ctx(), &Ydb_Topic.DescribeTopicRequest{Path: q.Topic})
		testcheck.Must(s.t, err)
		release := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeTopic" && p.Path == q.Topic {
				return topicd.Fault{Response: resp}
			}
			return topicd.Fault{}
		})
		if _, err := c.SetAttributes(s.ctx(), "q", attributes{unread: "1209600"}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("while every description is stale: %v, want ErrUnavailable", err)
		}
		release()
		s.set(c, "q", unread, "1209600")
		s.wantPeriod(q.Topic, 2*time.Hour)
	}, topicd.ProfileMain)
}
