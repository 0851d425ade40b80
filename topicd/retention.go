package topicd

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"time"

	"sqsgate/topicd/store"
)

// markEvery is the distance between size marks in bytes, and thus the precision of size-based retention.
const markEvery = 1 << 20

// maxRetentionMB is the largest amount whose bytes an int64 holds. Larger ones keep everything.
const maxRetentionMB = math.MaxInt64 >> 20

// retain applies retention periodically until the server closes.
func (s *Server) retain() {
	ticker := time.NewTicker(s.opts.RetentionEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-s.closed:
			return
		}
		s.removeOld()
		s.reclaimer.Step()
	}
}

// retentionBatch is how many partitions are truncated together. Pebble sorts all range deletions of its memtable
// again at the first read after each new one, so reads and deletions must not alternate.
const retentionBatch = 256

// removeOld removes from every partition the messages that exceed the storage limit or, if there is none, the
// retention period. It keeps those that important consumers or availability periods protect.
func (s *Server) removeOld() {
	var ops []*retainOp
	apply := func() {
		if err := s.applyCuts(ops...); err != nil {
			s.log.Warn("retention failed", slog.Any("error", err))
		}
		ops = ops[:0]
	}
	for _, t := range s.tree.topics() {
		for _, p := range t.partitions() {
			if s.closing() {
				return
			}
			op, err := p.planCut(s.now())
			if err := errors.Join(err, p.forgetIDs(s.now()), p.settleSteps(s.now())); err != nil {
				s.log.Warn("retention failed", slog.String("topic", t.entry.path), slog.Int64("partition", int64(p.id)), slog.Any("error", err))
			} else if op != nil {
				ops = append(ops, op)
			}
			if len(ops) == retentionBatch {
				apply()
			}
		}
	}
	apply()
}

// applyCuts returns when the cuts are durable.
func (s *Server) applyCuts(ops ...*retainOp) error {
	for _, op := range ops {
		if err := s.store.Submit(context.Background(), op); err != nil {
			return err
		}
	}
	for _, op := range ops {
		if err := s.await(op.done); err != nil {
			return err
		}
	}
	return nil
}

// planCut returns the op that removes what retention no longer keeps, or nil.
func (p *partition) planCut(now time.Time) (*retainOp, error) {
	cut, err := p.cut(now)
	if err != nil || cut == 0 {
		return nil, err
	}
	return p.cutAt(cut)
}

// cutAt returns the op that removes the messages below an offset.
func (p *partition) cutAt(offset int64) (*retainOp, error) {
	dropped, err := p.bytesBefore(offset)
	if err != nil {
		return nil, err
	}
	firstMs, err := p.writtenAt(offset)
	if err != nil {
		return nil, err
	}
	return &retainOp{p: p, start: offset, dropped: dropped, firstMs: firstMs, done: make(chan error, 1)}, nil
}

// cut returns the offset below which messages are removed, or 0 if none are.
func (p *partition) cut(now time.Time) (int64, error) {
	cfg := p.topic.config.Load()
	start, end := p.bounds()
	last := end - 1 // kept, like the blob being written on a YDB cluster
	if p.topic.srv.opts.EmptyPartitions {
		last = end
	}
	if start >= last {
		return 0, nil
	}
	times := p.writeTimes(now)
	var cut int64
	var err error
	if cfg.RetentionMB > 0 { // the retention period is then ignored (YDB, partition.cpp CleanUpBlobs)
		cut, err = p.cutBySize(start, last, min(cfg.RetentionMB, maxRetentionMB)<<20)
	} else {
		cut, err = p.cutByTime(times, start, last, p.topic.srv.keptSince(now, cfg.RetentionMs))
	}
	if err != nil {
		return 0, err
	}
	for i := range cfg.Consumers {
		c := &cfg.Consumers[i]
		if cut <= start {
			return 0, nil
		}
		committed := p.committed(c.Name)
		switch {
		case committed >= cut:
		case c.Important:
			cut = committed
		case c.AvailabilityMs > 0:
			available, err := p.seek(times, start, cut, p.topic.srv.keptSince(now, c.AvailabilityMs))
			if err != nil {
				return 0, err
			}
			cut = min(cut, max(committed, available))
		}
	}
	if cut == end {
		return cut, nil
	}
	if cut, err = p.blobStart(cut); err != nil || cut <= start {
		return 0, err
	}
	return cut, nil
}

// cutByTime is the offset of the first message written at or after a time, at most last.
func (p *partition) cutByTime(times writeTimes, start, last, ms int64) (int64, error) {
	first, err := p.firstWritten(start)
	if err != nil || times.of(start, first) >= ms {
		return start, err
	}
	return p.seek(times, start, last, ms)
}

// cutBySize is the last mark that leaves at least limit bytes.
func (p *partition) cutBySize(start, last, limit int64) (int64, error) {
	p.mu.Lock()
	total, dropped := p.bytes, p.dropped
	p.mu.Unlock()
	cut := start
	if total-dropped <= limit {
		return cut, nil
	}
	err := p.topic.srv.store.Marks(p.topic.id, p.id, start, last+1, func(m store.Mark) bool {
		if total-m.Bytes < limit {
			return false
		}
		cut = min(m.Offset, last)
		return true
	})
	return cut, err
}

// firstWritten is the stored write time of the message at start.
func (p *partition) firstWritten(start int64) (int64, error) {
	p.mu.Lock()
	ms := p.firstMs
	p.mu.Unlock()
	if ms != 0 {
		return ms, nil
	}
	ms, err := p.writtenAt(start)
	if err != nil {
		return 0, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.start == start {
		p.firstMs = ms
	}
	return ms, nil
}

// writtenAt is the stored write time of the first message at or after an offset.
func (p *partition) writtenAt(offset int64) (int64, error) {
	_, end := p.bounds()
	msgs, err := p.topic.srv.store.Read(nil, p.topic.id, p.id, offset, end, 1)
	if err != nil || len(msgs) == 0 {
		return 0, err
	}
	return msgs[0].WrittenMs, nil
}

// bytesBefore returns the bytes of data ever written to the partition before the offset. It starts at the
// nearest mark and adds the messages after it.
func (p *partition) bytesBefore(offset int64) (int64, error) {
	p.mu.Lock()
	from, bytes := p.start, p.dropped
	if offset == p.end {
		from, bytes = p.end, p.bytes
	}
	p.mu.Unlock()
	mark, ok, err := p.topic.srv.store.LastMark(p.topic.id, p.id, offset)
	if err != nil {
		return 0, err
	}
	if ok && mark.Offset > from {
		from, bytes = mark.Offset, mark.Bytes
	}
	var msgs []*store.Message
	for from < offset {
		msgs, err = p.topic.srv.store.Read(msgs[:0], p.topic.id, p.id, from, offset, markEvery)
		if err != nil {
			return 0, err
		}
		if len(msgs) == 0 {
			break
		}
		for _, m := range msgs {
			bytes += int64(len(m.Data))
		}
		from = msgs[len(msgs)-1].Offset + 1
	}
	return bytes, nil
}
