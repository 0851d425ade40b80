package store

// Borrower is an Op that may write messages although it needs only RoomReserve. It does so to free other messages, as
// a dead letter frees the backlog behind it.
type Borrower interface {
	// Borrows reports whether the op is such a write. It is then limited to the first half of the space between
	// Options.MinFreeBytes and Options.ReserveBytes, so the other half is left for the small writes.
	Borrows() bool
}

// checkLoan returns an error if the op borrows more space than is left. b is the batch that the op would join. The
// committer calls it.
func (s *Store) checkLoan(op Op, b *Batch, has Room) error {
	borrower, ok := op.(Borrower)
	if has == RoomData || !ok || !borrower.Borrows() {
		return nil
	}

	need := int64(op.Size() + b.b.Len())
	if !s.inMemory() {
		// The write goes to the log and then to a table. The unflushed data is already in a log.
		need = 2*need + s.unflushed.Load()
	}
	floor := (s.opts.MinFreeBytes + s.opts.ReserveBytes) / 2
	if s.Usage().Free-need >= floor {
		return nil
	}
	s.reclaim() // Dropping the logs may make room for a retry.
	return errMessagesRejected
}
