package topicd

import (
	"context"
	"time"
)

// view is the state of a topic that one description shows.
type view struct {
	*topicConfig
	// splitting is the partition whose split makes the description incomplete, or nil.
	splitting *partition
}

// hides reports whether a partition is the splitting one or descends from it.
func (v view) hides(id uint32) bool {
	return v.splitting != nil && v.descends(id, v.splitting.id)
}

// lookUp finds the topic of a describe call.
func (s *Server) lookUp(ctx context.Context, method, path string) (*topic, error) {
	full, err := s.topicPath(ctx, path)
	if err != nil {
		return nil, err
	}
	if err := s.failLookup(method, full); err != nil {
		return nil, err
	}
	return s.tree.topic(full)
}

// view returns what one call of the method shows of the configuration. only is the partition that the call names,
// or nil if it lists all of them.
func (t *topic) view(method string, cfg *topicConfig, only *partition) view {
	affects := func(id int64) bool {
		if id < 0 || id >= int64(len(cfg.parts)) {
			return false
		}
		return only == nil || cfg.descends(only.id, uint32(id))
	}
	if p := t.justSplit.Load(); p != nil && affects(int64(p.id)) && t.justSplit.CompareAndSwap(p, nil) {
		return view{cfg, p}
	}
	if f := t.srv.opts.Control.takeDescribeFault(faultIncomplete, method, t.entry.path, affects); f != nil {
		return view{cfg, cfg.parts[f.partition]}
	}
	return view{topicConfig: cfg}
}

// staleConfig is a configuration from before a split.
type staleConfig struct {
	config *topicConfig
	until  time.Time
}

// described returns the configuration that DescribeTopic shows. On a YDB cluster it comes from a node's scheme
// cache, which may still lack the children when their parent already rejects writes (rpc_describe_topic,
// ForceSyncVersion=false). Control.StaleMaps and Control.StaleDescriptions imitate that.
func (t *topic) described() *topicConfig {
	control := t.srv.opts.Control
	if old := t.stale.Load(); old != nil && time.Now().Before(old.until) {
		control.hit("StaleMaps", "DescribeTopic", t.entry.path)
		return old.config
	}
	previous := t.previous.Load()
	if previous != nil && !t.srv.rules.syncedDescriptions && control.takeDescribeFault(faultStale, "DescribeTopic", t.entry.path, nil) != nil {
		return previous
	}
	return t.config.Load()
}
