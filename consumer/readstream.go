package consumer

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ondemand"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// drainTimeout bounds how long a graceful end waits for its last messages.
const drainTimeout = time.Second

// readStream is an open read session of a queue's consumer, used to commit offsets. It never requests
// data. Each owner reads its own, so one partition's backlog cannot use up the credit of another.
type readStream struct {
	stream Ydb_Topic_V1.TopicService_StreamReadClient
	cancel context.CancelFunc // ends the stream
	// named holds the sorted partitions that a shard's session has asked for. outdated is set when it is
	// ended for lacking a newer one.
	named    []int64
	outdated atomic.Bool

	// outbox holds the messages to send: at most one response and one commit per partition. A
	// separate goroutine sends them, because the receiving goroutine would deadlock if it blocked
	// in a send while the server does too.
	outMu  sync.Mutex
	outbox []outgoing
	sender *ondemand.Task
	// commits holds the end of the last commit of each partition session. outMu guards it.
	commits map[int64]int64

	// suspect is set when an owner has failed, until the session is next probed. If another gateway has
	// fenced that owner, the session may have lost the message that revoked the partition.
	suspect atomic.Bool
}

// outgoing is a message to send or, if msg is nil, a marker whose reached channel is closed once all
// earlier messages are sent.
type outgoing struct {
	msg     *Ydb_Topic.StreamReadMessage_FromClient
	reached chan struct{}
}

func newReadStream(stream Ydb_Topic_V1.TopicService_StreamReadClient, cancel context.CancelFunc) *readStream {
	r := &readStream{stream: stream, cancel: cancel, commits: make(map[int64]int64)}
	r.sender = ondemand.New(r.sendAll)
	return r
}

// close ends the stream and waits for the sender.
func (r *readStream) close() {
	r.cancel()
	r.sender.Close()
}

// receive returns the next message, and an error if its status is a failure.
func (r *readStream) receive() (*Ydb_Topic.StreamReadMessage_FromServer, error) {
	msg, err := r.stream.Recv()
	if err != nil {
		return nil, err
	}
	return msg, ydb.Check(msg.GetStatus(), msg.GetIssues())
}

// noteCommit records that the server owes a response to a commit.
func (r *readStream) noteCommit(partitionSession, to int64) {
	r.outMu.Lock()
	defer r.outMu.Unlock()
	r.commits[partitionSession] = to
}

// unconfirmed reports whether a commit has no response yet. ownerOf looks up a partition session.
func (r *readStream) unconfirmed(ownerOf func(int64) *owner) bool {
	r.outMu.Lock()
	defer r.outMu.Unlock()
	maps.DeleteFunc(r.commits, func(id, to int64) bool {
		o := ownerOf(id)
		return o == nil || o.committed.Load() >= to
	})
	return len(r.commits) > 0
}

// drain waits until what was queued before has been sent.
func (r *readStream) drain(ctx context.Context) {
	mark := outgoing{reached: make(chan struct{})}
	r.queue(mark)
	retry.Wait(ctx, drainTimeout, mark.reached)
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
			_ = r.stream.Send(o.msg) // Recv reports the error
		}
	}
}
