package ydb

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Discovery_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Discovery"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
)

// destroys reports whether a call can remove a topic or a consumer. It names them by path, so
// one that comes late hits what was made there meanwhile.
func destroys(method string) bool {
	return method == Ydb_Topic_V1.TopicService_DropTopic_FullMethodName || method == Ydb_Topic_V1.TopicService_AlterTopic_FullMethodName
}

// invokeInTime is Invoke for a call that the server must not begin late, however long this process
// is stopped at whichever instruction.
//
// A gRPC timeout counts from when the server gets the headers. A call that lay in the buffers
// of a stopped process therefore arrives with all of its time left. So the headers go first, and the
// request follows only if the deadline has not passed a round trip later. By then the server's
// timer runs, and it refuses the request after twice the timeout at the latest. See ADR 17.
func invokeInTime(ctx context.Context, cc grpc.ClientConnInterface, database, method string, args, reply any, opts ...grpc.CallOption) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := cc.NewStream(ctx, &grpc.StreamDesc{}, method, opts...)
	if err != nil {
		return err
	}
	stream.Context() // from here on gRPC does not repeat the call on another connection, with new headers
	if _, err := Ydb_Discovery_V1.NewDiscoveryServiceClient(cc).ListEndpoints(ctx, &Ydb_Discovery.ListEndpointsRequest{Database: database}); err != nil {
		return err
	}
	if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) { // the context may not know yet
		return status.FromContextError(context.DeadlineExceeded).Err()
	}
	if err := stream.SendMsg(args); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	return stream.RecvMsg(reply)
}
