package catalog

import (
	"errors"
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/ydb"
)

var (
	// ErrNotFound means that there is no queue of this name.
	ErrNotFound = replica.ErrNotFound
	// ErrUnavailable means that the topic server or the catalog could not be reached in time.
	// The change may or may not have been applied, and the call can be retried.
	ErrUnavailable = scheme.ErrUnavailable
	// ErrInvalidName means that the name does not map to a valid topic path and consumer name.
	ErrInvalidName = replica.ErrInvalidName
	// ErrRejected means that the topic server rejects the settings that the attributes
	// specify, or that the path exists and is not a topic.
	ErrRejected = errors.New("topic settings are rejected")
)

// rejected reports whether the server has rejected the request permanently.
func rejected(err error) bool {
	if errors.Is(err, ErrRejected) {
		return true
	}
	for _, code := range []Ydb.StatusIds_StatusCode{
		Ydb.StatusIds_BAD_REQUEST, Ydb.StatusIds_SCHEME_ERROR, Ydb.StatusIds_PRECONDITION_FAILED, Ydb.StatusIds_UNSUPPORTED,
	} {
		if ydb.Is(err, code) {
			return true
		}
	}
	return false
}

// rejection turns an error for which rejected is true into ErrDatabaseLimit or ErrRejected.
func rejection(err error) error {
	if ydb.OverLimit(err) || ydb.OverConsumerLimit(err) {
		return fmt.Errorf("%w: %w", ErrDatabaseLimit, err)
	}
	return fmt.Errorf("%w: %w", ErrRejected, err)
}

func unavailable(cause error) error { return scheme.Unavailable(cause) }

func asUnavailable(err error) error { return scheme.AsUnavailable(err) }
