package topics

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/sns/entry"
)

const countsAtOnce = 16

// Summary is a topic in the admin API's list.
type Summary struct {
	// Name is the topic's name.
	Name string `json:"name"`
	// ARN is the topic's ARN.
	ARN string `json:"arn"`
	// FIFO reports whether it is a FIFO topic.
	FIFO bool `json:"fifo"`
	// Path is the absolute path of its YDB topic.
	Path string `json:"path"`
	// Created is when it was created, as a Unix time in seconds.
	Created int64 `json:"created"`
	// Subscriptions counts its subscriptions.
	Subscriptions int `json:"subscription_count"`
}

// Overview is a topic in the admin API, with its subscriptions.
type Overview struct {
	Summary
	// Attributes holds the attributes that were set.
	Attributes map[string]string `json:"attributes"`
	// Tags holds the topic's tags.
	Tags map[string]string `json:"tags"`
	// List lists the topic's subscriptions.
	List []Status `json:"subscriptions"`
}

// Status is a subscription in the admin API.
type Status struct {
	// ARN is the subscription's ARN.
	ARN string `json:"arn"`
	// Queue is the name of the subscribed queue.
	Queue string `json:"queue"`
	// QueueExists reports whether that queue exists. If not, messages are dead-lettered or dropped. Instead of being
	// dropped, they wait if the name is that of a consumer, or if auto_create_consumer is set and the YDB topic exists.
	QueueExists bool `json:"queue_exists"`
	// DeadLetterQueue is the target of the subscription's redrive policy, or empty.
	DeadLetterQueue string `json:"dead_letter_queue"`
	// Consumer is the YDB consumer that delivers the subscription.
	Consumer string `json:"consumer"`
	// Attributes holds the subscription's attributes.
	Attributes map[string]string `json:"attributes"`
	// Home is the gateway that delivers the subscription. It is empty if a single gateway runs without a peer port.
	Home string `json:"home"`
	// Lag is the backlog of the subscription. It is null if counting failed.
	Lag *Lag `json:"lag"`
	// Outcomes counts the SNS messages that were `delivered`, `filtered`, `dead_lettered`, `dropped` and `expired`
	// since the current gateway began to deliver the subscription. It is null if that gateway does not respond.
	Outcomes map[string]int64 `json:"outcomes"`
	// LastRejection is the most recent reason why a message did not reach the queue.
	LastRejection string `json:"last_rejection"`
	// LastError explains why delivery is stalled, or why the lag is unknown.
	LastError string `json:"trouble"`
}

// Lag is the backlog of a subscription: the publications that it has not delivered or filtered yet.
type Lag struct {
	// Messages counts the SNS messages that the subscription has not processed yet.
	Messages int64 `json:"messages"`
	// Seconds is the age of the oldest of them.
	Seconds float64 `json:"seconds"`
}

// Summaries returns one page of SNS topics in name order, starting after the given name.
func (s *Service) Summaries(ctx context.Context, after string, limit int) ([]Summary, error) {
	topics, err := s.Topics(ctx, after, limit)
	list := make([]Summary, len(topics))
	for i := range topics {
		list[i] = s.summary(&topics[i], len(s.subscriptionEntries(topics[i].Name)))
	}
	return list, err
}

func (s *Service) subscriptionEntries(topic string) []catalog.Queue {
	return s.entries.List(entry.SubscriptionsOf(topic), "", math.MaxInt)
}

func (s *Service) summary(t *Topic, subscriptions int) Summary {
	return Summary{
		Name: t.Name, ARN: sns.TopicARN(s.opts.Region, s.opts.Account, t.Name), FIFO: t.FIFO,
		Path: t.Entry.Topic, Created: t.Entry.Created, Subscriptions: subscriptions,
	}
}

// Overview describes a topic and its subscriptions. If ctx ends first, some subscriptions have no Lag.
func (s *Service) Overview(ctx context.Context, name string) (*Overview, error) {
	if err := s.opts.Catalog.Await(ctx); err != nil {
		return nil, err
	}
	q, _, ok := s.entries.Cached(entry.Topic(name))
	if !ok {
		return nil, catalog.ErrNotFound
	}
	t := topicOf(q)
	subs := s.subscriptionEntries(name)
	list := s.statuses(ctx, subs, func() (*Report, error) { return s.opts.Report(ctx, name) })
	return &Overview{Summary: s.summary(&t, len(subs)), Attributes: orEmpty(t.Attributes), Tags: orEmpty(t.Tags), List: list}, nil
}

func orEmpty(m map[string]string) map[string]string {
	if m == nil {
		return map[string]string{}
	}
	return m
}

// statuses describes subscriptions of one topic. The callback fetches their delivery state from the gateway that owns
// the topic.
func (s *Service) statuses(ctx context.Context, subs []catalog.Queue, report func() (*Report, error)) []Status {
	list := make([]Status, len(subs))
	report = sync.OnceValues(report)
	var counting errgroup.Group
	counting.SetLimit(countsAtOnce)
	for i := range subs {
		q := &subs[i]
		out := &list[i]
		sub := subscriptionOf(*q)
		*out = Status{
			ARN: sns.TopicARN(s.opts.Region, s.opts.Account, sub.Topic) + ":" + sub.ID, Consumer: q.Consumer,
			Queue: sub.Queue, QueueExists: s.opts.Catalog.Has(sub.Queue), Attributes: orEmpty(sub.Attributes),
			DeadLetterQueue: s.deadLetterQueue(q.Attributes),
		}
		if _, isCursor := s.CursorOf(sub.Topic, sub.Queue); !isCursor {
			counting.Go(func() error {
				s.describeOwnConsumer(ctx, q, out)
				return nil
			})
			continue
		}
		topic, _, _ := s.entries.Cached(entry.Topic(sub.Topic))
		out.Consumer = topic.Consumer
		out.Home = s.owner(&topic)
		r, err := report()
		out.describe(r, q.Incarnation, s.opts.Clock.Server(), err)
	}
	_ = counting.Wait() // there are no errors
	return list
}

// owner returns the gateway that serves an SNS topic or subscription, in cluster mode.
func (s *Service) owner(q *catalog.Queue) string {
	return s.opts.Homes.Home(new(specOf(q, consumer.Settings{})).Key())
}

// describe fills in a subscription's lag and counters from the report, or records why there is no report. The time must
// be by the topic server's clock.
func (out *Status) describe(r *Report, incarnation uint64, now time.Time, err error) {
	if err != nil {
		r = &Report{LagError: err.Error()}
	}
	status := r.Statuses[incarnation]
	switch {
	case r.LagError != "":
		out.LastError = "cannot count the backlog: " + r.LagError
	case status != nil:
		out.Lag = &Lag{Messages: status.Lag}
		if !status.Oldest.IsZero() {
			out.Lag.Seconds = max(0, now.Sub(status.Oldest).Seconds())
		}
	}
	if status != nil {
		out.addOutcomes(status)
	}
}

func (out *Status) addOutcomes(status *fanout.Status) {
	out.Outcomes = status.Outcomes
	out.LastRejection = status.LastRejection
	out.LastError = cmp.Or(status.Failure, out.LastError)
}

// describeOwnConsumer fills in the state of a legacy subscription with a dedicated YDB consumer.
func (s *Service) describeOwnConsumer(ctx context.Context, q *catalog.Queue, out *Status) {
	out.Home = s.owner(q)
	if lag, err := s.lag(ctx, q, s.subscriptionSpec(q)); err != nil {
		out.LastError = "cannot count the backlog: " + err.Error()
	} else {
		out.Lag = &lag
	}
	if r := s.routers()[q.Incarnation]; r != nil {
		out.addOutcomes(new(r.delivery.Status()))
	}
}

// SubscriptionEntry returns the subscription with the given name in the catalog, and the consumer.Spec
// with which to count its backlog.
func (s *Service) SubscriptionEntry(name string) (q catalog.Queue, spec consumer.Spec, ok bool) {
	if _, queue := entry.Split(name); queue == "" {
		return q, spec, false
	}
	q, _, ok = s.entries.Cached(name)
	return q, s.subscriptionSpec(&q), ok
}

// lag counts a subscription's backlog. It makes no call if the whole backlog is in memory.
func (s *Service) lag(ctx context.Context, q *catalog.Queue, spec consumer.Spec) (Lag, error) {
	d, ok := s.opts.Consumer.LoadedDepth(ctx, spec)
	if !ok {
		var err error
		if d, err = s.opts.Depth(ctx, q, spec); err != nil {
			return Lag{}, err
		}
	}
	return Lag{Messages: d.Visible + d.InFlight + d.Delayed, Seconds: d.Age(s.opts.Clock.Server()).Seconds()}, nil
}
