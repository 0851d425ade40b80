package appender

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
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

const (
	maxPending      = 1024     // records waiting to be written or read back
	maxPendingBytes = 64 << 20 // total size of the records waiting to be written
	// maxRequestBytes bounds a write request with more than one record. The next request waits until the
	// server's write quota has recovered, which takes 8 s at the 128 KiB/s that a YDB cluster may impose.
	maxRequestBytes = 1 << 20
	// slowestQuota is the smallest write quota that a YDB cluster may impose, in bytes per second.
	slowestQuota = 128 << 10
	// maxQuotaWait bounds how much longer than ydb.ResponseTimeout a write may take while it waits for the write
	// quota.
	maxQuotaWait = 10 * time.Second
)

// ErrBacklog means that too many records, or too many bytes, are waiting.
var ErrBacklog = errors.New("too many catalog records are pending")

// Options configures an Appender. All fields but Check are required.
type Options struct {
	// Topics is the client of the topic server.
	Topics Ydb_Topic_V1.TopicServiceClient
	// Topic is the path of the log. The records go to its partition 0.
	Topic string
	// Producer is the producer ID. It must not have written to the log before.
	Producer string
	// Logger receives the failures of write sessions.
	Logger *slog.Logger
	// Check is called when a session has opened. If it fails, the session ends without a write.
	Check func(context.Context) error
}

// Appender owns the write session of the log. Its producer ID is new in every process and its
// sequence numbers are consecutive, so unacknowledged records can be resent after a session
// fails: the server skips duplicates. O is the outcome of a record, which Complete passes to the
// caller of Add.
type Appender[O any] struct {
	topics      Ydb_Topic_V1.TopicServiceClient
	topic       string
	producer    string
	drained     time.Time // when the writes so far will have passed through a quota of slowestQuota; owned by Run
	slowOpening bool      // the last attempt to open a session timed out; owned by Run
	logger      *slog.Logger
	check       func(context.Context) error
	wake        chan struct{}

	mu      sync.Mutex
	next    int64
	unacked []pendingRecord // not yet acknowledged, by seqno
	bytes   int
	waiters map[int64]chan O
	// waitingSince is when the wait for the next acknowledgement began, or zero if none is expected. It stays set
	// after callers abandon their records. failure is the latest session error since the last acknowledgement.
	waitingSince time.Time
	failure      error
}

type pendingRecord struct {
	seq  int64
	data []byte
	at   time.Time
}

// New returns an Appender. It queues records immediately, and writes them while Run runs.
func New[O any](opts Options) *Appender[O] {
	return &Appender[O]{
		topics: opts.Topics, topic: opts.Topic, producer: opts.Producer, logger: opts.Logger, check: opts.Check,
		wake: make(chan struct{}, 1), next: 1, waiters: map[int64]chan O{},
	}
}

// Add queues a record. It returns the record's sequence number and the channel that receives its outcome. The caller
// must call Abandon if it stops waiting. The only error is ErrBacklog.
func (a *Appender[O]) Add(data []byte) (int64, <-chan O, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.waiters) >= maxPending || len(a.unacked) >= maxPending || a.bytes+len(data) > maxPendingBytes {
		return 0, nil, ErrBacklog
	}
	if a.waitingSince.IsZero() {
		a.waitingSince = time.Now()
	}
	seq := a.next
	a.next++
	a.unacked = append(a.unacked, pendingRecord{seq: seq, data: data, at: time.Now()})
	a.bytes += len(data)
	result := make(chan O, 1)
	a.waiters[seq] = result
	select {
	case a.wake <- struct{}{}:
	default:
	}
	return seq, result, nil
}

// Complete passes the outcome to the caller that wrote the record with this sequence number.
func (a *Appender[O]) Complete(seq int64, o O) {
	a.mu.Lock()
	result := a.waiters[seq]
	delete(a.waiters, seq)
	a.mu.Unlock()
	if result != nil {
		result <- o
	}
}

// Abandon ends the wait for a record and removes it from the queue, so that it cannot take effect
// minutes after its caller gave up. A record that is already in flight may still be written.
func (a *Appender[O]) Abandon(seq int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.waiters, seq)
	for i := range a.unacked {
		if a.unacked[i].seq == seq {
			a.bytes -= len(a.unacked[i].data)
			// Allocate a new array, because an in-flight batch shares the old one.
			a.unacked = slices.Concat(a.unacked[:i], a.unacked[i+1:])
			return
		}
	}
}

// Run writes until ctx ends. It opens a session only when there is something to
// write.
func (a *Appender[O]) Run(ctx context.Context) {
	var line repeats.Line
	backoff := retry.Backoff{First: 20 * time.Millisecond, Last: time.Second}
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
			line.Reset()
		}
		if line.ShouldLog(err) {
			a.logger.LogAttrs(ctx, slog.LevelWarn, "catalog write session failed; reconnecting",
				slog.String("topic", a.topic), slog.Any("error", err))
		}
		if !backoff.Wait(ctx, failures) {
			return
		}
	}
}

// await waits for a record to write. It returns false if ctx ends first.
func (a *Appender[O]) await(ctx context.Context) bool {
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

func (a *Appender[O]) batch() []pendingRecord {
	a.mu.Lock()
	defer a.mu.Unlock()
	size := 0
	for i := range a.unacked {
		size += len(a.unacked[i].data)
		if i > 0 && size > maxRequestBytes {
			return a.unacked[:i:i]
		}
	}
	return a.unacked[:len(a.unacked):len(a.unacked)]
}

// acknowledged drops the records up to seq: they are in the log.
func (a *Appender[O]) acknowledged(seq int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := 0
	for n < len(a.unacked) && a.unacked[n].seq <= seq {
		a.bytes -= len(a.unacked[n].data)
		n++
	}
	a.unacked = a.unacked[n:]
	if n > 0 {
		a.waitingSince = time.Time{}
		a.failure = nil
		if len(a.unacked) > 0 {
			a.waitingSince = time.Now()
		}
	}
	if len(a.unacked) == 0 {
		a.unacked = nil // An empty slice would keep the acknowledged records alive.
	}
}

// session writes to one stream until it fails. One request is in flight at a time, and records
// queued in the meantime form the next request.
func (a *Appender[O]) session(ctx context.Context) (progress bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, last, err := ydb.OpenWriterWithin(ctx, a.openTimeout(), a.topics, a.topic, 0, a.producer)
	a.slowOpening = errors.Is(err, ydb.ErrNoResponse)
	if err != nil {
		return false, fmt.Errorf("opening the write session: %w", err)
	}
	if a.check != nil {
		if err := a.check(ctx); err != nil {
			return false, err
		}
	}
	a.acknowledged(last)
	for {
		if !a.await(ctx) {
			return progress, ctx.Err()
		}
		batch := a.batch()
		if len(batch) == 0 {
			continue // the callers have abandoned the queued records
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
					seq = acks[len(acks)-1].GetSeqNo()
					progress = true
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

// openTimeout returns how long opening a write session may take. The request waits behind the writes of all gateways,
// so the limit is doubled if the previous attempt timed out.
func (a *Appender[O]) openTimeout() time.Duration {
	if a.slowOpening {
		return 2 * ydb.ResponseTimeout
	}
	return ydb.ResponseTimeout
}

// ackTimeout returns how long the acknowledgement of a batch may take, including the wait for the write quota. It
// also adds the batch to the estimate of used quota (a.drained).
func (a *Appender[O]) ackTimeout(batch []pendingRecord) time.Duration {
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
