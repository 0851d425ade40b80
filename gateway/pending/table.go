package pending

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// stuckLimit is how long the declarations may fail without progress before a missing queue or SNS topic is reported as
// missing. Outages do not count, and neither does the wait for YDB's quota of schema operations.
const stuckLimit = 2 * time.Minute

// Queue is a declared queue.
type Queue struct {
	Name       string
	HasRedrive bool // the declaration sets a RedrivePolicy
}

// Options configures a Table. Only Queues and Topics are optional.
type Options struct {
	Queues []Queue
	Topics []declared.Topic

	Catalog *catalog.Catalog
	// DefaultConsumer is the consumer that a queue's name may omit.
	DefaultConsumer string
	// Draining is true while the gateway stops. Errors are then not delayed.
	Draining *atomic.Bool
}

// Table tracks which declarations this gateway has yet to apply. It is safe for concurrent use.
type Table struct {
	catalog       *catalog.Catalog
	draining      *atomic.Bool
	defaultSuffix string

	// The entries never change after New. The maps hold them by the name that clients use.
	entries        []*Entry
	queues, topics map[string]*Entry

	mu sync.Mutex
	// expected is when the entries became pending.
	expected time.Time
	// reached holds the catalog names of the queues, SNS topics and subscriptions that an attempt has created or found.
	reached map[string]bool
	// stuckSince is the time of the first failed attempt since the last progress or outage, or zero.
	stuckSince time.Time
	// attemptBegan is when the running attempt began, or zero.
	attemptBegan time.Time
}

// New returns a table in which all entries are pending.
func New(o Options) *Table {
	t := &Table{
		catalog: o.Catalog, draining: o.Draining, defaultSuffix: "@" + o.DefaultConsumer,
		queues: map[string]*Entry{}, topics: map[string]*Entry{}, reached: map[string]bool{},
	}

	for _, q := range o.Queues {
		e := &Entry{table: t, name: strings.TrimSuffix(q.Name, t.defaultSuffix), hasRedrive: q.HasRedrive}
		t.queues[e.name] = e
		t.entries = append(t.entries, e)
	}
	for _, topic := range o.Topics {
		e := &Entry{table: t, name: entry.Topic(topic.Name), subscriptions: SubscriptionNames(&topic, o.DefaultConsumer)}
		t.topics[topic.Name] = e
		t.entries = append(t.entries, e)
	}

	t.ExpectAll()
	return t
}

// SubscriptionNames returns the names that each subscription of a topic can have in the catalog, in the order of
// topic.Subscriptions. If the topic declares both names of a queue, each stands only for itself, so that neither
// subscription replaces the filter of the other.
func SubscriptionNames(topic *declared.Topic, defaultConsumer string) (all [][2]string) {
	isDeclared := make(map[string]bool, len(topic.Subscriptions))
	for _, s := range topic.Subscriptions {
		isDeclared[entry.Subscription(topic.Name, s.Queue)] = true
	}

	for _, s := range topic.Subscriptions {
		names := entry.SubscriptionNames(topic.Name, s.Queue, defaultConsumer)
		if isDeclared[names[1]] {
			names[1] = names[0]
		}
		all = append(all, names)
	}
	return all
}

// Queue returns the entry of a queue, or nil if the queue is not declared.
func (t *Table) Queue(name string) *Entry { return t.queues[strings.TrimSuffix(name, t.defaultSuffix)] }

// Topic returns the entry of an SNS topic, or nil if the topic is not declared.
func (t *Table) Topic(name string) *Entry { return t.topics[name] }

// ExpectAll makes all entries pending, and forgets the earlier attempts.
func (t *Table) ExpectAll() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.expected = time.Now()
	t.stuckSince = time.Time{}
	clear(t.reached)
	for _, e := range t.entries {
		e.pendingUntil.Store(stillPending)
	}
}

// Attempt runs apply, which tries to apply the declarations, and returns its error.
func (t *Table) Attempt(apply func() error) error {
	t.setAttemptBegan(time.Now())
	defer t.setAttemptBegan(time.Time{})

	err := apply()
	if err != nil {
		t.NoteFailure(err)
	}
	return err
}

func (t *Table) setAttemptBegan(at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.attemptBegan = at
}

// NoteReached records that the queue, SNS topic or subscription with a catalog name exists. The first time, that is
// progress, even if another gateway has created it: gateways share the quota of schema operations, so one of them may
// get to create everything.
func (t *Table) NoteReached(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if !t.reached[name] {
		t.reached[name] = true
		t.stuckSince = time.Time{}
	}
}

// HasReached reports whether NoteReached has been called for a name since the entries became pending.
func (t *Table) HasReached(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reached[name]
}

// NoteFailure records that the declarations could not be applied. Complete entries stop being pending, because the
// attempts may never reach them, and a client that deletes one must see that it is gone.
func (t *Table) NoteFailure(cause error) {
	t.noteStuck(cause)
	for _, e := range t.entries {
		if e.isPending() && e.isComplete() {
			e.Settle()
		}
	}
}

func (t *Table) noteStuck(cause error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	outage := t.catalog.Ready() != nil || t.catalog.Writable() != nil || ydb.OverSchemaQuota(cause)
	if outage || t.stuckSince.IsZero() {
		t.stuckSince = time.Now()
	}
}

// pendingFor returns the time since the entries became pending.
func (t *Table) pendingFor() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.expected)
}

// isFailing reports whether an attempt has failed since the last progress.
func (t *Table) isFailing() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.stuckSince.IsZero()
}

// isStuck reports whether the declarations have failed for stuckLimit without progress. An attempt counts only once it
// has ended, because with many declarations it can take minutes to get to where the previous one failed.
func (t *Table) isStuck() bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	until := t.attemptBegan
	if until.IsZero() {
		until = time.Now()
	}
	return !t.stuckSince.IsZero() && until.Sub(t.stuckSince) >= stuckLimit
}

// StoredSubscription returns a subscription from the catalog in memory, given the two names that it can have. If both
// exist, it returns the one with the first name.
func StoredSubscription(c *catalog.Catalog, names [2]string) (stored catalog.Queue, exists bool) {
	for _, name := range names {
		if stored, _, exists = c.SNS().Cached(name); exists {
			break
		}
	}
	return stored, exists
}
