package catalog

import (
	"strconv"

	"sqsgate/gateway/api"
	"sqsgate/internal/format"
	snsentry "sqsgate/internal/sns/entry"
)

// level returns the format level (the version of the stored formats) that all gateways must support before the record
// may be written. The linter checks that each kind of record has a case. No level permits an unknown kind.
//
// Only the record that introduces a feature needs that feature's level. Snapshots and progress records repeat what is
// already stored. Account needs no level, because it may be lost.
func (r *record) level() format.Level {
	switch r.Op {
	case opCreate:
		return r.createLevel()
	case opTask:
		return r.Task.level()
	case opProgress:
		return r.Task.progressLevel()
	case opBind, opSet, opTag, opDelete, opDeleted, opForget, opCancel, opSnapshot:
		return format.Initial
	case opDiscard, opDropping, opFreed:
		return format.Peers
	case opFreeing, opSettings: // Earlier gateways must be able to read the record that raises the level.
		return format.Settings
	case opStage, opRetired:
		return format.Cursors
	case opPurge:
		return format.Generations
	}
	return format.Latest + 1
}

func (r *record) createLevel() format.Level {
	shards, _ := strconv.Atoi(r.Set[attrShards]) // 0 if it is absent
	switch {
	case r.Set[api.AttrDefaultGroup] != "":
		return format.DefaultGroups
	case r.SNS != nil && r.SNS.Blocks:
		return format.Ranges
	case shards > 1:
		return format.Cursors
	case r.SNS != nil && r.SNS.Stage != snsentry.OwnConsumer:
		return format.Cursors
	case r.SNS != nil:
		return format.Settings
	default:
		return format.Initial
	}
}

func (t *taskRecord) level() format.Level {
	if t.Plan != "" {
		return format.Ranges
	}
	if t.Confined || t.Replay != "" {
		return format.Cursors
	}
	return format.Initial
}

func (t *taskRecord) progressLevel() format.Level {
	hasTrouble := t.Status == TaskRunning && t.Reason != ""
	if hasTrouble || t.Plan != "" {
		return format.Ranges
	}
	return format.Initial
}

// contentLevel returns the lowest format level that allows the entries and tasks of the state.
func (s *state) contentLevel() format.Level {
	level := format.Initial
	for _, e := range s.queues {
		creation := record{Set: e.Attributes, SNS: e.sns}
		level = max(level, creation.createLevel())
		if len(e.generations) > 0 {
			level = max(level, format.Generations)
		}
	}
	for _, t := range s.storedTasks() {
		start := taskRecord{Confined: t.Confined, Replay: t.Replay, Plan: t.Plan}
		level = max(level, start.level())
	}
	return level
}
