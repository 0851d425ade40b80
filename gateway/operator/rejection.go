package operator

// RejectionError means that an action processed a whole page of messages, but the target queue rejected
// some of them.
type RejectionError struct{ Cause error }

func (e *RejectionError) Error() string { return e.Cause.Error() }

func (e *RejectionError) Unwrap() error { return e.Cause }
