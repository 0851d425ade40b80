package simulation_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
)

// simCopy is a publication in the topic of a queue.
type simCopy struct {
	queue   string
	written time.Time
	raw     bool
}

// audit checks the copies of every publication in the queues of the audited subscriptions.
func (w *simulation) audit() {
	const maxReported = 5
	violations := 0
	for _, t := range w.topics {
		byBody := make(map[string]*publication, len(t.published))
		positions := w.offsets.firstPositions(t.Entry.Topic)
		for _, p := range t.published {
			p.at = positions[p.body]
			byBody[p.body] = p
		}
		for _, s := range t.all {
			wrong := func(p *publication, format string, args ...any) {
				violations++
				if violations <= maxReported {
					w.T.Errorf("%s for %s: %s%s", p.body, s.queue, fmt.Sprintf(format, args...), w.h.story(&p.message))
				}
			}
			copies := make(map[*publication][]simCopy)
			for _, queue := range []string{s.queue, s.deadLetters} {
				if queue != "" && s.uncopied != "dropped" {
					w.readCopies(t, queue, byBody, copies, wrong)
				}
			}
			w.checkCopies(t, s, copies, wrong)
		}
	}
}

// readCopies adds the copies in a queue, and checks that they are no duplicates and in the order of their groups.
func (w *simulation) readCopies(t *simTopic, queue string, byBody map[string]*publication, copies map[*publication][]simCopy, wrong func(*publication, string, ...any)) {
	latest := make(map[string]*publication) // by group
	for _, m := range w.readTopic("/local/" + queue) {
		record := codec.Record{Codec: m.Codec, Data: m.Data}
		decoded, _ := codec.Encodings{}.Decode(record)
		envelope := struct{ Message string }{string(decoded.Body)}
		raw := json.Unmarshal(decoded.Body, &envelope) != nil
		p := byBody[envelope.Message]
		if p == nil {
			wrong(&publication{message: message{body: string(decoded.Body)}}, "it is a duplicate, or was never published")
			continue
		}
		copies[p] = append(copies[p], simCopy{queue, w.h.serverClock.RightTime(m.WriteTime), raw})
		switch before := latest[p.group]; {
		case !t.FIFO:
		case before != nil && p.send.verdict == done && p.send.over(before.send.from):
			wrong(p, "it follows %s in %s", before.body, queue)
		case before == nil || p.send.from.n > before.send.from.n:
			latest[p.group] = p
		}
	}
}

// readTopic returns the messages of a topic, with those of a partition before those of its children.
func (w *simulation) readTopic(path string) (all []ydb.Message) {
	for _, p := range w.describe(path).Partitions {
		var part []ydb.Message
		w.persist(func(ctx context.Context) error {
			part = nil
			return ydb.SourceOf(w.All[0].Conn.Topics(), path, p.ID).Tail(ctx, 0, time.UnixMilli(0), func(m *ydb.Message) { part = append(part, *m) })
		})
		all = append(all, part...)
	}
	return all
}

// checkCopies checks how many copies a subscription has made of each publication, where and when.
func (w *simulation) checkCopies(t *simTopic, s *audited, copies map[*publication][]simCopy, wrong func(*publication, string, ...any)) {
	var uncopied, possible int64 // the publications that must and may count as s.uncopied
	for _, p := range t.published {
		list := copies[p]
		mayHave, mustHave := s.wants(p)
		mayExpire := s.blockedUntil.Add(simOverdue).Sub(p.send.from.at) >= simExpiry
		if mayHave && len(list) == 0 {
			possible++
		}
		switch {
		case len(list) > 1:
			wrong(p, "it has %d copies: %v", len(list), list)
		case len(list) == 1 && !mayHave && !staleSettings.covers(!w.graceful && s.onceWanted(p)):
			wrong(p, "it was delivered, although it matches no filter or precedes the subscription")
		case len(list) == 1:
			w.checkCopy(t, s, p, list[0], mustHave, wrong)
		case !mustHave:
		case s.mayReject(p) && s.deadLetters == "" && s.uncopied != "dropped":
		case s.uncopied == "dropped", s.uncopied == "expired" && mayExpire:
			uncopied++
		default:
			wrong(p, "it is lost")
		}
	}
	if s.uncopied == "" {
		return
	}
	n := w.counted(t.Topic, s, s.uncopied)
	if n < uncopied {
		w.T.Errorf("%d publications did not reach %s, but only %d are counted as %s", uncopied, s.queue, n, s.uncopied)
	}
	if n > possible && !recountedOutcomes.covers(!w.graceful) {
		w.T.Errorf("%d publications did not reach %s, but %d are counted as %s", possible, s.queue, n, s.uncopied)
	}
	w.hit("leave a publication "+s.uncopied, int(uncopied))
}

// checkCopy checks the only copy of a publication.
func (w *simulation) checkCopy(t *simTopic, s *audited, p *publication, c simCopy, mustHave bool, wrong func(*publication, string, ...any)) {
	age, dead := c.written.Sub(p.send.from.at)+time.Millisecond, c.queue == s.deadLetters
	// Later settings may rescue a delivery that fails.
	rightFormat := s.mayHaveFormat(p, c.raw) || s.mayReject(p)
	formerFormat := slices.Contains(s.raw.until(&p.send), c.raw)
	switch {
	case !dead && p.crowded && c.raw:
		wrong(p, "it was delivered with %d message attributes", simCrowd)
	case !dead && !rightFormat && !staleSettings.covers(!w.graceful && formerFormat):
		wrong(p, "it was delivered with RawMessageDelivery=%v, which did not hold when it was published", c.raw)
	case dead && s == t.expiring && !p.crowded && age < simExpiry:
		wrong(p, "it has expired after %v", age)
	case dead && s == t.picky && !s.mayReject(p):
		wrong(p, "it is a dead letter, although the queue accepts it")
	case mustHave && c.written.After(w.due(t, s, p)):
		wrong(p, "it was delivered at %.3f, %v too late", c.written.Sub(w.h.began).Seconds(), c.written.Sub(w.due(t, s, p)))
	}
	if dead && s == t.expiring && !p.crowded {
		w.hit("leave a publication expired", 1)
	}
	// A cursor is durable only after its copies are, so no commit may precede them.
	if at, ok := w.commits.passed(t.Entry.Topic, p.at.partition, p.at.offset); mustHave && ok && at.Before(c.written) {
		wrong(p, "its offset %d in partition %d was committed %v before it was delivered", p.at.offset, p.at.partition, c.written.Sub(at))
	}
}

// due returns by when a subscription must have delivered a publication. A healthy one does not wait for those whose
// queues are blocked.
func (w *simulation) due(t *simTopic, s *audited, p *publication) time.Time {
	from := p.send.to.at
	if s == t.blocked || s == t.expiring {
		from = t.expiring.blockedUntil.Add(simOverdue) // a write may have begun to wait just before
	}
	return w.h.calmFrom(from).Add(simPromptly)
}

// wants reports whether a subscription may have a copy of a publication, and whether it must have one.
func (s *audited) wants(p *publication) (mayHave, mustHave bool) {
	if s.subscribe.at == "" || p.send.verdict == done && p.send.over(s.subscribe.from) {
		return false, false
	}

	mayHave = len(s.filters) == 0
	mustHave = p.send.verdict == done && s.subscribe.over(p.send.from)
	for _, kinds := range s.filters.during(&p.send) {
		matches := slices.Contains(kinds, p.kind)
		mayHave = mayHave || matches
		mustHave = mustHave && matches
	}
	return mayHave, mustHave
}

// onceWanted reports whether a publication matches a filter that was set before it.
func (s *audited) onceWanted(p *publication) bool {
	return slices.ContainsFunc(s.filters.until(&p.send), func(kinds []string) bool { return slices.Contains(kinds, p.kind) })
}

// mayHaveFormat reports whether RawMessageDelivery may have had a value when a publication was acknowledged.
func (s *audited) mayHaveFormat(p *publication, raw bool) bool {
	return slices.Contains(s.raw.during(&p.send), raw)
}

// mayReject reports whether the subscribed queue may have rejected a publication for its number of attributes.
func (s *audited) mayReject(p *publication) bool { return p.crowded && s.mayHaveFormat(p, true) }
