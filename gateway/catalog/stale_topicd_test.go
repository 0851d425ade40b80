package catalog_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const logPath = "/local/sqsgate/catalog"

// link is the connection of one gateway. It can delay what the gateway reads from the log, and reject its writes.
type link struct {
	Ydb_Topic_V1.TopicServiceClient
	lagsUntil atomic.Int64 // epoch nanoseconds
	blocked   atomic.Bool
	stop      func()
}

func (s *server) linkedGateway() (*catalog.Catalog, *link) {
	l := &link{TopicServiceClient: s.topics}
	c, stop := s.gateway(func(o *catalog.Options) { o.Topics = l })
	l.stop = stop
	return c, l
}

func (l *link) lag(d time.Duration) { l.lagsUntil.Store(time.Now().Add(d).UnixNano()) }

func (l *link) StreamRead(ctx context.Context, opts ...grpc.CallOption) (Ydb_Topic_V1.TopicService_StreamReadClient, error) {
	stream, err := l.TopicServiceClient.StreamRead(ctx, opts...)
	return laggingReader{stream, l}, err
}

type laggingReader struct {
	Ydb_Topic_V1.TopicService_StreamReadClient
	link *link
}

func (r laggingReader) Recv() (*Ydb_Topic.StreamReadMessage_FromServer, error) {
	m, err := r.TopicService_StreamReadClient.Recv()
	testcheck.Sleep(time.Until(time.Unix(0, r.link.lagsUntil.Load())))
	return m, err
}

// StreamWrite rejects only new sessions, so the gateway must not have written before it is blocked.
func (l *link) StreamWrite(ctx context.Context, opts ...grpc.CallOption) (Ydb_Topic_V1.TopicService_StreamWriteClient, error) {
	if l.blocked.Load() {
		return nil, &ydb.Error{Code: Ydb.StatusIds_OVERLOADED}
	}
	return l.TopicServiceClient.StreamWrite(ctx, opts...)
}

func inBubble(t *testing.T, test func(*testing.T, *server)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, newServer(t)) })
}

func (s *server) delete(c *catalog.Catalog, name string) {
	s.t.Helper()
	_, err := c.Delete(s.ctx(), name)
	testcheck.Must(s.t, err)
}

// deleteMeanwhile starts a deletion that may find the queue deleted, and returns a function that waits for it.
func (s *server) deleteMeanwhile(c *catalog.Catalog, name string) (wait func()) {
	var request sync.WaitGroup
	request.Go(func() {
		if _, err := c.Delete(s.ctx(), name); err != nil && !errors.Is(err, catalog.ErrNotFound) {
			s.t.Error(err)
		}
	})
	return request.Wait
}

// hasData reports whether the topic that the queue was created on exists and has its consumer.
func (s *server) hasData(q catalog.Queue) bool {
	s.t.Helper()
	topic := s.describe(q.Topic)
	return ydb.TopicID(topic.GetSelf()) == q.TopicCreated &&
		slices.ContainsFunc(topic.GetConsumers(), func(c *Ydb_Topic.Consumer) bool { return c.GetName() == q.Consumer })
}

func (s *server) wantIntact(q catalog.Queue) {
	s.t.Helper()
	if !s.hasData(q) {
		s.t.Errorf("the topic or consumer of %s was dropped", q.Name)
	}
}

func (s *server) markers() (n int) {
	s.t.Helper()
	var result Ydb_Scheme.ListDirectoryResult
	resp, err := s.scheme.ListDirectory(s.ctx(), &Ydb_Scheme.ListDirectoryRequest{Path: "/local/sqsgate"})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, &result))
	for _, child := range result.GetChildren() {
		if strings.HasPrefix(child.GetName(), "dropping-") {
			n++
		}
	}
	return n
}

func TestStaleGatewayDeletesOnlyItsIncarnation(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		a, _ := s.gateway(nil)
		name := snsentry.Subscription("t", "q")
		s.createWith(a, snsentry.Topic("t"), nil)
		old := s.subscribeWithOwnConsumer(a, name, nil)
		b, link := s.linkedGateway()
		link.lag(time.Second)
		testcheck.Must(s.t, a.SNS().DeleteIncarnation(s.ctx(), old))
		again := s.subscribeWithOwnConsumer(a, name, nil)
		if err := b.SNS().DeleteIncarnation(s.ctx(), old); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("deleting the old subscription: %v", err)
		}
		s.wantIntact(again)
	})
}

func TestStaleGatewayChangesTheCurrentQueue(t *testing.T) {
	inBubble(t, func(_ *testing.T, s *server) {
		a, _ := s.gateway(nil)
		s.createWith(a, "q", nil)
		b, link := s.linkedGateway()
		link.lag(time.Second)
		s.delete(a, "q")
		q := s.createWith(a, "q", nil)
		s.set(b, "q", unread, "432000")
		s.wantKept(q, 121*time.Hour)
	})
}

func TestStaleGatewayFindsARecreatedQueue(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		a, _ := s.gateway(nil)
		b, link := s.linkedGateway()
		// The second gateway reads the create record of the first queue, and nothing after it.
		s.once("CreateTopic", "/local/q", topicd.Fault{Delay: time.Second})
		time.AfterFunc(time.Second/2, func() { link.lag(2 * time.Second) })
		s.createWith(a, "q", nil)
		s.delete(a, "q")
		want := s.createWith(a, "q", nil)
		if got, err := b.Get(s.ctx(), "q"); err != nil || got.Incarnation != want.Incarnation {
			t.Errorf("got incarnation %d and error %v, want incarnation %d", got.Incarnation, err, want.Incarnation)
		}
	})
}

func TestStaleGatewayWritesToARecreatedQueue(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		a, _ := s.gateway(nil)
		s.createWith(a, "q", nil)
		b, link := s.linkedGateway()
		recreate := func() {
			link.lag(time.Second)
			s.delete(a, "q")
			s.createWith(a, "q", nil)
		}
		recreate()
		_, err := b.SetTags(s.ctx(), "q", map[string]string{"key": "value"}, nil)
		testcheck.Must(t, err)
		recreate()
		_, err = b.StartTask(s.ctx(), catalog.Task{Source: "q", ID: "first"})
		testcheck.Must(t, err)
		recreate()
		_, err = a.StartTask(s.ctx(), catalog.Task{Source: "q", ID: "second"})
		testcheck.Must(t, err)
		_, err = b.CancelTask(s.ctx(), "q", "second")
		testcheck.Must(t, err)
	})
}

// A gateway that cannot write to the log sends a slow request, while another one reuses the topic's path.
func TestBlockedGatewaySparesLaterQueues(t *testing.T) {
	for name, c := range map[string]struct {
		slow            string
		shared, deleted bool
		later           string
	}{
		"recreated during the drop":      {"DropTopic", false, true, "q"},
		"recreated before the marker":    {"MakeDirectory", true, true, "q"},
		"another queue on the same path": {"DropTopic", false, false, "q@two"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(_ *testing.T, s *server) {
				a, _ := s.gateway(nil)
				s.createWith(a, "q", nil)
				if c.shared {
					s.createWith(a, "q@keeps", nil) // the topic stays the same, so only the log tells the queues apart
				}
				b, link := s.linkedGateway()
				link.blocked.Store(true)
				s.control.Delay(c.slow, 1, 1500*time.Millisecond)
				wait := s.deleteMeanwhile(b, "q")
				testcheck.Sleep(2700 * time.Millisecond)
				if c.deleted {
					s.delete(a, "q")
				}
				later := s.createWith(a, c.later, nil)
				wait()
				s.wantIntact(later)
			})
		})
	}
}

func TestDropSparesANewQueueOnTheTopic(t *testing.T) {
	t.Run("created during the drop", func(t *testing.T) {
		inBubble(t, func(_ *testing.T, s *server) {
			a, _ := s.gateway(nil)
			b, _ := s.gateway(nil)
			s.createWith(a, "q", nil)
			s.once("DropTopic", "/local/q", topicd.Fault{Delay: time.Second})
			wait := s.deleteMeanwhile(b, "q")
			testcheck.Sleep(100 * time.Millisecond)
			two := s.createWith(a, "q@two", nil)
			wait()
			s.wantIntact(two)
		})
	})
	t.Run("deleted during the creation", func(t *testing.T) {
		inBubble(t, func(_ *testing.T, s *server) {
			a, _ := s.gateway(nil)
			b, _ := s.gateway(nil)
			s.createWith(a, "q", nil)
			s.once("AlterTopic", "/local/q", topicd.Fault{Delay: 500 * time.Millisecond})
			s.control.Delay("DropTopic", 1, time.Second)
			var request sync.WaitGroup
			request.Go(func() {
				testcheck.Sleep(100 * time.Millisecond)
				s.deleteMeanwhile(b, "q")()
			})
			two := s.createWith(a, "q@two", nil)
			request.Wait()
			s.wantIntact(two)
		})
	})
}

func TestLostDeleteRecordDoesNotRestoreTheQueue(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		a, _ := s.gateway(func(o *catalog.Options) { o.RefreshInterval = 30 * time.Second })
		old := s.createWith(a, "q", attributes{"VisibilityTimeout": "111"})
		s.createWith(a, "q@keeps", nil)
		b, link := s.linkedGateway()
		link.blocked.Store(true)
		s.delete(b, "q")
		link.stop()
		if q := s.createWith(a, "q", nil); q.Incarnation == old.Incarnation || len(q.Attributes) > 0 {
			t.Errorf("the deleted queue is back: %+v", q)
		}
		testcheck.Sleep(2 * time.Minute)
		if s.markers() > 0 {
			t.Error("the marker was not removed")
		}
	})
}

// The scan finds a deletion whose record was lost by its marker, and removes the marker of a drop that failed.
func TestScanResolvesMarkers(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		a, _ := s.gateway(func(o *catalog.Options) { o.RefreshInterval = 30 * time.Second })
		kept := s.createWith(a, "q", nil)
		s.createWith(a, "q@deleted", nil)
		b, link := s.linkedGateway()
		link.blocked.Store(true)
		s.once("AlterTopic", kept.Topic, topicd.Fault{Status: Ydb.StatusIds_GENERIC_ERROR})
		if _, err := b.Delete(s.ctx(), "q"); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("a failed drop: %v", err)
		}
		s.delete(b, "q@deleted")
		link.stop()
		before := s.markers()
		testcheck.Sleep(5 * time.Minute)
		if got := names(a); before != 2 || s.markers() > 0 || !slices.Equal(got, []string{"q"}) {
			t.Errorf("%d markers, then %d; queues %q", before, s.markers(), got)
		}
		s.wantIntact(kept)
	})
}

func TestBlockedGatewayDropsNothingWithoutAMarker(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		a, _ := s.gateway(nil)
		q := s.createWith(a, "q", nil)
		b, link := s.linkedGateway()
		link.blocked.Store(true)
		s.control.Fail("MakeDirectory", 100, Ydb.StatusIds_OVERLOADED)
		if _, err := b.Delete(s.ctx(), "q"); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("Delete: %v", err)
		}
		s.wantIntact(q)
	})
}

// fillingDisk has no free space once full is set.
type fillingDisk struct {
	vfs.FS
	full atomic.Bool
}

func (d *fillingDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	if d.full.Load() {
		return vfs.DiskUsage{}, nil
	}
	return vfs.DiskUsage{AvailBytes: 1 << 40}, nil
}

// A full disk has no room for a marker.
func TestDeleteOnAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &fillingDisk{FS: vfs.NewMem()}
		s := newServerWith(t, func(o *topicd.Options) { o.FS, o.MinFreeBytes, o.ReserveBytes = disk, 1<<20, 1<<10 })
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		disk.full.Store(true)
		testcheck.Sleep(time.Minute)
		s.delete(c, "q")
		if s.hasData(q) || c.Writable() == nil {
			t.Errorf("the topic exists: %v; Writable: %v", s.hasData(q), c.Writable())
		}
	})
}

func TestDropLastReaderOnAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &fillingDisk{FS: vfs.NewMem()}
		s := newServerWith(t, func(o *topicd.Options) { o.FS, o.MinFreeBytes, o.ReserveBytes = disk, 1<<20, 1<<10 })
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		s.alter(&Ydb_Topic.AlterTopicRequest{Path: q.Topic, AddConsumers: []*Ydb_Topic.Consumer{{Name: "last"}}})
		s.delete(c, "q")
		disk.full.Store(true)
		testcheck.Sleep(time.Minute)

		readers, err := c.Readers(t.Context(), "q")
		testcheck.Must(t, err)
		dropped, err := readers.Drop(t.Context(), "last")
		if err != nil || !dropped || s.describe(q.Topic) != nil || c.Writable() == nil {
			t.Errorf("got %v and %v, want the topic dropped on a full disk; Writable: %v", dropped, err, c.Writable())
		}
	})
}

func TestCreateWithOtherAttributesDoesNotRestore(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		old := s.createWith(c, "q", attributes{"VisibilityTimeout": "111"})
		s.alter(&Ydb_Topic.AlterTopicRequest{Path: old.Topic, DropConsumers: []string{consumer}})
		if q := s.createWith(c, "q", attributes{"VisibilityTimeout": "222"}); q.Incarnation == old.Incarnation || q.Attributes["VisibilityTimeout"] != "222" {
			t.Errorf("created %+v", q)
		}
	})
}

// rejectRetention rejects every AlterTopic request that sets the retention period.
func rejectRetention(p topicd.Passing) topicd.Fault {
	if req, ok := p.Message.(*Ydb_Topic.AlterTopicRequest); ok && req.GetSetRetentionPeriod() != nil {
		return topicd.Fault{Status: Ydb.StatusIds_BAD_REQUEST}
	}
	return topicd.Fault{}
}

func TestRejectedCreateLeavesNothing(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createTopic("/local/theirs")
		topic := s.createWith(c, snsentry.Topic("t"), nil)
		s.control.Intercept(rejectRetention)
		long := attributes{unread: "1209600"}
		for _, name := range []string{"q", "theirs", "theirs@two"} {
			if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: name, Attributes: long}); !errors.Is(err, catalog.ErrRejected) {
				t.Errorf("creating %s: %v", name, err)
			}
			if _, err := c.Get(s.ctx(), name); !errors.Is(err, catalog.ErrNotFound) {
				t.Errorf("getting %s: %v", name, err)
			}
		}
		if _, _, err := c.SNS().Create(s.ctx(), catalog.CreateRequest{Name: snsentry.Subscription("t", "q"), Attributes: long}, ""); !errors.Is(err, catalog.ErrRejected) {
			t.Errorf("subscribing: %v", err)
		}
		if theirs := s.describe("/local/theirs"); s.describe("/local/q") != nil || theirs == nil || len(theirs.GetConsumers()) > 0 {
			t.Errorf("the new topic is %v, and the existing one is %v", s.describe("/local/q"), theirs)
		}
		if consumers := s.describe(topic.Topic).GetConsumers(); len(consumers) != 1 {
			t.Errorf("the SNS topic has the consumers %v", consumers)
		}
	}, topicd.Profile251)
}

func TestRollbackSparesACompletedEntry(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		a, _ := s.gateway(nil)
		b, link := s.linkedGateway()
		s.once("CreateTopic", "/local/q", topicd.Fault{Delay: time.Second, Status: Ydb.StatusIds_SCHEME_ERROR})
		var request sync.WaitGroup
		var q catalog.Queue
		request.Go(func() {
			testcheck.Sleep(100 * time.Millisecond)
			link.lag(2 * time.Second)
			q, _ = a.Get(s.ctx(), "q")
		})
		_, _, err := b.Create(s.ctx(), catalog.CreateRequest{Name: "q", Attributes: attributes{"DelaySeconds": "3"}})
		request.Wait()
		if now, ok := a.Cached("q"); err != nil || !ok || now.Incarnation != q.Incarnation {
			t.Errorf("Create: %v; the queue is %+v, and was %+v", err, now, q)
		}
	})
}

// One description of the previous topic at the path must not delete an SNS topic and its subscriptions.
func TestStaleDescriptionDeletesNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		name := snsentry.Topic("t")
		path := s.createWith(c, name, nil).Topic
		previous, err := s.topics.DescribeTopic(s.ctx(), &Ydb_Topic.DescribeTopicRequest{Path: path})
		testcheck.Must(s.t, err)
		testcheck.Must(s.t, c.SNS().Delete(s.ctx(), name))
		testcheck.Sleep(time.Second)
		s.createWith(c, name, nil)
		s.once("DescribeTopic", path, topicd.Fault{Response: previous})
		if err := c.SNS().Check(s.ctx(), name); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("with the stale description: %v", err)
		}
		testcheck.Must(s.t, c.SNS().Check(s.ctx(), name))
	})
}

// Another gateway reports a change, and gives up waiting for this one after a moment.
func TestSessionThatWithholdsAReportedChangeIsReplaced(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		b, _ := s.gateway(nil)
		s.createWith(b, "q", attributes{unread: "60"})
		s.control.Silence("StreamRead", logPath)
		a, _ := s.gateway(nil)
		s.set(a, "q", unread, "3600")
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		b.AwaitPosition(ctx, a.Position())
		testcheck.Sleep(4 * time.Second)
		if q, _ := b.Cached("q"); q.Attributes[unread] != "3600" {
			t.Errorf("the attributes are still %v", q.Attributes)
		}
	})
}
