package catalog_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/anypb"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func scanOften(o *catalog.Options) { o.RefreshInterval = 5 * time.Second }

// always responds with the status to every request of the method for the path.
func (s *server) always(method, path string, status Ydb.StatusIds_StatusCode) {
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Method == method && p.Path == path {
			return topicd.Fault{Status: status}
		}
		return topicd.Fault{}
	})
}

// leaveDropToScan deletes a queue whose topic cannot be dropped for the moment.
func (s *server) leaveDropToScan(c *catalog.Catalog) (topic string) {
	s.t.Helper()
	q := s.createWith(c, "deleted", nil)
	release := s.control.SkipChanges(q.Topic, 1000)
	s.deleteQueue(c, q.Name)
	release()
	return q.Topic
}

func TestOtherApplicationsObjectsStopNoScan(t *testing.T) {
	for name, c := range map[string]struct {
		fault  func(*server)
		silent bool
	}{
		"private directory": {func(s *server) { s.control.DenyDirectory("/local/billing") }, true},
		"private topic":     {func(s *server) { s.always("DescribeTopic", "/local/billing/t", Ydb.StatusIds_UNAUTHORIZED) }, true},
		"broken directory":  {func(s *server) { s.always("ListDirectory", "/local/billing", Ydb.StatusIds_BAD_REQUEST) }, false},
		"hanging topic":     {func(s *server) { s.always("DescribeTopic", "/local/billing/t", Ydb.StatusIds_UNAVAILABLE) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newServer(t)
				s.createTopic("/local/billing/t", consumer)
				c.fault(s)
				var log bytes.Buffer
				gateway, stop := s.gateway(func(o *catalog.Options) {
					scanOften(o)
					o.Logger = slog.New(slog.NewTextHandler(&log, nil))
				})
				deleted := s.leaveDropToScan(gateway)
				s.createTopic("/local/shop/external", consumer)
				testcheck.Sleep(45 * time.Second)
				if got := gateway.List("", "", 10); !slices.Equal(got, []string{"shop/external"}) {
					t.Errorf("the scans found %v", got)
				}
				if s.describe(deleted) != nil {
					t.Error("the topic of the deleted queue still exists")
				}
				stop()
				if strings.Contains(log.String(), "topic scan failed") == c.silent {
					t.Errorf("log:\n%s", &log)
				}
			})
		})
	}
}

// After an upgrade, a scan stores the origin of each named consumer. That takes several round trips for each queue.
func TestManyQueuesWithoutAnOriginDelayNoScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const topics = 128
		s := newServer(t)
		earlier, stop := s.gateway(nil)
		var queues []string
		for i := range topics {
			topic := fmt.Sprint("old", i)
			s.createTopic("/local/"+topic, "a")
			id := ydb.TopicID(s.describe("/local/" + topic).GetSelf())
			queues = append(queues, topic+"@a")
			if err := earlier.CreateWithoutOrigin(s.ctx(), topic+"@a", id); err != nil {
				t.Fatal(err)
			}
		}
		stop()

		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			isMark := p.Method == "AlterTopic" && p.Direction == topicd.FromClient
			if isMark && strings.HasPrefix(p.Path, "/local/old") {
				return topicd.Fault{Delay: 3 * time.Second}
			}
			return topicd.Fault{}
		})
		var log bytes.Buffer
		gateway, stop := s.gateway(func(o *catalog.Options) {
			scanOften(o)
			o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		})
		s.createTopic("/local/external", consumer)

		testcheck.Sleep(15 * time.Second)
		if got := gateway.List("external", "", 10); len(got) != 1 {
			t.Error("no scan has found the new topic")
		}

		testcheck.Sleep(time.Minute)
		unsettled := slices.DeleteFunc(queues, func(name string) bool {
			e, _ := gateway.Entry(name)
			return e.Origin != ""
		})
		if len(unsettled) > 0 {
			t.Errorf("%d of %d queues have no origin yet", len(unsettled), topics)
		}
		stop()
		if strings.Contains(log.String(), "topic scan failed") {
			t.Errorf("log:\n%s", &log)
		}
	})
}

func TestScanWithoutAListingFinishesDeletions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		c, _ := s.gateway(scanOften)
		s.createWith(c, "kept", nil)
		s.always("ListDirectory", "/local", Ydb.StatusIds_UNAUTHORIZED)
		deleted := s.leaveDropToScan(c)
		testcheck.Sleep(30 * time.Second)
		if s.describe(deleted) != nil || !c.Has("kept") {
			t.Errorf("the deleted queue's topic is %v, and the queues are %v", s.describe(deleted), c.List("", "", 10))
		}
	})
}

// showShared describes the consumer "native" of every topic as a shared consumer. It keeps order unless the
// topic is /local/unordered.
func (s *server) showShared() {
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		resp, _ := p.Message.(*Ydb_Topic.DescribeTopicResponse)
		var result Ydb_Topic.DescribeTopicResult
		if resp.GetOperation().GetResult().UnmarshalTo(&result) != nil || ydb.ConsumerOf(&result, "native") == nil {
			return topicd.Fault{}
		}
		var settings []byte
		if p.Path != "/local/unordered" {
			settings = protowire.AppendVarint(protowire.AppendTag(nil, 10, protowire.VarintType), 1)
		}
		ydb.ConsumerOf(&result, "native").ProtoReflect().SetUnknown(protowire.AppendBytes(protowire.AppendTag(nil, 10, protowire.BytesType), settings))
		packed, err := anypb.New(&result)
		if err != nil {
			s.t.Error(err)
		}
		return topicd.Fault{Response: &Ydb_Topic.DescribeTopicResponse{
			Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS, Result: packed},
		}}
	})
}

func TestStandardQueueOnAnOrderedTopicIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.showShared()
		for _, name := range []string{"adopted", "ordered.fifo", "unordered"} {
			s.createTopic("/local/"+name, "native", consumer)
		}
		s.createTopic("/local/joined", "native")
		var log bytes.Buffer
		c, stop := s.gateway(func(o *catalog.Options) {
			scanOften(o)
			o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		})
		s.createWith(c, "joined", nil)
		testcheck.Sleep(time.Minute)
		stop()
		var warned []string
		for line := range strings.Lines(log.String()) {
			if _, attributes, ok := strings.Cut(line, `it is not a FIFO queue" `); ok {
				warned = append(warned, strings.Fields(attributes)[0])
			}
		}
		slices.Sort(warned)
		if !slices.Equal(warned, []string{"queue=adopted", "queue=joined"}) {
			t.Errorf("warnings for %v:\n%s", warned, &log)
		}
	})
}
