package lease

// isLoaded reports whether the operation refers to messages that had been read from the log. Recovery can then assume that
// all earlier messages were checked for duplicates and delays. The linter checks that each kind has a case.
func (k OpKind) isLoaded() bool {
	switch k {
	case OpLease, OpDelete, OpVisible, OpMove, OpUnmoved, OpAttempt, OpDuplicate, OpDeadLetter, OpReturn, OpID, OpDelay:
		return true
	case OpMoved, OpPurge, OpInherit, OpAncestorDuplicate, OpBacklogID:
	case OpCursor, OpCursorEnd, OpCursorTime, OpDeleteAhead, OpMoveAhead, OpHide:
	}
	return false
}
