package lease

// heldUpSample is how many messages show that a backlog is held up. It is the fewest messages in a blob.
const heldUpSample = 8

// undelivered is the run of the last loaded messages of which none has been delivered or removed since. It includes
// duplicates and expired messages, which loading drops, and continues across gaps in the log.
type undelivered struct {
	count int64
	end   int64 // the offset after the last loaded message
}

// add appends a message that is being loaded.
func (u *undelivered) add(offset int64, from loadSource) {
	if from == fromJournal && offset != u.end {
		u.count = 0 // The journal has only what was set aside, so the messages in between were probably delivered.
	}
	u.count++
	u.end = offset + 1
}

// cut makes the run begin after a loaded message.
func (u *undelivered) cut(offset int64) { u.count = min(u.count, u.end-offset-1) }

// HeldUp reports whether the last few messages that were loaded are all delayed, blocked, duplicates or expired. The messages after
// them then probably are too. Call it only while neither Ready nor AwaitsBodies holds, because it takes a visible message for blocked.
func (m *Machine) HeldUp() bool {
	skipped := m.cursor - m.undelivered.end // These may have been delivered, so they count against the run.
	return m.undelivered.count-skipped >= heldUpSample
}
