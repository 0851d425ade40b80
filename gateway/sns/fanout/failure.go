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

// needsOperator reports whether a subscription will stay stalled until somebody changes a setting or a permission.
// An unknown error counts as temporary, because a removal discards the backlog of such a subscription. So does a missing
// queue or dead-letter queue, which may just have been created. A removal looks that up itself.
func needsOperator(err error) bool {
	if denied, ok := errors.AsType[*deniedError](err); ok {
		return !denied.deadLetters
	}
	return errors.As(err, new(settingsError)) || errors.Is(err, ydb.ErrHidden) || partition.IsLasting(err)
}

// isHealthy reports whether the subscribed queue will get its pending messages if nobody intervenes.
func (s *Subscription) isHealthy() bool {
	failure := s.failure.Load()
	if failure == nil {
		return true
	}
	waits := errors.As(*failure, new(*deniedError)) || errors.Is(*failure, ErrNotCreated)
	return !waits && !needsOperator(*failure)
}
