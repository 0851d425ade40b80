package consumer_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// pacedRead is the longest wait for a reread, which first pays for the previous one at half of the quota.
const pacedRead = 2*oneRead + oneRead

// The cache has room for a fifth of a blob of each partition.
func TestDrainingPartitionsShareTheCache(t *testing.T) {
	testsize.Large(t)
	const partitions, count = 5, 192
	synctest.Test(t, func(t *testing.T) {
		s := openUnderQuota(t, partitions, func(o *consumer.Options) { o.BodyCacheBytes = quotaBlob })
		defer s.close()
		for p := range int64(partitions) {
			s.writeAtQuota(p, count, func(*message, int) {})
		}

		late := s.watchLateness()
		q := s.standard()
		began := time.Now()
		var offsets, inFirstMinute [partitions][]int64
		for left := partitions * count; left > 0; {
			got := s.receive(q, pacedRead)
			if len(got) == 0 {
				t.Fatalf("%d messages were not delivered; the partitions delivered %v", left, offsets)
			}
			s.c.Free(got)
			left -= len(got)
			for _, m := range got {
				if err := late.delivered(place{m.Partition, m.Offset}); err != nil {
					t.Error(err)
				}
				offsets[m.Partition] = append(offsets[m.Partition], m.Offset)
				s.delete(q, m)
			}
			if time.Since(began) <= time.Minute {
				inFirstMinute = offsets
			}
		}
		s.wantCounts(q, 0, 0, 0)

		for p, got := range offsets {
			if err := checkDrainOrder(got, count); err != nil {
				t.Errorf("partition %d: %v; it delivered %v", p, err, got)
			}

			// A fifth of the cache keeps 11 bodies of a read. Six reads of two blobs, or 48 s, thus deliver a third.
			later := got[len(inFirstMinute[p]):]
			if len(later) > 0 && slices.Min(later) < count/3 {
				t.Errorf("partition %d delivered only %v in the first minute", p, inFirstMinute[p])
			}
		}
	})
}

// checkDrainOrder checks that a partition has delivered each offset below count once, and none too late.
//
// A partition delivers its oldest cached body and evicts its newest. So a message is passed only while its body is
// missing, by the messages of a read that began behind it. One such read can fill the whole cache. Lateness is therefore
// bounded in rereads, and not in places. A step back to a lower offset shows that a reread has arrived.
func checkDrainOrder(delivered []int64, count int) error {
	const (
		// A reread begins at the oldest missing body, and pins it. Only two can have begun before a body was evicted and
		// still pass it: the one that is running, and the last one with its pinned body (rereader.pins).
		maxRereadsLate = 2
		// A read begins only while at most minAheadMessages/2 older messages wait (partitionLoop.want and rereadBodies).
		// That count can lack one blob, which the readahead has received and the owner has not loaded yet.
		maxPassed = 32/2 + quotaBlob/quotaBody
		// An eviction keeps 7/8 of at least a fifth of the cache (bodies.slackShare), and each body has an overhead of
		// 256 bytes. Two of those bodies can be pinned by rereads. The others are the oldest, so the first are never late.
		neverLate = quotaBlob/5*7/8/(quotaBody+256) - 2
	)
	waiting := make([]int64, count)
	for i := range waiting {
		waiting[i] = int64(i)
	}

	rereadsLate := 0 // of waiting[0]
	for i, offset := range delivered {
		passed := slices.Index(waiting, offset)
		switch {
		case passed < 0:
			return fmt.Errorf("offset %d was delivered twice or never written", offset)
		case passed > maxPassed:
			return fmt.Errorf("offset %d passed %d older messages, want at most %d", offset, passed, maxPassed)
		case passed == 0:
			rereadsLate = 0
		case waiting[0] < neverLate:
			return fmt.Errorf("offset %d passed offset %d, whose body must stay cached", offset, waiting[0])
		case offset < delivered[i-1]:
			rereadsLate++
		}
		if rereadsLate > maxRereadsLate {
			return fmt.Errorf("offset %d was left behind by more than %d rereads", waiting[0], maxRereadsLate)
		}
		waiting = slices.Delete(waiting, passed, passed+1)
	}

	if len(waiting) > 0 {
		return fmt.Errorf("the offsets %v were not delivered", waiting)
	}
	return nil
}

// lateness checks that a message is late only for as long as its body has to be read again.
type lateness struct {
	mu         sync.Mutex
	partitions map[uint64]int64    // by read stream
	read       map[place]time.Time // when the server last sent the message
	passed     map[place]time.Time // when a later message of its partition was last delivered
}

// watchLateness follows the reads of the topic.
func (s *stack) watchLateness() *lateness {
	l := &lateness{partitions: map[uint64]int64{}, read: map[place]time.Time{}, passed: map[place]time.Time{}}
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if m, ok := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer); ok && p.Path == topic {
			l.sent(p.Stream, m)
		}
		return topicd.Fault{}
	})
	return l
}

// sent notes a message of the server. A stream that reads data has only one partition.
func (l *lateness) sent(stream uint64, m *Ydb_Topic.StreamReadMessage_FromServer) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if start := m.GetStartPartitionSessionRequest(); start != nil {
		l.partitions[stream] = start.GetPartitionSession().GetPartitionId()
	}

	for _, data := range m.GetReadResponse().GetPartitionData() {
		for _, batch := range data.GetBatches() {
			for _, message := range batch.GetMessageData() {
				l.read[place{l.partitions[stream], message.GetOffset()}] = time.Now()
			}
		}
	}
}

// delivered notes a delivery. It returns an error if later messages have passed this one although its body was cached.
func (l *lateness) delivered(m place) error {
	l.mu.Lock()
	defer l.mu.Unlock()

	for older := range m.offset {
		l.passed[place{m.partition, older}] = time.Now()
	}

	if cachedFor := l.passed[m].Sub(l.read[m]); cachedFor > noRead {
		return fmt.Errorf("offset %d of partition %d was still passed %v after its last read", m.offset, m.partition, cachedFor)
	}
	return nil
}
