package topicclient

import (
	"context"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-sdk/v3"
	"google.golang.org/grpc"

	topicapi "sqsgate/internal/ydb"
)

// streamRoomWait is how long a new stream may wait before its connection counts as full. Opening a stream on a ready
// connection needs no round trip.
const streamRoomWait = 200 * time.Millisecond

// streamRoom returns how many more streams an application's driver can open now, counting up to the given number. The
// driver's connections cannot be observed from outside, so it begins that many cheap calls, and withholds their
// requests until all have begun. It then completes the calls, because proxies take many cancelled streams for an attack.
func streamRoom(ctx context.Context, driver *ydb.Driver, most int) int {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timeout := time.AfterFunc(topicapi.ResponseTimeout, cancel) // An exceeded deadline would make the SDK ban the node.
	defer timeout.Stop()

	var calls []grpc.ClientStream
	for len(calls) < most {
		call, err := beginDescribePath(ctx, ydb.GRPCConn(driver))
		if err != nil {
			break
		}
		calls = append(calls, call)
	}

	for _, call := range calls {
		_ = call.SendMsg(&Ydb_Scheme.DescribePathRequest{Path: driver.Name()}) // The call only has to end.
	}
	for _, call := range calls {
		_ = call.RecvMsg(new(Ydb_Scheme.DescribePathResponse)) // As above.
	}
	return len(calls)
}

func beginDescribePath(ctx context.Context, cc grpc.ClientConnInterface) (call grpc.ClientStream, err error) {
	ctx, cancel := context.WithCancel(ctx) // on success, this context ends with the caller's
	err = topicapi.AwaitFor(streamRoomWait, cancel, func() (err error) {
		call, err = cc.NewStream(ctx, &grpc.StreamDesc{}, Ydb_Scheme_V1.SchemeService_DescribePath_FullMethodName)
		return err
	})
	return call, err
}
