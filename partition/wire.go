package partition

import (
	"sync"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// wire is the stream of an open write session. With an in-process server, the caller's goroutine
// sends its own messages and the goroutine that makes them durable delivers the response, so no other
// goroutine has to be woken. With a remote server, the producer's goroutines send and receive, which
// may block.
type wire struct {
	stream Ydb_Topic_V1.TopicService_StreamWriteClient
	direct *ydb.Direct // nil for a remote server

	// sendMu is held from when a request is taken from the queue until it is sent.
	sendMu sync.Mutex
	closed bool
	next   *Ydb_Topic.StreamWriteMessage_FromClient // a request that Direct.Offer declined; it is sent next
}

func newWire(stream Ydb_Topic_V1.TopicService_StreamWriteClient) *wire {
	return &wire{stream: stream, direct: ydb.DirectOf(stream)}
}

func (pr *producer) open(w *wire) {
	if w.direct != nil {
		w.direct.Take(pr.onResponse)
	}
	pr.wire.Store(w)
}

// shut detaches the stream from the producer. Afterwards nothing is sent on the stream, and none of its responses is
// delivered.
func (pr *producer) shut(w *wire) {
	pr.wire.Store(nil)
	w.sendMu.Lock()
	w.closed = true
	w.sendMu.Unlock()
	if w.direct != nil {
		w.direct.Take(nil)
	}
}

// take returns the next request to send, or nil. The caller holds sendMu.
func (w *wire) take(pr *producer) *Ydb_Topic.StreamWriteMessage_FromClient {
	m := w.next
	w.next = nil
	if m != nil {
		return m
	}
	request := pr.take(w.direct != nil)
	if request == nil {
		return nil
	}
	return &Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: request},
	}
}

// send sends one request if one is ready. It may block on the server.
func (pr *producer) send(w *wire) (sent bool, err error) {
	w.sendMu.Lock()
	defer w.sendMu.Unlock()
	m := w.take(pr)
	if m == nil {
		return false, nil
	}
	return true, rejectOversized(w.stream.Send(m))
}

// trySend sends what the server accepts without blocking, and leaves the rest to the run goroutine.
func (pr *producer) trySend() {
	w := pr.wire.Load()
	if w == nil || w.direct == nil {
		pr.wakeUp()
		return
	}
	pr.offer(w) // One request is enough: onResponse sends the next.
}

// offer sends one request without blocking. The server may respond before offer returns.
func (pr *producer) offer(w *wire) {
	if !w.sendMu.TryLock() {
		pr.wakeUp() // the lock holder may have missed the new messages, so let the run goroutine send them
		return
	}
	defer w.sendMu.Unlock()
	if w.closed {
		pr.wakeUp()
	} else if m := w.take(pr); m != nil && !w.direct.Offer(m) {
		w.next = m
		pr.wakeUp()
	}
}

// onResponse handles an acknowledgement from an in-process server. It returns false for errors and
// other responses, which then go to the receiving goroutine in order.
func (pr *producer) onResponse(m any) bool {
	msg, ok := m.(*Ydb_Topic.StreamWriteMessage_FromServer)
	if !ok || ydb.Check(msg.GetStatus(), msg.GetIssues()) != nil {
		return false
	}
	response := msg.GetWriteResponse()
	if response == nil || pr.acknowledge(response) != nil {
		return false
	}
	if pr.hasQueued() {
		pr.trySend()
	}
	return true
}
