package inprocess

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"runtime"

	"github.com/fullstorydev/grpchan/inprocgrpc"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// Channel implements ydb.Channel.
type Channel struct{ *inprocgrpc.Channel }

// NewChannel returns a channel without services.
func NewChannel() Channel { return Channel{new(inprocgrpc.Channel).WithCloner(handOver{})} }

// Invoke makes a unary call.
func (c Channel) Invoke(ctx context.Context, method string, request, response any, opts ...grpc.CallOption) error {
	err := c.Channel.Invoke(ctx, method, request, response, opts...)
	if errors.Is(err, io.EOF) && ctx.Err() != nil { // inprocgrpc has discarded the response, because the call had ended.
		return status.FromContextError(ctx.Err()).Err()
	}
	return err
}

// NewStream opens a stream, which the caller must cancel.
func (c Channel) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := c.Channel.NewStream(ctx, desc, method, opts...)
	if err != nil {
		return nil, err
	}
	// Remove the finalizer with which inprocgrpc cancels an abandoned stream. It keeps the stream's context
	// alive, and if that context references the stream, neither is ever freed. The finalizer is not needed,
	// because callers cancel their streams, as gRPC requires.
	runtime.SetFinalizer(stream, nil)
	return stream, nil
}

// ClientContext returns the context of the call that a server's context belongs to.
func (Channel) ClientContext(server context.Context) context.Context {
	return inprocgrpc.ClientContext(server)
}

// handOver is a Cloner that passes messages by reference.
type handOver struct{}

// Clone is called with each message sent on a stream.
func (handOver) Clone(in any) (any, error) { return in, nil }

// Copy is called with the message the receiver has allocated and the one that
// was sent. It assigns the fields and leaves out the message state and the
// unknown fields, the unexported parts of a generated struct: the state is
// written atomically by the first reader of the message, so copying it would
// be a data race when one message goes to two receivers.
func (handOver) Copy(out, in any) error {
	dst, src := reflect.ValueOf(out), reflect.ValueOf(in)
	if dst.Type() != src.Type() || dst.Kind() != reflect.Pointer {
		return fmt.Errorf("passing a message in process: got %T, receiver wants %T", in, out)
	}
	dst, src = dst.Elem(), src.Elem()
	assigned := false
	for i := range dst.NumField() {
		if f := dst.Field(i); f.CanSet() {
			f.Set(src.Field(i))
			assigned = true
		}
	}
	if assigned {
		return nil
	}
	// The struct has no exported field, so the message is empty or uses protobuf's opaque API.
	outMsg, ok1 := out.(proto.Message)
	inMsg, ok2 := in.(proto.Message)
	if !ok1 || !ok2 {
		return fmt.Errorf("passing a message in process: %T is not a protobuf message", in)
	}
	proto.Merge(outMsg, inMsg)
	return nil
}
