package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
)

// simTopic is an SNS topic and its subscribed queues.
type simTopic struct {
	topics.Topic
	simAudits
	queues        []simulated    // with consumers
	subscriptions []string       // the ARN for each queue
	published     []*publication // guarded by simulation.mu
}

// subscribeQueues subscribes the standard queues to a standard topic, and all but one queue to a FIFO
// topic.
func (w *simulation) subscribeQueues() {
	for _, topic := range []struct {
		name   string
		queues []simulated
	}{{"fan", w.queues[:2]}, {"fan.fifo", w.queues[1:]}} {
		created := &simTopic{Topic: w.All[0].CreateSNSTopic(topic.name, nil), queues: topic.queues}
		for _, q := range topic.queues {
			created.subscriptions = append(created.subscriptions, teststack.TopicARNPrefix+topic.name+":"+w.All[0].SubscribeRaw(created.Topic, q.name).ID)
			w.promised(entry.Subscription(topic.name, q.name), defaultPeriod, done)
		}
		w.offsets.follow(created.Entry.Topic)
		w.aimAt(entry.Topic(topic.name), "SNS topic", "SNS topic journal")
		w.subscribeAudited(created)
		w.topics = append(w.topics, created)
	}
}

// publication is a message of an SNS topic.
type publication struct {
	message
	shape
	at     position   // in the SNS topic; audit sets it
	copies []*message // in the queues that have consumers
}

// expectPublication registers a message that is about to be published, and returns the parameters of its request.
func (w *simulation) expectPublication(t *simTopic, body, group string, s shape) (*publication, []string) {
	p := &publication{message: message{group: group, body: body}, shape: s}
	for _, q := range t.queues {
		if s.crowded {
			break
		}
		m := &message{queue: q.name, fifo: q.fifo, published: true, group: group, body: body}
		w.h.expect(m)
		p.copies = append(p.copies, m)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	t.published = append(t.published, p)
	in := slices.Concat([]string{"TopicArn", teststack.TopicARNPrefix + t.Name, "Message", body}, s.attributes())
	if t.FIFO {
		in = append(in, "MessageGroupId", group, "MessageDeduplicationId", body)
	}
	return p, in
}

// sent records the result of a publication's requests for its copies.
func (w *simulation) sent(p *publication) {
	w.h.mu.Lock()
	defer w.h.mu.Unlock()
	for _, m := range p.copies {
		m.send = p.send
	}
}

// publishOnce publishes a message in a group of its own, and reports whether it was acknowledged.
func (w *simulation) publishOnce(m *teststack.FleetMember, t *simTopic, body string, s shape) bool {
	p, in := w.expectPublication(t, body, body, s)
	w.exchangeAt(context.Background(), m, &p.send, "Publish", m.SNSRequest("Publish", in...))
	w.sent(p)
	return p.send.verdict == done
}

// publish publishes messages one after another. It retries FIFO messages until it gets a response, and
// sometimes repeats them through SNS or the Topic API.
func (c *simClient) publish(ctx context.Context, t *simTopic) {
	// The last size is too large for the dispatcher to filter.
	pads := []int{0, 0, 0, 2 << 10, 9 << 10}
	for n := 0; teststack.Sleep(ctx, time.Duration(c.rnd.IntN(1200))*time.Millisecond); n++ {
		s := shape{kind: simKinds[c.rnd.IntN(len(simKinds))], padding: pads[c.rnd.IntN(len(pads))]}
		s.crowded = t.picky != nil && c.rnd.IntN(4) == 0
		p, in := c.w.expectPublication(t, fmt.Sprintf("%s-%d", t.Name, n), fmt.Sprint(t.Name, n%3), s)
		id := c.w.publish(c.rnd, &p.send, in)
		for tries := 0; t.FIFO && (id == "" && tries < 20 || tries == 0 && c.rnd.IntN(4) == 0); tries++ {
			var again ask
			repeated := c.w.publish(c.rnd, &again, in)
			c.w.h.repeated(&p.message, again, id, repeated)
			if id == "" {
				id, p.send.to, p.send.verdict = repeated, again.to, again.verdict
			}
		}
		c.w.sent(p)
		if t.FIFO && id != "" && c.rnd.IntN(4) == 0 {
			c.w.writeDuplicate(c.rnd, t, p)
		}
	}
}

// writeDuplicate repeats the deduplication ID of a publication through the Topic API, where only the
// topic's consumer can detect it. It has a gateway's producer ID, like a late copy. No queue expects its body.
func (w *simulation) writeDuplicate(rnd *rand.Rand, t *simTopic, p *publication) {
	record, err := codec.Encode(&codec.Message{Body: []byte(p.body + " again"), GroupID: p.group, DeduplicationID: p.body, PrivateDeduplication: true})
	testcheck.Must(w.T, err)
	m, over := w.pick(rnd)
	defer over()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	if m.Pool.Write(ctx, partition.Topic{Path: t.Entry.Topic, FIFO: true}, []partition.Message{{Group: p.group, Record: record}})[0].Err == nil {
		w.hit("write a duplicate through the Topic API", 1)
	}
}

var publishedID = regexp.MustCompile(`<MessageId>(.+?)</MessageId>`)

// publish sends a Publish request to a random gateway, and returns the message ID, or "" if it fails.
func (w *simulation) publish(rnd *rand.Rand, a *ask, in []string) (id string) {
	m, over := w.pick(rnd)
	defer over()
	got := w.exchangeAt(context.Background(), m, a, "Publish", m.SNSRequest("Publish", in...))
	if a.verdict == rejected {
		w.T.Errorf("Publish was rejected: %s", got)
	}
	if match := publishedID.FindSubmatch(got); match != nil {
		return string(match[1])
	}
	return ""
}

// split splits the first partition of each SNS topic and of some subscribed queues, at random times.
func (w *simulation) split(ctx context.Context, rnd *rand.Rand) {
	w.hit("Split", 0)
	t := w.topics[rnd.IntN(len(w.topics))]
	paths := []string{
		w.topics[0].Entry.Topic, w.topics[1].Entry.Topic,
		"/local/" + w.queues[1].name, "/local/" + w.queues[2].name, "/local/" + t.picky.queue, "/local/" + t.blocked.queue,
	}
	for _, i := range rnd.Perm(len(paths)) {
		if !teststack.Sleep(ctx, time.Duration(rnd.IntN(14_000))*time.Millisecond) {
			return
		}
		release := func() {}
		if !w.graceful {
			var err error
			release, err = w.control.LagWriters(paths[i])
			testcheck.Must(w.T, err)
		}
		w.splitTopic(paths[i])
		teststack.Sleep(ctx, time.Duration(rnd.IntN(3000))*time.Millisecond)
		release()
	}
}

func (w *simulation) splitTopic(path string) {
	err := w.control.Split(path, 0)
	w.h.note("%s is split: %v", path, err)
	if err == nil {
		w.hit("Split", 1)
	}
}

// probeDelivery publishes messages after the faults, while some subscribed queues are still blocked.
func (w *simulation) probeDelivery() {
	for _, t := range w.topics {
		w.publishOnce(w.All[0], t, w.fresh("probe"), shape{kind: simKinds[0]})
	}
	teststack.Sleep(context.Background(), simOverdue+simPromptly)
}
