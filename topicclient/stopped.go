package topicclient

import "fmt"

// maxStoppedGroups bounds the memory for stopped groups. Beyond it, every group counts as stopped.
const maxStoppedGroups = 100_000

// stoppedGroups has the groups with a failed asynchronous message. The zero value is empty.
type stoppedGroups struct {
	first  error // the cause of the first failure
	reason error // for the messages of the groups
	groups map[string]bool
}

func (s *stoppedGroups) add(group string, cause error) {
	if s.first == nil {
		s.first = cause
		s.reason = fmt.Errorf("%w; the first failure: %s", ErrGroupStopped, cause.Error())
		s.groups = map[string]bool{}
	}
	if len(s.groups) < maxStoppedGroups {
		s.groups[group] = true
	}
}

// has is always false for messages without a group, which have no order to keep.
func (s *stoppedGroups) has(group string) bool {
	return group != "" && (s.groups[group] || len(s.groups) == maxStoppedGroups)
}
