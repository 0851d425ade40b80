package topicd

import (
	"bytes"
	"context"
	"log/slog"
	"math/big"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/topicd/store"
)

// split replaces an active partition by two children that share its key range: [from, at) and [at, to). The
// receiver must be a clone that is not installed yet.
func (c *topicConfig) split(id uint32, at []byte) {
	left := uint32(len(c.Partitions))
	right := left + 1
	parent := &c.Partitions[id]
	parent.Active = false
	parent.Children = []uint32{left, right}
	c.Partitions = append(c.Partitions,
		partitionConfig{ID: left, From: parent.From, To: at, Active: true, Parents: []uint32{id}},
		partitionConfig{ID: right, From: at, To: parent.To, Active: true, Parents: []uint32{id}},
	)
	c.active++
}

// splitToMinimum halves partitions of a clone, the oldest first, until MinActive are active. Children are split again
// if needed. It returns the split partitions that existed before. Source: ydb/core/tx/schemeshard,
// schemeshard__operation_alter_pq.cpp.
func (c *topicConfig) splitToMinimum() ([]*partition, error) {
	var parents []*partition
	for id := 0; int64(c.active) < c.MinActive; id++ {
		if id == len(c.Partitions) || len(c.Partitions)+2 > maxPartitions {
			return nil, badRequest("the topic cannot be split into %d active partitions; it may have %d, including the split ones", c.MinActive, maxPartitions)
		}
		p := c.Partitions[id]
		at := middleOf(p.From, p.To)
		if !p.Active || at == nil {
			continue
		}
		c.split(p.ID, at)
		if id < len(c.parts) {
			parents = append(parents, c.parts[id])
		}
	}
	return parents, nil
}

// mayGrow reports whether one more active partition is allowed.
func (c *topicConfig) mayGrow() bool {
	return (c.MaxActive == 0 || int64(c.active) < c.MaxActive) && len(c.Partitions)+2 <= maxPartitions
}

// descends reports whether id is the ancestor or one of its descendants.
func (c *topicConfig) descends(id, ancestor uint32) bool {
	for {
		if id == ancestor {
			return true
		}
		parents := c.Partitions[id].Parents
		if len(parents) == 0 {
			return false
		}
		id = parents[0] // partitions never merge, so there is one parent
	}
}

// descendants returns the descendants of a partition, sorted by ID.
func (c *topicConfig) descendants(id uint32) []uint32 {
	out := slices.Clone(c.Partitions[id].Children)
	for i := 0; i < len(out); i++ {
		out = append(out, c.Partitions[out[i]].Children...)
	}
	slices.Sort(out)
	return out
}

const keyBytes = 16 // keys are MD5 sums

// inside reports whether a key lies strictly between two bounds, so that it can
// divide the range.
func inside(key, from, to []byte) bool {
	return len(key) > 0 && bytes.Compare(key, from) > 0 && beforeBound(key, to)
}

// beforeBound reports whether a key sorts before an upper bound. An empty bound is the end of the key space.
func beforeBound(key, to []byte) bool {
	return len(to) == 0 || bytes.Compare(key, to) < 0
}

// middleOf is the key halfway between two bounds; empty bounds are the ends of
// the key space. It returns nil when no key lies between them.
func middleOf(from, to []byte) []byte {
	if len(from) == 0 && len(to) == 0 {
		return []byte{0x7F}
	}
	low := new(big.Int).SetBytes(padded(from))
	high := new(big.Int).SetBytes(padded(to))
	if len(to) == 0 {
		high.Lsh(big.NewInt(1), 8*keyBytes)
	}
	mid := low.Add(low, high)
	mid.Rsh(mid, 1)
	if mid.BitLen() > 8*keyBytes {
		return nil
	}
	key := mid.FillBytes(make([]byte, keyBytes))
	if !inside(key, from, to) {
		return nil
	}
	return key
}

func padded(key []byte) []byte {
	out := make([]byte, keyBytes)
	copy(out, key)
	return out
}

// splitPartition splits parent at the given key or, if that is nil, at the key that balances the load of its
// producers. It returns when the children are durable and visible.
//
// Errors: PRECONDITION_FAILED if the topic is not auto-partitioned, the partition is already split, or a
// partition limit is reached.
func (s *Server) splitPartition(ctx context.Context, parent *partition, at []byte) error {
	if err := s.tree.lock(ctx); err != nil {
		return err
	}
	defer s.tree.unlock()
	topic := parent.topic
	cfg := topic.config.Load()
	pc := &cfg.Partitions[parent.id]
	switch {
	case topic.gone.Load():
		return topic.errDropped()
	case !cfg.autoPartitioned():
		return statusf(Ydb.StatusIds_PRECONDITION_FAILED, "topic %q is not auto partitioned", topic.entry.path)
	case !pc.Active:
		return statusf(Ydb.StatusIds_PRECONDITION_FAILED, "partition %d is already split", parent.id)
	case !cfg.mayGrow():
		return statusf(Ydb.StatusIds_PRECONDITION_FAILED, "topic %q has reached its partition limit", topic.entry.path)
	}
	if at == nil && !s.rules.middleSplits {
		parent.wmu.Lock()
		at = parent.load.boundary(pc.From, pc.To)
		parent.wmu.Unlock()
	}
	if !inside(at, pc.From, pc.To) {
		at = middleOf(pc.From, pc.To)
	}
	if at == nil {
		return statusf(Ydb.StatusIds_PRECONDITION_FAILED, "the key range of partition %d cannot be divided", parent.id)
	}
	next := cfg.clone()
	next.split(parent.id, at)
	value, err := topic.entry.encode(next)
	if err != nil {
		return err
	}
	if s.tree.used().partitions >= 2*s.opts.MaxPartitions {
		return statusf(Ydb.StatusIds_PRECONDITION_FAILED, "the server's partition limit (%d) is reached", 2*s.opts.MaxPartitions)
	}
	now := topic.entry.usage(next, value)
	if err := s.quotas.admit(s.tree.used(), now.minus(s.tree.usage(topic.entry.path))); err != nil {
		return err
	}
	put := func(b *store.Batch) { b.PutEntry(topic.entry.path, value) }
	if err := s.reconfigure(ctx, &configOp{topic: topic, config: next, parents: []*partition{parent}, room: topic.room(), put: put}); err != nil {
		return err
	}
	s.tree.resized(topic.entry.path, now)
	s.log.LogAttrs(ctx, slog.LevelInfo, "partition split", slog.String("topic", topic.entry.path),
		slog.Int64("partition", int64(parent.id)), slog.Any("children", next.Partitions[parent.id].Children))
	return nil
}

// scale serves split requests until the server closes.
func (s *Server) scale() {
	for {
		select {
		case p := <-s.splits:
			// The tree is never locked for long, and Close waits for this call.
			err := s.splitPartition(context.Background(), p, nil)
			p.wmu.Lock()
			p.splitting = false
			p.wmu.Unlock()
			if err != nil {
				s.log.Debug("partition not split", slog.String("topic", p.topic.entry.path),
					slog.Int64("partition", int64(p.id)), slog.Any("error", err))
			}
		case <-s.closed:
			return
		}
	}
}

// requestSplit queues the partition for a split. If the queue is full, the next write retries. The caller holds
// p.wmu.
func (p *partition) requestSplit() {
	if p.splitting {
		return
	}
	select {
	case p.topic.srv.splits <- p:
		p.splitting = true
	default:
	}
}
