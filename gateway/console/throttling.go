package console

import (
	"context"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
)

// Diagnoser gives the admin API the reason that a queue's page shows for throttling.
type Diagnoser struct {
	opts    Options
	history *history
}

// NewDiagnoser returns a Diagnoser that uses the samples of a console. If c is nil, it omits the causes that show only
// in how long a queue has been throttled.
func NewDiagnoser(opts Options, c *Console) *Diagnoser {
	if c == nil {
		return &Diagnoser{opts, newHistory(opts.Catalog.ServerTime)}
	}
	return &Diagnoser{opts, c.sampler.history}
}

// Throttling returns why a queue is throttled and what to do, or "" if it is not throttled or its topic cannot be
// described. It calls the topic server only for a queue that the description shows to be throttled.
func (d *Diagnoser) Throttling(ctx context.Context, described *admin.Queue) string {
	q, found := d.opts.Catalog.Cached(described.Name)
	if !found || !scalingAt(&d.opts, d.history, &q, loadOf(described)).Throttled() {
		return ""
	}

	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	load, err := d.opts.Gateway.TopicLoad(ctx, &q)
	if err != nil {
		return "" // The queue's description reports such errors.
	}

	s := scalingAt(&d.opts, d.history, &q, load)
	return s.Headline() + " " + s.Advice()
}

// loadOf returns the fields of a queue's load that scaling.Throttled needs.
func loadOf(q *admin.Queue) (load catalog.TopicLoad) {
	for i := range q.Partitions {
		p := &q.Partitions[i]
		if p.Active {
			load.Active++
			load.WriteSpeed = max(load.WriteSpeed, p.Write.LimitBytesPerSecond)
			load.BusiestBytes = max(load.BusiestBytes, int64(p.Write.BytesPerSecond))
		}
	}
	return load
}
