package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

const (
	attrPeriod         = "MessageRetentionPeriod"
	attrTopicRetention = "YdbTopicRetentionSeconds"
	// defaultPeriod is the default of attrPeriod, in seconds.
	defaultPeriod = 4 * 24 * 3600
)

// promise is what a client may expect of the MessageRetentionPeriod of a queue or a subscription, in seconds.
type promise struct {
	acknowledged int
	// least is the lowest value of a request with an unknown outcome, which may take effect at any time.
	least int
}

// promised records a request that set the MessageRetentionPeriod of a catalog entry. The requests for
// one entry must not overlap.
func (w *simulation) promised(name string, seconds int, v verdict) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p, ok := w.promises[name]
	if !ok {
		p = promise{defaultPeriod, 1 << 30}
	}
	switch v {
	case done:
		p.acknowledged = seconds
	case unknown:
		p.least = min(p.least, seconds)
	case rejected:
	}
	w.promises[name] = p
}

// keepUnread creates a queue whose messages nobody receives before the final drain, so that no gateway
// holds their bodies, and a second queue on the same topic.
func (w *simulation) keepUnread() {
	q := simulated{name: "unread", url: w.All[0].CreateQueue("unread", nil)}
	w.tuned = append(w.tuned, q, simulated{name: "unread@second", url: w.All[0].CreateQueue("unread@second", nil)})
	for n := range 5 {
		w.sendOnce(w.All[0], q, fmt.Sprint("unread-", n))
	}
	w.unread = append(w.unread, q)
}

// tune changes the settings of queues, SNS topics and subscriptions at random gateways. No value lets a
// message expire within the simulation.
func (c *simClient) tune(ctx context.Context) {
	w := c.w
	for teststack.Sleep(ctx, time.Duration(c.rnd.IntN(1500))*time.Millisecond) {
		name, value := randomSetting(c.rnd)
		q, topic := w.tuned[c.rnd.IntN(len(w.tuned))], w.topics[c.rnd.IntN(len(w.topics))]
		m, over := w.pick(c.rnd)
		target := q.name
		var v verdict
		switch {
		case c.rnd.IntN(3) > 0:
			v = w.setAttribute(m, q, name, value)
		case name == attrPeriod:
			i := c.rnd.IntN(len(topic.queues))
			target = entry.Subscription(topic.Name, topic.queues[i].name)
			v, _ = w.snsAt(m, "SetSubscriptionAttributes", "SubscriptionArn", topic.subscriptions[i], "AttributeName", name, "AttributeValue", fmt.Sprint(value))
			w.promised(target, value, v)
		default:
			target = entry.Topic(topic.Name)
			v, _ = w.snsAt(m, "SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+topic.Name, "AttributeName", name, "AttributeValue", fmt.Sprint(value))
		}
		over()
		w.h.note("%s of %s is set to %d at %s: %s", name, target, value, m.Name, v)
		switch v {
		case done:
			w.hit("set "+name+" under load", 1)
		case rejected:
			w.T.Errorf("setting %s of %s to %d was rejected%s", name, target, value, w.h.story())
		case unknown:
		}
	}
}

func randomSetting(rnd *rand.Rand) (name string, value int) {
	switch rnd.IntN(6) {
	case 0, 1:
		return attrPeriod, 3600 * (1 + rnd.IntN(14*24))
	case 2:
		return "YdbMaxActivePartitions", 10 + rnd.IntN(10)
	case 3:
		return "YdbPartitionWriteSpeedBytes", 128 << (10 + rnd.IntN(4))
	default:
		return attrTopicRetention, 1 + rnd.IntN(5)
	}
}

func (w *simulation) setAttribute(m *teststack.FleetMember, q simulated, name string, value int) verdict {
	v := w.sqsAt(m, "SetQueueAttributes", object{"QueueUrl": q.url, "Attributes": object{name: fmt.Sprint(value)}})
	if name == attrPeriod {
		w.promised(q.name, value, v)
	}
	return v
}

// checkRetention checks that each topic keeps unread messages for as long as its queues and subscriptions
// promise. The history shows only the losses that happen within minutes.
func (w *simulation) checkRetention() {
	for name, p := range w.promises {
		q := w.entry(name)
		if entry.Is(name) { // the topic's consumer keeps a subscription's messages
			topic, _ := entry.Split(name)
			q = w.entry(entry.Topic(topic))
		}
		topic := w.describe(q.Topic).Topic
		kept := topic.GetRetentionPeriod().AsDuration()
		for _, c := range topic.GetConsumers() {
			if c.GetName() == q.Consumer {
				kept = max(kept, c.GetAvailabilityPeriod().AsDuration())
			}
		}
		if want := time.Duration(min(p.acknowledged, p.least)) * time.Second; kept < want {
			w.T.Errorf("%s keeps unread messages for %v, but %s promises %v%s", q.Topic, kept, name, want, w.h.story())
		}
	}
}

// persist retries a call to the topic server, because an injected failure may still be pending.
func (w *simulation) persist(call func(context.Context) error) {
	err := call(w.T.Context())
	for tries := 0; err != nil && tries < 2*simRounds; tries++ {
		err = call(w.T.Context())
	}
	testcheck.Must(w.T, err)
}
