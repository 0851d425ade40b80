package gateway

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
)

const (
	// depthWorkers is how many queues are counted at a time, for one list or one refresh.
	depthWorkers = 4
	// depthTimeout bounds the counting of one queue, and describeTimeout does so for Describe.
	depthTimeout    = 10 * time.Second
	describeTimeout = 3 * time.Second
)

// spec returns the consumer's view of a queue of the catalog.
func (s *Server) spec(q *catalog.Queue) consumer.Spec {
	return s.queues.parse(*q).now(s.opts.Catalog).spec
}

// depth counts the messages of a queue without opening it.
func (s *Server) depth(ctx context.Context, q *catalog.Queue) (consumer.Depth, error) {
	d, err := s.depthOf(ctx, q, s.spec(q))
	if err != nil {
		return d, fmt.Errorf("counting messages: %w", err)
	}
	return d, nil
}

// depthOf counts a queue or a subscription. It asks the owner, which has the counts in memory or
// caches them. Any other gateway must read messages from the topic server, which uses the database's
// quota, so it does that only if the owner is unreachable, fails or is of an earlier version.
func (s *Server) depthOf(ctx context.Context, q *catalog.Queue, spec consumer.Spec) (consumer.Depth, error) {
	ctx, cancel := context.WithTimeout(ctx, depthTimeout)
	defer cancel()
	if h, key := s.opts.Homes, spec.Key(); h != nil && !h.Standalone() && h.Ready() == nil && !h.Here(key) && h.Troubles()[h.Home(key)] == nil {
		deadline, _ := ctx.Deadline()
		asking, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
		if o := s.dispatch(asking, &queue{Queue: *q, spec: spec, key: key}, &operation{kind: opDepth}); o.err == nil {
			return o.depth, nil
		}
	}
	return s.opts.Consumer.Depth(ctx, spec)
}

// AddDepths implements admin.DepthCounter.
func (o *Overview) AddDepths(ctx context.Context, list []admin.QueueEntry) {
	var g errgroup.Group
	g.SetLimit(depthWorkers)
	for i := range list {
		entry := &list[i]
		q, found := o.s.opts.Catalog.Look(entry.Name)
		if !found {
			continue
		}
		g.Go(func() error {
			d, err := o.s.depth(ctx, &q)
			if err != nil {
				entry.Trouble = cmp.Or(entry.Trouble, err.Error())
				return nil
			}
			entry.Depth = &admin.QueueDepth{
				Waiting: d.Visible, InFlight: d.InFlight, Delayed: d.Delayed, OldestAgeSeconds: d.Age(o.s.opts.Now()).Seconds(),
			}
			return nil
		})
	}
	_ = g.Wait() // Errors are reported in the entries.
}

// overview describes a queue, and returns the age of its oldest message in seconds if it is known.
// A queue that is not open here gets its counts from the journal and the topic.
func (o *Overview) overview(ctx context.Context, q *catalog.Queue) (seen consumer.Overview, age *float64) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() { seen = o.s.opts.Consumer.Overview(ctx, o.s.spec(q)) })
	d, err := o.s.depth(ctx, q)
	wg.Wait()
	if err != nil {
		if len(seen.Troubles) == 0 {
			seen.Troubles = append(seen.Troubles, err)
		}
		return seen, nil
	}
	if !seen.Open {
		seen.Counts, seen.Complete = d.Counts, true
	}
	seconds := d.Age(o.s.opts.Now()).Seconds()
	return seen, &seconds
}
