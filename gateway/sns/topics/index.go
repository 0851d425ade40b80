package topics

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// index finds subscriptions by what their names in the catalog do not sort them by. Each lookup first applies the
// catalog's latest changes, so it is as current as the catalog's memory.
type index struct {
	entries         catalog.SNS
	deadLetterQueue func(attributes map[string]string) string

	mu       sync.Mutex
	revision catalog.Revision
	byName   map[string]indexed
	byID     map[string]string
	byQueue  map[string][]string // sorted names, by the queue's catalog.SNS.ShortName
	// byPath holds the names of the subscriptions whose queue or dead-letter queue is on a YDB topic, by its path.
	byPath map[string]map[string]bool
	// targets counts the subscriptions that have a queue, given by name, as their queue or dead-letter queue.
	targets      map[route]map[string]int
	ownConsumers map[string]catalog.Queue // the legacy subscriptions, by name
}

// indexed holds the keys under which a subscription is indexed.
type indexed struct {
	id      string
	targets []string // the queue, and the dead-letter queue if there is one
}

// route leads from an SNS topic to the queues on one YDB topic.
type route struct{ topic, path string }

func newIndex(entries catalog.SNS, deadLetterQueue func(map[string]string) string) *index {
	return &index{
		entries: entries, deadLetterQueue: deadLetterQueue,
		byName: make(map[string]indexed), byID: make(map[string]string), byQueue: make(map[string][]string),
		byPath: make(map[string]map[string]bool), targets: make(map[route]map[string]int), ownConsumers: make(map[string]catalog.Queue),
	}
}

// nameOf returns the name of the subscription with an ID, or "".
func (x *index) nameOf(id string) string {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.update()
	return x.byID[id]
}

// ofQueue returns the sorted names of a queue's subscriptions.
func (x *index) ofQueue(queue string) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.update()
	return slices.Clone(x.byQueue[x.entries.ShortName(queue)])
}

// destinationsOn returns the subscribed queues and dead-letter queues on a YDB topic, given by its path.
func (x *index) destinationsOn(path string) (list []destination) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.update()

	for name := range x.byPath[path] {
		for _, queue := range x.byName[name].targets {
			if pathOf(queue) == path {
				list = append(list, destination{subscription: name, queue: queue})
			}
		}
	}
	return list
}

// targetsOn returns, in order, the queues and dead-letter queues on a route. It ignores one subscription, given by name.
func (x *index) targetsOn(r route, except string) (queues []string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.update()

	counts := maps.Clone(x.targets[r])
	for _, queue := range x.byName[except].targets {
		if counts[queue] > 0 {
			counts[queue]--
		}
	}
	maps.DeleteFunc(counts, func(_ string, count int) bool { return count == 0 })
	return slices.Sorted(maps.Keys(counts))
}

// withOwnConsumer returns, in order, the subscriptions whose names have the prefix and that still have a dedicated YDB
// consumer.
func (x *index) withOwnConsumer(prefix string) (list []catalog.Queue) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.update()

	for name := range x.ownConsumers {
		if strings.HasPrefix(name, prefix) {
			list = append(list, x.ownConsumers[name])
		}
	}
	slices.SortFunc(list, func(a, b catalog.Queue) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// update requires x.mu, as do the methods that it calls.
func (x *index) update() {
	changes := x.entries.SubscriptionChanges(entry.Subscriptions, x.revision, maps.Keys(x.byName))
	x.revision = changes.Revision
	for _, name := range changes.Absent {
		x.remove(name)
	}
	for i := range changes.Present {
		x.remove(changes.Present[i].Name)
		x.add(&changes.Present[i])
	}
}

func (x *index) add(sub *catalog.Subscription) {
	topic, queue := entry.Split(sub.Name)
	keys := indexed{id: entry.ID(sub.Consumer), targets: []string{queue}}
	if deadLetters := x.deadLetterQueue(sub.Attributes); deadLetters != "" {
		keys.targets = append(keys.targets, deadLetters)
	}
	x.byName[sub.Name] = keys
	x.byID[keys.id] = sub.Name
	x.countTargets(topic, keys.targets, 1)
	for _, target := range keys.targets {
		path := pathOf(target)
		if x.byPath[path] == nil {
			x.byPath[path] = make(map[string]bool)
		}
		x.byPath[path][sub.Name] = true
	}
	if sub.Delivery.Stage != entry.Cursor {
		x.ownConsumers[sub.Name] = sub.Queue
	}

	queue = x.entries.ShortName(queue)
	at, _ := slices.BinarySearch(x.byQueue[queue], sub.Name)
	x.byQueue[queue] = slices.Insert(x.byQueue[queue], at, sub.Name)
}

func (x *index) remove(name string) {
	keys, known := x.byName[name]
	if !known {
		return
	}
	topic, queue := entry.Split(name)
	delete(x.byName, name)
	delete(x.byID, keys.id)
	x.countTargets(topic, keys.targets, -1)
	for _, target := range keys.targets {
		path := pathOf(target)
		delete(x.byPath[path], name)
		if len(x.byPath[path]) == 0 {
			delete(x.byPath, path)
		}
	}
	delete(x.ownConsumers, name)

	queue = x.entries.ShortName(queue)
	at, _ := slices.BinarySearch(x.byQueue[queue], name)
	x.byQueue[queue] = slices.Delete(x.byQueue[queue], at, at+1)
	if len(x.byQueue[queue]) == 0 {
		delete(x.byQueue, queue)
	}
}

func (x *index) countTargets(topic string, queues []string, delta int) {
	for _, queue := range queues {
		r := route{topic: topic, path: pathOf(queue)}
		if x.targets[r] == nil {
			x.targets[r] = make(map[string]int)
		}
		x.targets[r][queue] += delta
		if x.targets[r][queue] == 0 {
			delete(x.targets[r], queue)
		}
		if len(x.targets[r]) == 0 {
			delete(x.targets, r)
		}
	}
}
