package simulation_test

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/teststack"
)

// staleFaults keep one gateway's catalog behind the others'. All but the first also direct requests at
// that gateway, because random requests rarely meet these races. Each uses names of its own, leaves its
// messages to the final drain, and gives up without a hit if another fault makes a step fail.
func (w *simulation) staleFaults() []simFault {
	return []simFault{
		{"stale catalog", func(hit func(int)) {
			m, _ := w.pair()
			w.later(12*time.Second, "the catalog of "+m.Name+" is stale", m.FreezeCatalog(func() { hit(1) }))
		}},
		{"stale catalog: recreate a queue", w.recreateBehind},
		{"stale catalog: change the retention", w.retainBehind},
		{"stale catalog: unsubscribe twice", w.unsubscribeBehind},
		{"stale catalog: widen a filter", func(hit func(int)) { w.behindOwner(hit, w.widen) }},
		{"stale catalog: subscribe", func(hit func(int)) { w.behindOwner(hit, w.subscribeNew) }},
		{"blocked catalog: delete a queue twice", w.deleteBlocked},
	}
}

// behind runs change while the catalog of stale is frozen, and then runs request, during which it thaws.
// It counts a hit if change succeeded and stale missed a record.
func (w *simulation) behind(stale *teststack.FleetMember, hit func(int), change func() bool, request func()) {
	var missed atomic.Int64
	thaw := stale.FreezeCatalog(func() { missed.Add(1) })
	if !change() {
		thaw()
		return
	}
	hit(min(int(missed.Load()), 1))
	w.later(2*time.Second, "the catalog of "+stale.Name+" stays stale", thaw)
	request()
}

// fresh returns a name that no earlier fault has used.
func (w *simulation) fresh(prefix string) string {
	w.entries++
	return fmt.Sprint(prefix, "-", w.entries)
}

// sharedQueue creates a queue that both gateways know, with a message that the history does not expect.
func (w *simulation) sharedQueue(prefix string, m, other *teststack.FleetMember) (q simulated, ok bool) {
	q.name = w.fresh(prefix)
	q.url = strings.TrimSuffix(w.queues[0].url, w.queues[0].name) + q.name
	return q, w.sqsAt(m, "CreateQueue", object{"QueueName": q.name}) == done &&
		w.sqsAt(other, "SendMessage", object{"QueueUrl": q.url, "MessageBody": "a message of the deleted queue"}) == done
}

// recreate deletes and creates a queue, and sends a message that must survive.
func (w *simulation) recreate(m *teststack.FleetMember, q simulated) bool {
	if w.sqsAt(m, "DeleteQueue", object{"QueueUrl": q.url}) != done || w.sqsAt(m, "CreateQueue", object{"QueueName": q.name}) != done {
		return false
	}
	w.unread = append(w.unread, q)
	return w.sendOnce(m, q, q.name+"-new")
}

// recreateBehind uses a queue through a gateway that still knows its deleted predecessor.
func (w *simulation) recreateBehind(hit func(int)) {
	m, stale := w.pair()
	q, ok := w.sharedQueue("recreated", m, stale)
	if !ok {
		return
	}
	w.behind(stale, hit, func() bool { return w.recreate(m, q) }, func() {
		var requests sync.WaitGroup
		requests.Go(func() { w.sendOnce(stale, q, q.name+"-stale") })
		requests.Go(func() { w.setAttribute(stale, q, attrTopicRetention, 1) })
		requests.Go(func() { w.sqsAt(stale, "CreateQueue", object{"QueueName": q.name}) })
		requests.Wait()
	})
}

// recreateDuringDrop sends through a gateway that has seen a queue's deletion begin, but neither its end nor the
// next queue.
func (w *simulation) recreateDuringDrop() bool {
	m, stale := w.pair()
	q := w.createQueue("reborn", 1)
	frozen := make(chan func(), 1)
	remove := m.YDBLink.Intercept(func(ctx context.Context, _ string, msg any) error {
		if drop, _ := msg.(*Ydb_Topic.DropTopicRequest); drop.GetPath() == q.path() && len(frozen) == 0 {
			teststack.Sleep(ctx, 100*time.Millisecond) // until all gateways have read the announcement
			frozen <- stale.FreezeCatalog(func() {})
		}
		return nil
	})
	w.mustDo(w.sqsAt(m, "DeleteQueue", object{"QueueUrl": q.url}), nil)
	remove()
	if len(frozen) == 0 {
		return false
	}
	m.CreateQueue(q.name, nil)
	time.AfterFunc(time.Second, <-frozen)
	w.mustSend(stale, q, letter{body: "new"})
	teststack.Sleep(context.Background(), time.Second)
	w.wantRest(m, q, nil, "new")
	return true
}

// retainBehind changes a topic's retention through a gateway that has missed a longer MessageRetentionPeriod.
func (w *simulation) retainBehind(hit func(int)) {
	m, stale := w.pair()
	if q, ok := w.sharedQueue("retained", m, stale); ok {
		w.behind(stale, hit,
			func() bool { return w.setAttribute(m, q, attrPeriod, 2*defaultPeriod) == done },
			func() { w.setAttribute(stale, q, attrTopicRetention, 1) })
	}
}

var subscriptionARN = regexp.MustCompile(`<SubscriptionArn>(.+?)<`)

// unsubscribeBehind repeats an Unsubscribe at a gateway that has missed it and the queue's next subscription.
func (w *simulation) unsubscribeBehind(hit func(int)) {
	m, stale := w.pair()
	q, name := w.queues[0], w.fresh("resubscribed")
	succeeds := func(at *teststack.FleetMember, action string, params ...string) bool {
		v, _ := w.snsAt(at, action, params...)
		return v == done
	}
	subscribe := func() (arn string) {
		_, body := w.snsAt(m, "Subscribe", teststack.AppendAttributes([]string{"TopicArn", teststack.TopicARNPrefix + name, "Protocol", "sqs", "Endpoint", teststack.QueueARNPrefix + q.name}, "RawMessageDelivery", "true")...)
		if match := subscriptionARN.FindSubmatch(body); match != nil {
			return string(match[1])
		}
		return ""
	}
	if !succeeds(m, "CreateTopic", "Name", name) {
		return
	}
	old := subscribe()
	if old == "" || !succeeds(stale, "GetSubscriptionAttributes", "SubscriptionArn", old) {
		return
	}
	w.behind(stale, hit, func() bool { return succeeds(m, "Unsubscribe", "SubscriptionArn", old) && subscribe() != "" }, func() {
		succeeds(stale, "Unsubscribe", "SubscriptionArn", old)
		published := &message{queue: q.name, body: name}
		w.h.expect(published)
		w.exchangeAt(context.Background(), m, &published.send, "Publish", m.SNSRequest("Publish", "TopicArn", teststack.TopicARNPrefix+name, "Message", name))
	})
}

// deleteBlocked deletes a queue at a gateway whose catalog writes are rejected and whose drop is slow.
// Meanwhile another gateway deletes and recreates the queue. The first deletion has chosen its
// incarnation by then, and must not affect the new one.
func (w *simulation) deleteBlocked(hit func(int)) {
	m, blocked := w.pair()
	q, ok := w.sharedQueue("blocked", m, blocked)
	if !ok {
		return
	}
	var chosen atomic.Bool
	dropping, dropped := context.WithCancel(context.Background())
	defer blocked.YDBLink.Intercept(func(ctx context.Context, path string, msg any) error {
		switch msg := msg.(type) {
		case *Ydb_Topic.StreamWriteMessage_FromClient:
			if write := msg.GetWriteRequest(); write != nil && path == teststack.CatalogTopic {
				if slices.ContainsFunc(write.GetMessages(), func(d *Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData) bool {
					return bytes.Contains(d.GetData(), []byte(`"`+q.name+`"`))
				}) {
					chosen.Store(true)
				}
				return teststack.ErrOverloaded
			}
		case *Ydb_Topic.DropTopicRequest:
			if msg.GetPath() == "/local/"+q.name {
				dropped()
				teststack.Sleep(ctx, 1500*time.Millisecond)
				return ctx.Err()
			}
		}
		return nil
	})()
	var first sync.WaitGroup
	defer first.Wait()
	first.Go(func() {
		defer dropped()
		w.sqsAt(blocked, "DeleteQueue", object{"QueueUrl": q.url})
	})
	teststack.Sleep(dropping, 5*time.Second)
	if chosen.Load() && w.recreate(m, q) {
		hit(1)
	}
}
