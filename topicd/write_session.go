package topicd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/topicd/internal/ingress"
	"sqsgate/topicd/store"
)

const (
	sessionInflightBytes = 1_000_000   // a session stops reading its stream at this much unwritten data
	maxMessageBytes      = 125_829_120 // largest data of one message
	maxMetadataBytes     = 4096        // keys and values of the metadata of a message, or of a session
	maxMetadataItems     = 1000        // per message and per session; topicd's own limit
	maxProducerBytes     = 2048        // of a producer id
	// maxRequestBytes bounds the stored size of a request, in which each message has its own copy of the
	// producer ID and the session metadata.
	maxRequestBytes = 128 << 20
)

type (
	writeFromClient = Ydb_Topic.StreamWriteMessage_FromClient
	writeFromServer = Ydb_Topic.StreamWriteMessage_FromServer
	writeStream     = Ydb_Topic_V1.TopicService_StreamWriteServer
)

// writeSession is one StreamWrite call after its init request.
type writeSession struct {
	topic     *topic
	id        string
	producer  string
	wanted    *partition // named by the client; nil = chosen by producer ID
	part      *partition // set by openOp
	meta      []store.Item
	metaBytes int // size of meta
	flow      *ingress.Gate
	direct    direct     // nil: the client is in another process
	loan      store.Loan // the part of the reserve that its writes may use; see reserveHeader

	streamState // its wake has a token when the outbox may have responses
	outbox      []queuedWriteResponse
	sending     bool // a goroutine is sending a response
	pending     int  // requests whose response is not in the outbox yet
	eof         bool // the client will send nothing more
}

// itemBytes is the size charged for a metadata item in addition to its key and value.
const itemBytes = 40

// setMeta sets the session metadata, which is stored with every message.
func (s *writeSession) setMeta(meta map[string]string) error {
	if len(meta) > maxMetadataItems {
		return badRequest("Session level metadata is limited to %d items, got %d", maxMetadataItems, len(meta))
	}
	size := 0
	for _, k := range slices.Sorted(maps.Keys(meta)) {
		size += len(k) + len(meta[k])
		s.meta = append(s.meta, store.Item{Key: k, Value: []byte(meta[k])})
	}
	if size > maxMetadataBytes {
		return badRequest("Session level metadata size is limited to %d, got %d", maxMetadataBytes, size)
	}
	s.metaBytes = size + itemBytes*len(s.meta)
	return nil
}

// queuedWriteResponse is a response and the bytes that its request still holds in the session's flow gate.
type queuedWriteResponse struct {
	m    *writeFromServer
	held int64
}

func newWriteSession(t *topic, id string) *writeSession {
	return &writeSession{
		topic: t, id: id, flow: ingress.NewGate(sessionInflightBytes),
		ending: make(chan struct{}), wake: make(chan struct{}, 1),
	}
}

// respond queues a response. The request's bytes leave the flow gate only once the response has been sent, which
// bounds the outbox of a client that does not read.
func (s *writeSession) respond(m *writeFromServer, held int64) {
	taken := s.offer(m)
	if taken {
		s.flow.Free(held)
	}
	s.mu.Lock()
	if !taken {
		s.outbox = append(s.outbox, queuedWriteResponse{m, held})
	}
	s.pending--
	quiet := taken && len(s.outbox) == 0 && !s.eof
	s.mu.Unlock()
	if !quiet {
		s.signal()
	}
}

// run sends the queued responses until the session ends. Only offer also sends on the stream.
func (s *writeSession) run(stream writeStream) error {
	control := s.topic.srv.opts.Control
	for {
		select {
		case <-s.ending:
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.endErr
		case <-s.wake:
		}
		if held := control.heldAcks(s.topic.entry.path); held != nil {
			select {
			case <-held:
			case <-s.ending:
				continue
			}
		}
		s.mu.Lock()
		if s.sending { // the sender signals afterwards
			s.mu.Unlock()
			continue
		}
		out := s.outbox
		s.outbox = nil
		s.sending = len(out) > 0
		finished := s.eof && s.pending == 0
		s.mu.Unlock()
		for _, a := range out {
			if err := stream.Send(a.m); err != nil {
				return nil // the client has disconnected
			}
			s.flow.Free(a.held)
		}
		s.mu.Lock()
		s.sending = false
		s.mu.Unlock()
		if finished {
			return nil
		}
	}
}

// receive reads the stream until it ends or the session does.
func (s *writeSession) receive(stream writeStream) {
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			s.mu.Lock()
			s.eof = true
			s.mu.Unlock()
			s.signal()
			return
		}
		if err != nil {
			s.end(nil)
			return
		}
		if err := s.handle(stream.Context(), m); err != nil {
			s.end(err)
			return
		}
	}
}

func (s *writeSession) handle(ctx context.Context, m *writeFromClient) error {
	switch m := m.GetClientMessage().(type) {
	case *Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest:
		return s.write(ctx, m.WriteRequest)
	case *Ydb_Topic.StreamWriteMessage_FromClient_UpdateTokenRequest:
		if err := s.flow.Acquire(ctx, s.ending, messageOverhead); err != nil {
			return err
		}
		s.expectResponse()
		s.respond(&writeFromServer{
			Status: Ydb.StatusIds_SUCCESS,
			ServerMessage: &Ydb_Topic.StreamWriteMessage_FromServer_UpdateTokenResponse{
				UpdateTokenResponse: &Ydb_Topic.UpdateTokenResponse{},
			},
		}, messageOverhead)
		return nil
	case *Ydb_Topic.StreamWriteMessage_FromClient_InitRequest:
		return badRequest("got second init request")
	default:
		return badRequest("'client_message' is not set")
	}
}

func (s *writeSession) expectResponse() {
	s.mu.Lock()
	s.pending++
	s.mu.Unlock()
}

func (s *writeSession) write(ctx context.Context, req *Ydb_Topic.StreamWriteMessage_WriteRequest) error {
	if req.GetTx() != nil {
		return statusf(Ydb.StatusIds_UNSUPPORTED, "transactions are not supported")
	}
	op, err := s.newWriteOp(req)
	if err != nil {
		return err
	}
	n := int64(op.size)
	defer s.topic.srv.ingress.Hold(ctx, n)() // until the store's queue accepts it, which bounds the writes that wait
	held, err := s.topic.srv.opts.Control.holdWrite(ctx, s)
	if err != nil {
		return err
	}
	if err := s.flow.Acquire(ctx, s.ending, n); err != nil {
		return err
	}
	if err := s.part.inflight.Acquire(ctx, s.ending, n); err != nil {
		s.flow.Free(n)
		return err
	}
	if op.throttled, err = s.throttle(ctx, op); err != nil {
		s.flow.Free(n)
		s.part.inflight.Free(n)
		return err
	}
	op.throttled += held
	s.expectResponse()
	if err := s.topic.srv.store.Submit(ctx, op); err != nil {
		s.flow.Free(n)
		s.part.inflight.Free(n)
		return fmt.Errorf("queueing a write: %w", err)
	}
	return nil
}

// newWriteOp validates a request and converts its messages to the stored form, which shares the request's
// memory.
func (s *writeSession) newWriteOp(req *Ydb_Topic.StreamWriteMessage_WriteRequest) (*writeOp, error) {
	msgs := req.GetMessages()
	if len(msgs) == 0 {
		return nil, badRequest("messages meta repeated fields are empty, write request contains no messages")
	}
	codec := req.GetCodec()
	if allowed := s.topic.config.Load().Codecs; codec <= 0 || (len(allowed) > 0 && !slices.Contains(allowed, codec)) {
		return nil, badRequest("bad write request - codec is invalid: %d", codec)
	}
	// Each message is charged this much in addition to its own data and metadata.
	each := messageOverhead + len(s.producer) + s.metaBytes
	if len(msgs) > maxRequestBytes/each {
		return nil, badRequest("bad write request - %d messages with %d bytes of producer id and session metadata each exceed the limit of %d bytes", len(msgs), each, maxRequestBytes)
	}
	op := &writeOp{s: s, msgs: make([]store.Message, len(msgs)), received: time.Now()}
	last := int64(0)
	for i, in := range msgs {
		seqNo := in.GetSeqNo()
		switch {
		case seqNo <= 0:
			return nil, badRequest("bad write request - sequence number must be greater than 0. Value at position %d has seq_no %d", i, seqNo)
		case seqNo <= last:
			return nil, badRequest("bad write request - sequence numbers are unsorted. Value %d at position %d is less than or equal to value %d", seqNo, i, last)
		case len(in.GetData()) > maxMessageBytes:
			return nil, badRequest("Too big message. Max message size is %d bytes, got %d", maxMessageBytes, len(in.GetData()))
		}
		last = seqNo
		out := &op.msgs[i]
		items, size, err := messageItems(in.GetMetadataItems())
		if err != nil {
			return nil, err
		}
		*out = store.Message{
			SeqNo: seqNo, Codec: codec, UncompressedSize: in.GetUncompressedSize(),
			CreatedSec: in.GetCreatedAt().GetSeconds(), CreatedNano: in.GetCreatedAt().GetNanos(),
			Producer: s.producer, SessionMeta: s.meta, Items: items, Data: in.GetData(),
		}
		op.charge += len(out.Data) + size + messageOverhead
		op.size += len(out.Data) + size + itemBytes*len(items) + each
	}
	if op.size > maxRequestBytes {
		return nil, badRequest("bad write request - its size of %d bytes exceeds the limit of %d", op.size, maxRequestBytes)
	}
	return op, nil
}

func messageItems(in []*Ydb_Topic.MetadataItem) ([]store.Item, int, error) {
	if len(in) == 0 {
		return nil, 0, nil
	}
	if len(in) > maxMetadataItems {
		return nil, 0, badRequest("Message level metadata is limited to %d items per message, got %d", maxMetadataItems, len(in))
	}
	size := 0
	items := make([]store.Item, len(in))
	for i, it := range in {
		size += len(it.GetKey()) + len(it.GetValue())
		items[i] = store.Item{Key: it.GetKey(), Value: it.GetValue()}
	}
	if size > maxMetadataBytes {
		return nil, 0, badRequest("Message level metadata size is limited to %d per message, got %d", maxMetadataBytes, size)
	}
	return items, size, nil
}
