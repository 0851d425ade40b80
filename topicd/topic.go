package topicd

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/topicd/store"
)

// topic is one topic of the tree. Recreating a topic under the same path creates a new value.
type topic struct {
	srv   *Server
	entry *entry
	id    uint64

	config         atomic.Pointer[topicConfig] // replaced as a whole by AlterTopic and by splits
	stale          atomic.Pointer[staleConfig] // what DescribeTopic still shows after a split; nil = config
	previous       atomic.Pointer[topicConfig] // config before its last change; kept only for a Control
	justSplit      atomic.Pointer[partition]   // the partition that the next description hides; see rules.splitHides
	gone           atomic.Bool                 // set by the committer when the drop is applied
	throttleLogged atomic.Bool                 // the first throttled write has been logged
	charged        atomic.Int64                // bytes of all reads under a profile
	unnamedWriters atomic.Int64                // sessions without a producer ID that have got their partitions in turn

	mu       sync.Mutex
	groups   map[string]*group    // by consumer
	sessions map[session]struct{} // read and write sessions
	choosing map[string]uint32    // partitions chosen for producers, not yet synced
}

// session is a stream that ends when its topic does.
type session interface {
	end(err error)
}

func newTopic(s *Server, e *entry, cfg *topicConfig) *topic {
	t := &topic{
		srv: s, entry: e, id: e.id,
		groups:   make(map[string]*group),
		sessions: make(map[session]struct{}),
		choosing: make(map[string]uint32),
	}
	t.setConfig(cfg)
	return t
}

// setConfig installs a new configuration and creates the partitions that it adds. The caller holds the tree's
// gate, or acts on behalf of its holder.
func (t *topic) setConfig(cfg *topicConfig) {
	var old []*partition
	if c := t.config.Load(); c != nil {
		old = c.parts
		if t.srv.opts.Control != nil {
			t.previous.Store(c)
		}
	}
	cfg.parts = make([]*partition, len(cfg.Partitions))
	cfg.active = 0
	copy(cfg.parts, old) // ids are dense and partitions are never removed
	for i := range cfg.Partitions {
		if cfg.parts[i] == nil {
			cfg.parts[i] = newPartition(t, &cfg.Partitions[i])
		}
		if cfg.Partitions[i].Active {
			cfg.active++
		}
	}
	t.config.Store(cfg)
}

// room returns the free disk space that writes to the topic need.
func (t *topic) room() store.Room { return t.srv.roomBelow(t.entry.path) }

func (t *topic) partitions() []*partition { return t.config.Load().parts }

// load restores the state of the partitions from the store.
func (t *topic) load() error {
	states, err := t.srv.store.States(t.id)
	if err != nil {
		return err
	}
	steps, err := t.srv.store.ClockSteps(t.id)
	if err != nil {
		return err
	}
	for _, p := range t.partitions() {
		p.restore(states[p.id])
		p.steps.Store(new(steps[p.id]))
	}
	return t.srv.store.Commits(t.id, func(part uint32, consumer string, offset int64) {
		if p := t.partition(int64(part)); p != nil {
			p.commits[consumer] = offset
		}
	})
}

// partition returns the partition with the id, or nil.
func (t *topic) partition(id int64) *partition {
	parts := t.partitions()
	// IDs are consecutive from 0, and partitions are never removed.
	if id < 0 || id >= int64(len(parts)) {
		return nil
	}
	return parts[id]
}

// join registers a session. It returns false if the topic has been dropped.
func (t *topic) join(s session) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.gone.Load() {
		return false
	}
	t.sessions[s] = struct{}{}
	return true
}

func (t *topic) leave(s session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.sessions, s)
}

// endSessions ends every session of the topic and returns their number.
func (t *topic) endSessions(err error) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	for s := range t.sessions {
		s.end(err)
	}
	return len(t.sessions)
}

// endWriters ends the write sessions that named a partition. If err is nil, their streams end without a status.
func (t *topic) endWriters(partition int64, err error) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := 0
	for s := range t.sessions {
		if w, ok := s.(*writeSession); ok && w.wanted != nil && int64(w.wanted.id) == partition {
			w.end(err)
			n++
		}
	}
	return n
}

// group returns the consumer's group, and creates it if needed.
func (t *topic) group(consumer string) *group {
	t.mu.Lock()
	defer t.mu.Unlock()
	g := t.groups[consumer]
	if g == nil {
		g = newGroup(t, consumer)
		t.groups[consumer] = g
	}
	return g
}

func (t *topic) allGroups() []*group {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.groups))
}

// errDropped is the status of calls that start after the topic was dropped.
func (t *topic) errDropped() error {
	return schemeError("path %q does not exist: the topic is dropped", t.entry.path)
}

// errDroppedWriter is the status of an open write session. In YDB, the session loses its connection to the
// partition's tablet (write_session_actor.cpp TEvClientDestroyed).
func (t *topic) errDroppedWriter() error {
	return statusf(Ydb.StatusIds_UNAVAILABLE, "pipe to partition of dropped topic %q is dead", t.entry.path)
}

// errDroppedReader is the status of an open read session without a profile.
func (t *topic) errDroppedReader() error {
	return badRequest("topic %q: one of topics is deleted", t.entry.path)
}

// endDropped ends every session of a dropped topic.
func (t *topic) endDropped() {
	t.srv.metrics.chargedBytes.DeleteLabelValues(t.entry.path)
	if t.srv.rules.cluster {
		for _, g := range t.allGroups() {
			g.restart() // It assigns nothing again.
		}
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	for s := range t.sessions {
		r, reads := s.(*readSession)
		switch {
		case !reads:
			s.end(t.errDroppedWriter())
		case t.srv.rules.cluster:
			t.srv.handlers.Go(r.outliveTopic)
		default:
			s.end(t.errDroppedReader())
		}
	}
}

// erase removes the topic and the entries at paths, and returns the freed bytes. It runs in the committer. No write or
// commit succeeds after it.
func (t *topic) erase(b *store.Batch, paths []string) (freed int64) {
	t.gone.Store(true)
	t.srv.tails.droppedTopics.Add(1)
	for _, path := range paths {
		b.DeleteEntry(path)
	}
	bytes := int64(0)
	for _, p := range t.partitions() {
		p.wmu.Lock()
		bytes += p.next.Bytes - p.next.Dropped
		freed += (p.next.End - p.next.Start) * messageOverhead
		p.wmu.Unlock()
	}
	b.DropTopic(t.id, bytes)
	return freed + bytes
}
