package topicd

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"

	"sqsgate/topicd/store"
)

const owner = "root@builtin"

// entry is a directory, a table, a topic or a coordination node of the scheme tree. It is immutable.
type entry struct {
	path      string
	id        uint64 // unique per creation and never reused
	createdMs int64
	topic     *topic // nil unless it is a topic
	node      *node  // nil unless it is a coordination node
	table     bool   // has only changefeeds below it
}

// entryRecord is the stored form of an entry.
type entryRecord struct {
	Version   int          `json:"v"`
	ID        uint64       `json:"id"`
	CreatedMs int64        `json:"created_ms"`
	Topic     *topicConfig `json:"topic,omitempty"`
	Table     bool         `json:"table,omitempty"`
	Node      *nodeConfig  `json:"node,omitempty"`
}

const entryVersion = 1

func (e *entry) encode(cfg *topicConfig) ([]byte, error) {
	if e.node != nil {
		return e.marshal(nil, e.node.config.Load())
	}
	return e.marshal(cfg, nil)
}

func (e *entry) marshal(cfg *topicConfig, node *nodeConfig) ([]byte, error) {
	data, err := json.Marshal(entryRecord{Version: entryVersion, ID: e.id, CreatedMs: e.createdMs, Topic: cfg, Table: e.table, Node: node})
	if err != nil {
		return nil, fmt.Errorf("encoding entry %s: %w", e.path, err)
	}
	return data, nil
}

func (e *entry) isDirectory() bool { return e.topic == nil && e.node == nil && !e.table }

// scheme returns the entry as the Scheme and Describe calls report it. created_at distinguishes a topic from an
// earlier one of the same name.
func (e *entry) scheme() *Ydb_Scheme.Entry {
	kind := Ydb_Scheme.Entry_DIRECTORY
	switch {
	case e.topic != nil:
		kind = Ydb_Scheme.Entry_TOPIC
	case e.table:
		kind = Ydb_Scheme.Entry_TABLE
	case e.node != nil:
		kind = Ydb_Scheme.Entry_COORDINATION_NODE
	}
	return &Ydb_Scheme.Entry{
		Name: leafOf(e.path), Owner: owner, Type: kind,
		CreatedAt: &Ydb.VirtualTimestamp{PlanStep: uint64(e.createdMs), TxId: e.id},
	}
}

// tree holds the scheme entries below the database root. The holder of gate makes one change at a time. mu
// guards the maps and is held only briefly.
type tree struct {
	root string
	now  func() time.Time // the wall clock
	gate chan struct{}    // one token: the right to change the tree

	mu      sync.RWMutex
	entries map[string]*entry
	below   map[string]map[string]*entry // by parent, then by name
	usages  map[string]usage             // by path
	total   usage
	lastID  uint64
}

func newTree(root string, now func() time.Time) *tree {
	t := &tree{
		root: root, now: now, gate: make(chan struct{}, 1), entries: make(map[string]*entry),
		below: make(map[string]map[string]*entry), usages: make(map[string]usage),
	}
	t.gate <- struct{}{}
	return t
}

func (t *tree) lock(ctx context.Context) error {
	select {
	case <-t.gate:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t *tree) unlock() { t.gate <- struct{}{} }

// nextEntry creates an entry with a new ID. The caller holds the gate.
func (t *tree) nextEntry(path string) *entry {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastID++
	return &entry{path: path, id: t.lastID, createdMs: t.now().UnixMilli()}
}

// put adds an entry with the usage u.
func (t *tree) put(e *entry, u usage) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.entries[e.path] = e
	parent := parentOf(e.path)
	siblings := t.below[parent]
	if siblings == nil {
		siblings = make(map[string]*entry)
		t.below[parent] = siblings
	}
	siblings[leafOf(e.path)] = e
	t.setUsage(e.path, u)
}

// resized records the new usage of an entry.
func (t *tree) resized(path string, u usage) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, ok := t.entries[path]; ok {
		t.setUsage(path, u)
	}
}

func (t *tree) setUsage(path string, u usage) {
	t.total = t.total.minus(t.usages[path]).plus(u)
	t.usages[path] = u
}

func (t *tree) remove(path string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.entries, path)
	parent := parentOf(path)
	if siblings := t.below[parent]; siblings != nil {
		delete(siblings, leafOf(path))
		if len(siblings) == 0 {
			delete(t.below, parent)
		}
	}
	t.total = t.total.minus(t.usages[path])
	delete(t.usages, path)
}

// used returns the usage of the whole tree.
func (t *tree) used() usage {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.total
}

// usage returns the usage of an entry.
func (t *tree) usage(path string) usage {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.usages[path]
}

// empty reports whether nothing is directly below path.
func (t *tree) empty(path string) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.below[path]) == 0
}

// get returns the entry, or nil. The root of the database always exists.
func (t *tree) get(path string) *entry {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if e, ok := t.entries[path]; ok {
		return e
	}
	if path == t.root {
		return &entry{path: path, id: 1, createdMs: 1}
	}
	return nil
}

func (t *tree) topic(path string) (*topic, error) {
	e := t.get(path)
	if e == nil {
		return nil, errNoPath(path)
	}
	if e.topic == nil {
		return nil, schemeError("path %q is not a topic", path)
	}
	return e.topic, nil
}

func errNoPath(path string) error {
	return schemeError("path %q does not exist or you do not have access to it", path)
}

// directory checks that path is a directory that exists.
func (t *tree) directory(path string) error {
	switch e := t.get(path); {
	case e == nil:
		return schemeError("path %q does not exist", path)
	case !e.isDirectory():
		return schemeError("path %q is not a directory", path)
	default:
		return nil
	}
}

// children returns the entries directly below path, sorted by name.
func (t *tree) children(path string) []*entry {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.SortedFunc(maps.Values(t.below[path]), func(a, b *entry) int { return strings.Compare(a.path, b.path) })
}

func (t *tree) topics() []*topic {
	t.mu.RLock()
	defer t.mu.RUnlock()
	var out []*topic
	for _, path := range slices.Sorted(maps.Keys(t.entries)) {
		if e := t.entries[path]; e.topic != nil {
			out = append(out, e.topic)
		}
	}
	return out
}

// load reads the tree and the state of every partition from the store.
func (s *Server) load() error {
	last, err := s.store.Counter()
	if err != nil {
		return fmt.Errorf("reading the entry counter: %w", err)
	}
	s.tree.lastID = max(last, 1) // the root has number 1
	err = s.store.Entries(func(path string, value []byte) error {
		var rec entryRecord
		if err := json.Unmarshal(value, &rec); err != nil {
			return fmt.Errorf("entry %s: %w", path, err)
		}
		if rec.Version != entryVersion {
			return fmt.Errorf("entry %s: %w: %d", path, store.ErrVersion, rec.Version)
		}
		e := &entry{path: path, id: rec.ID, createdMs: rec.CreatedMs, table: rec.Table}
		if rec.Topic != nil {
			e.topic = newTopic(s, e, rec.Topic)
			if err := e.topic.load(); err != nil {
				return err
			}
		}
		if rec.Node != nil {
			e.node = newNode(s, e, rec.Node)
			if err := e.node.load(path); err != nil {
				return err
			}
		}
		s.tree.put(e, e.usage(rec.Topic, value))
		s.tree.lastID = max(s.tree.lastID, e.id)
		return nil
	})
	if err != nil {
		return fmt.Errorf("reading the scheme: %w", err)
	}
	return nil
}
