package ydb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/internal/ondemand"
)

// ErrReadStopped is returned by Read when the server has revoked the partition session. A new
// Reader can continue.
var ErrReadStopped = errors.New("the server stopped the partition session")

// readFromMargin is subtracted from ReadRequest.Since. A restarted tablet knows the write times of its storage blobs
// only in seconds, so it can skip messages that are up to a second newer than read_from.
const readFromMargin = time.Second

// PartitionEndedError is returned by Read after the last message of a partition that was split.
// The partition will get no more messages.
type PartitionEndedError struct {
	Children []int64
}

func (e *PartitionEndedError) Error() string {
	return fmt.Sprintf("the partition has ended; its children are %v", e.Children)
}

// Message is one message of the log.
type Message struct {
	Offset     int64
	SeqNo      int64
	WriteTime  int64 // when the log accepted it, ms since the epoch
	Codec      int32
	ProducerID string
	Data       []byte
	Metadata   []*Ydb_Topic.MetadataItem
}

// ReadRequest says what to read.
type ReadRequest struct {
	Path      string // absolute
	Partition int64
	// Offset of the first message wanted. Reading starts later when retention has
	// removed it.
	Offset int64
	// AwaitOffset, if set, returns Offset. It is called once the server has offered the partition, so
	// that the offset can be looked up while the session opens. It must limit its own wait.
	AwaitOffset func() (int64, error)
	// Since lets the server skip messages written before it; zero skips none. Older messages may
	// still be returned.
	Since time.Time
	// CheckGaps makes a read with Since fail with [ErrHidden] if the server skips wanted messages that it still stores.
	// Reads without Since always do. The check can cost an extra read at the partition's start.
	CheckGaps bool
	// Credit is how many bytes the server may send before the first Grant.
	Credit int64
	// Idle reports that nobody needs messages at present, so that a silent session is not probed. It must not block.
	// If it is nil, the session never counts as idle.
	Idle func() bool
	// Bound limits memory use: a large read waits until the shared budget has room for it.
	Bound ReadBound
}

// Reader is one read session. A session that stops responding fails with ErrNoResponse.
type Reader struct {
	req     ReadRequest
	stream  Ydb_Topic_V1.TopicService_StreamReadClient
	cancel  context.CancelFunc
	session int64
	start   int64
	end     int64
	gate    gate

	next      atomic.Int64 // see Position
	credit    atomic.Int64 // bytes that the server may still send; excludes credit that waits for the memory budget
	granted   atomic.Int64 // flow-control credit, in bytes, that the server has not been told about yet
	statusDue atomic.Bool  // a status request is to be sent
	emptiedTo atomic.Int64 // the partition's end offset when it was last seen empty
	// expected is the partition's end offset, as the server last reported it.
	expected atomic.Int64
	// overdrawn means that earlier reads may have used up the partition's read quota, so a delay is expected. The next
	// response clears it.
	overdrawn atomic.Bool
	// large is the time of this session's last large response. Comparing the pointer with debt.large shows whether
	// the partition's latest large response went to this session or another.
	large atomic.Pointer[time.Time]
	// littleAfter is an offset from which the rest of the partition is estimated to be smaller than BacklogBytes, or
	// -1.
	littleAfter atomic.Int64
	// stallLimit is the longest time.Duration for which the read quota can delay messages; 0 = not determined yet.
	stallLimit atomic.Int64
	sender     *ondemand.Task
	// checkEmptied fetches the partition's current offset range, and sets r.emptiedTo if the partition is empty.
	checkEmptied func() (retention, error)
	describer    *ondemand.Task // fetches the partition's offsets and size
	limiter      *ondemand.Task // looks up the topic's write speed to set stallLimit
	canary       *ondemand.Task // tests whether the partition responds to reads
	sampler      *ondemand.Task // estimates the message size by reading the last messages
	samples      int            // attempts so far to estimate the message size
	watchdog     *Watchdog
	firstData    *time.Timer // wakes describer if the first messages are late; nil if none were expected

	// These belong to the goroutine that calls Read.
	filtering bool      // ReadRequest.Since may exclude all remaining messages, so getting none is no failure
	stalled   time.Time // when messages became overdue; zero if they are not
	ended     error     // what Read returns from now on
	// lastWritten is the write time of the last message that Read has returned.
	lastWritten time.Time
	// checkGap returns an error if the server has skipped offsets whose messages it may still store. It is nil if
	// skipped offsets are not checked.
	checkGap func(gap) error
}

// OpenReader starts a session and waits until the server has given it the partition, at most
// ResponseTimeout. ctx bounds the life of the Reader, not only the opening. A topic or partition
// that does not exist is an *Error with SCHEME_ERROR.
func OpenReader(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, req ReadRequest) (*Reader, error) {
	ctx, cancel := context.WithCancel(ctx)
	r := &Reader{req: req, cancel: cancel, filtering: !req.Since.IsZero()}
	began := time.Now()
	if err := Await(cancel, func() error { return r.open(ctx, topics) }); err != nil {
		cancel()
		return nil, fmt.Errorf("reading %s partition %d from %d: %w", req.Path, req.Partition, req.Offset, err)
	}
	r.next.Store(max(r.req.Offset, r.start))
	r.expected.Store(r.end)
	r.littleAfter.Store(-1)
	r.gate.messageBytes = req.Bound.MessageBytes
	r.gate.endSeen = time.Now()
	r.sender = ondemand.New(r.sendRequests)
	r.canary = ondemand.New(func() { r.runCanary(ctx, topics) })
	r.sampler = ondemand.New(func() { r.runSample(ctx, topics) })
	r.watch(ctx, topics, time.Since(began))
	r.watchGaps(ctx, topics)
	r.Grant(req.Credit)
	return r, nil
}

func (r *Reader) open(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient) error {
	if err := r.requestPartition(ctx, topics); err != nil {
		return err
	}
	return r.acceptPartition()
}

// requestPartition begins the session without waiting for the server.
func (r *Reader) requestPartition(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, opts ...grpc.CallOption) error {
	req := &r.req
	stream, err := topics.StreamRead(ctx, opts...)
	if err != nil {
		return err
	}
	r.stream = stream
	settings := &Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{
		Path: req.Path, PartitionIds: []int64{req.Partition},
	}
	if !req.Since.IsZero() {
		settings.ReadFrom = timestamppb.New(readFrom(req.Since))
	}
	return r.send(&Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_InitRequest{
			InitRequest: &Ydb_Topic.StreamReadMessage_InitRequest{
				TopicsReadSettings:      []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{settings},
				AutoPartitioningSupport: true,
			},
		},
	})
}

// acceptPartition waits until the server offers the partition, and replies with the offset to read from.
func (r *Reader) acceptPartition() error {
	req := &r.req
	for {
		msg, err := receiveRead(r.stream)
		if err != nil {
			return err
		}
		start := msg.GetStartPartitionSessionRequest()
		if start == nil {
			continue // InitResponse
		}
		r.session = start.GetPartitionSession().GetPartitionSessionId()
		r.start = start.GetPartitionOffsets().GetStart()
		r.end = start.GetPartitionOffsets().GetEnd()
		if req.AwaitOffset != nil {
			if req.Offset, err = req.AwaitOffset(); err != nil {
				return err
			}
		}
		return r.send(&Ydb_Topic.StreamReadMessage_FromClient{
			ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_StartPartitionSessionResponse{
				StartPartitionSessionResponse: &Ydb_Topic.StreamReadMessage_StartPartitionSessionResponse{
					PartitionSessionId: r.session,
					ReadOffset:         new(req.Offset),
				},
			},
		})
	}
}

// send sends a request. If the server has ended the stream, gRPC returns io.EOF instead of the cause. That is no
// error here, because the next receive returns the cause.
func (r *Reader) send(request *Ydb_Topic.StreamReadMessage_FromClient) error {
	err := r.stream.Send(request)
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// readFrom returns a value for the server's read_from filter that includes every message written at or after t. It is
// never negative, which the server rejects.
func readFrom(t time.Time) time.Time {
	return time.UnixMilli(max(0, t.Add(-readFromMargin).UnixMilli()))
}

// Bounds returns the offsets that the server reported when the session opened. end is the offset after the last
// message. start is only a lower bound of the first message's offset, because retention may have removed more
// messages, or all of them.
func (r *Reader) Bounds() (start, end int64) { return r.start, r.end }

// Position returns the next offset to read. Read returns only messages at or above it.
func (r *Reader) Position() int64 { return r.next.Load() }

// ExpectMessages declares that at least one message passes the ReadRequest.Since filter, so that the
// session fails if the server sends none.
func (r *Reader) ExpectMessages() { r.filtering = false }

// sendRequests is the only sender once the session is open. It has its own goroutine because
// the receiver must never block in a send: the server may itself be blocked sending the reason
// why it is ending the session.
func (r *Reader) sendRequests() {
	r.checkTurn()
	if bytes := r.granted.Swap(0); bytes != 0 {
		_ = r.stream.Send(CreditRequest(bytes)) // Read reports the failure
	}
	if r.statusDue.Swap(false) {
		_ = r.stream.Send(StatusRequest(r.session)) // Read reports the failure
	}
}

// CreditRequest allows the server to send this many more bytes.
func CreditRequest(bytes int64) *Ydb_Topic.StreamReadMessage_FromClient {
	return &Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_ReadRequest{
			ReadRequest: &Ydb_Topic.StreamReadMessage_ReadRequest{BytesSize: bytes},
		},
	}
}

// StatusRequest asks for the status of a partition session. It serves as a probe: the node that holds the session
// responds from memory. Before YDB 25.4, the status response waits behind any read in flight.
func StatusRequest(partitionSession int64) *Ydb_Topic.StreamReadMessage_FromClient {
	return &Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_PartitionSessionStatusRequest{
			PartitionSessionStatusRequest: &Ydb_Topic.StreamReadMessage_PartitionSessionStatusRequest{
				PartitionSessionId: partitionSession,
			},
		},
	}
}

// Read waits for messages. It returns those of one response, in offset order, and the credit in
// bytes that they used. It returns no messages if retention has emptied the partition;
// Position has then advanced to where the next message will be written. It returns ErrHidden instead of
// skipping messages that the server still stores.
func (r *Reader) Read() (messages []Message, cost int64, err error) {
	for r.ended == nil {
		r.Processed()
		r.watchdog.Waiting()
		msg, err := receiveRead(r.stream)
		if err := r.watchdog.heard(err); err != nil {
			return nil, 0, err
		}
		switch {
		case msg.GetReadResponse() != nil:
			messages, cost, err = r.take(msg.GetReadResponse())
			if len(messages) > 0 {
				return messages, cost, nil
			}
		case msg.GetPartitionSessionStatusResponse() != nil:
			err = r.noteStatus(msg.GetPartitionSessionStatusResponse())
		case msg.GetEndPartitionSession() != nil:
			err = r.noteSplit(msg.GetEndPartitionSession())
		case msg.GetStopPartitionSessionRequest() != nil:
			err = ErrReadStopped
		}
		if err != nil {
			return nil, 0, err
		}
		if end := r.emptiedTo.Load(); end > r.next.Load() {
			r.advance(end)
			return nil, 0, nil
		}
	}
	return nil, 0, r.ended
}

// noteSplit handles the end of a split partition. The server does not say at which offset the partition ends, so
// noteSplit describes the partition.
func (r *Reader) noteSplit(end *Ydb_Topic.StreamReadMessage_EndPartitionSession) error {
	held, err := r.checkEmptied()
	if err != nil {
		r.ended = err
		return err
	}

	r.ended = &PartitionEndedError{Children: end.GetChildPartitionIds()}
	if held.start >= held.end {
		return nil
	}
	return r.maySkipTo(held.end)
}

// take returns the messages of a response and the flow-control credit, in bytes, that they used.
func (r *Reader) take(response *Ydb_Topic.StreamReadMessage_ReadResponse) (messages []Message, cost int64, err error) {
	messages = flatten(response)
	cost = response.GetBytesSize()
	r.noteResponse(len(messages), cost)
	r.credit.Add(-cost)
	for len(messages) > 0 && messages[0].Offset < r.next.Load() {
		messages = messages[1:] // already skipped: retention removed it while the response was in flight
	}
	if len(messages) == 0 {
		r.Grant(cost)
		return nil, 0, nil
	}

	r.noteCost(cost)
	if err := r.maySkipTo(messages[0].Offset); err != nil {
		return nil, 0, err
	}

	last := &messages[len(messages)-1]
	r.filtering = false
	r.lastWritten = time.UnixMilli(last.WriteTime)
	r.advance(last.Offset + 1)
	return messages, cost, nil
}

func (r *Reader) advance(position int64) {
	r.next.Store(position)
	r.stallLimit.Store(0) // Recompute at the next long delay, because the topic's write speed may change.
	r.stalled = time.Time{}
}

// Upto passes the messages below the given end offset to visit, in order, until none is left or visit returns false.
// It replenishes the credit as it reads. Messages that retention has removed are skipped. If end is beyond the end of
// an active partition, it waits for more to be written. Errors are those of Read.
func (r *Reader) Upto(end int64, visit func(*Message) (more bool)) error {
	r.ExpectMessages()
	for r.Position() < end {
		messages, cost, err := r.Read()
		if _, ended := errors.AsType[*PartitionEndedError](err); ended {
			return nil
		}
		if err != nil {
			return err
		}
		for i := range messages {
			if m := &messages[i]; m.Offset >= end || !visit(m) {
				return nil
			}
		}
		if r.Position() < end {
			r.Grant(cost)
		}
	}
	return nil
}

// Close ends the session and waits for its goroutines. A Read in progress fails.
func (r *Reader) Close() {
	r.cancel()
	r.gate.close()
	r.watchdog.Stop()
	if r.firstData != nil {
		r.firstData.Stop()
	}
	r.describer.Close()
	r.limiter.Close()
	r.canary.Close()
	r.sampler.Close()
	r.sender.Close()
}

// receiveRead returns the next message of a read session, and an error if its status is a failure.
func receiveRead(stream Ydb_Topic_V1.TopicService_StreamReadClient) (*Ydb_Topic.StreamReadMessage_FromServer, error) {
	msg, err := stream.Recv()
	if err != nil {
		return nil, err
	}
	if err := Check(msg.GetStatus(), msg.GetIssues()); err != nil {
		return nil, err
	}
	return msg, nil
}

func flatten(response *Ydb_Topic.StreamReadMessage_ReadResponse) []Message {
	n := 0
	for _, p := range response.GetPartitionData() {
		for _, b := range p.GetBatches() {
			n += len(b.GetMessageData())
		}
	}
	messages := make([]Message, 0, n)
	for _, p := range response.GetPartitionData() {
		for _, b := range p.GetBatches() {
			written := b.GetWrittenAt().AsTime().UnixMilli()
			// Some YDB versions return codec 0 for a record that was stored without a codec. No version accepts 0 in
			// a write, so report it as RAW.
			codec := cmp.Or(b.GetCodec(), int32(Ydb_Topic.Codec_CODEC_RAW))
			for _, m := range b.GetMessageData() {
				messages = append(messages, Message{
					Offset:     m.GetOffset(),
					SeqNo:      m.GetSeqNo(),
					WriteTime:  written,
					Codec:      codec,
					ProducerID: b.GetProducerId(),
					Data:       m.GetData(),
					Metadata:   m.GetMetadataItems(),
				})
			}
		}
	}
	return messages
}
