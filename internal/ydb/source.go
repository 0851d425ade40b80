package ydb

import (
	"context"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
)

// scanCredit limits the bytes in flight during a scan.
const scanCredit = 4 << 20

// scanOverhead is the estimated credit, in bytes, that a message uses in addition to its data.
const scanOverhead = 256

// shortTailBytes is how much Tail reads before it lets the server skip old messages.
const shortTailBytes = 256 << 10

// TransactionSlack is how much older a message can look than those before it: one that was written
// in a transaction keeps the write time it had before the commit.
const TransactionSlack = 10 * time.Minute

// Source opens read sessions of one partition. The errors of its methods are those of
// OpenReader and Read.
type Source func(ctx context.Context, req ReadRequest) (*Reader, error)

// SourceOf returns the Source of a partition. path is absolute.
func SourceOf(topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64) Source {
	return func(ctx context.Context, req ReadRequest) (*Reader, error) {
		req.Path = path
		req.Partition = partition
		return OpenReader(ctx, topics, req)
	}
}

// Bounds returns the offsets of [Reader.Bounds].
func (open Source) Bounds(ctx context.Context) (start, end int64, err error) {
	reader, err := open(ctx, ReadRequest{})
	if err != nil {
		return 0, 0, err
	}
	defer reader.Close()
	start, end = reader.Bounds()
	return start, end, nil
}

// End returns the offset after the last message.
func (open Source) End(ctx context.Context) (int64, error) {
	_, end, err := open.Bounds(ctx)
	return end, err
}

// At returns the message at offset, or the first retained one after it. ok is false if there is
// no such message.
func (open Source) At(ctx context.Context, offset int64) (m Message, ok bool, err error) {
	reader, err := open(ctx, ReadRequest{Offset: offset, Credit: 1})
	if err != nil {
		return m, false, err
	}
	defer reader.Close()
	_, end := reader.Bounds()
	err = reader.Upto(end, func(first *Message) bool {
		m, ok = *first, true
		return false
	})
	return m, ok, err
}

// Since calls visit, in order, for the messages in [from, upto) that were written at or after t.
func (open Source) Since(ctx context.Context, from int64, t time.Time, upto int64, visit func(*Message)) error {
	return open.since(ctx, from, t, upto, scanCredit, visit)
}

// Within is Since for a range that many messages follow. It is slower, but wastes less of the read quota on them.
func (open Source) Within(ctx context.Context, from int64, t time.Time, upto int64, visit func(*Message)) error {
	return open.since(ctx, from, t, upto, shortTailBytes, visit)
}

func (open Source) since(ctx context.Context, from int64, t time.Time, upto, maxCredit int64, visit func(*Message)) error {
	if from >= upto {
		return nil
	}
	last, ok, err := open.At(ctx, upto-1)
	if err != nil || !ok || last.WriteTime < t.Add(-TransactionSlack).UnixMilli() {
		return err
	}
	// The last message must pass the server's filter, or the server would wait for a newer one.
	since := time.UnixMilli(min(t.UnixMilli(), last.WriteTime))
	// What the server sends beyond upto counts against the read quota as well.
	credit := min(maxCredit, min(upto-from, maxCredit)*int64(len(last.Data)+scanOverhead))
	reader, err := open(ctx, ReadRequest{Offset: from, Since: since, Credit: credit})
	if err != nil {
		return err
	}
	defer reader.Close()
	return reader.Upto(upto, func(m *Message) bool {
		// The server may go back to the beginning of a blob, to older messages.
		if m.WriteTime >= t.UnixMilli() {
			visit(m)
		}
		return true
	})
}

// Tail is Since up to the present end of the partition. A short tail takes one session instead of three.
func (open Source) Tail(ctx context.Context, from int64, t time.Time, visit func(*Message)) error {
	_, err := open.ToEnd(ctx, from, t, visit)
	return err
}

// ToEnd is Tail, and returns the end up to which it has read.
func (open Source) ToEnd(ctx context.Context, from int64, t time.Time, visit func(*Message)) (end int64, err error) {
	reader, err := open(ctx, ReadRequest{Offset: from})
	if err != nil {
		return 0, err
	}
	_, end = reader.Bounds()
	if n := end - from; n > 0 && n <= shortTailBytes/scanOverhead {
		reader.Grant(shortTailBytes)
		left := shortTailBytes
		err = reader.Upto(end, func(m *Message) bool {
			if m.WriteTime >= t.UnixMilli() {
				visit(m)
			}
			from = m.Offset + 1
			left -= len(m.Data)
			return left > 0 || from < reader.Position() // The rest of a response is paid for.
		})
		if left > 0 {
			from = end
		}
	}
	reader.Close()
	if err != nil {
		return 0, err
	}
	return end, open.Since(ctx, from, t, end, visit)
}
