package overview

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/movetask"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/sns/entry"
	"sqsgate/partition"
)

const (
	// shownPartitions and shownSources limit the partitions and dead-letter sources that are listed for one queue.
	shownPartitions = 2000
	shownSources    = 100
)

// Options configures an Overview.
type Options struct {
	// Broker runs the operations on queues. It is required.
	Broker *broker.Broker
	// MoveTasks runs the background tasks that resend deleted messages. It is required.
	MoveTasks *movetask.Runner
	// DiskFull reports whether the embedded server rejects messages for lack of space. It may be nil.
	DiskFull func() bool
	// InMemory means that the embedded server keeps its data in memory.
	InMemory bool
	// CheckRedrive returns an error if the source queue's messages must not be moved to the named queue. It is required.
	CheckRedrive func(source *catalog.Queue, to string) error
	// Warnings returns the warnings about the policies on the YDB topic of a queue. It is required.
	Warnings func(*catalog.Queue) []string
	// NewTaskID returns a unique ID for a replay. It is required.
	NewTaskID func() string
	// Now returns an upper bound for the write times of all existing messages. It is required.
	Now func() time.Time
}

// Overview implements admin.Queues for one gateway. Inspecting a queue never creates it or keeps it in memory. An
// Overview is safe for concurrent use.
type Overview struct {
	broker     *broker.Broker
	opts       Options
	statistics statisticsCache
}

// New returns an Overview.
func New(opts Options) *Overview { return &Overview{broker: opts.Broker, opts: opts} }

// List implements admin.Queues.
func (o *Overview) List(ctx context.Context, prefix, after string, limit int) (list []admin.QueueEntry, problem string, err error) {
	c := o.broker.Catalog
	if err := c.Await(ctx); err != nil {
		return nil, "", errors.Join(admin.ErrNotReady, err)
	}
	if err := c.Ready(); err != nil {
		problem = "the catalog may be out of date: " + err.Error()
	}
	for _, q := range c.Entries(prefix, after, limit) {
		list = append(list, admin.QueueEntry{
			Name: q.Name, FIFO: q.FIFO, Topic: q.Topic, Consumer: q.Consumer, Created: q.Created,
			Home: o.broker.Owner(&q), Open: o.broker.IsOpen(&q), LastError: text(c.LastError(q.Name)),
		})
	}
	return list, problem, nil
}

// Describe implements admin.Queues.
func (o *Overview) Describe(ctx context.Context, name string) (*admin.Queue, error) {
	return o.describe(ctx, name, true)
}

// DescribeWithoutConsumers is like Describe, but omits the topic's consumers and the read quota warning,
// which depends on them.
func (o *Overview) DescribeWithoutConsumers(ctx context.Context, name string) (*admin.Queue, error) {
	return o.describe(ctx, name, false)
}

func (o *Overview) describe(ctx context.Context, name string, withConsumers bool) (*admin.Queue, error) {
	if err := o.broker.Catalog.Await(ctx); err != nil {
		return nil, errors.Join(admin.ErrNotReady, err)
	}
	q, found := o.broker.Catalog.Cached(name)
	if !found {
		return nil, admin.ErrNoQueue
	}

	var settings map[string]string
	var retentionWarning string
	var consumers []topicConsumer
	var describing sync.WaitGroup
	describing.Go(func() { settings, retentionWarning = o.inspectTopic(ctx, &q) })
	if withConsumers {
		describing.Go(func() { consumers = o.inspectConsumers(ctx, &q) })
	}
	seen, age := o.inspect(ctx, &q)
	describing.Wait()

	out := &admin.Queue{
		Version: admin.APIVersion, Time: o.opts.Now().UnixMilli(),
		Name: q.Name, ARN: o.broker.ARN(q.Name), FIFO: q.FIFO, Topic: q.Topic, Consumer: q.Consumer,
		Created: q.Created, Modified: max(q.Created, q.Modified),
		Home: o.broker.Owner(&q), ShardOwners: o.broker.ShardOwners(&q),
		State: state(&seen), Errors: []string{}, Warnings: append([]string{}, o.opts.Warnings(&q)...),
		Attributes: o.shownAttributes(&q), Tags: map[string]string{},
		Counts: admin.QueueCounts{
			Waiting: seen.Counts.Visible, InFlight: seen.Counts.InFlight, Delayed: seen.Counts.Delayed, Complete: seen.Complete,
		},
		DeadLetter: o.deadLetter(&q),
		Partitions: []admin.Partition{},

		OldestAgeSeconds: age,
	}
	maps.Copy(out.Attributes, settings)
	out.Attributes[api.AttrRetention] = strconv.FormatInt(o.broker.Catalog.KnownRetention(&q), 10)
	maps.Copy(out.Tags, q.Tags)
	for i := range consumers {
		out.Consumers = append(out.Consumers, shownConsumer(&consumers[i]))
	}

	subscribed := o.broker.Topics.SubscribedBy(q.Name)
	out.SNSTopics = append([]string{}, subscribed[:min(len(subscribed), shownSources)]...)
	out.SNSTopicsOmitted = len(subscribed) - len(out.SNSTopics)

	for _, err := range append([]error{o.broker.Catalog.Ready(), o.broker.Catalog.LastError(q.Name)}, seen.Errors...) {
		if err != nil {
			out.Errors = append(out.Errors, err.Error())
		}
	}

	out.Warnings = append(out.Warnings, o.expiryWarnings(&q, out)...)
	out.Warnings = append(out.Warnings, o.trafficWarnings(&q)...)
	redriveWarning := o.redriveWarning(&q, out.DeadLetter.Target)
	quotaWarning := o.readQuotaWarning(&q, &seen, age, consumers)
	for _, warning := range []string{redriveWarning, retentionWarning, minimumWarning(settings, seen.Partitions), quotaWarning} {
		if warning != "" {
			out.Warnings = append(out.Warnings, warning)
		}
	}

	shown := mostImportant(seen.Partitions, shownPartitions)
	out.PartitionsOmitted = len(seen.Partitions) - len(shown)
	written := o.broker.Pool.Statistics(q.Topic)
	for i := range shown {
		out.Partitions = append(out.Partitions, shownPartition(&shown[i], written[shown[i].ID]))
		if out.ShardOwners != nil {
			out.Partitions[i].Shard = &shown[i].Shard
		}
	}
	return out, nil
}

// Gateways implements admin.Queues.
func (o *Overview) Gateways(ctx context.Context) (*admin.GatewayList, error) {
	list := &admin.GatewayList{Version: admin.APIVersion, Gateways: []admin.Gateway{}}
	if !o.broker.Clustered() {
		return list, nil
	}
	c := o.broker.Catalog
	if err := c.Await(ctx); err != nil {
		return nil, errors.Join(admin.ErrNotReady, err)
	}
	list.ClusterMode = true
	list.LastError = text(o.broker.Homes.Ready())
	problems := o.broker.Homes.Errors()
	queues := make(map[string]int)
	for q := range o.broker.All {
		owners := append(o.broker.ShardOwners(q), o.broker.Owner(q))
		slices.Sort(owners)
		for _, name := range slices.Compact(owners) {
			queues[name]++
		}
	}
	for _, m := range o.broker.Homes.Members() {
		list.Gateways = append(list.Gateways, admin.Gateway{
			Name: m.Name, Address: m.Peer, Self: m.Self, Queues: queues[m.Name], LastError: text(problems[m.Name]),
		})
	}
	return list, nil
}

func state(seen *consumer.Overview) string {
	switch {
	case !seen.Open:
		return admin.StateClosed
	case !seen.AllServed:
		return admin.StateOpening
	}
	return admin.StateOpen
}

// inspectTopic returns the settings of a queue's topic, and any warning about its retention. It ignores errors, because
// Overview.inspect queries the same topic and reports them.
func (o *Overview) inspectTopic(ctx context.Context, q *catalog.Queue) (settings map[string]string, warning string) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	settings, warning, _ = o.broker.Catalog.InspectTopic(ctx, q)
	return settings, warning
}

// minimumWarning explains why a topic has fewer active partitions than its minimum. It returns "" if the topic has
// enough, or if its settings or its partitions are not known.
func minimumWarning(settings map[string]string, partitions []consumer.PartitionOverview) string {
	minimum, err := strconv.Atoi(settings[api.AttrMinActivePartitions])
	if err != nil {
		return ""
	}

	active := 0
	for i := range partitions {
		if partitions[i].Active {
			active++
		}
	}
	if active == 0 || active >= minimum {
		return ""
	}

	return fmt.Sprintf("the queue has only %d of the %d partitions that %s asks for. "+
		"Before 26.3, YDB only stores a raised minimum, and adds partitions under load. "+
		"If the topic server has been upgraded since, set another minimum", active, minimum, api.AttrMinActivePartitions)
}

// shownAttributes returns the attributes that have a stored value or a default.
func (o *Overview) shownAttributes(q *catalog.Queue) map[string]string {
	selection, err := api.SelectQueueAttributes(api.QueueAttributeNames())
	if err != nil {
		panic("gateway: an attribute of the list is unknown: " + err.Error())
	}
	out := make(map[string]string)
	for _, pair := range selection.Stored(o.broker.WithDefaults(q.Attributes), q.FIFO) {
		out[pair.Name] = pair.Value
	}
	return out
}

func (o *Overview) deadLetter(q *catalog.Queue) admin.DeadLetter {
	out := admin.DeadLetter{Sources: []string{}, Subscriptions: []admin.Subscription{}}
	if policy, err := api.ParseRedrive(q.Attributes[api.AttrRedrivePolicy]); err == nil && policy.MaxReceive > 0 {
		out.MaxReceiveCount = policy.MaxReceive
		out.Target = cmp.Or(o.broker.NameOfARN(policy.TargetARN), policy.TargetARN)
		out.TargetExists = o.broker.Catalog.Has(out.Target)
	}
	sources := o.broker.Catalog.Select("", shownSources+1, o.broker.RedrivesTo(q.Name))
	subscriptions := o.broker.Topics.DeadLetterSources()[q.Name]
	out.SourcesOmitted = max(len(sources), len(subscriptions)) > shownSources
	out.Sources = append(out.Sources, sources[:min(len(sources), shownSources)]...)
	for _, name := range subscriptions[:min(len(subscriptions), shownSources)] {
		topic, queue := entry.Split(name)
		out.Subscriptions = append(out.Subscriptions, admin.Subscription{Topic: topic, Queue: queue})
	}
	return out
}

// mostImportant cuts a list of partitions down to limit entries, sorted by ID. It drops fully consumed partitions
// first, and older ones before newer ones.
func mostImportant(all []consumer.PartitionOverview, limit int) []consumer.PartitionOverview {
	if len(all) <= limit {
		return all
	}
	finished := func(p *consumer.PartitionOverview) int {
		if p.Finished() {
			return 1
		}
		return 0
	}
	list := slices.Clone(all)
	slices.SortFunc(list, func(a, b consumer.PartitionOverview) int {
		return cmp.Or(cmp.Compare(finished(&a), finished(&b)), cmp.Compare(b.ID, a.ID))
	})
	list = list[:limit]
	slices.SortFunc(list, func(a, b consumer.PartitionOverview) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

func shownPartition(p *consumer.PartitionOverview, written partition.Statistics) admin.Partition {
	out := admin.Partition{
		ID:       p.ID,
		KeyRange: admin.KeyRange{From: hex.EncodeToString(p.From), To: hex.EncodeToString(p.To)},
		Parents:  append([]int64{}, p.Parents...), Children: append([]int64{}, p.Children...),
		Active:      p.Active,
		StartOffset: p.Start, EndOffset: p.End, CommittedOffset: p.Committed,
		Owner: p.Owner, ServedHere: p.Served,
		Write: admin.Write{
			BytesPerSecond: float64(p.BytesLastMinute) / 60, LimitBytesPerSecond: p.WriteLimit,
			SentMessages: written.Messages, SentBytes: written.Bytes,
			ThrottledSends: written.Throttled, QueuedBytes: written.Queued,
		},
		LastError: text(p.LastError),
	}
	if p.Counts != nil {
		counts := *p.Counts
		out.Waiting = &counts.Visible
		out.InFlight = &counts.InFlight
		out.Delayed = &counts.Delayed
	}
	return out
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// SNS returns the SNS topics and subscriptions, for the admin API.
func (o *Overview) SNS() *topics.Service { return o.broker.Topics }
