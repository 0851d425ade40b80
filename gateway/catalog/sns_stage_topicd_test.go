package catalog_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func (s *server) wantStage(c *catalog.Catalog, q catalog.Queue, want snsentry.Stage) snsentry.Delivery {
	s.t.Helper()
	testcheck.Must(s.t, c.SNS().CatchUp(s.ctx()))
	now, d, ok := c.SNS().Delivery(q.Name)
	if !ok || now.Incarnation != q.Incarnation || d.Stage != want {
		s.t.Fatalf("%s: found %v, stage %v, want %v", q.Name, ok, d.Stage, want)
	}
	return d
}

func (s *server) wantConsumers(topic string, want int) {
	s.t.Helper()
	if got := s.describe(topic).GetConsumers(); len(got) != want {
		s.t.Errorf("%s has the consumers %v, want %d", topic, got, want)
	}
}

// publish appends one message to partition 0.
func (s *server) publish(topic string) {
	s.t.Helper()
	stream, last, err := ydb.OpenWriter(s.ctx(), s.topics, topic, 0, "publisher")
	testcheck.Must(s.t, err)
	testcheck.Must(s.t, ydb.SendWrite(stream, &Ydb_Topic.StreamWriteMessage_FromClient{ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{
		WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{
			Codec:    int32(Ydb_Topic.Codec_CODEC_RAW),
			Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{{SeqNo: last + 1, Data: []byte("m"), UncompressedSize: 1}},
		},
	}}))
	_, err = ydb.ReceiveWrite(stream)
	testcheck.Must(s.t, errors.Join(err, stream.CloseSend()))
}

func TestCursorsNeedNoSchemaOperations(t *testing.T) {
	withAndWithoutAvailability(t, func(t *testing.T, s *server) {
		var journals, alters atomic.Int64
		c, _ := s.gateway(func(o *catalog.Options) {
			o.SnapshotAfter = 50
			o.Journals = fakeJournals{
				create: func(context.Context, catalog.Queue) error { journals.Add(1); return nil },
				remove: func(context.Context, catalog.Queue) error { journals.Add(-1); return nil },
			}
		})
		topic := s.createWith(c, snsentry.Topic("t"), nil)
		first := s.createWith(c, snsentry.Subscription("t", "first"), nil)
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "AlterTopic" {
				alters.Add(1)
			}
			return topicd.Fault{}
		})
		for i := range 100 {
			s.createWith(c, snsentry.Subscription("t", fmt.Sprint("q", i)), nil)
		}
		testcheck.Must(s.t, c.SNS().DeleteIncarnation(s.ctx(), first))
		again := s.createWith(c, first.Name, nil) // the name is free at once
		testcheck.Must(s.t, c.SNS().Check(s.ctx(), again.Name))
		s.wantConsumers(topic.Topic, 1)
		s.wantKept(topic, fourDays)

		testcheck.Sleep(time.Second) // for the snapshot
		later, _ := s.gateway(nil)
		s.wantStage(later, again, snsentry.Cursor)
		if n := alters.Load(); n != 0 {
			t.Errorf("%d alters, want none", n)
		}
		testcheck.Must(s.t, c.SNS().Delete(s.ctx(), topic.Name))
		if left := c.SNS().List("sns:", "", 10); journals.Load() != 0 || len(left) != 0 || s.describe(topic.Topic) != nil {
			t.Errorf("%d journals and the entries %v are left", journals.Load(), left)
		}
	})
}

func TestTopicRetainsForItsCursors(t *testing.T) {
	withAndWithoutAvailability(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(nil)
		topic := s.createWith(c, snsentry.Topic("t"), nil)
		idle := ydb.KeptFor(s.describe(topic.Topic), topic.Consumer)
		usual := s.createWith(c, snsentry.Subscription("t", "usual"), nil)
		long := s.createWith(c, snsentry.Subscription("t", "long"), attributes{unread: "1209600"})
		s.wantKept(topic, 337*time.Hour)
		s.set(c, topic.Name, all, "")
		s.wantKept(topic, 337*time.Hour)
		testcheck.Must(s.t, c.SNS().DeleteIncarnation(s.ctx(), long))
		s.wantKept(topic, fourDays)
		s.set(c, usual.Name, unread, "604800")
		s.wantKept(topic, 169*time.Hour)
		s.set(c, usual.Name, unread, "172800")
		s.wantKept(topic, 49*time.Hour)
		testcheck.Must(s.t, c.SNS().DeleteIncarnation(s.ctx(), usual))
		s.wantKept(topic, idle)
	})
}

func TestCursorLeavesAForeignRetentionPeriodAlone(t *testing.T) {
	onProfiles(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createTopic("/local/events", "app")
		topic := s.createWith(c, snsentry.Topic("t"), attributes{"YdbTopic": "events"})
		sub := s.createWith(c, snsentry.Subscription("t", "q"), nil)
		s.wantKept(topic, fourDays)
		testcheck.Must(s.t, c.SNS().DeleteIncarnation(s.ctx(), sub))
		s.wantKept(topic, 2*time.Hour)
		s.wantPeriod(topic.Topic, 2*time.Hour)
	}, topicd.ProfileNewest)
}

func TestConversionRecords(t *testing.T) {
	withAndWithoutAvailability(t, func(t *testing.T, s *server) {
		var journalStays atomic.Bool
		var removed atomic.Int64
		c, _ := s.gateway(func(o *catalog.Options) {
			o.RefreshInterval = 30 * time.Second
			o.Journals = fakeJournals{remove: func(context.Context, catalog.Queue) error {
				if journalStays.Load() {
					return errors.New("injected")
				}
				removed.Add(1)
				return nil
			}}
		})
		topic := s.createWith(c, snsentry.Topic("t"), nil)
		s.publish(topic.Topic)
		sub := s.subscribeWithOwnConsumer(c, snsentry.Subscription("t", "q"), nil)
		s.wantConsumers(topic.Topic, 2)
		other := sub
		other.Incarnation += 2
		if err := c.SNS().Freeze(s.ctx(), other); !errors.Is(err, catalog.ErrNotFound) {
			t.Fatalf("Freeze of another incarnation: %v", err)
		}
		testcheck.Must(s.t, errors.Join(c.SNS().RecordCut(s.ctx(), sub, nil), c.SNS().EndConversion(s.ctx(), sub)))
		s.wantStage(c, sub, snsentry.OwnConsumer) // no stage is skipped

		testcheck.Must(s.t, c.SNS().Freeze(s.ctx(), sub))
		s.wantKept(topic, fourDays)
		s.publish(topic.Topic)
		if err := c.SNS().RecordCut(s.ctx(), sub, []int64{0, 1}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Fatalf("RecordCut with a description that lacks a partition: %v", err)
		}
		testcheck.Must(s.t, c.SNS().RecordCut(s.ctx(), sub, []int64{0}))
		s.publish(topic.Topic)
		testcheck.Must(s.t, c.SNS().RecordCut(s.ctx(), sub, nil))

		journalStays.Store(true)
		if err := c.SNS().EndConversion(s.ctx(), sub); err == nil {
			t.Error("EndConversion did not report that the journal is left")
		}
		journalStays.Store(false)
		testcheck.Sleep(5 * time.Minute)
		d := s.wantStage(c, sub, snsentry.Cursor)
		if !maps.Equal(d.Start, map[int64]int64{0: 1}) || !maps.Equal(d.Cut, map[int64]int64{0: 2}) || removed.Load() != 1 {
			t.Errorf("delivery %+v; the journal was removed %d times", d, removed.Load())
		}
		s.wantConsumers(topic.Topic, 1)
		s.wantKept(topic, fourDays)
	})
}
