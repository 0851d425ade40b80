package fanout

import (
	"errors"

	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// settingsError wraps Settings.Err.
type settingsError struct{ error }

// noteFailure adds the error of the last attempt to a status.
func (s *Status) noteFailure(err error) {
	s.Failure = err.Error()
	s.Temporary = !needsOperator(err)
	s.DiskFull = ydb.DiskFull(err)
}

// needsOperator reports whether a subscription will stay stalled until somebody changes a setting or a permission,
// or creates a queue. An unknown error counts as temporary, because a removal discards the backlog of such a subscription.
func needsOperator(err error) bool {
	if denied, ok := errors.AsType[*deniedError](err); ok {
		return !denied.deadLetters
	}
	lacksQueue := errors.Is(err, ErrNotCreated) || errors.Is(err, ydb.ErrHidden)
	return lacksQueue || errors.As(err, new(settingsError)) || partition.IsLasting(err)
}

// isHealthy reports whether the subscribed queue will get its pending messages if nobody intervenes.
func (s *Subscription) isHealthy() bool {
	failure := s.failure.Load()
	return failure == nil || (!needsOperator(*failure) && !errors.As(*failure, new(*deniedError)))
}
