package simulation_test

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const (
	// simConsumer is the consumer of a queue whose name has no other.
	simConsumer = "ydb-sqs-consumer"
	// simCommitWithin is how long commits may lag after the last effect of a fault.
	simCommitWithin = 30 * time.Second
)

// position is the place of a message in a topic.
type position struct{ partition, offset int64 }

// appliedCommit is a change of a committed offset, as the topic server applied it.
type appliedCommit struct {
	instant
	topicd.CommitEvent
}

// commitChecker checks the commits of all queues and SNS topics at the topic server. It leaves out the
// offsets of journals and of the catalog, which only permit trimming.
type commitChecker struct {
	w *simulation

	mu       sync.Mutex
	commits  []appliedCommit
	sessions []topicd.ReadSessionEvent
	bodies   map[string]map[position]string // by path, for the SNS topics and the queues that have consumers
}

func (w *simulation) newCommitChecker() *commitChecker {
	c := &commitChecker{w: w, bodies: make(map[string]map[position]string)}
	w.control.OnCommit(c.committed)
	w.control.OnReadSession(c.opened)
	w.control.Intercept(c.observeReads)
	return c
}

// follow records the positions of a topic's messages from now on.
func (c *commitChecker) follow(path string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bodies[path] = make(map[position]string)
}

func (c *commitChecker) committed(e topicd.CommitEvent) {
	if strings.HasPrefix(e.Path, teststack.StateRoot) {
		return
	}
	at := c.w.h.instant()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.commits = append(c.commits, appliedCommit{at, e})
}

func (c *commitChecker) opened(e topicd.ReadSessionEvent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sessions = append(c.sessions, e)
}

// observeReads is an interceptor that injects no fault. It learns the positions of messages, which clients
// do not see.
func (c *commitChecker) observeReads(p topicd.Passing) topicd.Fault {
	response, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
	for _, data := range response.GetReadResponse().GetPartitionData() {
		partition := c.w.commits.partitionOf(p.Stream, data.GetPartitionSessionId())
		for _, batch := range data.GetBatches() {
			c.noteBatch(p.Path, partition, batch)
		}
	}
	return topicd.Fault{}
}

func (c *commitChecker) noteBatch(path string, partition int64, batch *Ydb_Topic.StreamReadMessage_ReadResponse_Batch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	bodies := c.bodies[path]
	if bodies == nil {
		return
	}
	for _, m := range batch.GetMessageData() {
		decoded, _ := codec.Encodings{}.Decode(codec.Record{Codec: batch.GetCodec(), Data: m.GetData()})
		bodies[position{partition, m.GetOffset()}] = string(decoded.Body)
	}
}

// check verifies the commits so far. The clients must have stopped, and calm must be simCommitWithin ago.
// calm is a time after which no fault took effect.
func (c *commitChecker) check(calm time.Time) {
	partitions := make(map[string][]ydb.Partition)
	for _, q := range c.w.queues {
		partitions[q.name] = c.w.describeWith(ydb.DescribeRequest{Path: q.path(), Consumer: simConsumer}).Partitions
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checkAdvance()
	c.checkFrontier()
	for _, q := range c.w.queues {
		c.checkFinished(q)
		c.checkProgress(q, partitions[q.name], calm)
	}
}

// checkAdvance checks that no offset decreases, and that no commit changes another partition.
func (c *commitChecker) checkAdvance() {
	for _, commit := range c.commits {
		if commit.New < commit.Old || commit.Partition != commit.Requested {
			c.w.T.Errorf("a commit on partition %d of %s moved partition %d from %d to %d%s",
				commit.Requested, commit.Path, commit.Partition, commit.Old, commit.New, c.w.h.story())
			return
		}
	}
}

// checkFrontier checks that every read session names its partitions, and that none of them has an unfinished
// ancestor.
func (c *commitChecker) checkFrontier() {
	early := func(p topicd.NamedPartition) bool { return p.AncestorUnfinished }
	for _, s := range c.sessions {
		if len(s.Partitions) == 0 || slices.ContainsFunc(s.Partitions, early) {
			c.w.T.Errorf("a session of %s on %s is not limited to the frontier: %+v%s", s.Reader, s.Path, s.Partitions, c.w.h.story())
			return
		}
	}
}

// checkFinished checks that a client had asked to delete every message below a committed offset. Nothing else
// finishes a message of these queues.
func (c *commitChecker) checkFinished(q simulated) {
	for _, commit := range c.commits {
		if commit.Path != q.path() {
			continue
		}
		for offset := commit.Old; offset < commit.New; offset++ {
			m := c.messageAt(q, position{commit.Partition, offset})
			if m == nil {
				c.w.T.Errorf("offset %d in partition %d of %s is committed, but was never read%s", offset, commit.Partition, q.name, c.w.h.story())
				return
			}
			if !m.hasDelete(func(a *ask) bool { return a.verdict != rejected && a.from.n < commit.n }) {
				c.w.T.Errorf("%s in %s was committed at %.3f, before it was deleted%s", m.body, q.name, commit.at.Sub(c.w.h.began).Seconds(), c.w.h.story(m))
				return
			}
		}
	}
}

// checkProgress checks that simCommitWithin after calm, every frontier partition was committed past the
// messages whose deletes had been acknowledged by calm. In the end, all partitions must be committed to
// their ends.
func (c *commitChecker) checkProgress(q simulated, partitions []ydb.Partition, calm time.Time) {
	committed := make(map[int64]int64)
	for _, commit := range c.commits {
		if commit.Path == q.path() && !commit.at.After(calm.Add(simCommitWithin)) {
			committed[commit.Partition] = commit.New
		}
	}
	acknowledged := func(a *ask) bool { return a.verdict == done && !a.to.at.After(calm) }
	waiting := make(map[int64]bool)
	for _, p := range partitions { // parents come first
		// A partition is on the frontier only if its ancestors had no message left at calm.
		waiting[p.ID] = slices.ContainsFunc(p.Parents, func(id int64) bool {
			return waiting[id] || c.firstUndeleted(q, id, acknowledged) < partitions[id].End
		})
		if durable := c.firstUndeleted(q, p.ID, acknowledged); !waiting[p.ID] && committed[p.ID] < durable {
			c.w.T.Errorf("%v after the faults, partition %d of %s was committed to %d, but deleted to %d%s",
				simCommitWithin, p.ID, q.name, committed[p.ID], durable, c.w.h.story())
		}
		if p.Committed < p.End {
			c.w.T.Errorf("in the end, partition %d of %s is committed to %d of %d%s", p.ID, q.name, p.Committed, p.End, c.w.h.story())
		}
	}
}

// wantCommitted checks that a queue without messages is committed to its end.
func (w *simulation) wantCommitted(q simulated) {
	behind := func(p ydb.Partition) bool { return p.Committed < p.End }
	for deadline := time.Now().Add(simCommitWithin); ; teststack.Sleep(context.Background(), time.Second) {
		partitions := w.describeWith(ydb.DescribeRequest{Path: q.path(), Consumer: simConsumer}).Partitions
		if !slices.ContainsFunc(partitions, behind) {
			return
		}
		if time.Now().After(deadline) {
			w.T.Errorf("in the end, %s is not committed to its end: %+v%s", q.name, partitions, w.h.story())
			return
		}
	}
}

// firstPositions returns where a topic first has each body.
func (c *commitChecker) firstPositions(path string) map[string]position {
	c.mu.Lock()
	defer c.mu.Unlock()
	first := make(map[string]position)
	for at, body := range c.bodies[path] {
		known, ok := first[body]
		if !ok || cmp.Or(cmp.Compare(at.partition, known.partition), cmp.Compare(at.offset, known.offset)) < 0 {
			first[body] = at
		}
	}
	return first
}

// firstUndeleted returns the lowest offset of a partition whose message has no delete that counts.
func (c *commitChecker) firstUndeleted(q simulated, partition int64, counts func(*ask) bool) int64 {
	for offset := int64(0); ; offset++ {
		m := c.messageAt(q, position{partition, offset})
		if m == nil || !m.hasDelete(counts) {
			return offset
		}
	}
}

// messageAt returns the message at a position, or nil if no gateway has read it.
func (c *commitChecker) messageAt(q simulated, at position) *message {
	return c.w.h.by[q.name+" "+c.bodies[q.path()][at]]
}

// hasDelete reports whether a delete of the message matches.
func (m *message) hasDelete(matches func(*ask) bool) bool {
	return slices.ContainsFunc(m.got, func(d *delivery) bool { return slices.ContainsFunc(d.deletes, matches) })
}

// awaitCalm waits until no fault has taken effect for simCommitWithin, and returns the start of that period.
// It is not before from.
func (w *simulation) awaitCalm(from time.Time) time.Time {
	for range simRounds {
		if last := time.Unix(0, w.lastServerHit.Load()); last.After(from) {
			from = last
		}
		if time.Since(from) >= simCommitWithin {
			return from
		}
		teststack.Sleep(context.Background(), time.Until(from.Add(simCommitWithin)))
	}
	w.T.Fatalf("faults keep taking effect%s", w.h.story())
	return from
}
