package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer/journal"
	"sqsgate/internal/ydb"
)

// The kinds of faults that are aimed at deduplication.
const (
	dropJournal       = "drop a journal"
	purgeInSplit      = "purge during a split"
	purgeInFailover   = "purge during a failover"
	sendAtFormerOwner = "acknowledge a send at a former owner"
	reuseInBacklog    = "reuse IDs behind a backlog"
)

const (
	// storyIDs is the number of deduplication IDs of a story.
	storyIDs = 6
	// storyBacklog is more messages than a partition loads ahead of its receives.
	storyBacklog = 5000
	// storyPatience is the timeout of a story's requests.
	storyPatience = 5 * time.Second
)

// story reuses a few IDs of the drained FIFO queue around one kind of fault. Random faults seldom meet in the order that
// can lose a send, and a later purge hides such a loss. A story therefore has few purges, and ends with a drain and the
// checks of deduplication. Nothing is received before that, so a dropped journal forgets no lease and no delete.
type story struct {
	*faults
	q       *simQueue
	name    string
	sent    int
	pending sync.WaitGroup
}

// tellStories runs the stories of a seed on the only gateway that is left.
func (w *world) tellStories(rnd *rand.Rand) {
	q := w.queues[1]
	w.retain(q, 4*24*time.Hour)
	plots := []func(*story){(*story).formerOwner, (*story).purgeAmidSends}
	if w.seed%2 == 0 {
		plots = append(plots, (*story).droppedJournal)
	} else {
		plots = append(plots, (*story).expiry)
	}
	for i, plot := range plots {
		if w.t.Failed() {
			return
		}
		s := &story{faults: &faults{w: w, rnd: rnd}, q: q, name: fmt.Sprint("story", i)}
		first := len(w.h.order)
		w.h.note("%s begins", s.name)
		plot(s)
		s.heal()
		s.pending.Wait()
		for len(w.gateways) > 1 {
			w.take(s.gateway()).stop(rnd.IntN(2) == 0)
		}
		w.settle()
		w.drain(q)
		w.readDead(q)
		(&check{w: w, h: w.h}).deduplication(q, w.h.order[first:])
	}
}

// formerOwner lets a stalled gateway send IDs that its successor has stored and may have purged.
func (s *story) formerOwner() {
	w := s.w
	former := w.gateways[0]
	s.sendSome(former)
	s.pending.Wait()
	goOn := former.wire.stall()
	defer goOn()
	w.h.note("stall %s", former.name)
	s.maybe(2, func() { s.sendSome(former) }) // These writes can arrive after their retries.
	w.take(0)
	w.addGateway()
	s.awaitTakeover()
	s.sendAll()
	if s.rnd.IntN(4) > 0 && w.purge(context.Background(), s.q, s.rnd) == done {
		w.hit(purgeInFailover, "", 1)
	}
	s.maybe(3, s.splitQueue)
	s.maybe(2, func() { // The next owner knows of the purge only by catching up.
		s.replace(s.rnd.IntN(2) == 0)
		s.awaitTakeover()
	})
	late := s.sendSome(former)
	sleep(context.Background(), time.Millisecond)
	w.h.note("end of: stall %s", former.name)
	goOn()
	s.pending.Wait()
	if slices.ContainsFunc(late, func(m *simMessage) bool { return m.send.verdict == done }) {
		w.hit(sendAtFormerOwner, "", 1)
	}
	s.maybe(2, s.sendAll)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gateways = append(w.gateways, former)
}

// awaitTakeover ends the sessions of a stalled gateway, as the server does, and waits until the first gateway serves
// the queue.
func (s *story) awaitTakeover() {
	for range 20 {
		ctx, cancel := context.WithTimeout(context.Background(), storyPatience)
		_, err := s.w.gateways[0].queue(s.q).Counts(ctx)
		cancel()
		if err == nil {
			return
		}
		s.w.kill(s.q.topic)
		sleep(context.Background(), time.Second)
	}
}

// purgeAmidSends sends IDs while a purge meets a split, a failover or a fault of the generations, and then again.
func (s *story) purgeAmidSends() {
	s.sendSome(s.w.gateways[0])
	s.pending.Wait()
	s.maybe(3, s.failGenerations)
	for id := range storyIDs {
		s.start(s.w.gateways[0], s.message(id), s.moment())
	}
	s.purgeDuringChange(context.Background(), s.q)
	s.pending.Wait()
	s.sendAll()
}

// droppedJournal drops the journal of a queue that holds IDs from before and after a purge.
func (s *story) droppedJournal() {
	w := s.w
	s.sendAll()
	s.maybe(3, s.splitQueue)
	if s.rnd.IntN(4) > 0 {
		w.purge(context.Background(), s.q, s.rnd)
	}
	s.sendAll()
	s.maybe(3, s.splitQueue)
	stopped := s.rnd.IntN(3) > 0
	if stopped {
		w.take(0).stop(s.rnd.IntN(2) == 0)
	}
	w.h.droppingJournal(s.q)
	path := journal.Path(stateRoot, s.q.name, shared, s.q.spec.Incarnation)
	resp, err := w.conn.Load().Topics().DropTopic(context.Background(), &Ydb_Topic.DropTopicRequest{Path: path})
	err = ydb.Operation(resp.GetOperation(), err, nil)
	w.h.note("drop %s, with a stopped gateway: %v: %v", path, stopped, err)
	if err == nil {
		w.hit(dropJournal, "", 1)
	}
	if stopped {
		w.addGateway()
	}
	s.awaitTakeover()
	s.sendSome(w.gateways[0])
}

// expiry uses each ID three times: at first, within five minutes, and about five minutes after one of those. A Topic API
// writer takes part, and the messages may wait behind a backlog.
func (s *story) expiry() {
	w := s.w
	if w.seed%8 == 1 {
		w.fill(s.q, s.name, storyBacklog, 0)
		w.hit(reuseInBacklog, "", 1)
	}
	between := time.Duration(5+s.rnd.IntN(200)) * time.Second
	var rounds [3][]*simMessage
	for id := range storyIDs {
		for round := range rounds {
			m := s.message(id)
			m.foreign = s.rnd.IntN(2+2*round) == 0
			rounds[round] = append(rounds[round], m)
		}
	}
	for round, at := range []time.Duration{0, between, idLifetime - 3*time.Second - between} {
		s.maybe(4, s.splitQueue)
		s.maybe(4, func() { s.replace(s.rnd.IntN(2) == 0) })
		sleep(context.Background(), at)
		for _, m := range rounds[round] {
			s.start(w.gateways[0], m, time.Duration(round/2*s.rnd.IntN(8000))*time.Millisecond)
		}
		s.pending.Wait()
	}
}

// maybe takes a step in one of n cases.
func (s *story) maybe(n int, step func()) {
	if s.rnd.IntN(n) == 0 {
		step()
	}
}

func (s *story) splitQueue() { s.splitTopic(s.q, s.q.topic) }

// message returns a new message with one of the story's IDs. A few are not in the usual group of their ID.
func (s *story) message(id int) *simMessage {
	s.sent++
	group := id
	if s.rnd.IntN(12) == 0 {
		group = s.rnd.IntN(storyIDs)
	}
	return &simMessage{
		queue: s.q, body: fmt.Sprintf("%s-%d", s.name, s.sent), delay: s.q.spec.Settings.Delay,
		group: fmt.Sprintf("%s-g%d", s.name, group), deduplication: fmt.Sprintf("%s-id%d", s.name, id),
	}
}

// start sends a message in the background after a delay.
func (s *story) start(g *gateway, m *simMessage, delay time.Duration) {
	private := s.rnd.IntN(2) == 0
	s.pending.Go(func() {
		sleep(context.Background(), delay)
		ctx, cancel := context.WithTimeout(context.Background(), storyPatience)
		defer cancel()
		g.submit(ctx, m, -1, private)
	})
}

// sendSome begins to send about half of the IDs, and returns the messages.
func (s *story) sendSome(g *gateway) (messages []*simMessage) {
	for id := range storyIDs {
		s.maybe(2, func() { messages = append(messages, s.message(id)) })
	}
	for _, m := range messages {
		s.start(g, m, 0)
	}
	return messages
}

// sendAll sends every ID at the first gateway, and waits for all sends of the story.
func (s *story) sendAll() {
	for id := range storyIDs {
		s.start(s.w.gateways[0], s.message(id), 0)
	}
	s.pending.Wait()
}

// moment returns a random time within a purge that meets no fault.
func (f *faults) moment() time.Duration {
	return time.Duration(f.rnd.Int64N(int64(2*generationLatency + 4*f.w.plan.latency)))
}

// purgeDuringChange purges a queue, and meanwhile splits a partition, replaces a gateway, or does neither.
func (f *faults) purgeDuringChange(ctx context.Context, q *simQueue) {
	w := f.w
	id := f.activePartition(q.topic)
	g := w.pickFor(q, f.rnd)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.purgeAt(ctx, q, g)
	}()
	defer func() { <-ended }()
	select {
	case <-ended:
		return
	case <-time.After(f.moment() / 2):
	}
	switch f.rnd.IntN(3) {
	case 0:
		err := w.split(q.topic, id)
		w.h.note("split %s partition %d during a purge: %v", q.topic, id, err)
		if err == nil {
			w.hit(purgeInSplit, "", 1)
		}
	case 1:
		w.hit(purgeInFailover, "", 1)
		f.replaceGateway(slices.Index(w.gateways, g), f.rnd.IntN(2) == 0)
	}
}
