package homes

import (
	"context"

	"sqsgate/internal/format"
)

// AwaitLevel waits until all gateways support a format level above the given one and others are kept
// out, and returns that level. It returns false when ctx ends, which is the only result if the Cluster
// lacks the methods RequiredProtocol and OnLatestProtocol of package cluster.
func (h *Homes) AwaitLevel(ctx context.Context, above format.Level) (format.Level, bool) {
	for ctx.Err() == nil {
		changed := h.cluster.Changed()
		if level := h.requiredLevel(); level > above {
			return level, true
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return 0, false
}

// versionedCluster is a Cluster that was written for release 0.5 or a later one.
type versionedCluster interface{ RequiredProtocol() (uint32, bool) }

// LevelIsFixed reports whether AwaitLevel never returns a level above 4, because the Cluster lacks the method RequiredProtocol.
func (h *Homes) LevelIsFixed() bool {
	_, ok := h.cluster.(versionedCluster)
	return !ok
}

// requiredLevel returns the level that the membership requires, or 0 if that is unknown.
func (h *Homes) requiredLevel() format.Level {
	versioned, ok := h.cluster.(versionedCluster)
	if !ok {
		return h.levelOfEarlierCluster()
	}
	protocol, ok := versioned.RequiredProtocol()
	if !ok {
		return 0
	}
	return min(format.Level(protocol), format.Latest)
}

// levelOfEarlierCluster is requiredLevel for a Cluster that was written for release 0.4.
func (h *Homes) levelOfEarlierCluster() format.Level {
	versioned, ok := h.cluster.(interface{ OnLatestProtocol() bool })
	if ok && versioned.OnLatestProtocol() {
		return format.Cursors
	}
	return 0
}
