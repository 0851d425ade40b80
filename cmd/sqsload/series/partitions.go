package series

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// maxPartitions limits the tracked partitions. Further partitions are only counted.
const maxPartitions = 512

// partitionTree tracks the partitions of a queue.
type partitionTree struct {
	start time.Time

	mu      sync.Mutex
	nodes   map[int64]*member
	omitted map[int64]struct{}
	splits  []Split
	failure string
}

// member is a partition and its state at the last poll.
type member struct {
	node  Node
	share Share
	cut   int64 // end offset at the last Cut
}

// Observe records a Source's result. A new partition's writes count from the offset at which it is
// first seen, or from 0 if one of its parents was seen.
func (r *Recorder) Observe(now time.Time, partitions []Partition) {
	f := &r.tree
	f.mu.Lock()
	defer f.mu.Unlock()
	first := f.nodes == nil
	if first {
		f.nodes, f.omitted = map[int64]*member{}, map[int64]struct{}{}
	}
	at := now.Sub(f.start).Seconds()
	slices.SortFunc(partitions, func(a, b Partition) int { return cmp.Compare(a.ID, b.ID) })
	for _, p := range partitions {
		m, known := f.nodes[p.ID]
		if !known {
			if m = f.add(p, at, first); m == nil {
				continue
			}
		}
		m.share.Active = p.Active
		m.share.End = max(p.End, m.share.End)
		m.share.Backlog = Unknown
		if p.Committed != Unknown {
			m.share.Backlog = max(p.End-p.Committed, 0)
		}
		if !p.Active && m.node.Ended == nil {
			m.node.Ended = &at
		}
	}
}

func (f *partitionTree) add(p Partition, at float64, first bool) *member {
	if len(f.nodes) >= maxPartitions {
		if len(f.omitted) < 1<<20 {
			f.omitted[p.ID] = struct{}{}
		}
		return nil
	}
	m := &member{
		node:  Node{ID: p.ID, From: p.From, To: p.To, Parents: p.Parents, Born: at},
		share: Share{ID: p.ID, Backlog: Unknown},
	}
	f.nodes[p.ID] = m
	if first {
		m.cut = p.End
		return m
	}
	for _, parent := range p.Parents {
		f.split(parent, p.ID, at)
	}
	return m
}

// split records a child. Siblings first seen in the same poll share one Split.
func (f *partitionTree) split(parent, child int64, at float64) {
	for i := range f.splits {
		if s := &f.splits[i]; s.Parent == parent {
			s.Children = append(s.Children, child)
			return
		}
	}
	f.splits = append(f.splits, Split{At: at, Parent: parent, Children: []int64{child}})
}

// unseen records that the partitions could not be read.
func (r *Recorder) unseen(err error) {
	r.tree.mu.Lock()
	defer r.tree.mu.Unlock()
	r.tree.failure = err.Error()
}

// Splits returns the splits seen so far.
func (r *Recorder) Splits() []Split {
	r.tree.mu.Lock()
	defer r.tree.mu.Unlock()
	out := slices.Clone(r.tree.splits)
	for i := range out {
		out[i].Children = slices.Clone(out[i].Children)
	}
	return out
}

// cut returns the writes since the last cut. It omits inactive partitions that have no writes and no
// backlog.
func (f *partitionTree) cut() []Share {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []Share
	for _, id := range slices.Sorted(maps.Keys(f.nodes)) {
		m := f.nodes[id]
		share := m.share
		share.Written = share.End - m.cut
		m.cut = share.End
		if share.Active || share.Written > 0 || share.Backlog > 0 {
			out = append(out, share)
		}
	}
	return out
}

func (f *partitionTree) show(s *Series) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(f.nodes)) {
		s.Tree = append(s.Tree, f.nodes[id].node)
	}
	s.Splits = slices.Clone(f.splits)
	s.Omitted = len(f.omitted)
	s.PartitionsError = f.failure
}
