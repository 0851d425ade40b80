package topicd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Coordination_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// Direction says which way a message goes.
type Direction int

// Directions of a Passing message.
const (
	FromClient Direction = iota
	FromServer
)

// Passing is an intercepted message: the request or the response of a unary call, or one message of a stream.
type Passing struct {
	Method    string // such as "CreateTopic" or "StreamWrite"
	Direction Direction
	Message   proto.Message // must not be modified
	Path      string        // absolute path that the request or the stream's init request names, if any
	Stream    uint64        // identifies the stream; 0 in a unary call

	first bool // the request of a unary call, or the first request of a stream
}

// Fault is what happens to a message. The zero value lets it pass. Delay is applied first. Of the other fields,
// the first one that is set applies.
type Fault struct {
	Delay time.Duration // later messages of the stream are delayed too
	// Err ends the call with a gRPC error, as a broken connection does.
	Err error
	// Status ends the call with a YDB status, in its response or in the last message of the stream.
	Status Ydb.StatusIds_StatusCode
	// Response is sent to the client in place of the server's message. If the intercepted message is the client's,
	// it is not served.
	Response proto.Message
	// Drop discards the message. A unary call then never gets a response.
	Drop bool

	silence bool // loses the message and all later ones of the call
}

// Intercept calls f for every message until remove is called. f may be called concurrently and must not block.
// If there are several interceptors, the newest one that returns a fault wins.
func (c *Control) Intercept(f func(Passing) Fault) (remove func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	hook := &f
	c.hooks = append(c.hooks, hook)
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.hooks = slices.DeleteFunc(c.hooks, func(h *func(Passing) Fault) bool { return h == hook })
	})
}

// ask returns the fault for a message, after waiting for its delay.
func (c *Control) ask(ctx context.Context, p Passing, d Direction, m any) Fault {
	c.mu.Lock()
	hooks := slices.Clone(c.hooks)
	c.mu.Unlock()
	if len(hooks) == 0 {
		return Fault{}
	}
	message, ok := m.(proto.Message)
	if !ok {
		return Fault{}
	}
	p.Direction = d
	p.Message = message
	p.first = p.first && d == FromClient
	for _, hook := range slices.Backward(hooks) {
		f := (*hook)(p)
		if f == (Fault{}) {
			continue
		}
		if err := sleep(ctx, f.Delay); err != nil {
			f.Err = err
		}
		return f
	}
	return Fault{}
}

// faulty wraps a service so that the Control intercepts every message.
func (c *Control) faulty(desc *grpc.ServiceDesc) *grpc.ServiceDesc {
	out := *desc
	out.Methods = slices.Clone(desc.Methods)
	for i := range out.Methods {
		method := "/" + desc.ServiceName + "/" + out.Methods[i].MethodName
		serve := out.Methods[i].Handler
		out.Methods[i].Handler = func(srv any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
			return serve(srv, ctx, decode, func(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
				call := func(ctx context.Context, req any) (any, error) { return c.unary(ctx, method, req, next) }
				if intercept == nil {
					return call(ctx, req)
				}
				return intercept(ctx, req, info, call)
			})
		}
	}
	out.Streams = slices.Clone(desc.Streams)
	for i := range out.Streams {
		method := "/" + desc.ServiceName + "/" + out.Streams[i].StreamName
		serve := out.Streams[i].Handler
		out.Streams[i].Handler = func(srv any, stream grpc.ServerStream) error {
			c.count(method)
			s := &faultyStream{ServerStream: stream, control: c, method: method, id: c.lastStream.Add(1)}
			defer s.forget()
			err := serve(srv, s)
			if s.silent.Load() {
				return c.hang(s.Context())
			}
			return cmp.Or(s.broken(), err)
		}
	}
	return &out
}

func (c *Control) unary(ctx context.Context, method string, req any, next grpc.UnaryHandler) (any, error) {
	var reply any
	var err error
	c.count(method)
	p := Passing{Method: leafOf(method), Path: c.pathOf(req), first: true}
	f := c.ask(ctx, p, FromClient, req)
	if f.passes() {
		if reply, err = next(ctx, req); err != nil {
			return reply, err
		}
		f = c.ask(ctx, p, FromServer, reply)
		if f.passes() {
			return reply, nil
		}
	}
	switch {
	case f.Err != nil:
		return nil, f.Err
	case f.Status != 0:
		return failure(method, f.Status), nil
	case f.Response != nil:
		return f.Response, nil
	default:
		c.lost(ctx, method, p.Path, req)
		return nil, c.hang(ctx)
	}
}

// hang keeps a call open until its client cancels it or the server closes.
func (c *Control) hang(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-c.server.Load().closed:
		return status.Error(codes.Unavailable, "the server is shutting down")
	}
}

func (f Fault) passes() bool {
	f.Delay = 0
	return f == Fault{}
}

var errInjected = errors.New("the stream was ended by an injected fault")

// faultyStream is a stream whose messages the Control intercepts.
type faultyStream struct {
	grpc.ServerStream
	control *Control
	method  string
	id      uint64
	path    string // set with the first request, before the handler starts other goroutines
	opened  bool   // the first request has arrived
	silent  atomic.Bool

	mu    sync.Mutex // serializes sends, because faults send concurrently with the handler
	ended bool
	err   error // the error that the stream ends with
}

// open registers the stream under the path of its first request.
func (s *faultyStream) open(request any) {
	c := s.control
	s.opened = true
	s.path = c.pathOf(request)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams[s] = s.path
}

func (s *faultyStream) forget() {
	c := s.control
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.streams, s)
	if s.silent.Load() {
		c.silent.Add(-1)
	}
}

// silence reports whether the stream was not silent before.
func (s *faultyStream) silence() bool {
	if s.silent.Swap(true) {
		return false
	}
	s.control.silent.Add(1)
	return true
}

// ask returns the fault for a message of the stream.
func (s *faultyStream) ask(d Direction, m any, first bool) Fault {
	f := Fault{Drop: true}
	if !s.silent.Load() {
		f = s.control.ask(s.Context(), Passing{Method: leafOf(s.method), Path: s.path, Stream: s.id, first: first}, d, m)
		if !f.silence {
			return f
		}
	}
	s.control.lost(s.Context(), s.method, s.path, m)
	return f
}

func (s *faultyStream) broken() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// RecvMsg returns the next client message that no fault consumes.
func (s *faultyStream) RecvMsg(m any) error {
	for {
		if err := s.ServerStream.RecvMsg(m); err != nil {
			return err
		}
		first := !s.opened
		if first {
			s.open(m)
		}
		f := s.ask(FromClient, m, first)
		if f.passes() {
			return nil
		}
		if err := s.inject(f); err != nil {
			return err
		}
	}
}

// SendMsg sends a message to the client unless a fault consumes it.
func (s *faultyStream) SendMsg(m any) error {
	f := s.ask(FromServer, m, false)
	if f.passes() {
		return s.send(m)
	}
	return s.inject(f)
}

func (s *faultyStream) send(m any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return errInjected
	}
	return s.ServerStream.SendMsg(m)
}

// inject applies a fault in place of passing a message on. It returns an error if the stream has ended.
func (s *faultyStream) inject(f Fault) error {
	switch {
	case f.Err != nil:
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ended, s.err = true, f.Err
		return errInjected
	case f.Status != 0:
		err := s.send(failure(s.method, f.Status))
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ended = true
		return errors.Join(err, io.ErrClosedPipe)
	case f.Response != nil:
		return s.send(f.Response)
	case f.silence:
		s.silence()
		return errInjected // the handler returns, and the stream is kept open
	default:
		return nil
	}
}

// failure builds the message that ends a call with a status: a response with a finished operation, or a stream
// message.
func failure(method string, code Ydb.StatusIds_StatusCode) proto.Message {
	if method == describePartitionMethod {
		return &Ydb_Topic.DescribePartitionResponse{Operation: operation(nil, statusf(code, "injected fault"))}
	}
	if method == Ydb_Coordination_V1.CoordinationService_Session_FullMethodName {
		return sessionFailure(code, "injected fault")
	}
	name := protoreflect.FullName(strings.ReplaceAll(strings.TrimPrefix(method, "/"), "/", "."))
	desc, err := protoregistry.GlobalFiles.FindDescriptorByName(name)
	if err != nil {
		panic("topicd: " + err.Error()) // all services are generated
	}
	kind, err := protoregistry.GlobalTypes.FindMessageByName(desc.(protoreflect.MethodDescriptor).Output().FullName()) //nolint:errcheck // it is a method's name
	if err != nil {
		panic("topicd: " + err.Error())
	}
	m := kind.New()
	if field := m.Descriptor().Fields().ByName("operation"); field != nil {
		m.Set(field, protoreflect.ValueOfMessage(operation(nil, statusf(code, "injected fault")).ProtoReflect()))
		return m.Interface()
	}
	m.Set(m.Descriptor().Fields().ByName("status"), protoreflect.ValueOfEnum(protoreflect.EnumNumber(code)))
	list := m.Mutable(m.Descriptor().Fields().ByName("issues")).List()
	for _, issue := range issues("injected fault") {
		list.Append(protoreflect.ValueOfMessage(issue.ProtoReflect()))
	}
	return m.Interface()
}
