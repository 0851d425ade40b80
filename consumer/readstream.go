package consumer

import (
	"context"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ondemand"
)

// drainTimeout bounds how long a graceful end waits for its last messages.
const drainTimeout = time.Second

// readStream is an open read session of a queue's consumer, to commit offsets with. It never
// asks for data, which each owner reads for itself, so that one partition's backlog cannot
// use up the credit of another.
type readStream struct {
	stream Ydb_Topic_V1.TopicService_StreamReadClient

	// outbox holds what is to be sent: at most an answer and a commit for each
	// partition. A goroutine of its own sends it, because the receiving one must not
	// wait in a send while the server is in one, too.
	outMu  sync.Mutex
	outbox []outgoing
	sender *ondemand.Task
}

// outgoing is a message to send, or, without one, a mark: reached is closed when
// everything before it was sent.
type outgoing struct {
	msg     *Ydb_Topic.StreamReadMessage_FromClient
	reached chan struct{}
}

func newReadStream(stream Ydb_Topic_V1.TopicService_StreamReadClient) *readStream {
	r := &readStream{stream: stream}
	r.sender = ondemand.New(r.sendAll)
	return r
}

// close waits for the sender, once the context of the stream has ended.
func (r *readStream) close() { r.sender.Close() }

// drain waits until what was queued before has been sent.
func (r *readStream) drain(ctx context.Context) {
	mark := outgoing{reached: make(chan struct{})}
	r.queue(mark)
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	select {
	case <-mark.reached:
	case <-ctx.Done():
	}
}

func (r *readStream) queue(o outgoing) {
	r.outMu.Lock()
	r.outbox = append(r.outbox, o)
	r.outMu.Unlock()
	r.sender.Wake()
}

func (r *readStream) sendAll() {
	r.outMu.Lock()
	messages := r.outbox
	r.outbox = nil
	r.outMu.Unlock()
	for _, o := range messages {
		if o.msg == nil {
			close(o.reached)
		} else {
			_ = r.stream.Send(o.msg) // Recv tells why it fails
		}
	}
}
