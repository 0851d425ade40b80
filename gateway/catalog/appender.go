package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/codec"
	"sqsgate/internal/repeats"
	"sqsgate/internal/ydb"
)

const (
	maxPending      = 1024     // records that wait to be written or to come back
	maxPendingBytes = 64 << 20 // of records that wait to be written
	// maxRequestBytes is of one write request, one record apart. The next one waits until the server's write
	// quota has made up for it: 8 s at the 128 KiB/s that a cluster may give.
	maxRequestBytes = 1 << 20
	// slowestQuota is that write quota, in bytes per second.
	slowestQuota = 128 << 10
	// maxQuotaWait bounds how much longer than ydb.ResponseTimeout a write may take because of it.
	maxQuotaWait = 10 * time.Second
)

var errBacklog = errors.New("too many catalogue records are waiting")

// appender owns the write session of the log. Its producer id is new in every
// process and its sequence numbers grow by one, so that what a broken session
// leaves unanswered can be sent again: the server skips what it has.
type appender struct {
	topics   Ydb_Topic_V1.TopicServiceClient
	topic    string
	producer string
	drained  time.Time // when the slowest quota has caught up with what was written; owned by run
	logger   *slog.Logger
	wake     chan struct{}

	mu      sync.Mutex
	next    int64
	unsaid  []pendingRecord // not yet acknowledged, by seqno
	bytes   int
	waiters map[int64]chan outcome
	// waitingSince is when the wait for the next acknowledgement began, zero if none is due. It
	// outlasts the records' callers. failure is why a session has ended since the last one.
	waitingSince time.Time
	failure      error
}

type pendingRecord struct {
	seq  int64
	data []byte
	at   time.Time
}

func newAppender(topics Ydb_Topic_V1.TopicServiceClient, topic, producer string, logger *slog.Logger) *appender {
	return &appender{
		topics: topics, topic: topic, producer: producer, logger: logger,
		wake: make(chan struct{}, 1), next: 1, waiters: map[int64]chan outcome{},
	}
}

// add queues a record and returns its seqno and the channel on which answer
// answers. The caller must call forget when it stops waiting.
func (a *appender) add(data []byte) (int64, <-chan outcome, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.waiters) >= maxPending || len(a.unsaid) >= maxPending || a.bytes+len(data) > maxPendingBytes {
		return 0, nil, unavailable(errBacklog)
	}
	if a.waitingSince.IsZero() {
		a.waitingSince = time.Now()
	}
	seq := a.next
	a.next++
	a.unsaid = append(a.unsaid, pendingRecord{seq: seq, data: data, at: time.Now()})
	a.bytes += len(data)
	answer := make(chan outcome, 1)
	a.waiters[seq] = answer
	select {
	case a.wake <- struct{}{}:
	default:
	}
	return seq, answer, nil
}

// answer answers the caller that wrote the record with this seqno.
func (a *appender) answer(seq int64, o outcome) {
	a.mu.Lock()
	answer := a.waiters[seq]
	delete(a.waiters, seq)
	a.mu.Unlock()
	if answer != nil {
		answer <- o
	}
}

// forget ends the wait for a record. If it is not in the log yet it is not
// written any more, unless it is under way just now: what no caller waits for must
// not take effect minutes later.
func (a *appender) forget(seq int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.waiters, seq)
	for i := range a.unsaid {
		if a.unsaid[i].seq == seq {
			a.bytes -= len(a.unsaid[i].data)
			// A new array: a batch under way shares the old one.
			a.unsaid = slices.Concat(a.unsaid[:i], a.unsaid[i+1:])
			return
		}
	}
}

// run writes until ctx ends. It opens a session only when there is something to
// write.
func (a *appender) run(ctx context.Context) {
	var line repeats.Line
	for failures := 0; ; failures++ {
		if !a.await(ctx) {
			return
		}
		progress, err := a.session(ctx)
		if ctx.Err() != nil {
			return
		}
		a.mu.Lock()
		a.failure = err
		a.mu.Unlock()
		if progress {
			failures = 0
			line.Over()
		}
		if line.News(err) {
			a.logger.LogAttrs(ctx, slog.LevelWarn, "catalogue write session ended, opening another",
				slog.String("topic", a.topic), slog.Any("error", err))
		}
		if !sleep(ctx, failures) {
			return
		}
	}
}

// await waits for a record to write; false when ctx ended.
func (a *appender) await(ctx context.Context) bool {
	for {
		if len(a.batch()) > 0 {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-a.wake:
		}
	}
}

// batch returns the records of the next request.
func (a *appender) batch() []pendingRecord {
	a.mu.Lock()
	defer a.mu.Unlock()
	size := 0
	for i := range a.unsaid {
		size += len(a.unsaid[i].data)
		if i > 0 && size > maxRequestBytes {
			return a.unsaid[:i:i]
		}
	}
	return a.unsaid[:len(a.unsaid):len(a.unsaid)]
}

// acknowledged drops the records up to seq: they are in the log.
func (a *appender) acknowledged(seq int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := 0
	for n < len(a.unsaid) && a.unsaid[n].seq <= seq {
		a.bytes -= len(a.unsaid[n].data)
		n++
	}
	if a.unsaid = a.unsaid[n:]; n > 0 {
		a.waitingSince, a.failure = time.Time{}, nil
		if len(a.unsaid) > 0 {
			a.waitingSince = time.Now()
		}
	}
	if len(a.unsaid) == 0 {
		a.unsaid = nil // An empty slice would keep the acknowledged records alive.
	}
}

// session writes through one stream until it breaks. One request is under way at
// a time; records that queue up meanwhile make the next one.
func (a *appender) session(ctx context.Context) (progress bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, last, err := ydb.OpenWriter(ctx, a.topics, a.topic, 0, a.producer)
	if err != nil {
		return false, fmt.Errorf("opening the write session: %w", err)
	}
	a.acknowledged(last)
	for {
		if !a.await(ctx) {
			return progress, ctx.Err()
		}
		batch := a.batch()
		if len(batch) == 0 {
			continue // its callers gave up
		}
		err := ydb.AwaitFor(a.ackTimeout(batch), cancel, func() error {
			if err := ydb.SendWrite(stream, writeRequest(batch)); err != nil {
				return err
			}
			for seq := int64(0); seq < batch[len(batch)-1].seq; {
				msg, err := ydb.ReceiveWrite(stream)
				if err != nil {
					return err
				}
				if acks := msg.GetWriteResponse().GetAcks(); len(acks) > 0 {
					seq, progress = acks[len(acks)-1].GetSeqNo(), true
					a.acknowledged(seq)
				}
			}
			return nil
		})
		if err != nil {
			return progress, fmt.Errorf("writing: %w", err)
		}
	}
}

// ackTimeout counts a batch as written and returns how long its acknowledgement may take.
func (a *appender) ackTimeout(batch []pendingRecord) time.Duration {
	wait := max(0, time.Until(a.drained))
	for i := range batch {
		wait += time.Duration(len(batch[i].data)) * time.Second / slowestQuota
	}
	wait = min(wait, maxQuotaWait)
	a.drained = time.Now().Add(wait)
	return ydb.ResponseTimeout + wait
}

func writeRequest(batch []pendingRecord) *Ydb_Topic.StreamWriteMessage_FromClient {
	messages := make([]*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData, len(batch))
	for i := range batch {
		messages[i] = &Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{
			SeqNo: batch[i].seq, CreatedAt: timestamppb.New(batch[i].at),
			Data: batch[i].data, UncompressedSize: int64(len(batch[i].data)),
		}
	}
	return &Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{
			WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{Messages: messages, Codec: codec.Raw},
		},
	}
}
