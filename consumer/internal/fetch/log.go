package fetch

import (
	"context"
	"time"

	"sqsgate/internal/ydb"
)

// runGap and runGapBytes are how far apart two offsets may be to be read together.
const (
	runGap      = 200
	runGapBytes = 256 << 10
)

// Log reads one partition through a Pool. The errors of its methods are those of ydb.Source, that of the
// context, and ErrClosed. Messages that are passed to callers must not be changed, and should be copied if
// they are kept.
type Log struct {
	pool   *Pool
	key    Key
	source ydb.Source
	pace   int64
	keeper func(from int64, got Result)
	needed func(offset int64) int64 // the argument of Skipping, or nil
	size   int64                    // see Expecting
	// below and searches are the arguments of Backwards; searches is 0 without it.
	below    int64
	searches int64
}

// Paced returns a rate-limited Log. Each of its responses postpones all rate-limited reads of the partition by the
// response's size divided by bytesPerSecond. 0 disables the limit.
func (l Log) Paced(bytesPerSecond int64) Log {
	l.pace = bytesPerSecond
	return l
}

// KeptBy returns a Log for a caller that has a cache of its own. Read passes its offset and result to keeper, and
// the Pool does not cache the messages.
func (l Log) KeptBy(keeper func(from int64, got Result)) Log {
	l.keeper = keeper
	return l
}

// Backwards returns a Log for a search from newest to oldest, which needs only the messages below an offset. searches is
// the number of concurrent searches that divide the cache.
func (l Log) Backwards(below int64, searches int) Log {
	l.below = below
	l.searches = int64(max(1, searches))
	return l
}

// Skipping returns a Log whose Since and Seek do not read long ranges that the caller has no use for. needed returns the
// first useful offset at or after the given one. All messages of a response are still visited, because they have already
// used up read quota.
func (l Log) Skipping(needed func(offset int64) int64) Log {
	l.needed = needed
	return l
}

// Expecting returns a Log that takes messages to have a size in bytes, unless a recent response shows their size.
// Without that, the first read after an idle time gets only one message.
func (l Log) Expecting(size int64) Log {
	l.size = size
	return l
}

// Read returns the next messages from an offset on. The caller expects to need those below upto, but may
// get fewer or more.
func (l Log) Read(ctx context.Context, from, upto int64) (Result, error) {
	got, err := l.pool.read(ctx, &request{log: l, from: from, upto: max(upto, from+1)})
	if l.keeper != nil && got.Next > from {
		l.keeper(from, got)
	}
	return got, err
}

// ReadBytes reads messages in [from, upto) up to about the given total size, but at least one message.
func (l Log) ReadBytes(ctx context.Context, from, upto, bytes int64) (Result, error) {
	return l.Read(ctx, from, min(upto, from+bytes/l.average()))
}

// At returns the message at an offset, or the first retained one after it. It returns nil if there is none.
func (l Log) At(ctx context.Context, offset int64) (*ydb.Message, error) {
	for {
		got, err := l.Read(ctx, offset, offset+1)
		switch {
		case err != nil:
			return nil, err
		case len(got.Messages) > 0:
			return &got.Messages[0], nil
		case got.Next == offset:
			return nil, nil
		}
		offset = got.Next
	}
}

// Each calls visit for the message at each of the ascending offsets, until visit returns false. It skips the messages that
// retention or compaction has removed.
func (l Log) Each(ctx context.Context, offsets []int64, visit func(*ydb.Message) (more bool)) error {
	for len(offsets) > 0 {
		got, err := l.Read(ctx, offsets[0], l.endOfRun(offsets))
		if err != nil || got.Next == offsets[0] {
			return err
		}
		for len(offsets) > 0 && offsets[0] < got.Next {
			got.Messages = startingAt(got.Messages, offsets[0])
			retained := len(got.Messages) > 0 && got.Messages[0].Offset == offsets[0]
			if retained && !visit(&got.Messages[0]) {
				return nil
			}
			offsets = offsets[1:]
		}
	}
	return nil
}

// endOfRun finds the leading offsets that are close enough to be read together, and returns the offset after the last of
// them.
func (l Log) endOfRun(offsets []int64) int64 {
	average := l.average()
	gap := maxGap(average)
	last := offsets[0]
	for _, offset := range offsets[1:] {
		if offset-last > gap || (last-offsets[0])*average > maxCredit {
			break
		}
		last = offset
	}
	return last + 1
}

// Near reports whether two offsets are close enough for Each to fetch both in one read.
func (l Log) Near(lower, offset int64) bool { return offset-lower <= maxGap(l.average()) }

// maxGap returns how far apart two offsets may be to be read together, if messages have the given size.
func maxGap(average int64) int64 { return min(runGap, runGapBytes/average+1) }

// average returns the recent size of the partition's messages in bytes, and 1 if that is unknown.
func (l Log) average() int64 {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	if f := l.pool.fetchers[l.key]; f != nil {
		return max(1, f.average)
	}
	return 1
}

// Since calls visit, in order and until visit returns false, for the messages in [from, upto) that were written at or after
// t.
func (l Log) Since(ctx context.Context, from, upto int64, t time.Time, visit func(*ydb.Message) (more bool)) error {
	since := t.UnixMilli()
	_, err := l.scan(ctx, from, upto, since, func(m *ydb.Message) bool {
		return m.WriteTime < since || visit(m)
	})
	return err
}

// Seek returns the offset of the first message in [from, upto) that was written at or after t, or else
// upto. After an error it returns an offset below which all messages are older.
func (l Log) Seek(ctx context.Context, from, upto int64, t time.Time) (int64, error) {
	since := t.UnixMilli()
	return l.scan(ctx, from, upto, since, func(m *ydb.Message) bool { return m.WriteTime < since })
}

// scan calls visit for the messages in [from, upto), but may omit those written before the time in the argument since (ms).
// It returns the offset at which visit returned false or a read failed, and otherwise upto.
func (l Log) scan(ctx context.Context, from, upto, since int64, visit func(*ydb.Message) (more bool)) (int64, error) {
	var filter int64
	if since > 0 && from < upto {
		last, err := l.At(ctx, upto-1)
		if err != nil {
			return from, err
		}
		if last == nil {
			return upto, nil
		}
		var ok bool
		filter, ok = ydb.TimeFilter(last, since)
		if !ok {
			return upto, nil
		}
	}
	for from < upto {
		got, err := l.pool.read(ctx, &request{log: l, from: from, upto: upto, since: filter})
		if err != nil {
			return from, err
		}
		if got.Next == from {
			break
		}
		for i := range got.Messages {
			m := &got.Messages[i]
			if m.Offset >= upto || !visit(m) {
				return min(m.Offset, upto), nil
			}
		}
		from = l.continueAt(got.Next, upto)
		if got.since >= filter {
			filter = 0 // The server has reached the requested time, so later reads need no filter.
		}
	}
	return upto, nil
}

// continueAt returns where a scan that has read up to an offset reads next. It reads through a short range that is not
// needed, because skipping takes a new session.
func (l Log) continueAt(offset, upto int64) int64 {
	if l.needed == nil || offset >= upto {
		return offset
	}

	needed := l.needed(offset)
	if needed < upto && needed-offset <= runGapBytes/l.average() {
		return offset
	}
	return needed
}
