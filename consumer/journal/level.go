package journal

import (
	"sqsgate/consumer/lease"
	"sqsgate/internal/format"
)

// The versions of a record. The older ones are named for what they lack.
const (
	withoutIDs     = 1 // deduplication IDs
	withoutDelays  = 2 // delayed messages
	withoutCursors = 3
	withCursors    = 4
)

// versionAt returns the highest record version that gateways of a level can read. It has a case for
// each level, which the linter checks. For any other number it returns 0, which no gateway reads.
func versionAt(level format.Level) byte {
	switch level {
	case format.Initial:
		return withoutIDs
	case format.Peers, format.Settings:
		return withoutCursors
	case format.Cursors:
		return withCursors
	}
	return 0
}

// versionFor returns the version of a record with these ops. It is as low as possible, so that older
// gateways can take over.
func versionFor(ops []lease.Op) byte {
	level := format.Oldest
	for i := range ops {
		level = max(level, ops[i].Kind.Level())
	}
	return versionAt(level)
}

// levelOf returns the lowest format level at which the ops and the snapshot may be written.
func levelOf(ops []lease.Op, snapshot []byte) format.Level {
	level := lease.SnapshotLevel(snapshot)
	for i := range ops {
		level = max(level, ops[i].Level())
	}
	return level
}
