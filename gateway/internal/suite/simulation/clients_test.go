package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"sqsgate/internal/testing/teststack"
)

// simClient is a client of one queue.
type simClient struct {
	w     *simulation
	q     simulated
	name  string
	rnd   *rand.Rand
	later []*delivery // settled some time later
}

func (c *simClient) pause(ctx context.Context) bool {
	return teststack.Sleep(ctx, time.Duration(c.rnd.IntN(600))*time.Millisecond)
}

// produce sends messages one after another. It retries FIFO messages until it gets a response.
func (c *simClient) produce(ctx context.Context) {
	for n := 0; c.pause(ctx); n++ {
		m := &message{queue: c.q.name, fifo: c.q.fifo, body: fmt.Sprintf("%s-%d", c.name, n)}
		c.w.h.expect(m)
		in := object{"QueueUrl": c.q.url, "MessageBody": m.body}
		if c.q.fifo {
			m.group = c.name
			if c.q.shards > 1 {
				m.group = fmt.Sprint(c.name, "/", c.rnd.IntN(c.q.shards))
			}
			in["MessageGroupId"], in["MessageDeduplicationId"] = m.group, m.body
		}
		response := c.w.call(context.Background(), c.rnd, &m.send, "SendMessage", in)
		for tries := 0; c.q.fifo && (response == nil && tries < 20 || response != nil && tries == 0 && c.rnd.IntN(4) == 0); tries++ {
			var again ask
			repeated := c.w.call(context.Background(), c.rnd, &again, "SendMessage", in)
			c.w.h.repeated(m, again, teststack.Text(response["MessageId"]), teststack.Text(repeated["MessageId"]))
			if response == nil && repeated != nil {
				response, m.send.to, m.send.verdict = repeated, again.to, done
			}
		}
	}
}

// consume receives messages, and deletes or changes them, now or later, or leaves them.
func (c *simClient) consume(ctx context.Context) {
	for c.pause(ctx) {
		wait := time.Duration(0)
		if c.rnd.IntN(2) == 0 {
			wait = time.Duration(1+c.rnd.IntN(10)) * time.Second
		}
		patience := time.Minute
		if c.rnd.IntN(4) == 0 { // the client may disconnect, which releases its messages
			patience = time.Duration(c.rnd.IntN(1500)) * time.Millisecond
		}
		staying, leave := context.WithTimeout(ctx, patience)
		c.later = append(c.later, c.receive(staying, time.Duration(2+c.rnd.IntN(20))*time.Second, wait)...)
		leave()
		for len(c.later) > 0 && c.rnd.IntN(5) > 0 {
			d := c.later[0]
			c.later = c.later[1:]
			switch c.rnd.IntN(8) {
			case 0:
			case 1, 2:
				c.change(ctx, d, time.Duration(c.rnd.IntN(3)*c.rnd.IntN(20))*time.Second)
			default:
				c.delete(ctx, d)
			}
		}
	}
}

// receive receives at a random gateway. Sometimes it uses an attempt ID, and then repeats a failed request.
func (c *simClient) receive(ctx context.Context, hidden, wait time.Duration) []*delivery {
	in := object{"MaxNumberOfMessages": 1 + c.rnd.IntN(10), "WaitTimeSeconds": int(wait.Seconds())}
	retries := c.q.fifo && c.rnd.IntN(3) == 0
	if retries {
		in["ReceiveRequestAttemptId"] = fmt.Sprint(c.rnd.Uint64())
	}
	try := func() (*receive, []*delivery) {
		m, over := c.w.pick(c.rnd)
		defer over()
		return c.receiveAt(ctx, m, hidden, in)
	}
	first, list := try()
	if retries && first.verdict != done && ctx.Err() == nil {
		var second *receive
		second, list = try()
		both := second.ask
		both.from = first.from // The first attempt may have leased the messages.
		c.w.h.mu.Lock()
		defer c.w.h.mu.Unlock()
		for _, d := range list {
			d.ask = &both
		}
	}
	return list
}

// receiveAt sends one ReceiveMessage request, and records it in the history.
func (c *simClient) receiveAt(ctx context.Context, at *teststack.FleetMember, hidden time.Duration, in object) (*receive, []*delivery) {
	in["QueueUrl"] = c.q.url
	in["VisibilityTimeout"] = int(hidden.Seconds())
	in["AttributeNames"] = []string{"ApproximateReceiveCount"}
	r := &receive{hidden: hidden}
	all := teststack.MessagesOf(c.w.callAt(ctx, at, &r.ask, "ReceiveMessage", in))
	r.empty = r.verdict == done && len(all) == 0
	list := make([]*delivery, 0, len(all))
	c.w.h.mu.Lock()
	defer c.w.h.mu.Unlock()
	c.w.h.receives[c.q.name] = append(c.w.h.receives[c.q.name], r)
	for i, got := range all {
		m := c.w.h.by[c.q.name+" "+teststack.Text(got["Body"])]
		if m == nil {
			c.w.T.Errorf("%v was received from %s", got["Body"], c.q.name)
			continue
		}
		count, _ := strconv.Atoi(teststack.Text(teststack.Nested(got, "Attributes")["ApproximateReceiveCount"]))
		d := &delivery{ask: &r.ask, place: i, hidden: hidden, count: count, handle: teststack.Text(got["ReceiptHandle"])}
		m.got = append(m.got, d)
		list = append(list, d)
	}
	return r, list
}

func (c *simClient) delete(ctx context.Context, d *delivery) {
	a := &ask{}
	c.w.h.mu.Lock()
	d.deletes = append(d.deletes, a)
	c.w.h.mu.Unlock()
	c.w.call(ctx, c.rnd, a, "DeleteMessage", object{"QueueUrl": c.q.url, "ReceiptHandle": d.handle})
}

func (c *simClient) change(ctx context.Context, d *delivery, hidden time.Duration) {
	a := &change{hidden: hidden}
	c.w.h.mu.Lock()
	d.changes = append(d.changes, a)
	c.w.h.mu.Unlock()
	c.w.call(ctx, c.rnd, &a.ask, "ChangeMessageVisibility", object{"QueueUrl": c.q.url, "ReceiptHandle": d.handle, "VisibilityTimeout": int(hidden.Seconds())})
}

// remake creates, uses and deletes a queue, each at a different gateway. Every response must hold
// for its own incarnation of the queue and for no other.
func (c *simClient) remake(ctx context.Context) {
	const wait = 5 * time.Second
	const polls = 10
	deleted := make(map[any]bool) // by body
	for life := 0; c.pause(ctx); life++ {
		var a ask
		created := c.w.call(context.Background(), c.rnd, &a, "CreateQueue", object{"QueueName": "again", "Attributes": teststack.Sharded("again", c.q.shards)})
		if created == nil {
			continue
		}
		url, body := created["QueueUrl"], fmt.Sprint("life ", life)
		stored := c.w.call(context.Background(), c.rnd, &a, "SendMessage", object{"QueueUrl": url, "MessageBody": body}) != nil
		for tries := 0; stored && tries < polls; tries++ {
			response := c.w.call(context.Background(), c.rnd, &a, "ReceiveMessage", object{"QueueUrl": url, "WaitTimeSeconds": int(wait.Seconds()), "VisibilityTimeout": 1})
			all, _ := response["Messages"].([]any)
			for _, one := range all {
				got, _ := one.(object)
				if deleted[got["Body"]] {
					c.w.T.Errorf("%v was received from the queue of %s%s", got["Body"], body, c.w.h.story())
				}
				stored = stored && got["Body"] != body
			}
		}
		if stored {
			c.w.T.Errorf("the message of %s is lost%s", body, c.w.h.story())
		}
		for tries := 0; tries < 20 && c.w.call(context.Background(), c.rnd, &a, "DeleteQueue", object{"QueueUrl": url}) == nil && a.verdict != rejected; tries++ {
			teststack.Sleep(context.Background(), 15*time.Second) // longer than a request lasts: it must not delete the next one
		}
		deleted[body] = a.verdict == done
	}
}
