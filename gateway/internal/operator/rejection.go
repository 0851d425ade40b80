package operator

// RejectionError is the error of a page that was changed to its end, except for the messages that their target rejected.
type RejectionError struct{ Cause error }

func (e *RejectionError) Error() string { return e.Cause.Error() }

func (e *RejectionError) Unwrap() error { return e.Cause }
