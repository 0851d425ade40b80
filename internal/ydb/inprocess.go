package ydb

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// databaseHeader tells a YDB server which database a relative path belongs to.
const databaseHeader = "x-ydb-database"

// Channel passes calls to the services that are registered with it. Package inprocess implements it.
type Channel interface {
	grpc.ClientConnInterface
	grpc.ServiceRegistrar
	// ClientContext returns the context of the call that a server's context belongs to.
	ClientContext(server context.Context) context.Context
}

// InProcess returns a connection to services in this process; register is
// called once to add them.
//
// Messages are passed by reference. A sender must not modify a message, or anything it points to,
// after sending it, and a receiver must treat it as read-only. The top-level struct belongs to the
// receiver, unless the message arrived through the stream's [Direct].
func InProcess(database string, ch Channel, register func(grpc.ServiceRegistrar)) *Conn {
	register(withDirect{ch})
	return newConn(database, &withDatabase{cc: ch, database: database}, nil)
}

// withDatabase adds the database header, as the SDK's driver does.
type withDatabase struct {
	cc       grpc.ClientConnInterface
	database string
}

func (w *withDatabase) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	return w.cc.Invoke(metadata.AppendToOutgoingContext(ctx, databaseHeader, w.database), method, args, reply, opts...)
}

// NewStream opens a stream and puts its Direct into the context, where the server finds it.
func (w *withDatabase) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	direct := &Direct{out: &direction{}, in: &direction{}}
	ctx = metadata.AppendToOutgoingContext(ctx, databaseHeader, w.database)
	stream, err := w.cc.NewStream(context.WithValue(ctx, directKey{}, direct), desc, method, opts...)
	if err != nil {
		return nil, err
	}
	return &directClient{ClientStream: stream, direct: direct}, nil
}
