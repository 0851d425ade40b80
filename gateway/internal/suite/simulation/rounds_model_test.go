package simulation_test

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// model is what the clients know about the queues and subscriptions. It decides who owes a new message.
type model struct {
	// logs has the YDB topics by the name of their first user, including those that must have been dropped.
	logs          map[string]*roundLog
	queues        map[string]*roundQueue
	topics        map[string]*roundLog // of each SNS topic
	subscriptions []*roundSubscription
	// blocked means that the state keeps messages from being stored in the YDB topic of jobs.
	blocked bool
}

func newModel() model {
	return model{logs: map[string]*roundLog{}, queues: map[string]*roundQueue{}, topics: map[string]*roundLog{}}
}

// roundLog is a YDB topic.
type roundLog struct {
	foreign bool // another application has created it
	doubted bool // an earlier release has created it, but it looks like another application's
	records []record
	// starts has, for each deleted queue, the number of records at that time.
	starts map[string]int
	// trimmed means that the topic may have removed the records that nobody needed.
	trimmed bool
}

// roundQueue is a queue from its creation to its deletion.
type roundQueue struct {
	name    string
	log     *roundLog
	created time.Time

	retention   time.Duration // 0 if no message of a round gets that old
	deadLetters string
	maxReceives int
	perGroup    bool // its DeduplicationScope
	// denies means that its policy denies the deliveries of SNS for longer than they are retried.
	denies bool
	// throttled means that it stores nothing, so no move to it is complete.
	throttled bool
}

type roundSubscription struct {
	arn, topic, queue string
	filtered          bool
	kinds             []string // that its filter matches
	raw               bool
	deadLetters       string
	// hadBacklog means that a denial found it behind. Later publications may then wait for their verdict.
	hadBacklog bool
	// withheld are the denied publications for which it had no dead-letter queue.
	withheld []record
	// undecided are the publications that joined its backlog while its queue did not exist. Their turn may come only when
	// that queue has a successor.
	undecided []record
}

// record is a message on its way to a YDB topic, or in one.
type record struct {
	*roundMessage
	wrapped bool // in an SNS notification
	// optional means that it may never arrive, for example because its request has failed.
	optional bool
	// late means that it was blocked, and may therefore arrive at any time until the state ends.
	late bool
	// forwarder is the first subscription that had to deliver it, if any.
	forwarder *roundSubscription
	// uncounted means that its queue need not count it before it has arrived.
	uncounted bool
}

func (m *model) underway(rec record) bool { return rec.late && m.blocked }

func (m *model) sortedQueues() []*roundQueue {
	return slices.SortedFunc(maps.Values(m.queues), func(a, b *roundQueue) int { return strings.Compare(a.name, b.name) })
}

func (m *model) queuesOn(log *roundLog) []*roundQueue {
	return slices.DeleteFunc(m.sortedQueues(), func(q *roundQueue) bool { return q.log != log })
}

// users counts the queues, readers and SNS topics of a YDB topic.
func (m *model) users(log *roundLog) int {
	n := len(m.queuesOn(log))
	for _, other := range m.topics {
		if other == log {
			n++
		}
	}
	return n
}

// stays reports whether the topic outlives its last user.
func (log *roundLog) stays() bool { return log.foreign || log.doubted }

func (m *model) exists(log *roundLog) bool { return log != nil && (log.stays() || m.users(log) > 0) }

// logFor returns the YDB topic for a new user.
func (m *model) logFor(name string) *roundLog {
	if !m.exists(m.logs[name]) {
		m.logs[name] = &roundLog{starts: map[string]int{}}
	}
	return m.logs[name]
}

// subscriptionOf returns the subscription of a queue. If there is none, changes to the result have no effect.
func (m *model) subscriptionOf(queue string) *roundSubscription {
	for _, s := range m.subscriptions {
		if s.queue == queue {
			return s
		}
	}
	return new(roundSubscription)
}

// matches reports whether a filter accepts a record. A notification has its attributes in its body.
func (s *roundSubscription) matches(rec record) bool {
	return !s.filtered || (!rec.wrapped && slices.Contains(s.kinds, rec.kind))
}

// store records that a message reaches a YDB topic, and thereby all users of that topic.
func (r *round) store(log *roundLog, rec record) {
	rec.late = rec.late || (r.blocked && (rec.optional || log == r.logs[r.jobs] && rec.forwarder != nil))
	log.records = append(log.records, rec)
	for _, q := range r.queuesOn(log) {
		r.owe(q, rec)
	}

	for _, s := range r.subscriptions {
		if r.topics[s.topic] == log && s.matches(rec) {
			r.forward(s, rec)
		}
	}
}

// forward records what a subscription does with a message that matches its filter.
func (r *round) forward(s *roundSubscription, rec record) {
	rec.wrapped = rec.wrapped || !s.raw
	if rec.forwarder == nil {
		rec.forwarder = s
	}

	q := r.queues[s.queue]
	deadLetters := r.queues[s.deadLetters]
	crowded := !rec.wrapped && len(rec.attributes) >= simCrowd
	if q == nil && !crowded && s.hadBacklog && r.blocked {
		rec.optional = true
		s.undecided = append(s.undecided, rec)
	}

	switch {
	case q != nil && !q.denies && !crowded:
		r.store(q.log, rec)
	case deadLetters != nil:
		rec.uncounted = true
		r.store(deadLetters.log, rec)
	case q != nil:
		s.withheld = append(s.withheld, rec)
	}
}

// backlog returns the debts for the messages that a subscription has been unable to deliver.
func (r *round) backlog(s *roundSubscription) []*debt {
	return r.openDebts(func(d *debt) bool { return d.forwarder == s && r.underway(d.record) })
}

// divert records that a subscription's backlog may go to its dead-letter queue, because its queue denies it or is gone.
func (r *round) divert(s *roundSubscription) {
	deadLetters := r.queues[s.deadLetters]
	if deadLetters != nil && s.hadBacklog {
		for _, rec := range s.withheld {
			rec.optional = true
			r.store(deadLetters.log, rec)
		}
		s.withheld = nil
	}

	for _, d := range r.backlog(s) {
		s.hadBacklog = true
		d.uncounted = true
		switch {
		case deadLetters == nil:
		case d.origin.name == s.queue:
			d.holders[deadLetters] = d.sent
		default:
			d.optional = true
		}
	}
}

// addQueue records a new queue. It begins with the topic's oldest message. On a topic of sqsgate, the successor of a deleted
// queue begins with the first message after the deletion.
func (r *round) addQueue(name string) *roundQueue {
	if q := r.queues[name]; q != nil {
		return q
	}

	topic, _, _ := strings.Cut(name, "@")
	q := &roundQueue{name: name, log: r.logFor(topic), created: time.Now()}
	r.queues[name] = q

	for _, rec := range q.log.records[q.log.starts[name]:] {
		rec.optional = rec.optional || q.log.trimmed || r.underway(rec)
		r.owe(q, rec)
	}
	for _, d := range r.debts {
		if d.origin.name == name && d.origin != q && r.underway(d.record) {
			d.holders[q] = d.sent
		}
		for earlier, since := range d.holders {
			if earlier.name == name && earlier.throttled && d.source != nil { // The move is retried.
				d.holders[q] = since
			}
		}
	}

	s := r.subscriptionOf(name)
	for _, rec := range s.undecided {
		r.store(q.log, rec)
	}
	s.undecided = nil
	return q
}

// removeQueue records that a queue is deleted.
func (r *round) removeQueue(name string) {
	q := r.queues[name]
	if q == nil {
		return
	}
	delete(r.queues, name)
	if !q.log.foreign {
		q.log.starts[name] = len(q.log.records)
	}

	s := r.subscriptionOf(name)
	r.divert(s)
	for _, d := range r.backlog(s) {
		// A write that has begun can still deliver the message if the topic stays. It may have done so during a denial.
		d.optional = r.queues[s.deadLetters] == nil || r.exists(q.log) || q.denies
	}
}

// removeSubscriptions records that the selected subscriptions have ended.
func (r *round) removeSubscriptions(selected func(*roundSubscription) bool) {
	for _, s := range r.subscriptions {
		q := r.queues[s.queue]
		if selected(s) && removedWhileDenied.covers(q != nil && q.denies && s.deadLetters == "") {
			r.excuse(r.backlog(s))
		}
	}
	r.subscriptions = slices.DeleteFunc(r.subscriptions, selected)
}
