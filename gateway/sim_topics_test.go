package gateway_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"sqsgate/gateway/internal/sns/topics"
	"sqsgate/internal/sns/entry"
	"sqsgate/topicd"
)

// simTopic is an SNS topic and its subscribed queues.
type simTopic struct {
	topics.Topic
	queues        []simulated
	subscriptions []string // the ARN for each queue
}

const simQueuePrefix = "arn:aws:sqs:us-east-1:000000000000:"

// subscribeQueues subscribes the standard queues to a standard topic, and all but one queue to a FIFO
// topic.
func (w *simulation) subscribeQueues() {
	for _, topic := range []struct {
		name   string
		queues []simulated
	}{{"fan", w.queues[:2]}, {"fan.fifo", w.queues[1:]}} {
		created := simTopic{Topic: w.all[0].fanOut(topic.name, nil), queues: topic.queues}
		for _, q := range topic.queues {
			created.subscriptions = append(created.subscriptions, topicPrefix+topic.name+":"+w.all[0].subscribeRaw(created.Topic, q.name).ID)
			w.aimAt(entry.Subscription(topic.name, q.name), "SNS topic", "subscription journal")
			w.promised(entry.Subscription(topic.name, q.name), defaultPeriod, done)
		}
		w.topics = append(w.topics, created)
	}
}

// publish publishes messages one after another, and expects each in every subscribed queue. It retries
// FIFO messages until it gets a response, and sometimes once more.
func (c *simClient) publish(ctx context.Context, topic simTopic) {
	for n := 0; rest(ctx, time.Duration(c.rnd.IntN(1200))*time.Millisecond); n++ {
		body, group := fmt.Sprintf("%s-%d", topic.Name, n), fmt.Sprint(topic.Name, n%3)
		in := []string{"TopicArn", topicPrefix + topic.Name, "Message", body}
		if topic.FIFO {
			in = append(in, "MessageGroupId", group, "MessageDeduplicationId", body)
		}
		copies := make([]*message, len(topic.queues))
		for i, q := range topic.queues {
			copies[i] = &message{queue: q.name, fifo: q.fifo, group: group, body: body}
			c.w.h.expect(copies[i])
		}
		var sent ask
		id := c.w.publish(c.rnd, &sent, in)
		for tries := 0; topic.FIFO && (id == "" && tries < 20 || tries == 0 && c.rnd.IntN(4) == 0); tries++ {
			var again ask
			switch repeated := c.w.publish(c.rnd, &again, in); {
			case id == "":
				id, sent.to, sent.verdict = repeated, again.to, again.verdict
			case c.w.firstID && repeated != "" && repeated != id:
				c.w.t.Errorf("%s was published twice, as %s and %s%s", body, id, repeated, c.w.h.story(copies[0]))
			}
		}
		c.w.h.mu.Lock()
		for _, m := range copies {
			m.send = sent
		}
		c.w.h.mu.Unlock()
	}
}

var publishedID = regexp.MustCompile(`<MessageId>(.+?)</MessageId>`)

// publish sends a Publish request to a random gateway, and returns the message ID, or "" if it fails.
func (w *simulation) publish(rnd *rand.Rand, a *ask, in []string) (id string) {
	m, over := w.pick(rnd)
	defer over()
	got := w.exchangeAt(context.Background(), m, a, "Publish", m.clientSNS("Publish", in...))
	if a.verdict == rejected {
		w.t.Errorf("Publish was rejected: %s", got)
	}
	if match := publishedID.FindSubmatch(got); match != nil {
		return string(match[1])
	}
	return ""
}

// split splits the first partition of each SNS topic and of two subscribed queues, at random times.
func (w *simulation) split(ctx context.Context, rnd *rand.Rand) {
	w.hit("Split", 0)
	paths := []string{w.topics[0].Entry.Topic, w.topics[1].Entry.Topic, "/local/" + w.queues[1].name, "/local/" + w.queues[2].name}
	for _, i := range rnd.Perm(len(paths)) {
		if !rest(ctx, time.Duration(rnd.IntN(20_000))*time.Millisecond) {
			return
		}
		err := w.control.Split(paths[i], 0)
		w.h.note("%s is split: %v", paths[i], err)
		if err == nil {
			w.hit("Split", 1)
		}
	}
}

// interruptDelivery kills the owner of a subscription whose messages are in the queue, but not yet
// acknowledged. Random faults rarely hit that moment.
func (w *simulation) interruptDelivery() {
	topic, q := w.topics[w.faults.IntN(len(w.topics))], w.queues[1]
	w.join()
	w.agree()
	rest(context.Background(), 2*time.Second)
	home := w.all[0].subscriptionStatus(topic.Name, q.name).Home
	var held atomic.Int64
	w.control.OnHit(func(topicd.Hit) { held.Store(1) })
	defer w.control.HoldAcks("/local/" + q.name)()
	rest(context.Background(), 2*time.Second)
	w.hit("interrupt a delivery", 0)
	if i := slices.IndexFunc(w.all, func(m *fleetMember) bool { return m.name == home }); i >= 0 { // a stall may have evicted it
		w.kill(w.all[i])
		w.hit("interrupt a delivery", int(held.Load()))
	}
}
