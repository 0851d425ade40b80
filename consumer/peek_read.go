package consumer

import (
	"context"
	"slices"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

const (
	// peekGap is how far apart two offsets may be to be read in one session.
	peekGap = 64
	// peekCredit bounds the bytes in flight, and peekOverhead is the estimated credit that a
	// message uses in addition to its data and metadata.
	peekCredit   = 1 << 20
	peekOverhead = 64
)

// candidate is a message that was read, without its status.
type candidate struct {
	Peeked
	message lease.Message
}

// reading is the result of reading some offsets.
type reading struct {
	candidates  []candidate
	next        int64 // offset at which the search continues
	lastWritten int64 // write time of the last message that was read, ms; 0 = none
}

// read reads the messages at the ascending offsets until the search is exhausted, and keeps those of
// the requested group. next is where the search continues after the last offset.
func (s *search) read(ctx context.Context, partition int64, offsets []int64, next int64) (reading, error) {
	var out reading
	for len(offsets) > 0 {
		n := 1
		for n < len(offsets) && offsets[n]-offsets[n-1] <= peekGap {
			n++
		}
		if err := s.readRun(ctx, partition, offsets[:n], &out); err != nil || s.exhausted() {
			return out, err
		}
		offsets = offsets[n:]
	}
	out.next = next
	return out, nil
}

// readRun reads nearby offsets in one session. It grants only the credit that they need, because
// the server sends all that it may, and that counts against the topic's read quota.
func (s *search) readRun(ctx context.Context, partition int64, offsets []int64, out *reading) error {
	reader, err := s.stored.client.source(partition)(ctx, ydb.ReadRequest{Offset: offsets[0], Credit: 1})
	if err != nil {
		return err
	}
	defer reader.Close()
	end, granted := offsets[len(offsets)-1]+1, false
	out.next = end
	var headers headerReader
	return reader.Upto(end, func(m *ydb.Message) bool {
		size := storedSize(m)
		if rest := end - reader.Position(); !granted && rest > 0 {
			reader.Grant(min(peekCredit, rest*int64(size+peekOverhead)))
		}
		granted = true
		_, wanted := slices.BinarySearch(offsets, m.Offset)
		msg := headers.message(s.stored.rules, m)
		if wanted && m.WriteTime >= s.stored.client.readFrom.Load() && (s.Group == "" || msg.Group == s.filter.Group) {
			own := detach(m) // The response that it came in may be much larger.
			out.candidates = append(out.candidates, candidate{
				Peeked{Position: Position{partition, m.Offset}, Written: millis(m.WriteTime), Record: record(&own)}, msg,
			})
		}
		s.messages, s.bytes, out.lastWritten = s.messages+1, s.bytes+size, m.WriteTime
		if s.exhausted() {
			out.next = m.Offset + 1
			return false
		}
		return true
	})
}

// storedSize returns the bytes of a message's data and metadata.
func storedSize(m *ydb.Message) int {
	size := len(m.Data)
	for _, item := range m.Metadata {
		size += len(item.GetKey()) + len(item.GetValue())
	}
	return size
}
