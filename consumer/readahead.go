package consumer

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/consumer/internal/bodies"
	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// skipBytes is how many bytes of unneeded messages are read rather than skipped. Skipping takes a
// new session, which is about three round trips; a cluster may limit reading to 2 MiB/s.
const skipBytes = 256 << 10

// hiddenRetry is the pause after ydb.ErrHidden, which means that the server does not return messages that it retains. Each
// attempt wastes up to two storage blobs of the read quota.
const hiddenRetry = 10 * time.Second

var errReadaheadMoved = errors.New("the readahead was moved")

// readahead streams a partition's messages to its event loop, which controls the flow. It reconnects automatically. It
// never repeats a message, and omits only messages that the event loop skips or that retention has removed.
type readahead struct {
	open func(ctx context.Context, offset int64) (*ydb.Reader, error)
	// admit is called before each response is passed to the event loop. After an error, the messages are read again.
	admit func(context.Context, []ydb.Message) error
	// sends is called next, and returns the sends that the response's messages repeat.
	sends func(context.Context, []ydb.Message) repeatedSends
	post  func(event)
	cache *bodies.Share // the partition's share of the body cache; each read response counts against it
	log   *slog.Logger
	// quota means that the server charges for a read even if it is cancelled. A seek therefore waits for the response in flight.
	quota bool

	mu     sync.Mutex
	reader *ydb.Reader
	next   int64 // offset of the next message wanted
	credit int64 // flow control: bytes that the server may still send
	limit  int64 // maximum credit; low after a skip, because another skip would discard the data in flight
	reset  bool  // a seek has changed the next offset, so the current reader is obsolete
	// skipTo is the target of a postponed seek if skipTo > next; see readahead.move.
	skipTo int64
	// unloaded is the size of the responses that the event loop has not processed yet, in bytes.
	unloaded int64

	started bool // belongs to the owner's goroutine
}

// start sets the maximum bytes in flight and starts to read at offset. If reading has already begun at a lower offset,
// it continues, and the unneeded messages are discarded or skipped later.
func (f *readahead) start(spawn func(func(context.Context)), offset, limit int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.limit = limit
	if !f.started {
		f.started = true
		f.next = offset
		spawn(f.run)
	}
}

// run reads until ctx ends or the topic is gone.
func (f *readahead) run(ctx context.Context) {
	var line repeats.Line
	for attempt := 0; ; attempt++ {
		read, err := f.session(ctx)
		if ctx.Err() != nil {
			return
		}
		if read {
			attempt = 0
			line.Reset()
		}
		ended, hasEnded := errors.AsType[*ydb.PartitionEndedError](err)
		switch {
		case hasEnded:
			// The partition has split and has no more messages. Its children are read by their own owners.
			f.log.Info("partition has ended", slog.Any("children", ended.Children))
			f.post(partitionEnded{})
			<-ctx.Done()
			return
		case ydb.Is(err, Ydb.StatusIds_SCHEME_ERROR):
			f.post(loopAborted{err})
			return
		case f.moved():
			attempt = 0
			continue
		case errors.Is(err, ydb.ErrHidden):
			f.post(readOpened{err})
		}
		if !retry.Wait(ctx, retry.Delay(attempt), nil) { // wait before logging: the queue may be being deleted
			return
		}
		if line.ShouldLog(err) {
			f.log.Warn("readahead session failed; reconnecting", slog.Any("error", err), slog.Int("attempt", attempt))
		}
		if errors.Is(err, ydb.ErrHidden) && !retry.Wait(ctx, hiddenRetry, nil) {
			return
		}
	}
}

// session reads until the read session fails or a seek ends it. It reports whether it got any response.
func (f *readahead) session(ctx context.Context) (read bool, err error) {
	f.mu.Lock()
	f.next = max(f.next, f.skipTo)
	from := f.next
	f.reset = false
	f.credit = max(f.credit, 0) // Bytes that the old session read beyond its credit do not carry over.
	f.mu.Unlock()

	reader, err := f.open(ctx, from)
	if err != nil {
		return false, err
	}
	defer reader.Close()
	if start, _ := reader.Bounds(); start > from {
		f.post(&messagesRead{start: start})
	}

	// The event loop may have requested a seek or more bytes while the read session was opening.
	f.mu.Lock()
	if f.reset {
		f.mu.Unlock()
		return false, errReadaheadMoved
	}
	f.reader = reader
	credit := f.credit
	f.mu.Unlock()
	defer func() {
		f.mu.Lock()
		f.reader = nil
		f.mu.Unlock()
	}()
	if credit > 0 {
		reader.Grant(credit)
	}

	for {
		messages, cost, err := reader.Read()
		if err != nil {
			return read, err
		}
		if err := f.admit(ctx, messages); err != nil {
			return read, err
		}
		repeated := f.sends(ctx, messages)
		read = true

		f.mu.Lock()
		if f.reset {
			f.mu.Unlock()
			return true, errReadaheadMoved
		}
		f.next = reader.Position()
		start := int64(-1)
		if len(messages) == 0 { // retention has emptied the partition
			start = f.next
		}
		f.credit -= cost
		f.unloaded += cost
		if f.skipTo > f.next {
			f.move(f.skipTo)
		}
		f.mu.Unlock()

		f.post(&messagesRead{response: f.cache.Arrived(messages), cost: cost, start: start, turn: reader.RetainTurn(), repeated: repeated})
	}
}

// request allows the server to send up to the given bytes, capped at f.limit. It renews this allowance only once half is
// used. Unprocessed responses are subtracted, or their bytes would be requested twice.
func (f *readahead) request(bytes int64) {
	f.mu.Lock()
	bytes = min(bytes-f.unloaded, f.limit)
	if bytes <= 0 || f.credit > bytes/2 || f.skipTo > f.next {
		f.mu.Unlock()
		return
	}
	grant := bytes - f.credit
	reader := f.reader
	f.credit = bytes
	f.mu.Unlock()
	if reader != nil {
		reader.Grant(grant)
	}
}

// advance is called after a read response was processed. cost is its size in bytes, and offset is the next message
// needed. The reader seeks to that offset if this saves enough reading.
func (f *readahead) advance(offset, cost, messages int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unloaded -= cost
	f.limit = min(2*f.limit, readaheadCredit)
	if offset-f.next > skipBytes/max(cost/messages, 1) {
		f.limit = skipBytes
		f.move(offset)
	}
}

// skip moves the readahead to offset; what lies before it is not read.
func (f *readahead) skip(offset int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if offset > f.next {
		f.move(offset)
	}
}

// move seeks to offset by ending the session, so that the next session begins there. Under a read quota, it postpones the
// seek until the server has sent the bytes that were already requested. f.mu is held.
func (f *readahead) move(offset int64) {
	if f.quota && f.reader != nil && f.credit > 0 && f.reader.MayBeReading() {
		f.skipTo = max(f.skipTo, offset)
		return
	}
	f.next = offset
	f.reset = true
	f.credit = 0
	if f.reader != nil {
		f.reader.Close()
	}
}

func (f *readahead) moved() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reset
}
