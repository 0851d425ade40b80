package topics_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer/journal"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// conversion is a topic server with a FIFO and a standard SNS topic, whose subscriptions are stored as
// release 0.3 stored them.
type conversion struct {
	t       *testing.T
	server  *testserver.Server
	control *topicd.Control
	begin   chan struct{} // closed when the conversion may begin

	publisher      *teststack.Stack // has only a pool, so that it outlasts the gateways
	fifo, standard topics.Topic
	published      []string // "GROUP/NUMBER"
	subscriptions  int
}

func newConversion(t *testing.T) *conversion {
	// A later version would remove the duplicates itself.
	server := testserver.Start(t, topicd.Options{Latency: time.Millisecond, Profile: topicd.Profile253})
	c := &conversion{t: t, server: server, control: server.Control, begin: make(chan struct{})}
	pool, err := partition.New(partition.Options{Topics: server.Conn.Topics()})
	testcheck.Must(t, err)
	c.publisher = &teststack.Stack{T: t, Pool: pool}
	t.Cleanup(func() {
		testcheck.Must(t, pool.Close(context.WithoutCancel(t.Context())))
	})
	return c
}

// start starts a gateway with a simulated link to the topic server. The link holds the first record of a conversion
// until c.begin is closed, and then passes each message to inspect.
func (c *conversion) start(inspect func(ctx context.Context, link *teststack.Link, m any)) *teststack.Stack {
	link := teststack.NewLink()
	link.Intercept(func(ctx context.Context, _ string, m any) error {
		if writesRecord(`"stage":1`)(m) {
			select {
			case <-c.begin:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		inspect(ctx, link, m)
		return nil
	})
	return teststack.New(c.t, teststack.Options{SharedServer: c.server, Link: link})
}

// createTopic creates an SNS topic as release 0.3 did, which gave only a FIFO topic a journal.
func (c *conversion) createTopic(s *teststack.Stack, name string) topics.Topic {
	topic := s.CreateSNSTopic(name, nil)
	if e := topic.Entry; !e.FIFO {
		s.DropYDBTopic(journal.FlatPath(teststack.StateRoot, strings.TrimPrefix(e.Topic, "/local"), e.Consumer, e.Incarnation))
	}
	return topic
}

// subscribe adds a raw subscription to an empty topic as release 0.3 did: with its own YDB consumer, and without a stage.
// It returns the subscription's ID.
func (c *conversion) subscribe(s *teststack.Stack, topic topics.Topic, queue string, attributes teststack.Attributes) string {
	parent := topic.Entry
	consumer := entry.NewConsumer()
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: parent.Topic, AddConsumers: []*Ydb_Topic.Consumer{{Name: consumer}}})

	c.subscriptions++
	bind := object{
		"v": 1, "op": "bind", "name": entry.Subscription(topic.Name, queue),
		"incarnation": fmt.Sprint(c.subscriptions), "topic_created": parent.TopicCreated,
	}
	set := teststack.Attributes{"RawMessageDelivery": "true"}
	maps.Copy(set, attributes)
	create := maps.Clone(bind)
	maps.Copy(create, object{
		"op": "create", "time": time.Now().Unix(), "fifo": parent.FIFO, "set": set,
		"own_journal": true, "flat_journal": true, "id_salt": fmt.Sprint(parent.IDSalt),
		"sns": object{"topic": strings.TrimPrefix(parent.Topic, "/local/"), "consumer": consumer, "parent": fmt.Sprint(parent.Incarnation)},
	})

	var records []codec.Record
	for _, r := range []object{create, bind} {
		data, err := json.Marshal(r)
		testcheck.Must(c.t, err)
		records = append(records, teststack.TextRecord(string(data)))
	}
	s.WriteRecords(teststack.StateRoot+"/catalog", 0, "catalog/"+consumer, records...)
	testcheck.Elapse(100 * time.Millisecond)
	return entry.ID(consumer)
}

// wantUnconverted checks that all subscriptions are at the first stage.
func (c *conversion) wantUnconverted(s *teststack.Stack) {
	c.t.Helper()
	var stages []entry.Stage
	for _, d := range s.Catalog.SNS().Subscriptions(entry.Subscriptions) {
		stages = append(stages, d.Stage)
	}
	if want := slices.Repeat([]entry.Stage{entry.OwnConsumer}, c.subscriptions); !slices.Equal(stages, want) {
		c.t.Fatalf("the subscriptions have the stages %v, want %v", stages, want)
	}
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
	var armed, killed atomic.Bool
	var slowCut sync.Once
	s := c.start(func(ctx context.Context, link *teststack.Link, m any) {
		if writesRecord(`"stage":2`)(m) { // batches arrive while the ends have been read and are not recorded
			slowCut.Do(func() { teststack.Sleep(ctx, 1500*time.Millisecond) })
		}
		if armed.Load() && begins != nil && begins(m) {
			killed.Store(true)
			link.Cut()
		}
	})
	s.CreateQueue("ordered.fifo", object{"FifoQueue": "true"})
	for _, queue := range []string{"plain", "events", "undeliverable", "leaving"} {
		s.CreateQueue(queue, nil)
	}
	c.fifo, c.standard = c.createTopic(s, "ledger.fifo"), c.createTopic(s, "events")
	c.subscribe(s, c.fifo, "ordered.fifo", nil)
	c.subscribe(s, c.fifo, "plain", nil) // a standard queue would show a repeated delivery
	c.subscribe(s, c.standard, "events", nil)
	c.subscribe(s, c.standard, "missing", teststack.Attributes{"RedrivePolicy": teststack.SubscriptionRedrivePolicy("undeliverable")})
	leaving := c.subscribe(s, c.standard, "leaving", nil)
	c.publish(10)
	defer c.control.ThrottleWrites("/local/leaving", time.Second)()
	var unblock []func()
	for _, queue := range []string{"ordered.fifo", "plain", "events"} {
		unblock = append(unblock, c.control.ThrottleWrites("/local/"+queue, time.Second))
	}
	c.publish(10)
	testcheck.Must(t, c.control.Split(c.fifo.Entry.Topic, 0))
	c.publish(10)

	c.wantUnconverted(s)
	armed.Store(true)
	close(c.begin)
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
		s = c.start(func(context.Context, *teststack.Link, any) {})
	}
	testcheck.Must(t, s.SNS().Unsubscribe(t.Context(), c.standard.Name, leaving))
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
		s := c.start(func(ctx context.Context, _ *teststack.Link, m any) {
			if writesRecord(`"stage":2`)(m) { // the topic's consumer opens before the cut is known
				teststack.Sleep(ctx, time.Second)
			}
		})
		s.CreateQueue("q", nil)
		topic := c.createTopic(s, "t")
		c.subscribe(s, topic, "q", teststack.Attributes{"FilterPolicyScope": "MessageBody", "FilterPolicy": `{"new":[true]}`})
		for range 15 {
			s.Publish(topic, slices.Repeat([]string{"old" + strings.Repeat(" ", 500)}, 1000)...)
		}
		testcheck.Elapse(time.Minute)
		s.Control = c.control
		read := countPublicationReads(s, "old")
		c.wantUnconverted(s)
		close(c.begin)
		testcheck.Elapse(time.Minute)
		s.Publish(topic, `{"new":true}`)
		s.WantDrained("q", `{"new":true}`)
		if _, isCursor := s.SNS().CursorOf("t", "q"); !isCursor || read.Load() > 5000 {
			t.Errorf("converted: %v; %d old publications were read again", isCursor, read.Load())
		}
	})
}
