package store

// Loan is how much a Borrower may use of the space between Options.MinFreeBytes and Options.ReserveBytes.
type Loan int

const (
	// LoanNone is for an op that does not borrow.
	LoanNone Loan = iota
	// LoanShared is the first quarter of that space. It is for writes that may free other messages only much later.
	LoanShared
	// LoanUrgent is the first half, so the other half is left for the small writes. It is for writes that free other messages
	// at once.
	LoanUrgent
)

// Borrower is an Op that may write messages although it needs only RoomReserve. It does so to free other messages, as
// a dead letter frees the backlog behind it.
type Borrower interface {
	// Loan returns the limit for such a write, or LoanNone if the op is not one.
	Loan() Loan
}

// checkLoan returns an error if the op borrows more space than is left. b is the batch that the op would join. The
// committer calls it.
func (s *Store) checkLoan(op Op, b *Batch, has Room) error {
	borrower, ok := op.(Borrower)
	if has == RoomData || !ok || borrower.Loan() == LoanNone {
		return nil
	}

	need := int64(op.Size() + b.b.Len())
	if !s.inMemory() {
		// The write goes to the log and then to a table. The unflushed data is already in a log.
		need = 2*need + s.unflushed.Load()
	}
	limit := (s.opts.MinFreeBytes - s.opts.ReserveBytes) / 2
	if borrower.Loan() == LoanShared {
		limit /= 2
	}
	if s.Usage().Free-need >= s.opts.MinFreeBytes-limit {
		return nil
	}
	if borrower.Loan() == LoanUrgent {
		s.starved.Store(true)
	}
	s.reclaim() // Dropping the logs may make room for a retry.
	return errMessagesRejected
}

// TakeStarved reports whether a LoanUrgent was refused since the last call. Even a little expendable data is then worth
// removing, because nothing else may free any space.
func (s *Store) TakeStarved() bool { return s.starved.Swap(false) }
