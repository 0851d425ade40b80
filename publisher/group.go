package publisher

import (
	"container/list"
	"context"
	"log/slog"
	"math/rand/v2"
	"path"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

const (
	minPause = 100 * time.Millisecond
	maxPause = 5 * time.Second
)

// groupKey identifies the messages that wait in one line.
type groupKey struct {
	id   string
	bulk *call // nil in a FIFO queue, and for Publish
}

// groupKeyOf gives each bulk job its own groups in a standard queue. That queue keeps no order, so other
// callers need not wait behind the job's backlog.
func (p *Publisher) groupKeyOf(it *item) groupKey {
	key := groupKey{id: aws.ToString(it.entry.MessageGroupId)}
	if it.call.bulk && !p.fifo {
		key.bulk = it.call
	}
	return key
}

// group is the state of one message group. The messages without a group ID form one group too.
type group struct {
	key      groupKey
	waiting  deque[*item]
	inFlight int           // requests; at most one in a FIFO queue
	turn     *list.Element // in Publisher.turns, or nil

	// These two are set by a temporary failure, and reset when a message is stored.
	lastFailure error
	backoff     time.Duration

	pause *time.Timer // nil unless the group is paused
}

// needsOwnBatch reports whether g may be throttled, which would fail the other groups of its batch too.
func (g *group) needsOwnBatch() bool {
	if g.lastFailure != nil || g.waiting.len() >= maxBatchMessages {
		return true
	}

	bytes := 0
	for it := range g.waiting.all {
		bytes += it.size
		if bytes >= maxBatchBytes {
			return true
		}
	}
	return false
}

func (p *Publisher) groupLocked(key groupKey) *group {
	if p.groups[key] == nil {
		p.groups[key] = &group{key: key}
	}
	return p.groups[key]
}

// scheduleLocked must follow every change of g. It keeps g in p.turns exactly while g may send,
// and forgets g when it has no messages.
func (p *Publisher) scheduleLocked(g *group) {
	blocked := g.pause != nil || (p.fifo && g.inFlight > 0)
	switch {
	case blocked || g.waiting.len() == 0:
		p.endTurnLocked(g)
	case g.turn == nil:
		g.turn = p.turns.pushBack(g)
	}

	if g.waiting.len() == 0 && g.inFlight == 0 {
		p.forgetLocked(g)
	}
}

func (p *Publisher) endTurnLocked(g *group) {
	if g.turn != nil {
		p.turns.remove(g.turn)
		g.turn = nil
	}
}

func (p *Publisher) forgetLocked(g *group) {
	delete(p.groups, g.key)
	if g.pause != nil {
		g.pause.Stop()
	}
}

// pauseLocked delays the next attempt of g, with jitter so that groups do not retry at the same time.
func (p *Publisher) pauseLocked(g *group, failure error) {
	g.lastFailure = failure
	if time.Since(p.logged) >= logInterval {
		p.logged = time.Now()
		p.opts.Logger.LogAttrs(context.Background(), slog.LevelWarn, "failed to send messages; retrying",
			slog.String("queue", path.Base(p.opts.QueueURL)), slog.Any("error", failure))
	}

	if g.pause != nil {
		return
	}

	g.backoff = min(max(2*g.backoff, minPause), maxPause)
	delay := g.backoff/2 + rand.N(g.backoff/2)
	g.pause = time.AfterFunc(delay, func() { p.resume(g) })
}

func (p *Publisher) resume(g *group) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.groups[g.key] != g {
		return // g was forgotten just as its timer fired
	}

	g.pause = nil
	p.scheduleLocked(g)
	p.dispatchLocked()
}
