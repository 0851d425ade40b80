package catalog

import (
	"errors"
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/ydb"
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

// retryChanging turns the error for a concurrently altered topic into ErrUnavailable.
func retryChanging(err error) error {
	if errors.Is(err, ydb.ErrChanging) {
		return unavailable(err)
	}
	return err
}

func unavailable(cause error) error { return scheme.Unavailable(cause) }

func asUnavailable(err error) error { return scheme.AsUnavailable(err) }
