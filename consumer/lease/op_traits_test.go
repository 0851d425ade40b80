package lease_test

import (
	"testing"

	"sqsgate/consumer/lease"
	"sqsgate/internal/format"
)

// The releases know these kinds, so their levels must never change.
func TestLevelsOfReleasedOps(t *testing.T) {
	kind := lease.OpKind(1)
	for _, release := range []struct {
		level format.Level
		last  lease.OpKind
	}{{format.Initial, 13}, {format.Peers, 16}, {format.Cursors, 21}} {
		for ; kind <= release.last; kind++ {
			if got := kind.Level(); got != release.level {
				t.Errorf("kind %d has level %d, want %d", kind, got, release.level)
			}
		}
	}
	if got := kind.Level(); got <= format.Cursors {
		t.Errorf("kind %d has level %d, but no release of that level can read it", kind, got)
	}
}
