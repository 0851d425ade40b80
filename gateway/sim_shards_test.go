package gateway_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

// simShards returns the shards of the n-th sharded queue of a seed. Every seed has each count.
func simShards(seed uint64, n int) int { return []int{2, 3, 5}[(int(seed%3)+n)%3] }

// splitShards splits a partition of each queue in turn, in random shards.
func (w *simulation) splitShards(ctx context.Context, rnd *rand.Rand, queues ...simulated) {
	for round := 0; round < 3*len(queues) && rest(ctx, time.Duration(rnd.IntN(10_000))*time.Millisecond); round++ {
		q := queues[round%len(queues)]
		partition := rnd.IntN(max(1, q.shards) + round/len(queues))
		err := w.control.Split("/local/"+q.name, int64(partition))
		w.h.note("partition %d of %s is split: %v", partition, q.name, err)
		if err == nil && q.shards > 1 {
			w.hit("split a shard", 1)
		}
	}
}

// purge fills every shard of a queue and purges it. A purge that succeeds removes every message that was
// acknowledged before it, and none that is sent after it.
func (c *simClient) purge(ctx context.Context) {
	w := c.w
	purged := make(map[any]bool)
	var a ask
	send := func(round int, stage string) (bodies []string) {
		for s := range c.q.shards {
			body := fmt.Sprint(stage, round, "-", s)
			if w.call(context.Background(), c.rnd, &a, "SendMessage", object{"QueueUrl": c.q.url, "MessageBody": body, "MessageGroupId": groupIn(s, c.q.shards)}) != nil {
				bodies = append(bodies, body)
			}
		}
		return bodies
	}
	for round := 0; rest(ctx, time.Duration(c.rnd.IntN(10_000))*time.Millisecond); round++ {
		before := send(round, "before")
		w.call(context.Background(), c.rnd, &a, "ReceiveMessage", object{"QueueUrl": c.q.url, "VisibilityTimeout": 1})
		w.call(context.Background(), c.rnd, &a, "PurgeQueue", object{"QueueUrl": c.q.url})
		w.h.note("the purge of round %d: %s", round, a.verdict)
		if a.verdict == done {
			w.hit("purge shards", 1)
			for _, body := range before {
				purged[body] = true
			}
		}
		if a.verdict == unknown || !w.graceful {
			rest(context.Background(), 25*time.Second) // An attempt that was given up may take effect until it times out.
		}
		missing := make(map[any]bool)
		for _, body := range send(round, "after") {
			missing[body] = true
		}
		for tries := 0; len(missing) > 0 && tries < 60; tries++ {
			response := w.call(context.Background(), c.rnd, &a, "ReceiveMessage", object{"QueueUrl": c.q.url, "MaxNumberOfMessages": 10, "WaitTimeSeconds": 2, "VisibilityTimeout": 10})
			all, _ := response["Messages"].([]any)
			for _, one := range all {
				got, _ := one.(object)
				delete(missing, got["Body"])
				if purged[got["Body"]] {
					w.t.Errorf("%v was received after its purge%s", got["Body"], w.h.story(&message{}))
				}
				w.call(context.Background(), c.rnd, &a, "DeleteMessage", object{"QueueUrl": c.q.url, "ReceiptHandle": got["ReceiptHandle"]})
			}
		}
		if len(missing) > 0 {
			w.t.Errorf("%v, which followed a purge, are lost%s", missing, w.h.story(&message{}))
		}
	}
}
