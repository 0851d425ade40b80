package topicd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Issue"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"sqsgate/topicd/store"
)

// statusError is a YDB status other than SUCCESS, with its issue text.
type statusError struct {
	code Ydb.StatusIds_StatusCode
	text string
	// scheme is the name of the scheme tablet's status, if that tablet would have rejected the call.
	scheme string
}

func (e *statusError) Error() string { return e.code.String() + ": " + e.text }

func badRequest(format string, args ...any) error {
	return statusf(Ydb.StatusIds_BAD_REQUEST, format, args...)
}

func schemeError(format string, args ...any) error {
	return statusf(Ydb.StatusIds_SCHEME_ERROR, format, args...)
}

func statusf(code Ydb.StatusIds_StatusCode, format string, args ...any) error {
	return &statusError{code: code, text: fmt.Sprintf(format, args...)}
}

// schemeFailure is a rejection by the scheme tablet, whose status has the given name.
func schemeFailure(code Ydb.StatusIds_StatusCode, name, format string, args ...any) error {
	return &statusError{code: code, text: fmt.Sprintf(format, args...), scheme: name}
}

// withoutReason replaces the text of a schemeFailure of a topic call by the name of its status.
// Source: ydb/core/persqueue/public/schema/schema_operation.cpp, ReplyError.
func withoutReason(method string, err error) error {
	if se, ok := errors.AsType[*statusError](err); ok && se.scheme != "" && strings.HasSuffix(method, "Topic") {
		return statusf(se.code, "Failed to execute operation: %s", se.scheme)
	}
	return err
}

// errShutdown ends the sessions of a server that is being closed; clients
// reconnect on UNAVAILABLE.
func errShutdown() error {
	return statusf(Ydb.StatusIds_UNAVAILABLE, "the server is shutting down")
}

// statusOf maps any error to the status and issue text that the client receives.
func statusOf(err error) (Ydb.StatusIds_StatusCode, string) {
	se, isStatus := errors.AsType[*statusError](err)
	switch {
	case err == nil:
		return Ydb.StatusIds_SUCCESS, ""
	case isStatus:
		return se.code, se.text
	case errors.Is(err, store.ErrDiskFull):
		return Ydb.StatusIds_OVERLOADED, "Disk is full" + strings.TrimPrefix(err.Error(), store.ErrDiskFull.Error())
	case errors.Is(err, store.ErrClosed), errors.Is(err, store.ErrFailed):
		return Ydb.StatusIds_UNAVAILABLE, "the topic store is not available"
	case errors.Is(err, context.DeadlineExceeded):
		return Ydb.StatusIds_TIMEOUT, "the deadline of the call has passed"
	case errors.Is(err, context.Canceled):
		return Ydb.StatusIds_CANCELLED, "the call was cancelled"
	default:
		return Ydb.StatusIds_INTERNAL_ERROR, "internal error"
	}
}

func issues(text string) []*Ydb_Issue.IssueMessage {
	if text == "" {
		return nil
	}
	const severityError = 1
	return []*Ydb_Issue.IssueMessage{{Message: text, Severity: severityError}}
}

// operation builds the response of a unary call. An error is carried in the operation, and the gRPC status is
// OK.
func operation(result proto.Message, err error) *Ydb_Operations.Operation {
	if err == nil && result != nil {
		packed, perr := anypb.New(result)
		if perr == nil {
			return &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS, Result: packed}
		}
		err = perr
	}
	code, text := statusOf(err)
	return &Ydb_Operations.Operation{Ready: true, Status: code, Issues: issues(text)}
}
