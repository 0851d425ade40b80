package topics

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/ondemand"
	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// tidyDelay is the time before each round of tidying. It lets a gateway that is changing a queue record the denials itself.
const tidyDelay = time.Second

// errNotRecorded stands for any failure of editHidden in tidier.logged.
var errNotRecorded = errors.New("a hidden attribute is not recorded")

// tidier keeps the hidden attributes of subscriptions up to date in the background. It removes what no message needs any more,
// and stores the denials that were only inferred. Each full review has it visit the topics that this gateway owns.
type tidier struct {
	s    *Service
	task *ondemand.Task
	due  dueTopics

	mu sync.Mutex
	// changedPaths holds the paths of the YDB topics whose queues have changed since the last round.
	changedPaths map[string]bool

	// logged limits the warnings about failed writes, which an outage would cause for every subscription.
	logged repeats.Line
}

func newTidier(s *Service) *tidier {
	t := &tidier{s: s}
	t.task = ondemand.New(t.run)
	return t
}

// request has the subscriptions of an SNS topic tidied soon, given the name of the topic or of one of them in the catalog.
func (t *tidier) request(entryName string) {
	t.due.note(entryName, false)
	t.task.Wake()
}

// queueChanged has the denials by a queue checked soon. Every gateway does that, because the gateway that has changed the queue
// may have failed to record them, and they cannot be inferred once the queue has changed again.
func (t *tidier) queueChanged(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.changedPaths == nil {
		t.changedPaths = make(map[string]bool)
	}
	t.changedPaths[pathOf(name)] = true
	t.task.Wake()
}

// noteDenied makes the SNS topics due that have a present denial by one of the changed queues.
func (t *tidier) noteDenied() {
	t.mu.Lock()
	paths := t.changedPaths
	t.changedPaths = nil
	t.mu.Unlock()

	for path := range paths {
		for _, to := range t.s.index.destinationsOn(path) {
			sub, _, _ := t.s.entries.Cached(to.subscription)
			if denialsOf(sub.Attributes).present(to.queue) >= 0 {
				t.due.note(to.subscription, false)
			}
		}
	}
}

func (t *tidier) run() {
	if !retry.Wait(t.s.lifetime, tidyDelay, nil) || t.s.opts.Catalog.Await(t.s.lifetime) != nil {
		return
	}
	t.noteDenied()

	topics, _ := t.due.take()
	concurrently(topics, lookupsAtOnce, func(_ int, topic string) { t.tidyTopic(topic) })
}

// tidyTopic tidies the subscriptions of an SNS topic. What it leaves undone after a failure, the next review requests again.
func (t *tidier) tidyTopic(topic string) {
	ctx, cancel := context.WithTimeout(t.s.lifetime, reviewInterval)
	defer cancel()

	var untidy []catalog.Queue
	for _, sub := range t.s.subscriptionEntries(topic) {
		if hasPast(&sub) || len(changed(&sub, t.inferred(&sub))) > 0 {
			untidy = append(untidy, sub)
		}
	}
	var partitions []ydb.Partition
	if slices.ContainsFunc(untidy, func(sub catalog.Queue) bool { return hasPast(&sub) }) {
		partitions, _ = t.s.entries.Partitions(ctx, topic) // Without them, nothing is removed.
	}

	concurrently(untidy, lookupsAtOnce, func(_ int, sub catalog.Queue) { t.tidy(ctx, &sub, partitions) })
}

// hasPast reports whether a subscription stores anything that only a backlog needs.
func hasPast(sub *catalog.Queue) bool {
	return sub.Attributes[attrReplaced] != "" || slices.ContainsFunc(denialsOf(sub.Attributes), func(d fanout.Denial) bool { return !d.Lasts() })
}

// inferred returns the attribute with the present state of a subscription's denials.
func (t *tidier) inferred(sub *catalog.Queue) map[string]string {
	_, queue := entry.Split(sub.Name)
	queues := []string{queue, t.s.deadLetterQueue(sub.Attributes)}
	ds := slices.DeleteFunc(denialsOf(sub.Attributes), func(d fanout.Denial) bool { return !slices.Contains(queues, d.Queue) })
	for _, queue := range queues {
		if queue == "" || t.s.opts.PolicyPending(queue) {
			continue
		}
		if v, exists := t.s.denials.judgeCached(destination{subscription: sub.Name, queue: queue}, nil); exists {
			ds = t.s.denials.infer(ds, &v)
		}
	}
	return map[string]string{attrDenials: encodeList(ds)}
}

// tidy tidies one subscription. The partitions of its topic, if there are any, must have been described after sub was read.
func (t *tidier) tidy(ctx context.Context, sub *catalog.Queue, partitions []ydb.Partition) {
	_, delivery, _ := t.s.entries.Delivery(sub.Name)
	if delivery.Stage != entry.Cursor {
		return
	}

	first := firstNeeded(delivery, partitions, t.saved(sub))
	t.s.editHidden(ctx, sub, func(now *catalog.Queue) map[string]string {
		set := t.inferred(now)
		if len(partitions) > 0 {
			ds := denialsOf(set).bounded(denialsOf(sub.Attributes), endsOf(partitions))
			set[attrDenials] = encodeList(ds.from(first))
			set[attrReplaced] = encodeList(historyOf(now.Attributes).from(first))
		}
		return set
	})
}

// saved returns the saved cursors of a subscription, as far as this gateway delivers it.
func (t *tidier) saved(sub *catalog.Queue) map[int64]int64 {
	name, _ := entry.Split(sub.Name)
	topic, _, _ := t.s.entries.Cached(entry.Topic(name))
	t.s.mu.Lock()
	f := t.s.fanOuts[topic.Incarnation]
	t.s.mu.Unlock()
	if f == nil {
		return nil
	}
	return f.Saved(sub.Incarnation)
}

// editHidden sets the hidden attributes that the callback returns for a subscription, unless they have those values. The
// callback can run more than once.
func (s *Service) editHidden(ctx context.Context, sub *catalog.Queue, change func(now *catalog.Queue) map[string]string) {
	edit := func(now catalog.Queue) (catalog.Edit, error) {
		if now.Incarnation != sub.Incarnation {
			return catalog.Edit{}, nil
		}
		set := changed(&now, change(&now))
		return catalog.Edit{Set: set, DependsOn: slices.Sorted(maps.Keys(set))}, nil
	}
	cached, _, _ := s.entries.Cached(sub.Name)
	if planned, _ := edit(cached); len(planned.Set) == 0 { // That saves the round trip with which Update begins.
		return
	}

	_, err := s.opts.Catalog.Update(ctx, sub.Name, edit)
	failed := err != nil && !errors.Is(err, catalog.ErrNotFound) && s.lifetime.Err() == nil
	if failed && s.tidier.logged.ShouldLog(errNotRecorded) {
		topic, queue := entry.Split(sub.Name)
		s.opts.Logger.Warn("cannot update a subscription's record of denials and replaced settings; the gateway will try again",
			slog.String("sns_topic", topic), slog.String("queue", queue), slog.Any("error", err))
	}
}

// changed removes from a map the attributes that a subscription has already, and returns the map.
func changed(sub *catalog.Queue, set map[string]string) map[string]string {
	maps.DeleteFunc(set, func(name, value string) bool { return sub.Attributes[name] == value })
	return set
}
