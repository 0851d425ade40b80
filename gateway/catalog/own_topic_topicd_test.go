package catalog_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func plainTopic(topic string, consumers ...string) *Ydb_Topic.CreateTopicRequest {
	req := &Ydb_Topic.CreateTopicRequest{Path: topic}
	for _, name := range consumers {
		req.Consumers = append(req.Consumers, &Ydb_Topic.Consumer{Name: name})
	}
	return req
}

// lookalikeTopic has the autopartitioning settings of a gateway's topics.
func lookalikeTopic(topic string, consumers ...string) *Ydb_Topic.CreateTopicRequest {
	req := plainTopic(topic, consumers...)
	req.PartitioningSettings = &Ydb_Topic.PartitioningSettings{
		MinActivePartitions: 1, MaxActivePartitions: 10,
		AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
			Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
			PartitionWriteSpeed: &Ydb_Topic.AutoPartitioningWriteSpeedStrategy{
				StabilizationWindow: durationpb.New(30 * time.Second), UpUtilizationPercent: 80, DownUtilizationPercent: 20,
			},
		},
	}
	return req
}

func (s *server) createAs(req *Ydb_Topic.CreateTopicRequest) {
	s.t.Helper()
	resp, err := s.topics.CreateTopic(s.ctx(), req)
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

func (s *server) addConsumer(topic, name string) {
	s.t.Helper()
	s.alter(&Ydb_Topic.AlterTopicRequest{Path: topic, AddConsumers: []*Ydb_Topic.Consumer{{Name: name}}})
}

// hide responds as YDB does to a user who has no permissions on the topic.
func (s *server) hide(topic string) (undo func()) {
	return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		switch {
		case p.Path != topic || p.Direction != topicd.FromClient:
		case p.Method == "DescribeTopic":
			return topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
		case p.Method == "CreateTopic":
			return topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
		}
		return topicd.Fault{}
	})
}

// leaveClaim stops a gateway after it has recorded a queue whose topic seems to be missing.
func (s *server) leaveClaim(name string) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.ctx())
	defer cancel()
	c, stop := s.gateway(func(o *catalog.Options) {
		o.Journals = fakeJournals{create: func(context.Context, catalog.Queue) error {
			cancel()
			return context.Canceled
		}}
	})
	defer stop()

	_, _, err := c.Create(ctx, catalog.CreateRequest{Name: name})
	if q, _ := c.Cached(name); err == nil || !q.OnOwnTopic() {
		s.t.Fatalf("Create returned %v, and left %+v", err, q)
	}
}

// wantForeign creates and deletes a queue, and checks that it treats its topic as another application's.
func (s *server) wantForeign(c *catalog.Catalog, name string) {
	s.t.Helper()
	q := s.createWith(c, name, nil)
	s.deleteQueue(c, name)
	if topic := s.describe(q.Topic); q.OnOwnTopic() || topic == nil {
		s.t.Errorf("the queue had the salt %d, and has left the topic %v", q.IDSalt, topic)
	}
}

func TestDeniedCreationClaimsNoTopic(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		s.createAs(lookalikeTopic("/local/q", consumer))
		allow := s.hide("/local/q")
		c, _ := s.gateway(withJournals)
		if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q"}); !ydb.Denied(err) || c.Has("q") {
			t.Errorf("Create returned %v, and left the queues %v", err, names(c))
		}

		allow()
		s.wantForeign(c, "q")
	}, topicd.Profile251, topicd.ProfileMain)
}

func TestTopicThatAppearsDuringACreationIsForeign(t *testing.T) {
	for name, req := range map[string]*Ydb_Topic.CreateTopicRequest{
		"plain":             plainTopic("/local/q"),
		"with the consumer": plainTopic("/local/q", consumer),
		"with the settings": lookalikeTopic("/local/q"),
	} {
		t.Run(name, func(t *testing.T) {
			onProfiles(t, func(_ *testing.T, s *server) {
				c, _ := s.gateway(withJournals)
				s.beforeCreate("/local/q", func() topicd.Fault {
					s.createAs(req)
					return topicd.Fault{}
				})
				s.wantForeign(c, "q")
			}, topicd.Profile251, topicd.ProfileMain)
		})
	}
}

func TestJoiningATopicThatAppearsDuringACreationIsChecked(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(withJournals)
		s.beforeCreate("/local/q", func() topicd.Fault {
			s.createTopic("/local/q")
			return topicd.Fault{}
		})

		errJoins := errors.New("the client may not join a topic")
		_, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q", Check: func(joins bool) error {
			if joins {
				return errJoins
			}
			return nil
		}})
		if consumers := s.describe("/local/q").GetConsumers(); !errors.Is(err, errJoins) || len(consumers) > 0 {
			t.Errorf("Create returned %v, and left the consumers %v", err, consumers)
		}
	})
}

func TestTopicThatIsOlderThanItsClaimIsForeign(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		s.createAs(lookalikeTopic("/local/q", consumer))
		testcheck.Sleep(2 * time.Minute)
		allow := s.hide("/local/q")
		s.leaveClaim("q")
		allow()

		c, _ := s.gateway(withJournals)
		if _, err := c.Get(s.ctx(), "q"); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("Get of the incomplete queue returned %v", err)
		}
		if ydb.ConsumerOf(s.describe("/local/q"), consumer) == nil {
			t.Error("the rollback has removed the application's consumer or topic")
		}
		s.wantForeign(c, "q")
	})
}

func TestWrongClaimDoesNotSpreadToAnotherEntry(t *testing.T) {
	for name, a := range map[string]attributes{"q@joins": nil, "q@found": nil, snsentry.Topic("feed"): {"YdbTopic": "q"}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, s *server) {
				s.leaveClaim("q")
				s.createTopic("/local/q", "found")

				c, _ := s.gateway(withJournals)
				if q := s.createWith(c, name, a); q.OnOwnTopic() {
					t.Errorf("the entry has the salt %d", q.IDSalt)
				}
				s.wantForeign(c, "q")
			})
		})
	}
}

// A known limit: if other gateways complete and delete the queue while its creator stalls, the creator can leave a
// topic behind, which then counts as another application's.
func TestResumedCreationOwnsItsTopic(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		s.leaveClaim("q")
		s.leaveClaim("q@b")
		s.createAs(lookalikeTopic("/local/q", consumer)) // The first gateway's request arrives.

		c, _ := s.gateway(withJournals)
		second := s.createWith(c, "q@b", nil)
		first := s.createWith(c, "q", nil)
		if !first.OnOwnTopic() || first.IDSalt != second.IDSalt {
			t.Errorf("the salts are %d and %d", first.IDSalt, second.IDSalt)
		}
	}, topicd.Profile251, topicd.ProfileMain)
}

func TestQueueWhoseTopicIsDroppedBeforeItJoinsCreatesItsOwn(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		old := s.createWith(c, "q", nil)

		dropped := false
		q, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q@b", Check: func(bool) error {
			if !dropped {
				dropped = true
				s.deleteQueue(c, "q")
			}
			return nil
		}})
		if err != nil || !q.OnOwnTopic() || q.IDSalt == old.IDSalt {
			t.Errorf("Create returned the salt %d and %v; the earlier topic had %d", q.IDSalt, err, old.IDSalt)
		}
	})
}

// outliveQueue creates and deletes the queue q, whose topic stays for another application's consumer. That consumer is
// then removed.
func (s *server) outliveQueue(c *catalog.Catalog) catalog.Queue {
	s.t.Helper()
	q := s.createWith(c, "dir/q", nil)
	s.addConsumer(q.Topic, "app")
	s.deleteQueue(c, q.Name)
	s.alter(&Ydb_Topic.AlterTopicRequest{Path: q.Topic, DropConsumers: []string{"app"}})
	return q
}

func TestOwnTopicStaysOwnWithoutAQueue(t *testing.T) {
	for _, way := range []string{"created", "discovered"} {
		t.Run(way, func(t *testing.T) {
			inBubble(t, func(t *testing.T, s *server) {
				first, stop := s.gateway(func(o *catalog.Options) { o.SnapshotAfter = 1 })
				old := s.outliveQueue(first)
				for range 10 { // A snapshot replaces the queue's records.
					s.createWith(first, "other", nil)
					s.deleteQueue(first, "other")
					testcheck.Sleep(time.Second)
				}
				stop()

				c, _ := s.gateway(withJournals)
				testcheck.Sleep(time.Minute)
				if kept := c.OwnTopics(); len(kept) != 1 || len(kept["/local/dir"]) != 1 {
					t.Errorf("after some scans, the gateway remembers %v", kept)
				}
				if way == "discovered" {
					s.addConsumer(old.Topic, consumer)
				}
				q := s.createWith(c, old.Name, nil)
				s.deleteQueue(c, q.Name)
				if topic := s.describe(q.Topic); q.IDSalt != old.IDSalt || topic != nil {
					t.Errorf("the salt is %d, want %d; the deletion has left %v", q.IDSalt, old.IDSalt, topic)
				}

				testcheck.Sleep(time.Minute)
				if kept := c.OwnTopics(); len(kept) > 0 {
					t.Errorf("the gateway still remembers %v", kept)
				}
			})
		})
	}
}

func TestTopicThatReplacesARememberedOneIsForeign(t *testing.T) {
	for _, consumers := range [][]string{nil, {consumer}} {
		inBubble(t, func(_ *testing.T, s *server) {
			c, _ := s.gateway(nil)
			old := s.outliveQueue(c)
			s.dropTopic(old.Topic)
			s.createAs(lookalikeTopic(old.Topic, consumers...))
			s.wantForeign(c, old.Name)
		})
	}
}

func TestOnlyConsumersThatAGatewayAddsAreMarked(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createWith(c, "q@first", nil)
		s.addConsumer("/local/q", "app")
		s.createWith(c, "q@app", nil)
		s.createWith(c, "q@joins", nil)
		s.createWith(c, snsentry.Topic("feed"), attributes{"YdbTopic": "q"})
		s.createWith(c, "q", nil)
		s.createWith(c, "q@named", nil)
		testcheck.Must(t, s.setting(c, unread, "1209600")())

		consumers := s.describe("/local/q").GetConsumers()
		for _, described := range consumers {
			if marked := ydb.AddedByGateway(described); marked != (described.GetName() != "app") {
				t.Errorf("the consumer %s is marked: %v", described.GetName(), marked)
			}
		}
		if len(consumers) != 6 {
			t.Errorf("the topic has the consumers %v, want six", consumers)
		}
	}, topicd.Profile251, topicd.ProfileMain)
}

func TestUnconfirmedClaimCountsOnlyForATopicThatLooksOurs(t *testing.T) {
	for name, test := range map[string]struct {
		topic                       *Ydb_Topic.CreateTopicRequest
		dropsExisting, spare, stays bool
	}{
		"another application's":               {topic: plainTopic("/local/q", consumer), stays: true},
		"ours":                                {topic: lookalikeTopic("/local/q", consumer)},
		"existing topics are dropped":         {topic: plainTopic("/local/q", consumer), dropsExisting: true},
		"existing topics are dropped, spared": {topic: plainTopic("/local/q", consumer), dropsExisting: true, spare: true, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, s *server) {
				log := new(testcheck.Log)
				c, _ := s.gateway(func(o *catalog.Options) {
					o.Logger = slog.New(slog.NewTextHandler(log, nil))
					o.DropExistingTopics = test.dropsExisting
				})
				testcheck.Sleep(time.Second) // The first scan does not discover the topic.
				s.createAs(test.topic)
				testcheck.Must(t, c.ClaimAsEarlierRelease(s.ctx(), "q", ydb.TopicID(s.describe("/local/q").GetSelf())))

				remove := c.Delete
				if test.spare {
					remove = c.DeleteSparingTopic
				}
				_, err := remove(s.ctx(), "q")
				if left := s.describe("/local/q"); err != nil || (left != nil) != test.stays || len(left.GetConsumers()) > 0 {
					t.Fatalf("the deletion returned %v, and left the topic %v", err, left)
				}
				if warnings := log.Lines("stays without a queue", "'ydb topic drop /local/q'"); (len(warnings) == 1) != test.stays {
					t.Errorf("the log has the warnings %q", warnings)
				}
				if test.stays && !test.dropsExisting {
					s.createWith(c, "q", nil)
					s.deleteQueue(c, "q")
					if s.describe("/local/q") == nil {
						t.Error("the next queue has dropped the topic")
					}
				}
			})
		})
	}
}

func TestUnconfirmedClaimSurvivesChangesThroughItsQueue(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		testcheck.Sleep(time.Second) // The first scan does not discover the topic.
		s.createAs(lookalikeTopic("/local/q", consumer))
		testcheck.Must(t, c.ClaimAsEarlierRelease(s.ctx(), "q", ydb.TopicID(s.describe("/local/q").GetSelf())))
		s.set(c, "q", "YdbMaxActivePartitions", "1")
		s.set(c, "q", "YdbMinActivePartitions", "3")
		c.HeldBack("/local/q", 100_000)
		testcheck.Sleep(time.Minute)

		s.deleteQueue(c, "q")
		if left := s.describe("/local/q"); left != nil {
			t.Errorf("the topic stays: %v", left)
		}
	}, topicd.Profile244, topicd.ProfileMain)
}

func TestConfirmedTopicStaysOursWhenItsSplittingIsPaused(t *testing.T) {
	inBubble(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		paused := &Ydb_Topic.AlterAutoPartitioningSettings{SetStrategy: new(Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_PAUSED)}
		s.alter(&Ydb_Topic.AlterTopicRequest{Path: q.Topic, AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{AlterAutoPartitioningSettings: paused}})

		s.deleteQueue(c, "q")
		s.wantNewTopic(c, &q)
	})
}

// neverSplits creates topics as a cluster does whose feature flag enable_topic_split_merge is off.
type neverSplits struct {
	Ydb_Topic_V1.TopicServiceClient
}

func (n neverSplits) CreateTopic(ctx context.Context, req *Ydb_Topic.CreateTopicRequest, opts ...grpc.CallOption) (*Ydb_Topic.CreateTopicResponse, error) {
	req = proto.CloneOf(req)
	req.PartitioningSettings = &Ydb_Topic.PartitioningSettings{MinActivePartitions: req.GetPartitioningSettings().GetMinActivePartitions()}
	return n.TopicServiceClient.CreateTopic(ctx, req, opts...)
}

func TestClusterThatIgnoresAutopartitioningIsRefused(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(func(o *catalog.Options) {
			withJournals(o)
			o.Topics = neverSplits{s.topics}
		})
		for range 2 { // The second call would adopt a topic that the first has left.
			_, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q"})
			if !errors.Is(err, catalog.ErrRejected) || !strings.Contains(err.Error(), "enable_topic_split_merge") {
				t.Errorf("Create returned %v", err)
			}
			if left := s.describe("/local/q"); left != nil || c.Has("q") || len(c.OwnTopics()) > 0 {
				t.Errorf("Create has left the topic %v, the queues %v and the remembered topics %v", left, names(c), c.OwnTopics())
			}
		}

		s.createTopic("/local/existing")
		s.wantForeign(c, "existing")
	}, topicd.Profile251, topicd.ProfileMain)
}

func TestMarkedConsumerOfAnOlderTopicIsNoSignOfIgnoredAutopartitioning(t *testing.T) {
	inBubble(t, func(_ *testing.T, s *server) {
		req := plainTopic("/local/q", consumer)
		req.Consumers[0].Attributes = ydb.GatewayMark()
		s.createAs(req)
		testcheck.Sleep(5 * time.Second)
		allow := s.hide("/local/q")
		s.leaveClaim("q")
		allow()

		c, _ := s.gateway(withJournals)
		s.wantForeign(c, "q")
	})
}
