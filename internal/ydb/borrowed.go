package ydb

import (
	"context"

	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"google.golang.org/grpc"
)

// Borrow returns a Conn that makes its calls through an application's driver. The Conn has no goroutines, and Close
// leaves the driver open.
func Borrow(driver *sdk.Driver) *Conn {
	return newConn(driver.Name(), borrowed{sdk.GRPCConn(driver)}, nil)
}

// borrowed makes the errors of an application's driver retryable, as link does for its own driver.
type borrowed struct{ cc grpc.ClientConnInterface }

func (b borrowed) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	return withStatus(ctx, b.cc.Invoke(ctx, method, args, reply, opts...))
}

func (b borrowed) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := b.cc.NewStream(ctx, desc, method, opts...)
	return stream, withStatus(ctx, err)
}
