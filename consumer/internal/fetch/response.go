package fetch

import (
	"cmp"
	"container/list"
	"slices"
	"time"

	"sqsgate/internal/ydb"
)

// messageOverhead and itemOverhead are the memory that a message and each of its metadata items use
// in addition to their contents, in bytes.
const (
	messageOverhead = 256
	itemOverhead    = 96
)

// Size returns the memory that a message uses, in bytes.
func Size(m *ydb.Message) int64 {
	n := int64(len(m.Data)) + messageOverhead
	for _, item := range m.Metadata {
		n += int64(len(item.GetKey())+len(item.GetValue())) + itemOverhead
	}
	return n
}

// Result is the outcome of one read.
type Result struct {
	// Messages holds all retained messages from the requested offset up to Next. They are shared with
	// other callers, and each of them keeps the whole response in memory.
	Messages []ydb.Message
	// Next is above the requested offset, unless the partition has no message at or after that offset.
	Next int64

	filtered bool // the response is that of a read with a time filter
}

// request is a caller's wait for the messages at an offset.
type request struct {
	from, upto int64 // the offsets that the caller expects to need
	// since lets the server skip to the messages of that time, in ms since the epoch; 0 skips none.
	// A message must pass this filter.
	since int64
	pace  int64 // bytes per second; 0 = not paced

	// planned means that a read was made for it, which may have begun and ended below from.
	planned bool

	done   chan struct{}
	result Result
	err    error
}

// response is what the server returned for the offsets [from, next).
type response struct {
	from, next int64
	since      int64 // as in request
	messages   []ydb.Message

	// These are set while it is cached. Pool.mu guards them.
	fetcher *fetcher
	element *list.Element
	bytes   int64
	used    time.Time
}

// serves reports whether the response can be the result of a request.
func (r *response) serves(q *request) bool {
	if q.from < r.from || q.from >= r.next {
		return false
	}
	if q.since >= r.since {
		return true
	}
	// The filter may have omitted any message, which the caller would take to be removed.
	return int64(len(r.result(q).Messages)) == r.next-q.from
}

// result returns the part of the response that begins at the offset of a request.
func (r *response) result(q *request) Result {
	return Result{Messages: startingAt(r.messages, q.from), Next: r.next, filtered: r.since > 0}
}

// startingAt returns the messages at and after an offset.
func startingAt(messages []ydb.Message, offset int64) []ydb.Message {
	first, _ := slices.BinarySearchFunc(messages, offset, func(m ydb.Message, offset int64) int {
		return cmp.Compare(m.Offset, offset)
	})
	return messages[first:]
}
