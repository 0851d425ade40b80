package simulation_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/format"
	"sqsgate/members"
	"sqsgate/topicd"
)

// These kinds of hits show that the level was raised under load, and that levelWatch recognizes the new formats.
const (
	hitRaise        = "raise the format level under load"
	hitRejected     = "ask for a feature above the format level"
	hitLagging      = "stale catalog: raise the format level"
	hitNewCatalog   = "write a catalog record"
	hitNewJournal   = "write a journal record"
	hitNewProducers = "write a move in a lane"
	hitNewMetadata  = "write a FIFO message"
)

// ofLevel returns the kind of hit for a format of a level.
func ofLevel(kind string, level format.Level) string { return fmt.Sprint(kind, " of level ", level) }

// simFirstLevel returns the format level at which a seed begins. Seeds with and without faults have each.
func simFirstLevel(seed uint64) format.Level {
	return []format.Level{format.Settings, format.Cursors, format.Ranges}[(seed-1)/2%3]
}

// joinOldest starts a gateway that supports no level above the seed's first. Later ones support all levels.
func (w *simulation) joinOldest() *teststack.FleetMember {
	w.Protocols = members.Protocols{Min: uint32(format.Oldest), Max: uint32(simFirstLevel(w.seed))}
	old := w.join()
	w.Protocols.Max = uint32(format.Latest)
	return old
}

// raiseLevel is the first step of a seed. Clients send, publish and dead-letter messages while the oldest
// gateway stops and the others raise the level. No format of the new level may be written before that.
// The step deletes its queues and topics in the end.
func (w *simulation) raiseLevel(old *teststack.FleetMember, rnd *rand.Rand) {
	first := simFirstLevel(w.seed)
	w.awaitLevel(first, w.All...)
	watch := &levelWatch{w: w, old: old, level: first}
	defer w.control.Intercept(watch.observe)()
	queues, topics := w.createEarly()
	poison := w.newPoisoner(source(50, rnd.Uint64()))

	ctx, stopClients := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for i, q := range queues {
		producer := &simClient{w: w, q: q, name: q.name, rnd: source(51, rnd.Uint64())}
		consumer := &simClient{w: w, q: q, rnd: source(52, rnd.Uint64())}
		publisher := &simClient{w: w, rnd: source(53, rnd.Uint64())}
		clients.Go(func() { producer.produce(ctx) })
		clients.Go(func() { consumer.consume(ctx) })
		clients.Go(func() { publisher.publish(ctx, topics[i]) })
	}
	clients.Go(func() { poison.work(ctx) })
	purged := simulated{name: "early-purged", url: old.CreateQueue("early-purged", nil), shards: 1}
	w.mustSend(old, purged, letter{body: "before"})
	w.mustPurge(w.All[1], purged)
	w.mustSend(old, purged, letter{body: "after"})
	cleared := simulated{name: "early-purged.fifo", url: old.CreateQueue("early-purged.fifo", object{"FifoQueue": "true"}), fifo: true, shards: 1}
	w.mustSend(old, cleared, letter{body: "early", id: "job"})

	teststack.Sleep(ctx, time.Duration(2000+rnd.IntN(3000))*time.Millisecond)
	if first < format.Cursors {
		w.askTooEarly(queues[0])
	}
	if w.graceful {
		w.leave(old)
	} else {
		w.raiseWithFaults(old, rnd)
	}
	w.awaitLevel(format.Latest, w.All...)
	w.hit(hitRaise, 1)
	teststack.Sleep(ctx, 5*time.Second) // the subscriptions are converted meanwhile
	stopClients()
	clients.Wait()

	w.drainQueues(queues)
	poison.check()
	w.wantRest(w.All[0], purged, nil, "after")
	w.purgeAtLatestLevel(cleared)
	for _, t := range topics {
		w.mustDo(w.snsAt(w.All[0], "DeleteTopic", "TopicArn", teststack.TopicARNPrefix+t.Name))
	}
	for _, url := range []string{queues[0].url, queues[1].url, poison.url, poison.deadURL} {
		w.mustDo(w.sqsAt(w.All[0], "DeleteQueue", object{"QueueUrl": url}), nil)
	}
}

// purgeAtLatestLevel checks that an ID from before the level rose lasts until the next purge.
func (w *simulation) purgeAtLatestLevel(q simulated) {
	m := w.All[0]
	w.mustSend(m, q, letter{body: "repeated", id: "job"})
	got := w.takeRest(m, q)
	if !w.NoCooldown {
		teststack.Sleep(context.Background(), time.Minute)
	}
	w.mustPurge(m, q)
	w.mustSend(m, q, letter{body: "anew", id: "job"})
	w.wantRest(m, q, got, "early", "anew")
}

func (w *simulation) mustDo(v verdict, body []byte) {
	w.T.Helper()
	if v != done {
		w.T.Errorf("a request was %s: %s%s", v, body, w.h.story())
	}
}

// createEarly creates a standard and a FIFO queue, each subscribed to a topic of its type.
func (w *simulation) createEarly() (queues []simulated, topics []*simTopic) {
	m := w.All[0]
	for _, suffix := range []string{"", ".fifo"} {
		t := &simTopic{Topic: m.CreateSNSTopic("early-fan"+suffix, nil)}
		q := simulated{name: "early" + suffix, fifo: t.FIFO}
		q.url = m.CreateQueue(q.name, t.queueAttributes())
		m.SubscribeRaw(t.Topic, q.name)
		t.queues = []simulated{q}
		queues = append(queues, q)
		topics = append(topics, t)
	}
	return queues, topics
}

// askTooEarly asks every gateway for the features of level 4, which each of them must reject.
func (w *simulation) askTooEarly(q simulated) {
	selection := admin.MessageQuery{Selection: admin.Selection{Contains: q.name}}
	for _, m := range w.All {
		created := w.sqsAt(m, "CreateQueue", object{"QueueName": "too-early", "Attributes": teststack.Sharded("too-early", 2)})
		_, editErr := m.Server.Overview().EditMessages(w.T.Context(), q.name, admin.Edit{Action: admin.ActionRelease, MessageQuery: selection})
		_, replayErr := m.Server.Overview().StartReplay(w.T.Context(), q.name, admin.ReplayRequest{MessageQuery: selection})
		if created != rejected || editErr == nil || replayErr == nil {
			w.T.Errorf("%s at level %d: shards are %s; edit: %v; replay: %v", m.Name, m.Catalog.Level(), created, editErr, replayErr)
		}
		w.hit(hitRejected, 1)
	}
}

// raiseWithFaults kills the oldest gateway. One of the others learns late that the level has risen, and
// meanwhile takes over journals that have its formats.
func (w *simulation) raiseWithFaults(old *teststack.FleetMember, rnd *rand.Rand) {
	defer func(began time.Time) { w.h.noteFaults(began, time.Now()) }(time.Now())
	w.kill(old)
	order := rnd.Perm(len(w.All))
	lagging, informed := w.All[order[0]], w.All[order[1]]
	teststack.Sleep(context.Background(), 6*time.Second) // the level rises a few seconds later
	defer lagging.FreezeCatalog(func() {})()
	w.awaitLevel(format.Latest, informed)
	teststack.Sleep(context.Background(), 2*time.Second)
	w.leave(informed)
	teststack.Sleep(context.Background(), 2*time.Second)
	if lagging.Catalog.Level() < format.Latest {
		w.hit(hitLagging, 1)
	}
	w.start(informed.Name)
}

// awaitLevel waits until the gateways have reached a level.
func (w *simulation) awaitLevel(level format.Level, gateways ...*teststack.FleetMember) {
	for _, m := range gateways {
		select {
		case <-m.Catalog.LevelRecorded(level):
		case <-time.After(30 * time.Second):
			w.T.Errorf("%s stays at level %d%s", m.Name, m.Catalog.Level(), w.h.story())
		}
	}
}

// poisoner sends messages that become dead letters, because it receives them and never deletes one.
type poisoner struct {
	w            *simulation
	rnd          *rand.Rand
	url, deadURL string
	sent         []string
}

func (w *simulation) newPoisoner(rnd *rand.Rand) *poisoner {
	p := &poisoner{w: w, rnd: rnd, deadURL: w.All[0].CreateQueue("early-dead", nil)}
	p.url = w.All[0].CreateQueue("early-poison", object{"RedrivePolicy": teststack.RedrivePolicy("early-dead", 1), "VisibilityTimeout": "0"})
	return p
}

func (p *poisoner) receive() {
	p.w.call(context.Background(), p.rnd, new(ask), "ReceiveMessage", object{"QueueUrl": p.url, "MaxNumberOfMessages": 10})
}

func (p *poisoner) work(ctx context.Context) {
	for n := 0; teststack.Sleep(ctx, time.Duration(p.rnd.IntN(800))*time.Millisecond); n++ {
		body := fmt.Sprint("poison ", n)
		if p.w.call(context.Background(), p.rnd, new(ask), "SendMessage", object{"QueueUrl": p.url, "MessageBody": body}) != nil {
			p.sent = append(p.sent, body)
		}
		p.receive()
	}
}

// check checks that each message was moved once, although the producer IDs of moves change with the level.
func (p *poisoner) check() {
	for range 10 {
		p.receive()
		teststack.Sleep(context.Background(), 200*time.Millisecond)
	}
	copies := p.w.countBodies(simulated{name: "early-dead"})
	for _, body := range p.sent {
		if copies[body] != 1 {
			p.w.T.Errorf("%s was dead-lettered %d times%s", body, copies[body], p.w.h.story())
		}
	}
}

// levelWatch inspects the writes at the topic server. It knows the formats from their FORMAT.md files, and
// shares no code with the checks in the gateway.
type levelWatch struct {
	w   *simulation
	old *teststack.FleetMember

	mu    sync.Mutex
	level format.Level // the highest whose catalog record was sent
}

func (l *levelWatch) observe(p topicd.Passing) topicd.Fault {
	request, ok := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
	if !ok {
		return topicd.Fault{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if producer := request.GetInitRequest().GetProducerId(); isLane(producer) {
		l.found(format.Cursors, hitNewProducers, p.Path, []byte(producer))
	}
	for _, m := range request.GetWriteRequest().GetMessages() {
		data := m.GetData()
		switch {
		case p.Path == teststack.CatalogTopic && bytes.Contains(data, fmt.Appendf(nil, `"protocol":%d`, format.Latest)):
			l.level = format.Latest
			if !l.old.Dead.Load() {
				l.w.T.Errorf("the level was raised while %s was running", l.old.Name)
			}
		case p.Path == teststack.CatalogTopic:
			l.found(catalogLevel(data), hitNewCatalog, p.Path, data)
		case hasItem(m, "__sqs_stamp"):
			l.found(format.Generations, hitNewMetadata, p.Path, data)
		case strings.HasPrefix(p.Path, teststack.StateRoot):
			l.found(journalLevel(data), hitNewJournal, p.Path, data)
		}
	}
	return topicd.Fault{}
}

// found notes a write that needs a level. l.mu is held.
func (l *levelWatch) found(needs format.Level, kind, path string, data []byte) {
	if l.level < needs {
		l.w.T.Errorf("at level %d: %s: %.200q in %s", l.level, ofLevel(kind, needs), data, path)
	}
	if needs > format.Oldest {
		l.w.hit(ofLevel(kind, needs), 1)
	}
}

func isLane(producer string) bool {
	moveInLane := strings.HasPrefix(producer, "dlq/") && strings.Count(producer, "/") > 3
	return moveInLane || strings.HasPrefix(producer, "replay/")
}

func hasItem(m *Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData, key string) bool {
	return slices.ContainsFunc(m.GetMetadataItems(), func(item *Ydb_Topic.MetadataItem) bool { return item.GetKey() == key })
}

// catalogLevel returns the level that a catalog record needs, and at least the oldest.
func catalogLevel(data []byte) format.Level {
	has := func(text string) bool { return bytes.Contains(data, []byte(text)) }
	retriesWithReason := has(`"progress"`) && has(`"RUNNING"`) && has(`"reason"`)
	switch {
	case has(`"YdbDefaultGroup"`):
		return format.DefaultGroups
	case has(`"op":"purge"`), has(`"generations"`):
		return format.Generations
	case has(`"plan"`), has(`"blocks"`), retriesWithReason:
		return format.Ranges
	case slices.ContainsFunc([]string{`"stage"`, `"retired"`, `"YdbShards"`, `"replay"`, `"confined"`}, has):
		return format.Cursors
	}
	return format.Oldest
}

// journalLevel returns the level that a journal record needs, and at least the oldest. That is the record's
// version, unless it begins a snapshot with a later one.
func journalLevel(data []byte) format.Level {
	const headerBytes, typeSnapshot = 12, 3
	if !bytes.HasPrefix(data, []byte{0x5A, 0x4A}) {
		return format.Oldest
	}
	level := max(format.Oldest, format.Level(data[2]))
	if data[3] != typeSnapshot {
		return level
	}
	body := data[headerBytes:]
	var numbers [7]uint64 // partition, epoch, lsn, wallclock, id, chunk, chunks
	for i := range numbers {
		var size int
		numbers[i], size = binary.Uvarint(body)
		body = body[size:]
	}
	switch {
	case numbers[5] > 0 || body[0] < 8:
		return level
	case body[0] < 10:
		return max(level, format.Cursors)
	}
	return format.Ranges
}
