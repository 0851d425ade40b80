package ydb

import (
	"context"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
)

// scanCredit limits the bytes in flight during a scan.
const scanCredit = 4 << 20

// scanOverhead is the estimated flow-control credit, in bytes, that a message uses in addition to its data.
const scanOverhead = 256

// shortTailBytes is how many bytes Source.Tail reads unfiltered before it asks the server to filter by write time.
const shortTailBytes = 256 << 10

// These limits decide whether to try reading the rest of a partition without a time filter. Up to shortTailMessages
// messages may fit into shortTailBytes, and up to tinyPartitionMessages probably do.
const shortTailMessages, tinyPartitionMessages = shortTailBytes / scanOverhead, 32

// TransactionSlack is how much older a message can look than those before it: one that was written
// in a transaction keeps the write time it had before the commit.
const TransactionSlack = 10 * time.Minute

// Source opens read sessions of one partition. The errors of its methods are those of
// OpenReader and Read.
//
// Its methods open sessions of their own and cache nothing, so a result is never older than the call. For random
// access to a queue's own topic, package consumer uses package fetch instead, which shares responses between reads.
type Source func(ctx context.Context, req ReadRequest) (*Reader, error)

// SourceOf returns the Source of a partition. path is absolute.
func SourceOf(topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64) Source {
	return func(ctx context.Context, req ReadRequest) (*Reader, error) {
		req.Path = path
		req.Partition = partition
		return OpenReader(ctx, topics, req)
	}
}

// Bounds opens a session to get the partition's start and end offsets; see [Reader.Bounds].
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
	return open.Around(ctx, from, t, upto, notBefore(t, visit))
}

// notBefore wraps visit to skip messages written before t. The server may send such messages, because it reads from
// the beginning of a storage blob.
func notBefore(t time.Time, visit func(*Message)) func(*Message) {
	return func(m *Message) {
		if m.WriteTime >= t.UnixMilli() {
			visit(m)
		}
	}
}

// Around calls visit, in order, for the messages in [from, upto) that were written at or after t, and for any older
// ones in that range that the server sends.
func (open Source) Around(ctx context.Context, from int64, t time.Time, upto int64, visit func(*Message)) error {
	req, ok, err := open.requestSince(ctx, from, t, upto)
	if err != nil || !ok {
		return err
	}
	return open.Each(ctx, req, upto, visit)
}

// FirstSince returns the offset of the first message in [from, upto) that was written at or after t, or else upto.
func (open Source) FirstSince(ctx context.Context, from int64, t time.Time, upto int64) (int64, error) {
	req, ok, err := open.requestSince(ctx, from, t, upto)
	if err != nil || !ok {
		return upto, err
	}
	req.Credit = min(req.Credit, shortTailBytes)
	reader, err := open(ctx, req)
	if err != nil {
		return upto, err
	}
	defer reader.Close()

	first := upto
	err = reader.Upto(upto, func(m *Message) bool {
		if m.WriteTime >= t.UnixMilli() {
			first = m.Offset
		}
		return first == upto
	})
	return first, err
}

// requestSince returns the request for the messages in [from, upto) that were written at or after t. ok is false if there
// can be none.
func (open Source) requestSince(
	ctx context.Context, from int64, t time.Time, upto int64,
) (_ ReadRequest, ok bool, _ error) {
	if from >= upto {
		return ReadRequest{}, false, nil
	}
	last, ok, err := open.At(ctx, upto-1)
	if err != nil || !ok {
		return ReadRequest{}, false, err
	}
	since, ok := TimeFilter(&last, t.UnixMilli())
	// Ask for about as many bytes as the range holds, because messages past its end would also use read quota.
	credit := min(scanCredit, min(upto-from, scanCredit)*int64(len(last.Data)+scanOverhead))
	return ReadRequest{Offset: from, Since: time.UnixMilli(since), Credit: credit}, ok, nil
}

// TimeFilter returns the ReadRequest.Since for reading the messages of a range that were written at or after the
// given time. The argument last is the last message of the range, and both times are Unix milliseconds. ok is false
// if the whole range is older.
func TimeFilter(last *Message, since int64) (filter int64, ok bool) {
	if last.WriteTime < since-TransactionSlack.Milliseconds() {
		return 0, false
	}
	// The last message must pass the server's filter, or the server would wait for a newer one.
	return min(since, last.WriteTime), true
}

// Below is a cheaper Around for a caller that has seen a message past the range with a write time of at least t. That
// message guarantees a response, so Below need not read the range's last message first, which can cost two storage
// blobs. It requests few bytes at a time, to read little past the range.
func (open Source) Below(ctx context.Context, from int64, t time.Time, upto int64, visit func(*Message)) error {
	return open.Each(ctx, ReadRequest{Offset: from, Since: t, Credit: shortTailBytes}, upto, visit)
}

// Each opens a session and calls visit for every message with an offset less than upto that the server sends.
func (open Source) Each(ctx context.Context, req ReadRequest, upto int64, visit func(*Message)) error {
	reader, err := open(ctx, req)
	if err != nil {
		return err
	}
	defer reader.Close()
	return reader.Upto(upto, func(m *Message) bool {
		visit(m)
		return true
	})
}

// Tail calls visit for the messages that were written at or after t, from an offset to the present end of the
// partition. If that range is small, it takes one read session instead of three.
func (open Source) Tail(ctx context.Context, from int64, t time.Time, visit func(*Message)) error {
	_, err := open.toEnd(ctx, from, t, shortTailMessages, notBefore(t, visit))
	return err
}

// ToEnd calls visit for the messages written at or after t, and possibly for older ones, from an offset to the
// partition's present end. It returns the end offset. Like Tail, it reads a small range in one session, without a
// time filter. Offset 0 means that the position is unknown. An unfiltered read from 0 may waste a whole storage blob
// on old messages, so it is used only in a tiny partition.
func (open Source) ToEnd(ctx context.Context, from int64, t time.Time, visit func(*Message)) (end int64, err error) {
	if from == 0 {
		return open.toEnd(ctx, from, t, tinyPartitionMessages, visit)
	}
	return open.toEnd(ctx, from, t, shortTailMessages, visit)
}

// toEnd implements Tail and ToEnd. If at most the given number of messages remain, it reads up to shortTailBytes of
// them without a time filter. It leaves the rest to Around.
func (open Source) toEnd(ctx context.Context, from int64, t time.Time, short int64, visit func(*Message)) (end int64, err error) {
	reader, err := open(ctx, ReadRequest{Offset: from})
	if err != nil {
		return 0, err
	}
	_, end = reader.Bounds()
	if n := end - from; n > 0 && n <= short {
		reader.Grant(shortTailBytes)
		left := shortTailBytes
		err = reader.Upto(end, func(m *Message) bool {
			visit(m)
			from = m.Offset + 1
			left -= len(m.Data)
			return left > 0 || from < reader.Position() // Finish the response, which has already used read quota.
		})
		if left > 0 {
			from = end
		}
	}
	reader.Close()
	if err != nil {
		return 0, err
	}
	return end, open.Around(ctx, from, t, end, visit)
}
