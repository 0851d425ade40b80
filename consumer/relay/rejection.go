package relay

// RejectedError means that a topic has rejected a record, and would do so again.
type RejectedError struct{ Reason error }

func (e *RejectedError) Error() string { return e.Reason.Error() }

func (e *RejectedError) Unwrap() error { return e.Reason }
