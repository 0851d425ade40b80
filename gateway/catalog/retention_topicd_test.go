package catalog_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const (
	unread = "MessageRetentionPeriod"
	all    = "YdbTopicRetentionSeconds"
	// fourDays is how long a topic keeps the messages of a queue with default attributes.
	fourDays = 97 * time.Hour
)

type attributes = map[string]string

// onProfiles runs a test in virtual time, once for each profile.
func onProfiles(t *testing.T, test func(*testing.T, *server), profiles ...topicd.Profile) {
	t.Helper()
	for _, profile := range profiles {
		t.Run(string(profile), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, newServerWith(t, func(o *topicd.Options) { o.Profile = profile }))
			})
		})
	}
}

// withAndWithoutAvailability runs a test on a server that has availability periods and on one that ignores them.
func withAndWithoutAvailability(t *testing.T, test func(*testing.T, *server)) {
	t.Helper()
	onProfiles(t, test, topicd.ProfileNewest, topicd.Profile251)
}

// createWith creates a queue, an SNS topic or a subscription.
func (s *server) createWith(c *catalog.Catalog, name string, a attributes) (q catalog.Queue) {
	s.t.Helper()
	var err error
	req := catalog.CreateRequest{Name: name, Attributes: a}
	if snsentry.Is(name) {
		q, _, err = c.SNS().Create(s.ctx(), req, a["YdbTopic"])
	} else {
		q, _, err = c.Create(s.ctx(), req)
	}
	testcheck.Must(s.t, err)
	return q
}

func (s *server) set(c *catalog.Catalog, name, attribute, value string) {
	s.t.Helper()
	_, err := c.SetAttributes(s.ctx(), name, attributes{attribute: value})
	testcheck.Must(s.t, err)
}

func (s *server) alter(req *Ydb_Topic.AlterTopicRequest) {
	s.t.Helper()
	resp, err := s.topics.AlterTopic(s.ctx(), req)
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

// wantKept checks how long the topic keeps the unread messages of a queue.
func (s *server) wantKept(q catalog.Queue, want time.Duration) {
	s.t.Helper()
	if got := ydb.KeptFor(s.describe(q.Topic), q.Consumer); got != want {
		s.t.Errorf("the unread messages of %s are kept for %v, want %v", q.Name, got, want)
	}
}

func (s *server) wantPeriod(topic string, want time.Duration) {
	s.t.Helper()
	if got := s.describe(topic).GetRetentionPeriod().AsDuration(); got != want {
		s.t.Errorf("%s has a retention period of %v, want %v", topic, got, want)
	}
}

// once injects the fault into the next request of the method for the path.
func (s *server) once(method, path string, fault topicd.Fault) {
	var hit atomic.Bool
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Method != method || p.Path != path || p.Direction != topicd.FromClient || hit.Swap(true) {
			return topicd.Fault{}
		}
		return fault
	})
	s.t.Cleanup(func() {
		if !hit.Load() {
			s.t.Errorf("no %s request arrived for %s", method, path)
		}
	})
}

func TestTopicRetentionSparesUnreadMessages(t *testing.T) {
	onProfiles(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		topic := s.createWith(c, snsentry.Topic("t"), nil)
		sub := s.subscribeWithOwnConsumer(c, snsentry.Subscription("t", "q"), nil)
		for name, reader := range map[string]catalog.Queue{q.Name: q, topic.Name: sub} {
			before := ydb.KeptFor(s.describe(reader.Topic), reader.Consumer)
			s.set(c, name, all, "5")
			s.wantKept(reader, before)
		}
	}, topicd.Profiles()...)
}

func TestRetentionFollowsTheLongestNeed(t *testing.T) {
	withAndWithoutAvailability(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", attributes{unread: "1209600"})
		two := s.createWith(c, "q@two", attributes{unread: "7200", all: "5"})
		s.wantKept(q, 337*time.Hour)
		s.set(c, "q@two", unread, "3600")
		s.wantKept(q, 337*time.Hour)

		s.set(c, "q", all, "18000")
		s.set(c, "q", unread, "60")
		s.set(c, "q@two", all, "6")
		s.wantPeriod(q.Topic, 5*time.Hour)
		s.set(c, "q", all, "5")
		s.wantKept(two, 2*time.Hour)
	})
}

// setWithoutEffect stores a YdbTopicRetentionSeconds of 5 while a reader prevents its effect, and drops the reader.
func (s *server) setWithoutEffect(c *catalog.Catalog, q catalog.Queue) {
	s.t.Helper()
	s.alter(&Ydb_Topic.AlterTopicRequest{Path: q.Topic, AddConsumers: []*Ydb_Topic.Consumer{{Name: "ledger"}}})
	s.set(c, q.Name, all, "5")
	testcheck.Sleep(10 * time.Minute)
	s.alter(&Ydb_Topic.AlterTopicRequest{Path: q.Topic, DropConsumers: []string{"ledger"}})
}

// A client repeats a request whose response is lost, and gateways that start together make the same declared change.
func TestRepeatedRaiseShortensNothing(t *testing.T) {
	withAndWithoutAvailability(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", attributes{unread: "3600", all: "86400"})
		s.setWithoutEffect(c, q)

		for _, edit := range []catalog.Edit{{Set: attributes{unread: "7200"}}, {Set: attributes{all: "600"}, Declared: true}} {
			for range 2 {
				_, err := c.Update(s.ctx(), "q", func(catalog.Queue) (catalog.Edit, error) { return edit, nil })
				testcheck.Must(t, err)
				s.wantPeriod(q.Topic, 24*time.Hour)
			}
		}
	})
}

func TestOnlyALowerSubscriptionPeriodShortensTheRetention(t *testing.T) {
	onProfiles(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(func(o *catalog.Options) { o.RefreshInterval = 30 * time.Second })
		topic := s.createWith(c, snsentry.Topic("t"), attributes{all: "86400"})
		sub := s.createWith(c, snsentry.Subscription("t", "q"), attributes{unread: "3600"})
		s.setWithoutEffect(c, topic)

		s.set(c, sub.Name, unread, "7200")
		s.wantPeriod(topic.Topic, 24*time.Hour)
		s.createWith(c, snsentry.Subscription("t", "other"), attributes{unread: "60"})
		testcheck.Sleep(10 * time.Minute) // The retention is checked again after a change.
		s.wantPeriod(topic.Topic, 24*time.Hour)

		// That check repeats a shortening that has failed.
		s.once("AlterTopic", topic.Topic, topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED})
		testcheck.Must(s.t, c.SNS().DeleteIncarnation(s.ctx(), sub))
		s.wantPeriod(topic.Topic, 24*time.Hour)
		testcheck.Sleep(10 * time.Minute)
		s.wantPeriod(topic.Topic, time.Hour+time.Minute)
	}, topicd.Profile251)
}

func TestShorteningOfAForeignTopicIsPredicted(t *testing.T) {
	withAndWithoutAvailability(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createTopic("/local/theirs")
		q := s.createWith(c, "theirs", attributes{unread: "86400", all: "5400"})

		predicted, _, err := c.TopicRetentionAfter(s.ctx(), &q, attributes{unread: "60"})
		testcheck.Must(t, err)
		s.set(c, q.Name, unread, "60")
		s.wantPeriod(q.Topic, predicted)
	})
}

func TestRetentionOfOtherConsumersIsNotLowered(t *testing.T) {
	withAndWithoutAvailability(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createTopic("/local/theirs", "reader")
		s.createWith(c, "theirs", attributes{unread: "60", all: "5"})
		s.wantPeriod("/local/theirs", 2*time.Hour)
		s.set(c, "theirs", all, "6")
		s.wantPeriod("/local/theirs", 2*time.Hour)

		s.alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/theirs", AlterConsumers: []*Ydb_Topic.AlterConsumer{{Name: "reader", SetImportant: new(true)}}})
		s.set(c, "theirs", all, "5400")
		s.wantPeriod("/local/theirs", 90*time.Minute)

		s.createTopic("/local/adopted", "reader")
		adopted := s.createWith(c, "adopted@reader", nil)
		kept := ydb.KeptFor(s.describe(adopted.Topic), "reader")
		s.set(c, "adopted@reader", all, "5")
		s.wantKept(adopted, kept)

		// The default consumer keeps its unread messages by an availability period, if the server has those.
		s.createTopic("/local/default", consumer)
		q := s.lookUp(c, "default")
		before := ydb.KeptFor(s.describe(q.Topic), consumer)
		s.set(c, "default", all, "5")
		s.wantKept(q, before)

		s.createTopic("/local/unused")
		s.createWith(c, "unused", attributes{unread: "60", all: "5400"})
		s.wantPeriod("/local/unused", 90*time.Minute)
	})
}

// A queue with default attributes raises the retention of a gateway's topic, however it has got its consumer.
func TestAdoptedQueueKeepsItsMessages(t *testing.T) {
	withAndWithoutAvailability(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createWith(c, "a", attributes{unread: "60", all: "5"})
		s.createWith(c, "b", attributes{unread: "60", all: "5"})
		s.alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/a", AddConsumers: []*Ydb_Topic.Consumer{{Name: "added"}}})
		for _, name := range []string{"a@added", "b@new"} {
			s.createWith(c, name, nil)
			s.wantKept(s.lookUp(c, name), fourDays)
		}
	})
}

func TestStorageLimitIsNotChanged(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createTopic("/local/theirs", "reader")
		s.alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/theirs", SetRetentionStorageMb: new(int64(60 << 10))})
		s.createWith(c, "theirs", attributes{unread: "1209600"})
		s.set(c, "theirs", all, "5")
		if got := s.describe("/local/theirs").GetRetentionStorageMb(); got != 60<<10 {
			t.Errorf("the storage limit is %d MiB", got)
		}
	}, topicd.Profile251, topicd.ProfileCloud, topicd.ProfileStrict)
}

func TestRetentionBeyondTheServersLimitIsRejected(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		for _, attribute := range []string{unread, all} {
			if _, err := c.SetAttributes(s.ctx(), "q", attributes{attribute: "172800"}); !errors.Is(err, catalog.ErrRejected) {
				t.Errorf("%s of two days: %v", attribute, err)
			}
		}
		s.createWith(c, "q@two", attributes{unread: "60", all: "5"}) // the server's limit for q does not concern it
		s.wantKept(q, 24*time.Hour)
	}, topicd.ProfileStrict)
}

func TestUnrecordedChangeShortensNothing(t *testing.T) {
	withAndWithoutAvailability(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		defer s.control.ThrottleWrites(logPath, 0)()
		if _, err := c.SetAttributes(s.ctx(), "q", attributes{unread: "60", all: "5"}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("without a log: %v", err)
		}
		s.wantKept(q, fourDays)
	})
}

func TestStaleGatewayKeepsALongerRetention(t *testing.T) {
	withAndWithoutAvailability(t, func(_ *testing.T, s *server) {
		a, _ := s.gateway(nil)
		s.createWith(a, "q", attributes{unread: "60"})
		two := s.createWith(a, "q@two", attributes{unread: "60"})
		b, link := s.linkedGateway()
		link.lag(2 * time.Second)
		s.set(a, "q@two", unread, "1209600")
		var lowest atomic.Int64
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if req, ok := p.Message.(*Ydb_Topic.AlterTopicRequest); ok && req.GetSetRetentionPeriod() != nil {
				lowest.CompareAndSwap(0, int64(req.GetSetRetentionPeriod().AsDuration()))
			}
			return topicd.Fault{}
		})
		s.set(b, "q", all, "5")
		s.wantKept(two, 337*time.Hour)
		if got := time.Duration(lowest.Load()); got != 0 && got != 5*time.Second { // 5 s with availability periods
			s.t.Errorf("the retention period was lowered to %v for a while", got)
		}
	})
}

// The first request's AlterTopic arrives after that of a later request that needs more.
func TestSlowAlterIsRepaired(t *testing.T) {
	for name, slow := range map[string]attributes{"lowering": {unread: "60", all: "5"}, "raising": {unread: "432000"}} {
		t.Run(name, func(t *testing.T) {
			withAndWithoutAvailability(t, func(t *testing.T, s *server) {
				a, _ := s.gateway(nil)
				b, _ := s.gateway(nil)
				s.createWith(a, "q", nil)
				two := s.createWith(a, "q@two", attributes{unread: "60"})
				var delayed atomic.Bool
				s.control.Intercept(func(p topicd.Passing) topicd.Fault {
					req, ok := p.Message.(*Ydb_Topic.AlterTopicRequest)
					if ok && req.GetSetRetentionPeriod() != nil && !delayed.Swap(true) {
						return topicd.Fault{Delay: 2 * time.Second}
					}
					return topicd.Fault{}
				})
				var requests sync.WaitGroup
				requests.Go(func() {
					if _, err := b.SetAttributes(s.ctx(), "q", slow); err != nil {
						t.Error(err)
					}
				})
				testcheck.Sleep(time.Second)
				s.set(a, "q@two", unread, "1209600")
				requests.Wait()
				s.wantKept(two, 337*time.Hour)
			})
		})
	}
}

// A gateway that stops right after a late AlterTopic cannot repair it. Any other gateway does.
func TestScanRestoresRetention(t *testing.T) {
	withAndWithoutAvailability(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(func(o *catalog.Options) { o.RefreshInterval = 30 * time.Second })
		q := s.createWith(c, "q", nil)
		s.set(c, "q", unread, "1209600")
		testcheck.Sleep(50 * time.Second)
		s.alter(&Ydb_Topic.AlterTopicRequest{
			Path: q.Topic, SetRetentionPeriod: durationpb.New(time.Hour),
			AlterConsumers: []*Ydb_Topic.AlterConsumer{{
				Name: consumer, AvailabilityPeriodAction: &Ydb_Topic.AlterConsumer_SetAvailabilityPeriod{SetAvailabilityPeriod: durationpb.New(time.Hour)},
			}},
		})
		s.once("AlterTopic", q.Topic, topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED})
		testcheck.Sleep(3 * time.Minute)
		s.wantKept(q, 337*time.Hour)
		describes := s.control.Calls("DescribeTopic")
		testcheck.Sleep(10 * time.Minute)
		if s.control.Calls("DescribeTopic") != describes {
			t.Errorf("%d further describe calls", s.control.Calls("DescribeTopic")-describes)
		}
	})
}

func TestLongerRetentionSucceedsOnlyIfTheTopicProvidesIt(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if request, _ := p.Message.(*Ydb_Topic.AlterTopicRequest); len(request.GetAlterConsumers()) > 0 {
				f.Status = Ydb.StatusIds_BAD_REQUEST // as from a server without availability periods
			}
			return f
		})
		s.set(c, "q", unread, "432000")
		s.wantKept(q, 121*time.Hour)

		s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if request, _ := p.Message.(*Ydb_Topic.AlterTopicRequest); request.GetSetRetentionPeriod() != nil {
				f.Status = Ydb.StatusIds_UNAUTHORIZED
			}
			return f
		})
		_, err := c.SetAttributes(s.ctx(), "q", attributes{unread: "1209600"})
		if now, _ := c.Cached("q"); err == nil || now.Attributes[unread] != "432000" {
			t.Errorf("a change that the topic has not taken returned %v, and left %v", err, now.Attributes)
		}
	}, topicd.Profile251)
}

// subscribeWithOwnConsumer stores a subscription as release 0.3 did.
func (s *server) subscribeWithOwnConsumer(c *catalog.Catalog, name string, a attributes) catalog.Queue {
	s.t.Helper()
	q, err := c.SubscribeAsEarlierRelease(s.ctx(), catalog.CreateRequest{Name: name, Attributes: a}, snsentry.OwnConsumer)
	testcheck.Must(s.t, err)
	return q
}
