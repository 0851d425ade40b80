package ydb

import (
	"context"
	"errors"
	"strings"

	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	ydbconfig "github.com/ydb-platform/ydb-go-sdk/v3/config"
	"google.golang.org/grpc"
)

// ErrDriverClosed means that the application has closed the driver of a borrowed Conn. It is not [Retryable].
var ErrDriverClosed = errors.New("the YDB driver is closed")

// ApplicationOptions returns the gRPC options of a gateway's connection, for an application's driver.
func ApplicationOptions() sdk.Option {
	var o Options
	o.withDefaults()
	return sdk.With(ydbconfig.WithGrpcOptions(o.dialOptions()...))
}

// Borrow returns a Conn that makes its calls through an application's driver. The Conn has no goroutines, and Close
// leaves the driver open.
func Borrow(driver *sdk.Driver) *Conn {
	return newConn(driver.Name(), borrowed{sdk.GRPCConn(driver)}, nil)
}

// borrowed makes the errors of an application's driver retryable, as link does for its own driver.
type borrowed struct{ cc grpc.ClientConnInterface }

func (b borrowed) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	return borrowedError(ctx, b.cc.Invoke(ctx, method, args, reply, opts...))
}

func (b borrowed) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := b.cc.NewStream(ctx, desc, method, opts...)
	return stream, borrowedError(ctx, err)
}

func borrowedError(ctx context.Context, err error) error {
	// The SDK exports neither this error nor the state of a driver.
	if err != nil && strings.Contains(err.Error(), "ydb sdk balancer closed") {
		return ErrDriverClosed
	}
	return withStatus(ctx, err)
}
