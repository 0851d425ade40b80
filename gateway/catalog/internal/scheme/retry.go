package scheme

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// ErrUnavailable means that the server could not be reached in time. A change may or may not have been applied.
var ErrUnavailable = errors.New("catalog is not available")

// ErrStaleDescription means that a DescribeTopic response does not show the latest change yet. Retry treats this
// error as temporary.
var ErrStaleDescription = fmt.Errorf("%w: %w", ydb.ErrUnconfirmed, &ydb.Error{Code: Ydb.StatusIds_UNAVAILABLE, Issues: "the description is stale"})

// Retry calls f until it succeeds, fails permanently, or ctx ends. It gives up at once with ErrUnavailable if
// permission is denied, the disk is full, or the schema operation quota will not recover in time.
//
// It also gives up once DescribeTopic has used up its own retries, so that one topic cannot stall the catalog's
// periodic scan. A conflict with another AlterTopic call gets maxAlterAttempts attempts, and a change without a visible
// effect gets ydb.ConfirmAttempts.
func Retry(ctx context.Context, f func() error) error {
	var conflicts, unconfirmed int
	for n := 0; ; n++ {
		err := f()
		overQuota := errors.Is(err, ydb.ErrBackoff) && !ydb.OverLimit(err)
		if ydb.Denied(err) || ydb.DiskFull(err) || overQuota {
			return Unavailable(err)
		}
		if errors.Is(err, ydb.ErrNotDescribed) {
			return AsUnavailable(err)
		}
		if errors.Is(err, ydb.ErrUnconfirmed) {
			unconfirmed++
			if unconfirmed == ydb.ConfirmAttempts {
				return AsUnavailable(err)
			}
		}
		if conflict, ok := errors.AsType[conflictError](err); ok && !errors.Is(err, ErrUnavailable) {
			conflicts++
			if conflicts == maxAlterAttempts {
				return conflict.final()
			}
		} else if err == nil || !ydb.Retryable(err) {
			return err
		}
		if !Backoff(ctx, n) {
			return Unavailable(err)
		}
	}
}

// Backoff waits before retry n, counted from 0. It returns false if ctx ends first.
func Backoff(ctx context.Context, n int) bool {
	return retry.Backoff{First: 20 * time.Millisecond, Last: time.Second}.Wait(ctx, n)
}

// Unavailable returns an error that wraps both ErrUnavailable and cause.
func Unavailable(cause error) error { return fmt.Errorf("%w: %w", ErrUnavailable, cause) }

// AsUnavailable returns nil for nil, and otherwise an error that wraps ErrUnavailable.
func AsUnavailable(err error) error {
	if err == nil || errors.Is(err, ErrUnavailable) {
		return err
	}
	return Unavailable(err)
}
