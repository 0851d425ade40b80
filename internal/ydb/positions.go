package ydb

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	ydbconfig "github.com/ydb-platform/ydb-go-sdk/v3/config"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// This is the client's side of topicd's extension for restores; see CONTRACT.md. YDB takes no part in it.
const (
	positionHeader = "x-sqsgate-position"
	positionBytes  = 16
	// maxRuns is how many runs of the server are remembered. One is not enough, because the last responses of a run
	// can be processed after the first ones of the next.
	maxRuns = 4
)

// positionTag is the beginning of the protobuf field that holds a position.
var positionTag = protowire.AppendVarint(protowire.AppendTag(nil, protowire.MaxValidNumber, protowire.BytesType), positionBytes) //nolint:gochecknoglobals // it is never modified

// ErrDataLost means that the server has lost data that this process has seen, so the process's state is invalid. Its
// text is that of topicd's rejection.
var ErrDataLost = errors.New("the topic server was restored or emptied")

// DataLost returns a channel that is closed when topicd has rejected a call with [ErrDataLost]. It rejects all calls of
// this connection then, so the process must start again. The channel is nil for an in-process connection.
func (c *Conn) DataLost() <-chan struct{} {
	if c.link == nil {
		return nil
	}
	return c.link.positions.lost
}

// position is a point in the history of topicd's store.
type position struct{ run, batch uint64 }

// positions collects the positions in topicd's responses, and sends them with every call.
type positions struct {
	lost     chan struct{}
	lostOnce sync.Once

	mu   sync.Mutex
	seen []position // the highest of each run; never empty
}

func newPositions() *positions {
	return &positions{lost: make(chan struct{}), seen: []position{{}}}
}

// option returns the driver option that intercepts all calls. It must precede the streamPool's options, because the
// pool moves sessions off the driver's connections.
func (p *positions) option() sdk.Option {
	return sdk.With(ydbconfig.WithGrpcOptions(grpc.WithChainUnaryInterceptor(p.invoke), grpc.WithChainStreamInterceptor(p.newStream)))
}

func (p *positions) invoke(ctx context.Context, method string, args, reply any, cc *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	return p.noteResponse(reply, next(p.withHeader(ctx), method, args, reply, cc, opts...))
}

func (p *positions) newStream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, next grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := next(p.withHeader(ctx), desc, cc, method, opts...)
	if err != nil {
		return nil, err
	}
	return positionStream{stream, p}, nil
}

// positionStream notes each response before its caller gets it.
type positionStream struct {
	grpc.ClientStream
	positions *positions
}

func (s positionStream) RecvMsg(m any) error {
	return s.positions.noteResponse(m, s.ClientStream.RecvMsg(m))
}

func (p *positions) withHeader(ctx context.Context) context.Context {
	p.mu.Lock()
	defer p.mu.Unlock()
	pairs := make([]string, 0, 2*len(p.seen))
	for _, seen := range p.seen {
		pairs = append(pairs, positionHeader, fmt.Sprintf("%016x%016x", seen.run, seen.batch))
	}
	return metadata.AppendToOutgoingContext(ctx, pairs...)
}

// noteResponse takes the position out of a response, or recognizes the rejection in err. It returns err.
func (p *positions) noteResponse(response any, err error) error {
	if err != nil {
		if status.Convert(err).Message() == ErrDataLost.Error() {
			p.lostOnce.Do(func() { close(p.lost) })
		}
		return err
	}
	m, ok := response.(proto.Message)
	if !ok {
		return nil
	}
	unknown := m.ProtoReflect().GetUnknown()
	start := len(unknown) - positionBytes - len(positionTag)
	if start < 0 {
		return nil
	}
	if b, found := bytes.CutPrefix(unknown[start:], positionTag); found {
		p.note(position{run: binary.BigEndian.Uint64(b), batch: binary.BigEndian.Uint64(b[8:])})
		m.ProtoReflect().SetUnknown(unknown[:start])
	}
	return nil
}

func (p *positions) note(at position) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.seen, func(seen position) bool { return seen.run == at.run }); i >= 0 {
		p.seen[i].batch = max(p.seen[i].batch, at.batch)
		return
	}
	p.seen = append(p.seen, at)
	p.seen = p.seen[max(0, len(p.seen)-maxRuns):]
}
