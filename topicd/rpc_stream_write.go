package topicd

import (
	"cmp"
	"context"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// StreamWrite serves one write session.
//
// The init request may have a producer_id, a message_group_id that stands for it, or both if they are equal; the partition
// is then chosen by the ID's MD5 hash and stored. It may have a producer_id with partition_id or partition_with_generation.
// It may also have neither ID, optionally with a partition, which disables deduplication. Each WriteRequest
// gets one WriteResponse after the sync.
//
// The server stops reading the stream at 1,000,000 bytes in flight per session or 30 MB per partition. Metadata
// is limited to 4096 bytes and 1000 items per message and per session, the data of a message to 125,829,120
// bytes, and a producer ID to 2048 bytes. A request is limited to 128 MiB, with the session metadata and the
// producer ID counted for each message.
func (s *Server) StreamWrite(stream Ydb_Topic_V1.TopicService_StreamWriteServer) error {
	return s.stream(stream.Context(), "StreamWrite", func(ctx context.Context) error {
		return s.serveWrite(ctx, stream)
	}, func(code Ydb.StatusIds_StatusCode, text string) error {
		return stream.Send(&writeFromServer{Status: code, Issues: issues(text)})
	})
}

func (s *Server) serveWrite(ctx context.Context, stream writeStream) error {
	first, err := stream.Recv()
	if err != nil {
		return nil // the client left before its init request
	}
	session, err := s.initWrite(ctx, first)
	if err != nil {
		return err
	}
	if !session.topic.join(session) {
		return session.topic.errDropped()
	}
	defer session.topic.leave(session)
	if s.closing() {
		return errShutdown()
	}
	open := &openOp{s: session, done: make(chan struct{})}
	if err := s.store.Submit(ctx, open); err != nil {
		return err
	}
	select {
	case <-open.done:
	case <-s.store.Failed():
		return s.store.Err()
	}
	if open.err != nil {
		return open.err
	}
	s.metrics.sessions.WithLabelValues("write").Inc()
	defer s.metrics.sessions.WithLabelValues("write").Dec()
	if session.producer != "" {
		defer func() {
			// Free the producer ID even if the call was cancelled. An error means that the store is closed,
			// so there is nothing left to free.
			_ = s.store.Submit(context.WithoutCancel(ctx), &closeOp{s: session})
		}()
	}
	if err := session.awaitThrottled(ctx); err != nil {
		session.end(nil) // the client has left, unless the session had ended already
		return session.endErr
	}
	session.direct = s.directOf(stream.Context())
	if session.direct != nil {
		session.direct.Take(session.take)
		defer session.direct.Take(nil)
	}
	init := &Ydb_Topic.StreamWriteMessage_InitResponse{
		LastSeqNo: open.seqNo, SessionId: session.id, PartitionId: int64(session.part.id),
	}
	if codecs := session.topic.config.Load().Codecs; len(codecs) > 0 {
		init.SupportedCodecs = &Ydb_Topic.SupportedCodecs{Codecs: slices.Clone(codecs)}
	}
	if err := stream.Send(&writeFromServer{
		Status:        Ydb.StatusIds_SUCCESS,
		ServerMessage: &Ydb_Topic.StreamWriteMessage_FromServer_InitResponse{InitResponse: init},
	}); err != nil {
		return nil // the client has disconnected
	}
	s.handlers.Go(func() { session.receive(stream) })
	stop := context.AfterFunc(ctx, func() { session.end(nil) })
	defer stop()
	err = session.run(stream)
	session.end(nil) // unblocks a receiver that waits at a gate
	return err
}

func (s *Server) initWrite(ctx context.Context, first *writeFromClient) (*writeSession, error) {
	init := first.GetInitRequest()
	if init == nil {
		switch first.GetClientMessage().(type) {
		case nil:
			return nil, badRequest("'client_message' is not set")
		case *Ydb_Topic.StreamWriteMessage_FromClient_UpdateTokenRequest:
			return nil, badRequest("got update token request before init")
		default:
			return nil, badRequest("write in not inited session")
		}
	}
	if init.GetPath() == "" {
		return nil, badRequest("no topic in init request")
	}
	path, err := s.resolve(ctx, init.GetPath())
	if err != nil {
		return nil, err
	}
	producer := cmp.Or(init.GetProducerId(), init.GetMessageGroupId())
	var wanted *int64
	switch p := init.GetPartitioning().(type) {
	case nil:
	case *Ydb_Topic.StreamWriteMessage_InitRequest_MessageGroupId:
		if p.MessageGroupId != producer {
			return nil, errInitForm()
		}
	case *Ydb_Topic.StreamWriteMessage_InitRequest_PartitionId:
		wanted = &p.PartitionId
	case *Ydb_Topic.StreamWriteMessage_InitRequest_PartitionWithGeneration:
		if p.PartitionWithGeneration == nil {
			return nil, errInitForm()
		}
		wanted = &p.PartitionWithGeneration.PartitionId
	default:
		return nil, errInitForm()
	}
	t, err := s.tree.topic(path)
	if err != nil {
		return nil, err
	}
	if err := t.checkWriter(producer); err != nil {
		return nil, err
	}
	session := newWriteSession(t, s.sessionID(""))
	session.producer = producer
	session.loan = s.loanFor(ctx)
	if n := len(session.producer); n > maxProducerBytes {
		return nil, badRequest("producer_id is limited to %d bytes, got %d", maxProducerBytes, n)
	}
	if err := session.setMeta(init.GetWriteSessionMeta()); err != nil {
		return nil, err
	}
	if wanted != nil {
		session.wanted = t.partition(*wanted)
		if session.wanted == nil || s.opts.Control.hidesPartition(path, *wanted) {
			return nil, errNoPartition(t, *wanted)
		}
	}
	if g := init.GetPartitionWithGeneration(); g != nil && g.GetGeneration() != generation {
		return nil, statusf(Ydb.StatusIds_UNAVAILABLE, "partition %d has generation %d, not %d", g.GetPartitionId(), generation, g.GetGeneration())
	}
	return session, nil
}

// errNoPartition rejects a session to a partition that does not exist. On an auto-partitioned topic, YDB
// requests ownership of the unknown partition and treats it as one that was split
// (core/persqueue/writer/partition_chooser_impl__*, GetOwnershipFast). On other topics the partition chooser
// rejects it (partition_chooser_impl__old_chooser_actor.h).
func errNoPartition(t *topic, id int64) error {
	if t.config.Load().autoPartitioned() {
		return statusf(Ydb.StatusIds_OVERLOADED, "Write to inactive partition %d", id)
	}
	return badRequest("Preferred partition %d is not exists or inactive", id)
}

func errInitForm() error {
	return badRequest("unsupported producer_id / message_group_id / partition_id settings in init request")
}
