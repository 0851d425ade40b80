package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/partition"
)

const (
	// backlogGroups is the number of groups in the backlog of a FIFO queue.
	backlogGroups = 40
	// backlogPadding makes a plan's initial messages so large that only a part is read ahead.
	backlogPadding = 400
)

// fill stores a backlog while no fault is active. Its bodies and IDs begin with name.
func (w *world) fill(q *simQueue, name string, count, padding int) {
	w.fillGroups(q, name, count, padding, func(i int) string {
		if !q.fifo {
			return ""
		}
		return fmt.Sprint("b", i%backlogGroups)
	})
}

// fillGroups is fill with the given group for each message.
func (w *world) fillGroups(q *simQueue, name string, count, padding int, group func(i int) string) {
	g := w.gateways[0]
	pad := strings.Repeat(".", padding)
	for from := 0; from < count; from += 1000 {
		sleep(context.Background(), 2*time.Second) // stays within the partition's write quota
		var messages []*simMessage
		var list []partition.Message
		for i := from; i < min(from+1000, count); i++ {
			m := &simMessage{queue: q, via: g, body: fmt.Sprintf("%s-backlog-%d%s", name, i, pad), delay: q.spec.Settings.Delay}
			m.group = group(i)
			if q.fifo {
				m.deduplication = fmt.Sprint(name, "-backlog-", i)
			}
			w.h.sending(m, g.name)
			record, err := codec.Encode(&codec.Message{Body: []byte(m.body), GroupID: m.group, DeduplicationID: m.deduplication, DelaySeconds: -1})
			if err != nil {
				panic(err) // the simulation sends only valid messages
			}
			messages, list = append(messages, m), append(list, partition.Message{Group: m.group, Record: record})
		}
		for i, r := range g.pool.Write(context.Background(), partition.Topic{Path: q.topic, FIFO: q.fifo}, list) {
			if r.Err != nil {
				w.t.Fatalf("seed %d: writing the backlog: %v", w.seed, r.Err)
			}
			w.h.stored(messages[i], place{r.Partition, r.Offset}, false)
			w.h.end(&messages[i].send, done, nil)
			g.consumer.Wrote(q.topic, r.Partition, r.Offset)
		}
	}
}

// counted checks the counts of an unused queue against the history.
func (w *world) counted(q *simQueue) {
	counting := &request{from: w.h.moment()}
	counts, err := consumer.Counts{}, errors.New("not asked")
	for try := 0; err != nil && try < 5; try++ { // an injected fault may still be pending
		counts, err = w.gateways[0].queue(q).Counts(context.Background())
	}
	c := &check{w: w, h: w.h}
	now := w.h.moment()
	counting.to = now
	ids := make(map[string][]*simMessage)
	for _, m := range w.h.order {
		if m.queue == q && q.fifo {
			ids[m.id()] = append(ids[m.id()], m)
		}
	}
	minCount, maxCount := int64(0), int64(0)
	for _, m := range w.h.order {
		if m.queue.name != q.name || m.duplicate || m.send.verdict == refused {
			continue
		}
		if m.queue != q { // sent while the queue was being recreated, so it may be in the new topic
			if m.send.verdict == unknown || !m.send.over(q.born) {
				maxCount++
			}
			continue
		}
		expired := !m.written.IsZero() && c.surelyExpired(m, counting)
		if !m.surelyDeleted() && !c.surelyPurged(m, counting.from) && !expired {
			maxCount++
		}
		if m.send.verdict != done || m.mayBeDeleted(now) || c.mayBePurged(m, now) || c.mayBeExpired(m, now) || m.mayHaveMoved(w.h) || q.fifo && m.mayBeRepeated(ids) {
			continue
		}
		minCount++
	}
	if n := counts.Visible + counts.InFlight + counts.Delayed; err != nil || n < minCount || n > maxCount {
		w.t.Errorf("seed %d: %s counts %+v, %v; from %d to %d messages are there%s", w.seed, q.name, counts, err, minCount, maxCount, w.h.timeline(&simMessage{queue: q}))
	}
}

// surelyDeleted reports whether a delete of the message was acknowledged.
func (m *simMessage) surelyDeleted() bool {
	for _, d := range m.deliveries {
		for _, r := range d.deletes {
			if r.verdict == done {
				return true
			}
		}
	}
	return false
}

// purgeAll empties an unused queue, which must work in any state of its partitions.
func (w *world) purgeAll(q *simQueue) {
	p := &simPurge{queue: q}
	for try := range 5 {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		w.h.purging(p, w.gateways[0].name)
		err := w.gateways[0].queue(q).PurgeTo(ctx, nil)
		cancel()
		w.h.end(&p.request, outcomeOf(err), err)
		if err == nil {
			return
		}
		if try == 4 {
			w.t.Errorf("seed %d: %s cannot be purged: %v%s", w.seed, q.name, err, w.h.timeline(&simMessage{queue: q}))
		}
		p = &simPurge{queue: q}
		sleep(context.Background(), time.Second) // the purge may have been the first call to hit a fault
	}
}
