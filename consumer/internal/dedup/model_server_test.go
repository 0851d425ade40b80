package dedup_test

import (
	"fmt"
	"slices"
	"time"

	"sqsgate/consumer/internal/dedup"
)

// This file has what the model's server stores: the catalog, the partitions and their journals.

const (
	fiveMinutes   = dedup.Interval
	maxShards     = 2
	maxPartitions = 5 // of one shard, so it splits twice
)

// A generation is also a time on the server's clock.
type generation = time.Duration

// catalogState is the catalog, or a gateway's copy of it.
type catalogState struct {
	generations [maxShards]generation
}

// shard is a tree of partitions. All its messages have the same deduplication ID.
type shard struct {
	id         int
	home       int          // the gateway that gets most requests
	partitions []*partition // parents come before their children
	byGroup    [2]*partition
}

type partition struct {
	id        int
	parent    *partition
	split     bool
	log       []*message
	committed int // the messages below it are deleted, and are never loaded again
	journal   journalState
}

// offsets has an offset for each partition of a shard.
type offsets [maxPartitions]int

// journalState is the durable state of a partition's owner.
type journalState struct {
	epoch     int // only the gateway that has raised it last can append
	corrupt   bool
	cursor    int // the next offset to load
	inherited bool
	witnesses []*message
	purged    int // the end of the last purge
}

// otherSend is what the copies of one send to another queue share. The zero value belongs to any other message.
type otherSend struct{ queue, generation, group int }

// message is a send, a send to another queue, or the message of a Topic API writer.
type message struct {
	send       *clientSend // nil unless it is a send to this queue
	other      otherSend
	ownID      int // of a writer that has copied the shard's ID too; 0 = none
	generation generation
	public     bool // the server sees its ID
	partition  *partition
	offset     int

	stored    time.Duration
	confirmed time.Duration // when its gateway learned its position; 0 = never
	purged    time.Duration // 0 = never
	dropped   time.Duration // as a duplicate; 0 = never
}

func (m *message) String() string {
	if m.partition == nil {
		return "an unstored message"
	}
	return fmt.Sprintf("message %d/%d", m.partition.id, m.offset)
}

func newShard(id int) *shard {
	root := &partition{}
	return &shard{id: id, partitions: []*partition{root}, byGroup: [2]*partition{root, root}}
}

func (s *shard) ends() (ends offsets) {
	for _, p := range s.partitions {
		ends[p.id] = len(p.log)
	}
	return ends
}

// finished reports whether nobody needs to open the partition any more.
func (p *partition) finished() bool { return p.split && p.committed == len(p.log) }

func (p *partition) descendsFrom(ancestor *partition) bool {
	return p.parent != nil && (p.parent == ancestor || p.parent.descendsFrom(ancestor))
}

// store appends a message to the partition of its group, unless the server skips it as a duplicate.
func (w *world) store(s *shard, group int, m *message) bool {
	p := s.byGroup[group]
	if m.public && w.serverKnowsID(p) {
		return false
	}
	m.partition = p
	m.offset = len(p.log)
	m.stored = w.now
	p.log = append(p.log, m)
	w.history.messages = append(w.history.messages, m)
	return true
}

// serverKnowsID is the server's own deduplication, which knows nothing of purges or of who wrote a message.
func (w *world) serverKnowsID(p *partition) bool {
	recent := func(m *message) bool { return m.public && w.now-m.stored < fiveMinutes }
	return p != nil && (slices.ContainsFunc(p.log, recent) || w.serverKnowsID(p.parent))
}

func (w *world) group() int {
	if w.has(twoGroups) && w.chance(25) {
		return 1
	}
	return 0
}

// writeOther stores the message of a Topic API writer. Not every server deduplicates it.
func (w *world) writeOther(s *shard) {
	m := &message{public: w.chance(50)}
	if w.store(s, w.group(), m) {
		w.logf("shard %d: a Topic API writer stores %v", s.id, m)
	}
}

// sendToOtherQueue stores a send that one of two other queues has accepted, or a copy of it.
func (w *world) sendToOtherQueue(s *shard) {
	m := &message{other: otherSend{queue: 1 + w.rand.IntN(2), generation: w.rand.IntN(2), group: w.group()}}
	w.store(s, m.other.group, m)
	w.logf("shard %d: %v is the send %+v", s.id, m, m.other)
}

// writeCopy stores the message of a Topic API writer that has the hidden ID of a send, and one of two IDs of its own.
func (w *world) writeCopy(s *shard) {
	m := &message{ownID: 1 + w.rand.IntN(2)}
	w.store(s, w.group(), m)
	w.logf("shard %d: a Topic API writer stores %v with its own ID %d", s.id, m, m.ownID)
}

// split splits an active partition. The gateways notice that only when they describe the topic.
func (w *world) split(s *shard) {
	if len(s.partitions)+2 > maxPartitions {
		return
	}
	parent := s.byGroup[w.group()]
	parent.split = true
	for group := range s.byGroup {
		child := &partition{id: len(s.partitions), parent: parent}
		s.partitions = append(s.partitions, child)
		if s.byGroup[group] == parent {
			s.byGroup[group] = child
		}
	}
	w.logf("shard %d: partition %d splits", s.id, parent.id)
}

// deleteLoaded stands for clients that receive and delete all loaded messages.
func (w *world) deleteLoaded(s *shard) {
	for _, p := range s.partitions {
		if !p.journal.corrupt && p.committed < p.journal.cursor {
			p.committed = p.journal.cursor
			w.logf("shard %d: partition %d is committed up to %d", s.id, p.id, p.committed)
		}
	}
}

// corruptJournal drops a corrupt journal, or else corrupts one.
func (w *world) corruptJournal(s *shard) {
	for _, p := range s.partitions {
		if p.journal.corrupt {
			w.dropJournal(p)
			return
		}
	}
	p := pick(w, s.partitions)
	p.journal.corrupt = true
	w.logf("shard %d: the journal of partition %d becomes corrupt", s.id, p.id)
	if w.chance(50) {
		w.dropJournal(p)
	}
}

// dropJournal forgets all that was decided about the uncommitted messages, so purged and dropped ones come back. A
// purged one still counts as purged, because its ID must stay cleared.
func (w *world) dropJournal(p *partition) {
	w.logf("the journal of partition %d is dropped", p.id)
	p.journal = journalState{epoch: p.journal.epoch + 1, cursor: p.committed}
	for _, m := range p.log[p.committed:] {
		m.dropped = 0
	}
}
