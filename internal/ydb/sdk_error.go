package ydb

import (
	"errors"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Issue"
	"google.golang.org/grpc/status"
)

// reason extracts the cluster's or the transport's error from an SDK error. It drops the SDK's
// stack trace and retry history, so the same failure always has the same text.
func reason(err error) error {
	if rejected, ok := errors.AsType[*loginError](err); ok {
		return rejected
	}
	var response interface {
		Code() int32
		Issues() []*Ydb_Issue.IssueMessage
	}
	if errors.As(err, &response) {
		return Check(Ydb.StatusIds_StatusCode(response.Code()), response.Issues())
	}
	// The SDK's wrappers also have a gRPC status, but with a stack trace as its message. So use the innermost status.
	var statusErr interface {
		error
		GRPCStatus() *status.Status
	}
	var innermost error
	for rest := err; errors.As(rest, &statusErr); rest = errors.Unwrap(statusErr) {
		innermost = statusErr.GRPCStatus().Err()
	}
	if innermost != nil {
		return innermost
	}
	text, _, _ := strings.Cut(err.Error(), " at `")
	return errors.New(text)
}
