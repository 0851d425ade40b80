package teststack

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
)

// linkedServices registers services whose calls go through a link. before is called ahead of each.
type linkedServices struct {
	grpc.ServiceRegistrar
	link   *Link
	before func()
}

// RegisterService implements grpc.ServiceRegistrar.
func (b linkedServices) RegisterService(of *grpc.ServiceDesc, impl any) {
	desc := *of
	desc.Methods, desc.Streams = slices.Clone(of.Methods), slices.Clone(of.Streams)
	for i := range desc.Methods {
		serve := of.Methods[i].Handler
		desc.Methods[i].Handler = func(srv any, ctx context.Context, dec func(any) error, by grpc.UnaryServerInterceptor) (any, error) {
			life := b.link.now()
			b.before()
			if err := b.link.pass(ctx, life); err != nil {
				return nil, err
			}
			response, err := serve(srv, ctx, func(m any) error { return cmp.Or(dec(m), b.link.inspect(ctx, "", m)) }, by)
			if lost := b.link.pass(ctx, life); lost != nil {
				return nil, lost
			}
			return response, err
		}
	}

	for i := range desc.Streams {
		serve := of.Streams[i].Handler
		desc.Streams[i].Handler = func(srv any, stream grpc.ServerStream) error {
			life := b.link.now()
			b.before()
			if err := b.link.pass(stream.Context(), life); err != nil {
				return err
			}
			served := make(chan error, 1)
			ctx, cancel := context.WithCancel(stream.Context())
			defer cancel()
			linked := &linkedStream{ServerStream: stream, link: b.link, ctx: ctx, life: life, sending: make(chan struct{}, 1)}
			defer b.link.track(linked, of.Streams[i].StreamName)()
			if direct, ok := grpc.ServerTransportStreamFromContext(ctx).(interface{ Filter(func(any) bool) }); ok {
				direct.Filter(func(any) bool { return b.link.isClear(life) })
			}
			go func() { served <- serve(srv, linked) }()
			select {
			case err := <-served:
				if lost := b.link.pass(ctx, life); lost != nil {
					return lost
				}
				if linked.overloaded.Load() {
					return stream.SendMsg(&Ydb_Topic.StreamWriteMessage_FromServer{Status: Ydb.StatusIds_OVERLOADED})
				}
				return err
			case <-life.Done():
				b.link.Broken.Add(1)
				// Ending a stream waits for a send in progress on a mutex, which would stop virtual time.
				linked.sending <- struct{}{}
				<-linked.sending
				return ErrLinkCut
			}
		}
	}

	b.ServiceRegistrar.RegisterService(&desc, impl)
}

type linkedStream struct {
	grpc.ServerStream
	link       *Link
	ctx, life  context.Context
	path       atomic.Pointer[string] // of the init request
	overloaded atomic.Bool
	sending    chan struct{} // full during a send
}

// Context ends with the life of the link.
func (s *linkedStream) Context() context.Context { return s.ctx }

func (s *linkedStream) inspect(m any) error {
	return s.link.inspect(s.ctx, *cmp.Or(s.path.Load(), new(string)), m)
}

// SendMsg implements grpc.ServerStream.
func (s *linkedStream) SendMsg(m any) error {
	if lag := s.link.Lag.Load(); lag > 0 {
		Sleep(s.ctx, time.Duration(lag))
	}

	if err := cmp.Or(s.inspect(m), s.link.pass(s.ctx, s.life)); err != nil {
		return err
	}

	s.sending <- struct{}{}
	defer func() { <-s.sending }()
	return s.ServerStream.SendMsg(m)
}

// RecvMsg implements grpc.ServerStream.
func (s *linkedStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}

	if path := initPath(m); path != "" {
		s.path.Store(&path)
	}

	if err := s.inspect(m); err != nil {
		s.overloaded.Store(errors.Is(err, ErrOverloaded))
		return err
	}
	return s.link.pass(s.ctx, s.life)
}

// initPath returns the topic that an init request names, or "" for any other message.
func initPath(m any) string {
	switch m := m.(type) {
	case *Ydb_Topic.StreamWriteMessage_FromClient:
		return m.GetInitRequest().GetPath()
	case *Ydb_Topic.StreamReadMessage_FromClient:
		if topics := m.GetInitRequest().GetTopicsReadSettings(); len(topics) > 0 {
			return topics[0].GetPath()
		}
	}
	return ""
}
