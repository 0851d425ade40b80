package consumer

import (
	"context"
	"slices"
	"sync"
	"time"

	"sqsgate/consumer/lease"
	"sqsgate/internal/retry"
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

// read reads the messages at the ascending offsets until the search is exhausted, and keeps those whose
// contents match. next is where the search continues after the last offset.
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
	end, granted, credit := offsets[len(offsets)-1]+1, false, int64(peekCredit)
	if s.pace != nil {
		credit = min(credit, s.speed/8) // What is in flight when the search stops is not paced.
	}
	out.next = end
	var headers headerReader
	return reader.Upto(end, func(m *ydb.Message) bool {
		size := storedSize(m)
		if rest := end - reader.Position(); !granted && rest > 0 {
			reader.Grant(min(credit, rest*int64(size+peekOverhead)))
		}
		granted = true
		_, wanted := slices.BinarySearch(offsets, m.Offset)
		msg := headers.message(s.stored.rules, m)
		if wanted && (s.Group == "" || msg.Group == s.filter.Group) && s.matches(partition, m, &headers) {
			own := detach(m) // The response that it came in may be much larger.
			out.candidates = append(out.candidates, candidate{
				Peeked{Position: Position{partition, m.Offset}, Written: millis(m.WriteTime), Record: record(&own)}, msg,
			})
		}
		s.messages, s.bytes, out.lastWritten = s.messages+1, s.bytes+size, m.WriteTime
		s.horizon = min(s.horizon, m.WriteTime)
		s.throttle(ctx, size)
		if s.exhausted() {
			out.next = m.Offset + 1
			return false
		}
		return true
	})
}

// matches checks the write time and the contents of a message.
func (s *search) matches(partition int64, m *ydb.Message, headers *headerReader) bool {
	if m.WriteTime < max(s.Since, s.stored.client.readFrom.Load()) || s.Until != 0 && m.WriteTime > s.Until {
		return false
	}
	if s.Matcher == nil {
		return true
	}
	r, _, _ := headers.peek(m, false)
	ok, cost := s.Matcher.Match(Position{partition, m.Offset}, r)
	s.bytes += cost
	return ok
}

// readPace limits the rate at which all searches together read a partition. It allows a burst of
// one second.
type readPace struct {
	mu   sync.Mutex
	paid time.Time // when the rate will have covered what was read
}

// throttle accounts for a message that was read, and waits while the searches are ahead of their rate.
func (s *search) throttle(ctx context.Context, size int) {
	if s.pace == nil {
		return
	}
	cost := time.Duration(size+peekOverhead) * time.Second / time.Duration(s.speed)
	if s.State == lease.StateDeleted {
		cost *= 2 // A replay reads the message again.
	}
	s.pace.mu.Lock()
	if earliest := time.Now().Add(-time.Second); s.pace.paid.Before(earliest) {
		s.pace.paid = earliest
	}
	s.pace.paid = s.pace.paid.Add(cost)
	wait := time.Until(s.pace.paid)
	s.pace.mu.Unlock()
	if wait > 0 {
		retry.Wait(ctx, min(wait, time.Until(s.ends)+time.Millisecond), nil)
	}
}

// storedSize returns the bytes of a message's data and metadata.
func storedSize(m *ydb.Message) int {
	size := len(m.Data)
	for _, item := range m.Metadata {
		size += len(item.GetKey()) + len(item.GetValue())
	}
	return size
}
