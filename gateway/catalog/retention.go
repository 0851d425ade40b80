package catalog

import (
	"cmp"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog/internal/replica"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// This file decides how long a topic keeps messages, and retention_sync.go applies the decisions. YDB keeps a message
// for the topic's retention period. It keeps the message longer for a consumer that has not committed it: without limit
// if the consumer has the "important" flag, or else for the consumer's availability period.

// need is the retention that one queue, SNS topic or subscription requires of its YDB topic.
type need struct {
	consumer string
	// user is the name of the consumer's entry in the catalog.
	user string
	// n.unread is how long uncommitted messages must be kept. If the server rejects that, n.least is the acceptable
	// minimum: at most a day, or all of n.unread if a client has set a MessageRetentionPeriod of more than a day.
	unread, least time.Duration
	// binding means that the gateway may alter the topic to get this retention. That is so if a gateway has created the
	// topic, or a client has set MessageRetentionPeriod.
	binding bool
	// all is how long every message must stay, committed or not. It is
	// YdbTopicRetentionSeconds, or 0 if that is not set.
	all time.Duration
	// base is the retention period that the YDB topic returns to when its subscriptions no longer need a longer one.
	// It is set only for an SNS topic that has created its YDB topic.
	base time.Duration
}

// needOf returns the retention that an entry with the settings s requires.
func needOf(e *replica.Entry, s settings) need {
	n := need{consumer: e.Consumer, unread: s.availability, binding: s.retentionAsked || e.OnOwnTopic()}
	n.user = e.Name
	if e.IsSNSTopic() {
		n.unread = snsTopicAvailability
		if e.MayCreateTopic() {
			n.base = s.topicRetention
		}
	}
	n.least = n.unread
	if !s.retentionAsked || replica.RetentionOf(e.Attributes) <= leastRetention {
		n.least = min(n.unread, leastRetention)
	}
	if _, ok := e.Attributes[attrTopicRetention]; ok {
		n.all = s.topicRetention
	}
	return n
}

// and merges two retention requirements into one that satisfies both.
func (n need) and(other need) need {
	n.unread = max(n.unread, other.unread)
	n.least = max(n.least, other.least)
	n.binding = n.binding || other.binding
	return n
}

// periods returns the topic retention periods to try, best first, on a server without per-consumer retention.
func (n need) periods() []time.Duration { return slices.Compact([]time.Duration{n.unread, n.least}) }

// adjusts reports whether the gateway may change how long the topic keeps the unread messages of c (its availability
// period). For an SNS consumer, that holds even on another application's topic, because the gateway set the period
// itself.
func (n need) adjusts(c *Ydb_Topic.Consumer) bool {
	return n.binding || (snsentry.IsConsumer(n.consumer) && c.GetAvailabilityPeriod().AsDuration() > 0)
}

// keeps returns the alternative retention settings with which a new topic can satisfy n, best first.
func (n need) keeps() []ydb.Keep {
	keeps := []ydb.Keep{{Availability: n.unread}}
	for _, period := range n.periods() {
		keeps = append(keeps, ydb.Keep{Retention: period, Less: period < n.unread})
	}
	return keeps
}

// metBy reports whether the consumer's own settings keep its unread messages long enough.
func (n need) metBy(c *Ydb_Topic.Consumer) bool {
	return c.GetImportant() || c.GetAvailabilityPeriod().AsDuration() >= n.unread
}

// retentionPlan pairs a topic's current settings with the retention that each of its entries requires.
type retentionPlan struct {
	topic *Ydb_Topic.DescribeTopicResult
	needs map[string]need // by consumer
}

func (p retentionPlan) period() time.Duration { return p.topic.GetRetentionPeriod().AsDuration() }

// provides reports whether the topic already satisfies n without a longer retention period.
func (p retentionPlan) provides(n need) bool {
	return (!n.binding || n.metBy(ydb.ConsumerOf(p.topic, n.consumer))) && p.period() >= n.all
}

// assume updates p.topic in memory with the availability periods that the changes have set.
func (p retentionPlan) assume(changes []*Ydb_Topic.AlterConsumer) {
	for _, change := range changes {
		if c := ydb.ConsumerOf(p.topic, change.GetName()); c != nil {
			c.AvailabilityPeriod = change.GetSetAvailabilityPeriod()
		}
	}
}

// longerAvailability returns the changes that extend each consumer's availability period (its retention of unread
// messages) where needed. The server may not support the setting, and each attempt uses schema operation quota. So a
// consumer that lacks the setting gets it only if the topic's retention is too short, or if it is forcedConsumer.
func (p retentionPlan) longerAvailability(forcedConsumer string) (changes []*Ydb_Topic.AlterConsumer) {
	for _, c := range p.topic.GetConsumers() {
		n := p.needs[c.GetName()]
		if !n.adjusts(c) || n.metBy(c) {
			continue
		}
		if c.GetAvailabilityPeriod().AsDuration() > 0 || p.period() < n.unread || n.consumer == forcedConsumer {
			changes = append(changes, alterAvailability(n.consumer, n.unread))
		}
	}
	return changes
}

// longerPeriods returns the topic retention periods that entries require and that exceed the
// current one, longest first.
func (p retentionPlan) longerPeriods() (periods []time.Duration) {
	for _, c := range p.topic.GetConsumers() {
		n := p.needs[c.GetName()]
		periods = append(periods, n.all)
		if n.binding && !n.metBy(c) {
			periods = append(periods, n.periods()...)
		}
	}
	slices.SortFunc(periods, func(a, b time.Duration) int { return cmp.Compare(b, a) })
	return slices.DeleteFunc(slices.Compact(periods), func(d time.Duration) bool { return d <= p.period() })
}

// satisfies reports whether the topic keeps the given consumer's messages for at least the acceptable minimum.
func (p retentionPlan) satisfies(consumer string) bool {
	n := p.needs[consumer]
	// A topic with a storage limit removes messages by size alone, whatever its retention period.
	long := n.metBy(ydb.ConsumerOf(p.topic, consumer)) || p.topic.GetRetentionStorageMb() > 0 || p.period() >= n.least
	return p.period() >= n.all && (long || !n.binding)
}

// shortestPeriod returns the shortest topic retention period that is safe for every consumer. A consumer
// that the catalog does not know is assumed to need the current period, unless it has the "important" flag
// or an availability period of its own. The default one may be left from a queue that the consumer once was. reason says
// which consumer needs the period.
func (p retentionPlan) shortestPeriod() (period time.Duration, reason string) {
	for _, c := range p.topic.GetConsumers() {
		n, known := p.needs[c.GetName()]
		availability := c.GetAvailabilityPeriod().AsDuration()
		mayBeLeftOver := availability == defaultAvailability && availability < p.period()
		var unread time.Duration
		switch {
		case known && !n.metBy(c):
			unread = n.unread
		case !known && !c.GetImportant() && (availability == 0 || mayBeLeftOver):
			unread = p.period()
		}
		consumer := "the consumer " + c.GetName()
		if known {
			consumer = "the consumer of " + snsentry.Describe(n.user)
		}
		if n.all > period {
			period, reason = n.all, snsentry.Describe(n.user)+" asks for that"
		}
		if unread > period {
			period, reason = unread, consumer+" has no availability period, and could lose unread messages"
		}
	}
	return period, reason
}

// lowering says which period a change asks to lower. A YdbTopicRetentionSeconds that a consumer has kept from taking
// effect stays stored, and must not take effect through a change that asks for something else.
type lowering int

const (
	lowersNothing lowering = iota
	lowersUnread           // MessageRetentionPeriod
	lowersAll              // YdbTopicRetentionSeconds
)

// shortened returns the topic's retention period after a change of the entry that now needs own. It is never longer
// than the present one. reason is that of shortestPeriod.
func (p retentionPlan) shortened(own need, asked lowering) (period time.Duration, reason string) {
	standsIn := ydb.ConsumerOf(p.topic, own.consumer).GetAvailabilityPeriod().AsDuration() == 0 // for an availability period
	floor := own.all
	if floor == 0 && standsIn {
		floor = own.base
	}
	if floor == 0 || asked == lowersNothing || (asked == lowersUnread && !standsIn) {
		return p.period(), ""
	}
	period, reason = p.shortestPeriod()
	return min(p.period(), max(floor, period)), reason
}

// defaultAvailability is the availability period of a queue without a MessageRetentionPeriod.
const defaultAvailability = replica.DefaultRetention + availabilityMargin

// snsTopicAvailability is how long an SNS topic's consumer keeps unread messages if no subscription needs them. It
// covers the deduplication window of a FIFO topic.
const snsTopicAvailability = 10 * time.Minute
