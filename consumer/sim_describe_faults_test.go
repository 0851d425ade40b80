package consumer_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	"sqsgate/topicd"
)

const (
	// splitInDescription is the kind of fault that splitDuringDescription injects.
	splitInDescription = "split during a description"
	// describeGap is how long that fault separates the two calls of a description. Clients keep sending
	// meanwhile, so the partition's end moves.
	describeGap = time.Second
)

// misdescribe makes descriptions incomplete, stale or fail, and makes a gateway request one.
func (f *faults) misdescribe(ctx context.Context) {
	w := f.w
	q := w.queues[f.rnd.IntN(len(w.queues))]
	if w.plan.splits {
		switch f.rnd.IntN(3) {
		case 0:
			f.splitDuringDescription(ctx, q)
			return
		case 1:
			f.splitTopic(q, q.topic) // a stale description then lacks the children
		}
	}
	n := 1 + f.rnd.IntN(10) // it may exceed the attempts of one ydb.Describe
	var what string
	var release func()
	switch f.rnd.IntN(3) {
	case 0:
		id := f.activePartition(q.topic)
		what = fmt.Sprintf("%d descriptions of %s lack partition %d", n, q.topic, id)
		release = w.control.IncompleteDescriptions(q.topic, id, n)
	case 1:
		path := f.topic()
		what = fmt.Sprintf("%d lookups of %s fail", n, path)
		release = w.control.FailLookups(path, n)
	default:
		what = fmt.Sprintf("%d descriptions of %s are stale", n, q.topic)
		release = w.control.StaleDescriptions(q.topic, n)
	}
	f.later(20*time.Second, what, true, release)
	f.causeDescription(ctx, q)
}

// causeDescription does something after which a gateway describes the queue's topic and consumer.
func (f *faults) causeDescription(ctx context.Context, q *simQueue) {
	switch f.rnd.IntN(6) {
	case 0:
		f.w.purge(ctx, q, f.rnd)
	case 1, 2:
		f.w.kill(q.topic)
	default:
		f.replace(f.rnd.IntN(2) == 0)
	}
}

// splitDuringDescription splits a partition after a gateway's DescribeTopic and before the DescribeConsumer
// that follows it.
func (f *faults) splitDuringDescription(ctx context.Context, q *simQueue) {
	w := f.w
	id := f.activePartition(q.topic)
	w.control.StaleMaps(0)
	arrived := make(chan struct{})
	var first sync.Once
	remove := w.control.Intercept(func(p topicd.Passing) (fault topicd.Fault) {
		if p.Method == "DescribeConsumer" && p.Direction == topicd.FromClient && p.Path == q.topic {
			first.Do(func() {
				fault.Delay = describeGap
				close(arrived)
			})
		}
		return fault
	})
	defer remove()
	waiting, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	var splitter sync.WaitGroup
	defer splitter.Wait()
	splitter.Go(func() {
		select {
		case <-arrived:
		case <-waiting.Done():
			return
		}
		sleep(context.Background(), describeGap-clockStep)
		err := w.split(q.topic, id)
		w.h.note("split %s partition %d during a description: %v", q.topic, id, err)
		if err == nil {
			w.hit(splitInDescription, "", 1)
		}
	})
	f.causeDescription(ctx, q)
}
