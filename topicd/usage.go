package topicd

import (
	"context"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

const (
	// maxDepth is how many components a path may have below the database (YDB, schemeshard MaxDepth).
	maxDepth = 32
	// maxSchemeBytes bounds the stored size of all entries.
	maxSchemeBytes = 256 << 20
)

// usage counts the limited resources that a part of the tree uses.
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

// usage returns the usage of the entry with this stored form. cfg is nil unless the entry is a topic.
func (e *entry) usage(cfg *topicConfig, value []byte) usage {
	u := usage{paths: 1, bytes: len(value)}
	switch {
	case e.table, e.node != nil:
		u.shards = 1
	case cfg != nil:
		u.partitions = len(cfg.Partitions)
		u.shards = len(cfg.Partitions) + 1
		if cfg.Changefeed {
			u.paths++ // YDB keeps the topic as a hidden child of the changefeed
		}
	}
	return u
}

// admit rejects growth beyond the quotas of the database or the limits of the server. The server's limits do not
// apply to in-process callers, because the gateway has its own. The caller holds the tree's gate.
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
	text, unit          string
	used, more, allowed int // allowed = 0: no limit
}

// checkLimits reports the first limit that is exceeded, in YDB's wording. A resource that does not grow always
// passes.
func checkLimits(limits ...limit) error {
	for _, l := range limits {
		if l.allowed > 0 && l.more > 0 && l.used+l.more > l.allowed {
			return schemeFailure(Ydb.StatusIds_PRECONDITION_FAILED, "StatusResourceExhausted",
				"%s, limit: %d, %s: %d, delta: %d", l.text, l.allowed, l.unit, l.used, l.more)
		}
	}
	return nil
}

// checkDepth rejects a new path that is too deep.
func (s *Server) checkDepth(path string) error {
	if n := strings.Count(strings.TrimPrefix(path, s.opts.Database), "/"); n > maxDepth {
		return schemeError("paths depth limit exceeded, limit: %d, depth: %d", maxDepth, n)
	}
	return nil
}
