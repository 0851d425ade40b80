package topics_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/sns/topics"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/internal/testsize"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// conversion is a topic server with a FIFO and a standard SNS topic, whose subscriptions were created
// before the upgrade.
type conversion struct {
	t        *testing.T
	server   *testserver.Server
	control  *topicd.Control
	upgraded atomic.Bool

	publisher      *teststack.Stack // has only a pool, so that it outlasts the gateways
	fifo, standard topics.Topic
	published      []string // "GROUP/NUMBER"
}

func newConversion(t *testing.T) *conversion {
	// A later version would remove the duplicates itself.
	server := testserver.Start(t, topicd.Options{Latency: time.Millisecond, Profile: topicd.Profile253})
	c := &conversion{t: t, server: server, control: server.Control}
	pool, err := partition.New(partition.Options{Topics: server.Conn.Topics()})
	testcheck.Must(t, err)
	c.publisher = &teststack.Stack{T: t, Pool: pool}
	t.Cleanup(func() {
		testcheck.Must(t, pool.Close(context.WithoutCancel(t.Context())))
	})
	return c
}

// start starts a gateway with a simulated link to the topic server.
func (c *conversion) start() (*teststack.Stack, *teststack.Link) {
	g := teststack.NewLink()
	s := teststack.New(c.t, teststack.Options{
		SharedServer: c.server, Catalog: func(o *catalog.Options) { o.Upgraded = c.upgraded.Load },
		Link: g,
	})
	return s, g
}

// publish writes n publications to both topics, 50 ms apart. The FIFO topic also gets duplicates of new
// and of much older ones, as it does from retries during a failover.
func (c *conversion) publish(n int) {
	message := func(i int) codec.Message {
		return codec.Message{Body: []byte(c.published[i]), GroupID: c.published[i][:1], DeduplicationID: c.published[i]}
	}
	for range n {
		i := len(c.published)
		c.published = append(c.published, fmt.Sprintf("%d/%03d", i%5, i))
		c.publisher.PublishMessages(c.fifo, message(i), message(i), message(i/2))
		c.publisher.Publish(c.standard, c.published[i])
		testcheck.Elapse(50 * time.Millisecond)
	}
}

// wantPublished checks that a queue has each publication once, and in the order of its group if ordered is set.
func (c *conversion) wantPublished(s *teststack.Stack, queue string, ordered bool) {
	c.t.Helper()
	got := s.Drain(s.QueueURL(queue))
	slices.SortStableFunc(got, func(a, b string) int { return strings.Compare(a[:1], b[:1]) })
	if !ordered {
		slices.Sort(got)
	}
	if want := slices.Sorted(slices.Values(c.published)); !slices.Equal(got, want) {
		c.t.Errorf("%s received\n%q, want\n%q", queue, got, want)
	}
}

// writesRecord matches the write request of a catalog record that contains the text.
func writesRecord(text string) func(any) bool {
	return func(m any) bool {
		request, _ := m.(*Ydb_Topic.StreamWriteMessage_FromClient)
		return slices.ContainsFunc(request.GetWriteRequest().GetMessages(), func(m *Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData) bool {
			return bytes.Contains(m.GetData(), []byte(text))
		})
	}
}

// A gateway is killed before each step of the conversion, while publications arrive, both topics split, and
// queues accept no writes.
func TestConversionSurvivesAKill(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for step, begins := range map[string]func(any) bool{
		"none":   nil,
		"freeze": writesRecord(`"stage":1`),
		"cut":    writesRecord(`"stage":2`),
		"cursor": writesRecord(`"stage":3`),
		"drop the consumer": func(m any) bool {
			request, _ := m.(*Ydb_Topic.AlterTopicRequest)
			return len(request.GetDropConsumers()) > 0
		},
		"drop the journal": func(m any) bool { _, is := m.(*Ydb_Topic.DropTopicRequest); return is },
		"retire":           writesRecord(`"op":"retired"`),
	} {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { convertWithKill(t, begins) })
		})
	}
}

func convertWithKill(t *testing.T, begins func(any) bool) {
	c := newConversion(t)
	s, link := c.start()
	s.CreateQueue("ordered.fifo", object{"FifoQueue": "true"})
	for _, queue := range []string{"plain", "events", "undeliverable", "leaving"} {
		s.CreateQueue(queue, nil)
	}
	c.fifo, c.standard = s.CreateSNSTopic("ledger.fifo", nil), s.CreateSNSTopic("events", nil)
	s.SubscribeRaw(c.fifo, "ordered.fifo")
	s.SubscribeRaw(c.fifo, "plain") // a standard queue would show a repeated delivery
	s.SubscribeRaw(c.standard, "events")
	s.SubscribeRaw(c.standard, "missing", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("undeliverable"))
	leaving := s.SubscribeRaw(c.standard, "leaving")
	c.publish(10)
	defer c.control.ThrottleWrites("/local/leaving", time.Second)()
	var unblock []func()
	for _, queue := range []string{"ordered.fifo", "plain", "events"} {
		unblock = append(unblock, c.control.ThrottleWrites("/local/"+queue, time.Second))
	}
	c.publish(10)
	testcheck.Must(t, c.control.Split(c.fifo.Entry.Topic, 0))
	c.publish(10)

	var killed atomic.Bool
	var slowCut sync.Once
	link.Intercept(func(ctx context.Context, _ string, m any) error {
		if writesRecord(`"stage":2`)(m) { // batches arrive while the ends have been read and are not recorded
			slowCut.Do(func() { teststack.Sleep(ctx, 1500*time.Millisecond) })
		}
		if begins != nil && begins(m) {
			killed.Store(true)
			link.Cut()
		}
		return nil
	})
	c.upgraded.Store(true)
	c.publish(30)
	testcheck.Must(t, c.control.Split(c.standard.Entry.Topic, 0))
	testcheck.Must(t, c.control.Split(c.fifo.Entry.Topic, 1))
	c.publish(40)
	if killed.Load() != (begins != nil) {
		testcheck.Elapse(10 * time.Second)
		if !killed.Load() {
			t.Fatal("the conversion did not reach the step")
		}
	}
	if killed.Load() {
		s.StopCatalog()
		s, _ = c.start()
	}
	testcheck.Must(t, s.SNS().Unsubscribe(t.Context(), leaving.Topic, leaving.ID))
	c.publish(40)
	for _, release := range unblock {
		release()
	}
	c.publish(100)
	testcheck.Elapse(time.Minute) // two scans
	c.publish(5)

	c.wantPublished(s, "ordered.fifo", true)
	for _, queue := range []string{"plain", "events", "undeliverable"} {
		c.wantPublished(s, queue, false)
	}
	subscriptions := s.Catalog.SNS().List(entry.Subscriptions, "", 10)
	for _, q := range subscriptions {
		if _, d, _ := s.Catalog.SNS().Delivery(q.Name); d.Stage != entry.Cursor {
			t.Errorf("%s has the stage %v", q.Name, d.Stage)
		}
	}
	consumers := len(s.DescribeYDBTopic(c.fifo.Entry.Topic).GetConsumers()) + len(s.DescribeYDBTopic(c.standard.Entry.Topic).GetConsumers())
	if journals := len(s.PathsBelow(teststack.StateRoot + "/journal")); len(subscriptions) != 4 || consumers != 2 || journals != 5+2 {
		t.Errorf("%d subscriptions, %d consumers on two topics, %d journals for five queues and two topics", len(subscriptions), consumers, journals)
	}
}

// Before its conversion, nothing reads a standard topic with the topic's own consumer. The publications
// that the subscription has long delivered must not be read again before it gets new ones.
func TestConversionSkipsWhatWasDelivered(t *testing.T) {
	testsize.Long(t)
	synctest.Test(t, func(t *testing.T) {
		c := newConversion(t)
		s, link := c.start()
		link.Intercept(func(ctx context.Context, _ string, m any) error {
			if writesRecord(`"stage":2`)(m) { // the topic's consumer opens before the cut is known
				teststack.Sleep(ctx, time.Second)
			}
			return nil
		})
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"new":[true]}`)
		for range 15 {
			s.Publish(topic, slices.Repeat([]string{"old" + strings.Repeat(" ", 500)}, 1000)...)
		}
		testcheck.Elapse(time.Minute)
		s.Control = c.control
		read := countPublicationReads(s, "old")
		c.upgraded.Store(true)
		testcheck.Elapse(time.Minute)
		s.Publish(topic, `{"new":true}`)
		s.WantDrained("q", `{"new":true}`)
		if _, isCursor := s.SNS().CursorOf("t", "q"); !isCursor || read.Load() > 5000 {
			t.Errorf("converted: %v; %d old publications were read again", isCursor, read.Load())
		}
	})
}
