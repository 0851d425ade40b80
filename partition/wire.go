package partition

import (
	"sync"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// wire is the stream of a write session that is open. To a server in this process the goroutine that
// brings messages sends them, and the one that makes them durable brings the answer: on
// the way of a message no goroutine waits but its own. To a server elsewhere the producer's
// goroutines send and receive, which may take waiting.
type wire struct {
	stream Ydb_Topic_V1.TopicService_StreamWriteClient
	direct *ydb.Direct // nil: the server is elsewhere

	// turn is held from when a request is taken from the queue until it is sent.
	turn   sync.Mutex
	closed bool
	next   *Ydb_Topic.StreamWriteMessage_FromClient // taken, and refused by direct
}

func newWire(stream Ydb_Topic_V1.TopicService_StreamWriteClient) *wire {
	return &wire{stream: stream, direct: ydb.DirectOf(stream)}
}

// open lets messages onto the wire.
func (pr *producer) open(w *wire) {
	if w.direct != nil {
		w.direct.Take(pr.answered)
	}
	pr.wire.Store(w)
}

// shut ends the use of the wire: nothing is sent any more, and no answer comes.
func (pr *producer) shut(w *wire) {
	pr.wire.Store(nil)
	w.turn.Lock()
	w.closed = true
	w.turn.Unlock()
	if w.direct != nil {
		w.direct.Take(nil)
	}
}

// take makes the next request of the queue. The caller has the turn.
func (w *wire) take(pr *producer) *Ydb_Topic.StreamWriteMessage_FromClient {
	m := w.next
	if w.next = nil; m != nil {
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

// send sends one request, if there is one that may go; it may wait for the server.
func (pr *producer) send(w *wire) (sent bool, err error) {
	w.turn.Lock()
	defer w.turn.Unlock()
	m := w.take(pr)
	if m == nil {
		return false, nil
	}
	return true, w.stream.Send(m)
}

// hurry sends what the server takes at once, and leaves the rest to the run goroutine.
func (pr *producer) hurry() {
	w := pr.wire.Load()
	if w == nil || w.direct == nil {
		pr.nudge()
		return
	}
	for pr.offer(w) {
	}
}

// offer sends one request; false when it was the last.
func (pr *producer) offer(w *wire) bool {
	if !w.turn.TryLock() {
		pr.nudge() // the holder of the turn may have looked at the queue already
		return false
	}
	defer w.turn.Unlock()
	if w.closed {
		pr.nudge()
		return false
	}
	m := w.take(pr)
	if m == nil {
		return false
	}
	if !w.direct.Offer(m) {
		w.next = m
		pr.nudge()
		return false
	}
	return true
}

// answered takes an acknowledgement from a server in this process. What else comes, and
// what is wrong, is received in order.
func (pr *producer) answered(m any) bool {
	answer, ok := m.(*Ydb_Topic.StreamWriteMessage_FromServer)
	if !ok || ydb.Check(answer.GetStatus(), answer.GetIssues()) != nil {
		return false
	}
	response := answer.GetWriteResponse()
	if response == nil || pr.acknowledge(response) != nil {
		return false
	}
	pr.hurry()
	return true
}
