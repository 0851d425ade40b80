package console

import (
	"context"
	"slices"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/depth"
)

// readersMaxAge is how long a queue's page reuses the measurement of its topic's readers.
const readersMaxAge = 5 * time.Second

// topicReaders is a topic with some of its Topic API readers.
type topicReaders struct {
	Queue   string // one of the topic's queues, or the deleted one
	Deleted bool
	Readers []depth.Reader
}

// readersOverview has the topics whose readers need attention, and those that stay only for their readers.
type readersOverview struct{ Stopped, Kept []topicReaders }

// watchReaders returns what is known of the readers of all topics, and measures them again in the background. It waits
// for that only if the queues are few.
func (c *Console) watchReaders(all []*catalog.Queue) (o readersOverview) {
	queues := slices.Concat(all, c.opts.Catalog.DeletedQueues())
	var wait time.Duration
	if len(queues) <= rowsPerPage {
		wait = countWait
	}
	c.sampler.start(c.sampler.readerSweeps, wait, func() { c.readers.Refresh(c.sampler.lifetime, queues) })

	listed := map[string]bool{}
	for i, q := range queues {
		t := topicReaders{Queue: q.Name, Deleted: i >= len(all), Readers: c.readers.Of(q)}
		if len(t.Readers) == 0 || listed[q.Topic] {
			continue
		}
		listed[q.Topic] = true
		if t.Deleted {
			o.Kept = append(o.Kept, t)
		}
		if slices.ContainsFunc(t.Readers, depth.Reader.NeedsAttention) {
			o.Stopped = append(o.Stopped, t)
		}
	}
	return o
}

// readersOf returns the readers of a queue that has been described with its consumers.
func (c *Console) readersOf(q *catalog.Queue, described *admin.Queue) []depth.Reader {
	if !slices.ContainsFunc(described.Consumers, func(c admin.TopicConsumer) bool { return c.Kind == "other" }) {
		return nil
	}
	return c.measureReaders(q, readersMaxAge)
}

// measureReaders returns the readers of a queue's topic, after a short wait for a measurement that is at most maxAge old.
func (c *Console) measureReaders(q *catalog.Queue, maxAge time.Duration) []depth.Reader {
	c.sampler.start(c.sampler.describes, queueCountWait, func() { c.readers.RefreshTopic(c.sampler.lifetime, q, maxAge) })
	return c.readers.Of(q)
}

// keepersOf returns the Keepers of a page that has its Queue and Deletes.
func (c *Console) keepersOf(ctx context.Context, p *page) []string {
	if p.Deletes != "consumer" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	if found, err := c.opts.Catalog.Readers(ctx, p.Queue.Name); err == nil && found.Queue.OnOwnTopic() {
		return found.Names
	}
	return nil
}
