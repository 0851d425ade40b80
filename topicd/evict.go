package topicd

import (
	"log/slog"
	"math"
	"path"
	"slices"
	"sort"
	"strings"
	"time"
)

const (
	// rereadWindow is how long the finished messages of some topics must stay; see topic.reread.
	rereadWindow = dedupWindow + 10*time.Second
	// minEvictBytes is the least amount of finished messages whose removal is worth a flush and a compaction, unless
	// a dead letter waits for their space.
	minEvictBytes = 1 << 20
	// evictLogInterval is the minimum time between two log lines about evictions.
	evictLogInterval = 10 * time.Minute
)

// finishedRun is the first messages of a partition, which no consumer needs any more.
type finishedRun struct {
	p          *partition
	start, end int64 // offsets
	bytes      int64
	// firstMs and lastMs are the write times of the first and the last message. lastMs is interpolated.
	firstMs, lastMs int64
}

// share estimates which part of the run was written at or before a time.
func (r *finishedRun) share(ms int64) float64 {
	return min(max(float64(ms-r.firstMs+1)/float64(r.lastMs-r.firstMs+1), 0), 1)
}

// reread reports whether gateways read the topic's recent messages even after they have committed them. A FIFO
// queue or SNS topic restores its deduplication window from its topic and its journal. Their names contain ".fifo",
// unless they were cut to the maximum length. Every gateway follows the catalog without a consumer of its own.
func (t *topic) reread() bool {
	name := t.entry.path
	return strings.Contains(name, ".fifo") || len(path.Base(name)) == maxNameLen || name == t.srv.opts.State+"/catalog"
}

// finished returns the messages that every consumer has committed. A topic without consumers has none, because
// its readers are unknown.
func (p *partition) finished(now time.Time) (r finishedRun, err error) {
	consumers := p.topic.config.Load().Consumers
	times := p.writeTimes(now)
	p.mu.Lock()
	r = finishedRun{p: p, start: p.start, end: p.end, bytes: p.bytes - p.dropped, lastMs: p.lastWriteTime()}
	end, dropped := p.end, p.dropped
	for i := range consumers {
		r.end = min(r.end, p.commits[consumers[i].Name])
	}
	p.mu.Unlock()
	if !p.topic.srv.opts.EmptyPartitions {
		r.end = min(r.end, end-1)
	}
	if len(consumers) == 0 || r.end <= r.start {
		return finishedRun{}, nil
	}
	if recent := now.Add(-rereadWindow).UnixMilli(); r.lastMs >= recent && p.topic.reread() {
		if r.end, err = p.cutByTime(times, r.start, r.end, recent); err != nil || r.end == r.start {
			return finishedRun{}, err
		}
	}
	if r.firstMs, err = p.firstWritten(r.start); err != nil {
		return finishedRun{}, err
	}
	r.firstMs = times.of(r.start, r.firstMs)
	if r.end < end {
		mark, _, err := p.topic.srv.store.LastMark(p.topic.id, p.id, r.end)
		if err != nil {
			return finishedRun{}, err
		}
		r.bytes = max(mark.Bytes-dropped, 0)
		r.lastMs = r.firstMs + int64(float64(r.lastMs-r.firstMs)*float64(r.end-r.start)/float64(end-r.start))
	}
	r.bytes += (r.end - r.start) * messageOverhead
	r.lastMs = max(r.lastMs, r.firstMs) // retention may have moved the start meanwhile
	return r, nil
}

// finishedRuns returns the finished messages of all partitions, and their size.
func (s *Server) finishedRuns() (runs []finishedRun, bytes int64, err error) {
	now := s.now()
	for _, t := range s.tree.topics() {
		for _, p := range t.partitions() {
			r, err := p.finished(now)
			if err != nil {
				return nil, 0, err
			}
			if r.bytes > 0 {
				runs = append(runs, r)
				bytes += r.bytes
			}
		}
	}
	return runs, bytes, nil
}

// evict removes about want bytes of finished messages before their retention period ends. It takes the oldest,
// assuming that each partition was written at a steady rate. The store calls it while disk space is short.
func (s *Server) evict(want int64) error {
	runs, total, err := s.finishedRuns()
	if err != nil {
		return err
	}
	if starved := s.store.TakeStarved(); total == 0 || (total < minEvictBytes && !starved) {
		return nil
	}
	horizon := int64(sort.Search(math.MaxInt>>1, func(ms int) bool {
		var bytes float64
		for i := range runs {
			bytes += runs[i].share(int64(ms)) * float64(runs[i].bytes)
		}
		return bytes >= float64(want)
	}))
	var ops []*retainOp
	for _, r := range runs {
		if n := int64(math.Ceil(r.share(horizon) * float64(r.end-r.start))); n > 0 {
			op, err := r.p.cutAt(r.start + n)
			if err != nil {
				return err
			}
			op.early = true
			ops = append(ops, op)
		}
	}
	for batch := range slices.Chunk(ops, retentionBatch) {
		if err := s.applyCuts(batch...); err != nil {
			return err
		}
	}
	var removed int64
	for _, op := range ops {
		removed += op.removed
	}
	s.metrics.evicted.Add(float64(removed))
	if time.Since(s.disk.loggedAt) >= evictLogInterval {
		s.disk.loggedAt = time.Now()
		s.log.Warn("disk space is low; removing the oldest finished messages before their retention period ends", slog.Int64("messages", removed))
	}
	return nil
}
