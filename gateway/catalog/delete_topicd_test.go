package catalog_test

import (
	"context"
	"errors"
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// A deletion is complete only when the journal has been removed too. If a gateway fails or stops
// before that, another one completes it, and the name stays reserved until then.
func TestStateOfADeletedQueueIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		var removed atomic.Int32
		first, stop := s.gateway(func(o *catalog.Options) {
			o.Journals = fakeJournals{remove: func(context.Context, catalog.Queue) error { return errors.New("the journal cannot be removed") }}
		})
		q, _, err := first.Create(s.ctx(), catalog.CreateRequest{Name: "a"})
		if err != nil || !q.OwnJournal {
			t.Fatalf("created %+v, %v", q, err)
		}
		if _, err := first.Delete(s.ctx(), "a"); err != nil {
			t.Fatal(err)
		}
		stop()
		next, _ := s.gateway(func(o *catalog.Options) {
			o.Journals = fakeJournals{remove: func(_ context.Context, of catalog.Queue) error {
				if of.Incarnation != q.Incarnation || of.Topic != q.Topic {
					t.Errorf("state of %+v", of)
				}
				removed.Add(1)
				return nil
			}}
		})
		began := time.Now()
		again, created, err := next.Create(s.ctx(), catalog.CreateRequest{Name: "a"})
		if err != nil || !created || again.Incarnation == q.Incarnation {
			t.Errorf("created again %+v, %v, %v", again, created, err)
		}
		if waited := time.Since(began); removed.Load() != 1 || waited > 6*time.Second {
			t.Errorf("state removed %d times, after %v", removed.Load(), waited)
		}
	})
}

func (s *server) writeOne() {
	s.t.Helper()
	testserver.Write(s.t, s.conn, "/local/q", 0, "", codec.Record{Codec: codec.Raw, Data: []byte("m")})
}

func (s *server) wantSuccessorAt(c *catalog.Catalog, offset int64) {
	s.t.Helper()
	if q := s.createWith(c, "q", nil); !maps.Equal(q.Start, map[int64]int64{0: offset}) {
		s.t.Errorf("the new queue starts at %v, want offset %d", q.Start, offset)
	}
}

// The topic lacks sqsgate's autopartitioning settings, so no gateway dares to drop it.
func TestRecreatedQueueStartsAtTheDeletionOnADoubtfulTopic(t *testing.T) {
	for name, store := range map[string]func(s *server, c *catalog.Catalog, topicID string) error{
		"0.20": func(s *server, c *catalog.Catalog, topicID string) error {
			return c.ClaimAsEarlierRelease(s.ctx(), "q", topicID)
		},
		"0.2": func(s *server, c *catalog.Catalog, topicID string) error {
			return c.CreateWithoutSalt(s.ctx(), "q", topicID, false)
		},
		"0.20, recreated by 0.21": func(s *server, c *catalog.Catalog, topicID string) error {
			testcheck.Must(s.t, c.ClaimAsEarlierRelease(s.ctx(), "q", topicID))
			s.deleteQueue(c, "q")
			s.addConsumer("/local/q", consumer)
			return c.CreateWithoutSalt(s.ctx(), "q", topicID, true)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, s *server) {
				c, _ := s.gateway(nil)
				testcheck.Sleep(time.Second) // The first scan does not discover the topic.
				s.createTopic("/local/q", consumer)
				topicID := ydb.TopicID(s.describe("/local/q").GetSelf())
				testcheck.Must(t, store(s, c, topicID))

				for written := range int64(3) {
					s.writeOne()
					s.deleteQueue(c, "q")
					s.wantSuccessorAt(c, written+1)
				}
				if got := ydb.TopicID(s.describe("/local/q").GetSelf()); got != topicID {
					t.Errorf("the topic %s was replaced by %s", topicID, got)
				}
			})
		})
	}
}

func TestRecreatedQueueStartsAtTheDeletionAfterAPause(t *testing.T) {
	for name, logResponds := range map[string]bool{"from the start": false, "once the log has responded": true} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(_ *testing.T, s *server) {
				c, _ := s.gateway(nil)
				s.createWith(c, "q", nil)
				s.addConsumer("/local/q", "analytics")
				s.writeOne()

				began := time.Now()
				defer s.control.Intercept(func(p topicd.Passing) topicd.Fault {
					request, _ := p.Message.(*Ydb_Topic.DescribeTopicRequest)
					asksForEnds := p.Path == "/local/q" && request.GetIncludeStats()
					if logResponds && !asksForEnds && time.Since(began) < time.Second {
						return topicd.Fault{}
					}
					return topicd.Fault{Delay: max(0, 8*time.Second-time.Since(began))}
				})()

				s.deleteQueue(c, "q")
				s.wantSuccessorAt(c, 1)
			})
		})
	}
}

func TestQueueWhosePartitionHangsStaysDeletable(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createWith(c, "q", nil)
		defer s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			request, _ := p.Message.(*Ydb_Topic.DescribeTopicRequest)
			return topicd.Fault{Drop: p.Path == "/local/q" && request.GetIncludeStats()}
		})()

		began := time.Now()
		s.deleteQueue(c, "q")
		if took := time.Since(began); took > 7*time.Second {
			t.Errorf("the deletion took %v", took)
		}
	})
}

func dropExistingTopics(o *catalog.Options) { o.DropExistingTopics = true }

// The second gateway has the default of earlier releases.
func TestGatewayThatDropsExistingTopicsCompletesADeletionWithoutDoingSo(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		s.createTopic("/local/theirs")
		ctx, cancel := context.WithCancel(s.ctx())
		defer cancel()

		// The first gateway gets no further than its delete record.
		first, stop := s.gateway(func(o *catalog.Options) { o.Deleting = func(context.Context) { cancel() } })
		old := s.create(first, "theirs")
		if _, err := first.Delete(ctx, old.Name); err != nil {
			t.Fatal(err)
		}
		stop()

		second, _ := s.gateway(dropExistingTopics)
		if q := s.create(second, old.Name); q.TopicCreated != old.TopicCreated || q.Incarnation == old.Incarnation {
			t.Errorf("got %+v, want a new queue on the topic of %+v", q, old)
		}
	}, topicd.Profile251, topicd.ProfileMain)
}
