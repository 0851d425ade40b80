package catalog_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

// The catalog recovers if the consumer of its log is dropped externally.
func TestCreateAndDeleteWithoutTheLogsConsumer(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	c, _ := s.gateway(func(o *catalog.Options) { o.StateRoot = "state" })
	resp, err := s.topics.AlterTopic(s.ctx(), &Ydb_Topic.AlterTopicRequest{Path: "/local/state/catalog", DropConsumers: []string{"catalog"}})
	if err := ydb.Operation(resp.GetOperation(), err, nil); err != nil {
		t.Fatal(err)
	}
	if _, created, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q"}); err != nil || !created {
		t.Fatalf("Create: %v, %v", created, err)
	}
	if _, err := c.Delete(s.ctx(), "q"); err != nil {
		t.Fatalf("Delete: %v", err)
	}
}

// severable opens no read session while it is cut.
type severable struct {
	Ydb_Topic_V1.TopicServiceClient
	cut atomic.Bool
}

func (s *severable) StreamRead(ctx context.Context, opts ...grpc.CallOption) (Ydb_Topic_V1.TopicService_StreamReadClient, error) {
	if s.cut.Load() {
		return nil, errors.New("the link is cut")
	}
	return s.TopicServiceClient.StreamRead(ctx, opts...)
}

// A gateway that was cut off while retention removed records starts again from a snapshot.
func TestRecordsRemovedDuringAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		link := &severable{TopicServiceClient: s.topics}
		behind := s.admitted("@a", func(o *catalog.Options) { o.Topics, o.RefreshInterval = link, 1000*time.Hour })
		writer := s.admitted("@a", func(o *catalog.Options) { o.SnapshotAfter = 1 })
		s.create(writer.Catalog, "deleted")
		testcheck.Sleep(time.Second)
		link.cut.Store(true)
		s.control.KillSessions("/local/sqsgate/catalog")
		if _, err := writer.Delete(s.ctx(), "deleted"); err != nil {
			t.Fatal(err)
		}
		s.create(writer.Catalog, "new")
		testcheck.Sleep(time.Second)
		if err := s.control.Expire("/local/sqsgate/catalog"); err != nil {
			t.Fatal(err)
		}
		// A record that is larger than the last snapshot triggers the next one.
		if _, err := writer.SetTags(s.ctx(), "new", map[string]string{"k": strings.Repeat("v", 4096)}, nil); err != nil {
			t.Fatal(err)
		}
		testcheck.Sleep(time.Second)
		link.cut.Store(false)
		testcheck.Sleep(time.Minute)
		if got := names(behind.Catalog); !slices.Equal(got, []string{"new"}) || behind.Ready() != nil {
			t.Errorf("queues %q, ready: %v", got, behind.Ready())
		}
	})
}

func TestRetentionsFindEveryKindOfConsumer(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	c, _ := s.gateway(func(*catalog.Options) {})
	for _, test := range []struct {
		name, seconds string
		want          time.Duration // 0 if the catalog does not decide it
	}{
		{"dir/q", "60", time.Minute},
		{"dir/q@two", "120", 2 * time.Minute},
		{snsentry.Topic("t"), "", 0},
		{snsentry.Subscription("t", "q"), "180", 3 * time.Minute},
	} {
		create, r := c.Create, catalog.CreateRequest{Name: test.name}
		if snsentry.Is(test.name) {
			create = func(ctx context.Context, r catalog.CreateRequest) (catalog.Queue, bool, error) {
				return c.SNS().Create(ctx, r, "")
			}
		}
		if test.seconds != "" {
			r.Attributes = map[string]string{"MessageRetentionPeriod": test.seconds}
		}
		q, _, err := create(s.ctx(), r)
		testcheck.Must(s.t, err)
		if got, ok := c.Retentions().Retention(q.Topic, q.Consumer, q.Incarnation); ok != (test.want > 0) || ok && got != test.want {
			t.Errorf("%s: got %v, %v; want %v", test.name, got, ok, test.want)
		}
		if _, ok := c.Retentions().Retention(q.Topic, q.Consumer, q.Incarnation+1); ok {
			t.Errorf("%s: another incarnation has a period", test.name)
		}
	}
}
