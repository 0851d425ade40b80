package simulation_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const (
	// simExpiry is the shortest MessageRetentionPeriod.
	simExpiry = time.Minute
	// simCrowd is a number of message attributes that raw delivery rejects.
	simCrowd = 11
)

// simKinds are the values of the attribute "kind" of ordinary publications.
var simKinds = []string{"a", "b", "c"}

// audited is a subscription whose queues nobody receives from. In the end their topics are read, which
// shows every copy of every publication. Only one goroutine at a time changes it.
type audited struct {
	queue, deadLetters, arn string
	// subscribe spans all attempts to subscribe.
	subscribe ask
	filters   simSetting[[]string] // the kinds that match; without any request, everything matches
	raw       simSetting[bool]
	// uncopied is the outcome that counts the matching publications without a copy; "" if there may be none.
	uncopied string
	// blockedUntil is when the queue of a subscription with a retention of simExpiry began to accept writes.
	blockedUntil time.Time
}

// simSetting has the requests that set an attribute of a subscription, in order.
type simSetting[T any] []*simValue[T]

// simValue is one of those requests.
type simValue[T any] struct {
	ask
	value T
}

// initially returns an attribute that has had a value since the history began.
func initially[T any](value T) simSetting[T] {
	return simSetting[T]{{ask{verdict: done, from: instant{n: 1}, to: instant{n: 1}}, value}}
}

// add appends a value, and returns the request that is about to set it.
func (s *simSetting[T]) add(value T) *ask {
	v := &simValue[T]{value: value}
	*s = append(*s, v)
	return &v.ask
}

// until returns the values that may have been set before a request took effect.
func (s simSetting[T]) until(a *ask) (values []T) {
	for _, v := range s {
		if v.mayPrecede(a) {
			values = append(values, v.value)
		}
	}
	return values
}

func (v *simValue[T]) mayPrecede(a *ask) bool {
	return v.verdict != rejected && (a.verdict != done || !a.over(v.from))
}

// during returns the values that may have held while a request took effect. A request without a response may take
// effect at any time, so nothing follows or replaces it for certain.
func (s simSetting[T]) during(a *ask) (values []T) {
	for i, v := range s {
		replaced := v.verdict == done && slices.ContainsFunc(s[i+1:], func(next *simValue[T]) bool {
			return next.verdict == done && next.over(a.from)
		})
		if v.mayPrecede(a) && !replaced {
			values = append(values, v.value)
		}
	}
	return values
}

func policyOf(kinds []string) string {
	policy, _ := json.Marshal(object{"kind": kinds}) //nolint:errchkjson // strings can always be encoded
	return string(policy)
}

// simAudits are the audited subscriptions of a topic.
type simAudits struct {
	filtered *audited // its filter and its format change at random
	rare     *audited // it matches only the publications of faults, which widen its filter
	picky    *audited // it has a dead-letter queue for the publications that raw delivery rejects
	blocked  *audited // its queue is blocked most of the time
	expiring *audited // its queue is blocked for longer than its retention
	late     *audited // it is subscribed under load
	all      []*audited
}

// nameFor returns the name of a queue of the topic's type.
func (t *simTopic) nameFor(role string) string {
	if t.FIFO {
		return role + ".fifo"
	}
	return role
}

func (t *simTopic) queueAttributes() object {
	if t.FIFO {
		return object{"FifoQueue": "true"}
	}
	return object{}
}

// subscribeAudited creates the audited subscriptions of a topic.
func (w *simulation) subscribeAudited(t *simTopic) {
	m := w.All[0]
	create := func(role string) string {
		m.CreateQueue(t.nameFor(role), t.queueAttributes())
		return t.nameFor(role)
	}
	subscribe := func(s *audited, kinds []string, attributes ...string) *audited {
		s.raw = initially(true)
		if kinds != nil {
			s.filters = initially(kinds)
			attributes = append(attributes, "FilterPolicy", policyOf(kinds))
		}
		if s.deadLetters != "" {
			attributes = append(attributes, "RedrivePolicy", teststack.SubscriptionRedrivePolicy(s.deadLetters))
		}
		w.h.begin(&s.subscribe, m.Name)
		s.arn = teststack.TopicARNPrefix + t.Name + ":" + m.SubscribeRaw(t.Topic, s.queue, attributes...).ID
		w.h.end(&s.subscribe, done)
		t.all = append(t.all, s)
		return s
	}
	spread := func(role string) string { return w.createQueue(t.nameFor(role), simShards(w.seed, 0)).name }
	t.filtered = subscribe(&audited{queue: create("filtered")}, simKinds[:1])
	t.rare = subscribe(&audited{queue: create("rare")}, []string{"none"})
	t.picky = subscribe(&audited{queue: create("picky"), deadLetters: spread("rejected")}, nil)
	t.blocked = subscribe(&audited{queue: create("blocked")}, nil)
	t.expiring = &audited{queue: create("expiring"), uncopied: "expired"}
	if w.faults.IntN(2) == 0 {
		t.expiring.deadLetters, t.expiring.uncopied = create("expired"), ""
	}
	subscribe(t.expiring, nil, attrPeriod, fmt.Sprint(simExpiry.Seconds()))
	subscribe(&audited{queue: t.nameFor("missing"), uncopied: "dropped"}, simKinds[2:])
	t.late = &audited{queue: spread("late")}
	t.all = append(t.all, t.late)
	w.paths["subscribed queue"] = append(w.paths["subscribed queue"], "/local/"+t.picky.queue, "/local/"+t.picky.deadLetters)
}

// subscribeAt sends a Subscribe request, which may repeat an earlier one.
func (w *simulation) subscribeAt(m *teststack.FleetMember, t *simTopic, s *audited) bool {
	if s.subscribe.at == "" {
		s.raw = initially(true)
		w.h.begin(&s.subscribe, m.Name)
	}
	v, _ := w.snsAt(m, "Subscribe", teststack.AppendAttributes([]string{"TopicArn", teststack.TopicARNPrefix + t.Name, "Protocol", "sqs", "Endpoint", teststack.QueueARNPrefix + s.queue}, "RawMessageDelivery", "true")...)
	if v == done {
		w.h.end(&s.subscribe, done)
	}
	return v == done
}

func (w *simulation) setFilter(m *teststack.FleetMember, s *audited, kinds []string) bool {
	return w.setSubscription(m, s, s.filters.add(kinds), "FilterPolicy", policyOf(kinds)) == done
}

func (w *simulation) setRaw(m *teststack.FleetMember, s *audited, raw bool) verdict {
	return w.setSubscription(m, s, s.raw.add(raw), "RawMessageDelivery", fmt.Sprint(raw))
}

func (w *simulation) setSubscription(m *teststack.FleetMember, s *audited, a *ask, name, value string) verdict {
	w.exchangeAt(context.Background(), m, a, "SetSubscriptionAttributes",
		m.SNSRequest("SetSubscriptionAttributes", "SubscriptionArn", s.arn, "AttributeName", name, "AttributeValue", value))
	w.h.note("%s of %s is set to %s at %s: %s", name, s.queue, value, m.Name, a.verdict)
	return a.verdict
}

// changeSubscriptions subscribes one more queue, and changes the filter and the format of another again and again.
// Every filter matches the first kind, and none matches the last.
func (w *simulation) changeSubscriptions(ctx context.Context, rnd *rand.Rand, t *simTopic) {
	for n := 0; teststack.Sleep(ctx, time.Duration(rnd.IntN(8000))*time.Millisecond); n++ {
		m, over := w.pick(rnd)
		if n >= 2 && t.late.subscribe.verdict != done && w.subscribeAt(m, t, t.late) {
			w.hit("subscribe under load", 1)
		}
		if w.setFilter(m, t.filtered, simKinds[:2-n%2]) {
			w.hit("change a filter under load", 1)
		}
		if n%3 == 0 && w.setRaw(m, t.filtered, n%2 == 1) == done {
			w.hit("change a format under load", 1)
		}
		over()
	}
}

// blockQueues blocks two queues of each topic until the returned function is called, so their subscriptions
// lag through splits and failovers. One of the two accepts writes for a moment now and then.
func (w *simulation) blockQueues(t *simTopic) (release func()) {
	ctx, cancel := context.WithCancel(context.Background())
	rnd, stopped := source(23, w.faults.Uint64()), make(chan struct{})
	go func() {
		defer close(stopped)
		defer w.control.ThrottleWrites("/local/"+t.expiring.queue, time.Minute)()
		for ctx.Err() == nil {
			open := w.control.ThrottleWrites("/local/"+t.blocked.queue, time.Minute)
			teststack.Sleep(ctx, time.Duration(35+rnd.IntN(40))*time.Second)
			open()
			w.h.note("%s accepts writes", t.blocked.queue)
			teststack.Sleep(ctx, time.Duration(rnd.IntN(3000))*time.Millisecond)
		}
	}()
	return func() {
		cancel()
		<-stopped
		t.expiring.blockedUntil = time.Now()
	}
}

// ownerOf returns the gateway that delivers a topic and another one. owner is nil if it is not running.
func (w *simulation) ownerOf(t *simTopic) (owner, other *teststack.FleetMember) {
	m, second := w.pair()
	home, _, _ := m.Cluster.Home(new(m.SNS().Spec(&t.Topic)).Key())
	switch i := slices.IndexFunc(w.All, func(m *teststack.FleetMember) bool { return m.Name == home.Name }); {
	case i < 0:
		return nil, m
	case w.All[i] == m:
		return m, second
	default:
		return w.All[i], m
	}
}

// behindOwner makes a change that a topic's owner misses, and publishes a message that depends on it.
// The owner's catalog stays stale for longer than the interval of its checkpoints.
func (w *simulation) behindOwner(hit func(int), change func(m *teststack.FleetMember, t *simTopic, kind string) bool) {
	t, kind := w.topics[w.faults.IntN(len(w.topics))], w.fresh("stale")
	owner, m := w.ownerOf(t)
	if owner == nil {
		return
	}
	w.behind(owner, hit, func() bool {
		if !change(m, t, kind) || !w.publishOnce(m, t, kind, shape{kind: kind}) {
			return false
		}
		return teststack.Sleep(context.Background(), 1500*time.Millisecond)
	}, func() {})
}

// widen adds a kind to the filter of the topic's rare subscription.
func (w *simulation) widen(m *teststack.FleetMember, t *simTopic, kind string) bool {
	return w.setFilter(m, t.rare, append(slices.Clone(t.rare.filters[len(t.rare.filters)-1].value), kind))
}

// subscribeNew subscribes a new queue.
func (w *simulation) subscribeNew(m *teststack.FleetMember, t *simTopic, name string) bool {
	s := &audited{queue: t.nameFor(name)}
	if w.sqsAt(m, "CreateQueue", object{"QueueName": s.queue, "Attributes": t.queueAttributes()}) != done {
		return false
	}
	t.all = append(t.all, s)
	return w.subscribeAt(m, t, s)
}

// interruptDelivery kills the owner of a topic while publications are in queues, but not yet acknowledged.
// Before the retry, those queues split, and a dead letter becomes acceptable to its queue. Random faults
// rarely hit that moment.
func (w *simulation) interruptDelivery() {
	t := w.topics[w.faults.IntN(len(w.topics))]
	w.join()
	w.AwaitMembers()
	teststack.Sleep(context.Background(), 2*time.Second)
	w.hit("interrupt a delivery", 0)
	owner, m := w.ownerOf(t)
	if owner == nil {
		return
	}
	defer func() {
		teststack.Sleep(context.Background(), 3*time.Second) // for the retry
		w.mustDo(w.setRaw(m, t.picky, true), nil)
	}()
	var held atomic.Int64
	w.control.OnHit(func(h topicd.Hit) {
		if h.Fault == "HoldAcks" {
			held.Store(1)
		}
	})
	defer w.control.OnHit(w.serverHit)
	for _, queue := range []string{w.queues[1].name, t.filtered.queue, t.picky.deadLetters} {
		defer w.control.HoldAcks("/local/" + queue)()
	}
	w.publishOnce(m, t, w.fresh("interrupted"), shape{kind: simKinds[0], crowded: true})
	w.publishOnce(m, t, w.fresh("interrupted"), shape{kind: simKinds[0], padding: 2 << 10})
	teststack.Sleep(context.Background(), 2*time.Second)
	w.splitTopic("/local/" + t.filtered.queue)
	w.mustDo(w.setRaw(m, t.picky, false), nil)
	w.kill(owner)
	w.hit("interrupt a delivery", int(held.Load()))
}

// counted returns how often all gateways together, dead ones included, have counted an outcome.
func (w *simulation) counted(t topics.Topic, s *audited, outcome string) (n int64) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // the lag is not needed
	id, _ := w.All[0].SNS().CursorOf(t.Name, s.queue)
	for _, m := range slices.Concat(w.All, w.lost) {
		if status := m.SNS().Report(ctx, t.Entry.Name, id).Statuses[id]; status != nil {
			n += status.Outcomes[outcome]
		}
	}
	return n
}

// shape describes the message attributes of a publication.
type shape struct {
	kind    string
	padding int  // bytes
	crowded bool // it has simCrowd attributes, so only a dead-letter queue or an envelope can hold it
}

// attributes returns the parameters of a Publish request.
func (s shape) attributes() []string {
	in := slices.Concat(stringAttribute(1, "kind", s.kind), stringAttribute(2, "padding", strings.Repeat("x", max(1, s.padding))))
	for n := 3; s.crowded && n <= simCrowd; n++ {
		in = append(in, stringAttribute(n, fmt.Sprint("extra", n), "x")...)
	}
	return in
}

func stringAttribute(n int, name, value string) []string {
	prefix := fmt.Sprintf("MessageAttributes.entry.%d.", n)
	return []string{prefix + "Name", name, prefix + "Value.DataType", "String", prefix + "Value.StringValue", value}
}
