package consumer

import (
	"sync"
	"time"

	"sqsgate/consumer/journal"
	"sqsgate/internal/ydb"
)

const (
	snapshotRecords  = 256
	snapshotBytes    = 1 << 20
	snapshotInterval = 5 * time.Minute
	// recordBytes and opBytes are what a record and an op take, about.
	recordBytes = 64
	opBytes     = 16
	// maxLag is how many records of others may follow the snapshot of a partition
	// before it gets another, though nothing has changed: as long as the old one is
	// needed, nothing behind it is trimmed.
	maxLag = 1024
)

// snapshotPolicy says when an owner's journal gets a snapshot: after 256 records,
// if they take twice as much as the last snapshot, so that a large one is not written
// for every few changes; after as many bytes as make replay slow; when the last one
// is old; and at the end. Times are ms since the epoch.
type snapshotPolicy struct {
	records int
	bytes   int64
	last    int64 // size of the last snapshot, bytes
	at      int64 // when it was taken
	forced  bool
	lags    bool
	turn    int64 // of a snapshot that is due and waits; 0 = none does
	// kept is how long the server keeps the last snapshot; 0 = for ever.
	kept time.Duration
}

// stale is when the last snapshot must be written again if it is not kept for ever.
func (p *snapshotPolicy) stale() int64 { return p.at + ydb.RewriteAfter(p.kept).Milliseconds() }

func (p *snapshotPolicy) begin(replay journal.Replay, now int64) {
	p.records, p.bytes, p.last, p.at = replay.Records, replay.Bytes, int64(len(replay.Snapshot)), now
}

func (p *snapshotPolicy) force() { p.forced = true }

// need asks for a snapshot though no op has changed anything.
func (p *snapshotPolicy) need() { p.lags = true }

// lag notes that so many records of others follow the last snapshot. A large one is
// not written again for a few of them.
func (p *snapshotPolicy) lag(records int64) {
	p.lags = p.lags || records > maxLag && records*recordBytes >= p.last
}

// take notes whether a record is about to be appended, and with how many ops, and tells whether
// a snapshot belongs behind it.
func (p *snapshotPolicy) take(now int64, ops int, record bool) bool {
	if record {
		p.records++
		p.bytes += recordBytes + opBytes*int64(ops)
	}
	if p.turn > 0 {
		return now >= p.turn
	}
	if p.lags || p.kept > 0 && now >= p.stale() {
		return true
	}
	if p.records == 0 {
		return false // nothing changed since the last one
	}
	return p.forced || p.records >= snapshotRecords && p.bytes >= 2*p.last ||
		p.bytes >= max(snapshotBytes, 4*p.last) || now-p.at >= snapshotInterval.Milliseconds()
}

func (p *snapshotPolicy) taken(size, now int64) {
	*p = snapshotPolicy{last: size, at: now, kept: p.kept}
}

// due tells when a snapshot will be due because of its age, or has its turn.
func (p *snapshotPolicy) due() (int64, bool) {
	if p.turn > 0 {
		return p.turn, true
	}
	if p.records > 0 {
		return p.at + snapshotInterval.Milliseconds(), true
	}
	return p.stale(), p.kept > 0
}

// commitProgress follows how far a partition is finished: in the append under
// way, durably, and as told to the server.
type commitProgress struct {
	session, binding      int64 // partition session that sent counts in; see owner.bindings
	sealed, durable, sent int64
	since                 int64 // when durable went ahead of sent, ms
	// held: nothing is committed before, because an ancestor of the partition was not
	// finished; ms.
	held int64
}

// begin takes what the server was told, and how far the journal says that the partition
// is finished: an earlier owner may have had no time to tell.
func (c *commitProgress) begin(session, sent, durable, now int64) {
	c.session, c.sent, c.sealed = session, sent, durable
	c.acked(now)
}

func (c *commitProgress) acked(now int64) {
	if c.durable <= c.sent {
		c.since = now
	}
	c.durable = max(c.durable, c.sealed)
}

func (c *commitProgress) due() (int64, bool) {
	return max(c.since+commitDelay.Milliseconds(), c.held), c.durable > c.sent && c.session != noSession
}

// take returns the range to commit now, if any.
func (c *commitProgress) take(now int64, force bool) (from, to int64, ok bool) {
	at, behind := c.due()
	if !behind || now < c.held || !force && now < at && c.durable-c.sent < commitBatch {
		return 0, 0, false
	}
	from, to = c.sent, c.durable
	c.sent = to
	return from, to, true
}

// watermarks knows, for each data partition, where in its journal partition the
// records begin that it still needs.
type watermarks struct {
	mu     sync.Mutex
	needed map[int64]int64 // -1 = not known yet
	sent   map[int64]int64 // by journal partition
	sizes  map[int64]int64 // of the last snapshots, bytes
}

func newWatermarks() *watermarks {
	return &watermarks{needed: make(map[int64]int64), sent: make(map[int64]int64), sizes: make(map[int64]int64)}
}

// expect names the partitions of the topic: nothing is trimmed before all of
// them are known.
func (t *watermarks) expect(partitions topology) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p, placed := range partitions {
		if _, ok := t.needed[p]; !ok && !placed.finished() {
			t.needed[p] = -1
		}
	}
}

// begin names a partition that is about to be served, which a finished one may be,
// too.
func (t *watermarks) begin(partition int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, ok := t.needed[partition]; !ok {
		t.needed[partition] = -1
	}
}

// forget says that a partition is finished, and served no more: only children need its
// journal, which have places of their own here.
func (t *watermarks) forget(partition int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.needed, partition)
	delete(t.sizes, partition)
}

// lags tells which partitions hold back the trim of the journal partition of
// partition, whose newest record is about at offset, and by how many records. A trim takes new
// snapshots of all partitions, so the records must outweigh these together.
func (t *watermarks) lags(partition, journalPartitions, offset int64) map[int64]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := int64(0)
	for _, size := range t.sizes {
		all += size
	}
	var lags map[int64]int64
	for p, needed := range t.needed {
		if p%journalPartitions == partition%journalPartitions && offset-needed > max(maxLag, all/recordBytes) {
			if lags == nil {
				lags = make(map[int64]int64)
			}
			lags[p] = offset - needed
		}
	}
	return lags
}

func (t *watermarks) set(partition, offset int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.needed[partition] = offset
}

func (t *watermarks) setSize(partition, bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sizes[partition] = bytes
}

// due returns the offset below which the journal partition of partition is
// needed no more, if that is news.
func (t *watermarks) due(partition, journalPartitions int64) (int64, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	of := partition % journalPartitions
	least := int64(-1)
	for p, offset := range t.needed {
		if p%journalPartitions != of {
			continue
		}
		if offset < 0 {
			return 0, false
		}
		if least < 0 || offset < least {
			least = offset
		}
	}
	if least < 0 || least == t.sent[of] {
		return 0, false
	}
	// What is needed lies below what was trimmed only where the journal was made again.
	t.sent[of] = least
	return least, true
}

func millis(ms int64) time.Time { return time.UnixMilli(ms) }
