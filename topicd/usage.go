package topicd

import (
	"context"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

const (
	// maxDepth is how many names a path may have below the database (YDB,
	// schemeshard MaxDepth).
	maxDepth = 32
	// maxSchemeBytes bounds what all entries take as they are stored, bytes.
	maxSchemeBytes = 256 << 20
)

// usage is what a part of the tree takes.
type usage struct {
	paths      int
	partitions int // split ones included
	shards     int // tablets that a cluster would run
	bytes      int // as stored
}

func (u usage) plus(v usage) usage {
	return usage{u.paths + v.paths, u.partitions + v.partitions, u.shards + v.shards, u.bytes + v.bytes}
}

func (u usage) minus(v usage) usage {
	return usage{u.paths - v.paths, u.partitions - v.partitions, u.shards - v.shards, u.bytes - v.bytes}
}

// usage is what the entry takes with this stored form; cfg is nil unless it is a topic.
func (e *entry) usage(cfg *topicConfig, value []byte) usage {
	u := usage{paths: 1, bytes: len(value)}
	switch {
	case e.table, e.node != nil:
		u.shards = 1
	case cfg != nil:
		u.partitions, u.shards = len(cfg.Partitions), len(cfg.Partitions)+1
		if cfg.Changefeed {
			u.paths++ // YDB keeps the topic as a hidden child of the changefeed
		}
	}
	return u
}

// admit rejects what would take the tree beyond the quotas of the database or the limits of the server. The
// latter do not apply to this process, whose gateway has limits of its own. The caller holds the tree's gate.
func (s *Server) admit(ctx context.Context, more usage) error {
	used := s.tree.used()
	if err := s.quotas.admit(used, more); err != nil || !fromNetwork(ctx) {
		return err
	}
	return checkLimits(
		limit{"paths count limit exceeded", "paths", used.paths, more.paths, s.opts.MaxPaths},
		limit{"partitions count limit exceeded", "partitions", used.partitions, more.partitions, s.opts.MaxPartitions},
		limit{"bytes of scheme count limit exceeded", "bytes of scheme", used.bytes, more.bytes, maxSchemeBytes},
	)
}

// limit is a request for more of a limited resource.
type limit struct {
	text, unit       string
	used, more, most int // most = 0: no limit
}

// checkLimits reports the first limit that is exceeded, in YDB's words. What does not grow always passes.
func checkLimits(limits ...limit) error {
	for _, l := range limits {
		if l.most > 0 && l.more > 0 && l.used+l.more > l.most {
			return statusf(Ydb.StatusIds_PRECONDITION_FAILED, "%s, limit: %d, %s: %d, delta: %d", l.text, l.most, l.unit, l.used, l.more)
		}
	}
	return nil
}

// checkDepth refuses a new path that is too deep.
func (s *Server) checkDepth(path string) error {
	if n := strings.Count(strings.TrimPrefix(path, s.opts.Database), "/"); n > maxDepth {
		return schemeError("paths depth limit exceeded, limit: %d, depth: %d", maxDepth, n)
	}
	return nil
}
