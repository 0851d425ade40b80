package console

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/depth"
)

// queueCountWait is how long a queue's page waits for message counts and other optional data.
const queueCountWait = 500 * time.Millisecond

// tabs returns the tabs of a queue's page, by URL suffix.
func (c *Console) tabs() map[string]view {
	return map[string]view{
		"": c.queueView, "/messages": c.messagesView, "/partitions": c.partitionsView, "/dead-letters": c.deadLettersView, "/replay": c.replayView,
	}
}

// findUnescaped redirects to a queue's page if the path has the queue's name with unescaped slashes, as in a
// hand-typed URL. Otherwise it returns notFound.
func (c *Console) findUnescaped(r *http.Request, notFound error) error {
	rest, ok := strings.CutPrefix(r.URL.Path, "/ui/queues/")
	if !ok {
		return notFound
	}
	for tab := range c.tabs() {
		name, ok := strings.CutSuffix(rest, tab)
		if !ok || !c.opts.Catalog.Has(name) {
			continue
		}
		if tab == "" || !c.opts.Catalog.Has(rest) {
			return moved(strings.TrimSuffix(queuePath(name)+tab+"?"+r.URL.RawQuery, "?"))
		}
	}
	return notFound
}

// ofQueue wraps a view so that it first fills in the queue that the URL path names.
func (c *Console) ofQueue(show view) view {
	return func(ctx context.Context, r *http.Request, p *page) (err error) {
		p.Section = "queues"
		if err := c.awaitCatalog(ctx); err != nil {
			return err
		}
		p.Queue, err = c.describeQueue(ctx, r)
		if errors.Is(err, admin.ErrNoQueue) { // What looks like a tab may be part of the queue's name, as in dir/messages.
			return c.findUnescaped(r, err)
		}
		if err != nil {
			return err
		}
		if p.Queue.Name != queueName(r) { // Redirect to the canonical name, which omits the default consumer.
			return moved(queuePath(p.Queue.Name))
		}
		p.Title = p.Queue.Name
		q, _ := c.opts.Catalog.Cached(p.Queue.Name)
		p.incarnation = q.Incarnation
		p.ReceiveOnly = receiveOnly(&q)
		p.BadPolicy = policyDefect(api.Service, p.Queue.Attributes[api.AttrPolicy])
		if !c.opts.ReadOnly && !isLiveUpdate(r) { // Only then does the page have the delete dialog.
			p.Deletes = c.deletionOf(ctx, &q)
		}
		p.Keepers = c.keepersOf(ctx, p)
		return show(ctx, r, p)
	}
}

// describeQueue describes the queue named in the URL. It fetches the topic's consumers only for the overview tab, which
// shows them.
func (c *Console) describeQueue(ctx context.Context, r *http.Request) (*admin.Queue, error) {
	name := queueName(r)
	if r.URL.Path == "/ui/queues/"+name {
		return c.opts.Gateway.Describe(ctx, name)
	}
	return c.opts.Gateway.DescribeWithoutConsumers(ctx, name)
}

// receiveOnly reports whether no message can be sent or moved to a queue.
func receiveOnly(q *catalog.Queue) bool { return q.Changefeed || q.ReceiveOnly() }

// deletionOf returns what DeleteQueue would remove with a queue: "topic", "consumer", only the "queue", or "" if that is
// not known in time.
func (c *Console) deletionOf(ctx context.Context, q *catalog.Queue) string {
	ctx, cancel := context.WithTimeout(ctx, queueCountWait)
	defer cancel()

	if consumerStays, _ := c.opts.Catalog.OutlivedByConsumer(ctx, q); consumerStays { // The next call has the same error.
		return "queue"
	}
	topicStays, err := c.opts.Catalog.OutlivedByTopic(ctx, q.Name)
	switch {
	case err != nil:
		return ""
	case topicStays:
		return "consumer"
	}
	return "topic"
}

type queueOverview struct {
	queueStats
	Scaling    *scaling // nil if unknown
	Series     string   // JSON for the charts
	Attributes []attributeGroup
	URL        string
	Retention  float64 // MessageRetentionPeriod in seconds
	// OtherOwners names the other gateways that own the queue or its shards.
	OtherOwners []string
	Readers     []depth.Reader
}

// HasFixedGroups reports whether adding partitions would reorder FIFO groups, so that the gateway rejects it.
func (o queueOverview) HasFixedGroups() bool {
	s := o.Scaling
	return s != nil && s.FIFORate > 0 && !s.Splits && !s.Paused
}

func (c *Console) queueView(ctx context.Context, r *http.Request, p *page) error {
	p.template = "queue"
	p.Tab = "overview"
	q, found := c.opts.Catalog.Cached(p.Queue.Name)
	if !found {
		return admin.ErrNoQueue
	}
	key := keyOfQueue(&q)
	c.sampler.view(key)
	c.sampler.describe(c.sampler.describes, []*catalog.Queue{&q}, 0, queueCountWait) // First, so that the sample has current partitions.
	c.sampler.refresh(c.sampler.batches, []*catalog.Queue{&q}, 1, 0, queueCountWait)

	series, err := json.Marshal(seriesOf(c.sampler.points(key), c.sampler.splits(key), c.limitsOf(&q)))
	p.Data = queueOverview{
		queueStats: c.sampler.stats(key), Scaling: c.scalingOf(&q), Series: string(series),
		Attributes: attributeGroups(p), URL: c.queueURL(r, q.Name), OtherOwners: c.opts.Gateway.OtherOwners(&q),
		Readers: c.readersOf(&q, p.Queue), Retention: float64(api.QueueInt(p.Queue.Attributes, api.AttrRetention)),
	}
	c.explainRetention(ctx, p, &q)
	p.Suggestions = c.suggestions(r, func(other *catalog.Queue) bool { return other.Topic != q.Topic && other.FIFO == q.FIFO })
	return err
}

// queueURL returns the URL that clients use for a queue, or "" if the SQS port is not known.
func (c *Console) queueURL(r *http.Request, name string) string {
	u, err := url.Parse(c.opts.Endpoint)
	if err != nil || u.Host == "" {
		return ""
	}
	if net.ParseIP(u.Hostname()).IsUnspecified() {
		u.Host = net.JoinHostPort((&url.URL{Host: r.Host}).Hostname(), u.Port())
	}
	return u.String() + "/" + c.opts.Account + "/" + name
}
