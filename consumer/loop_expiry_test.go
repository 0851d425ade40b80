package consumer_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// retaining returns the queue with a retention period.
func retaining(fifo bool, period time.Duration) consumer.Spec {
	of := spec(fifo)
	of.Settings.Retention = period
	return of
}

// raised returns the queue after its retention period is raised to an hour.
func raised(of consumer.Spec) consumer.Spec {
	s := &of.Settings
	s.ExpiredBefore, s.RetentionRaised, s.Retention = time.Now().Add(-s.Retention), time.Now(), time.Hour
	return of
}

// deadLetter stores a dead letter that was first sent some time ago.
func (s *stack) deadLetter(body string, age time.Duration) {
	s.t.Helper()
	pool, err := partition.New(partition.Options{Topics: s.conn.Topics()})
	testcheck.Must(s.t, err)
	record := codec.Moved(codec.Record{Codec: codec.Raw, Data: []byte(body)}, codec.Provenance{SentMillis: time.Now().Add(-age).UnixMilli()})
	r := pool.Write(s.t.Context(), partition.Topic{Path: topic}, []partition.Message{{Record: record}})[0]
	testcheck.Must(s.t, r.Err)
	testcheck.Must(s.t, pool.Close(s.t.Context()))
	s.c.Wrote(topic, r.Partition, r.Offset)
}

// Messages that expired while the queue was closed stay expired after the retention period is raised,
// whether they were visible, delayed or in flight.
func TestExpiryIsFinal(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		bubble(t, 1, func(_ *testing.T, s *stack) {
			of := retaining(fifo, time.Minute)
			s.write(0, grouped("a", "in flight")...)
			s.receiveFor(s.c.Queue(of), time.Second, 30*time.Minute)
			s.write(0, message{body: "delayed", group: "b", deduplication: "1", delay: 900}, message{body: "waiting", group: "c", deduplication: "2"})
			s.receiveFor(s.c.Queue(of), time.Second, 0)
			s.restart()
			testcheck.Elapse(40 * time.Second)
			s.write(0, grouped("d", "young")...)
			testcheck.Elapse(40 * time.Second)
			q := s.c.Queue(raised(of))
			s.wantCounts(q, 1, 0, 0)
			testcheck.Elapse(time.Minute)
			s.want(q, "young")
		})
	}
}

// A dead letter that arrives after a raise is subject to the new period only.
// A known limit: if it expires between two raises, the second can bring it back.
func TestRaisedRetentionAppliesToLaterDeadLetters(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		s.write(0, plain("first")...)
		s.deadLetter("before", 10*time.Minute)
		testcheck.Elapse(time.Second)
		of := raised(retaining(false, time.Minute))
		testcheck.Elapse(time.Second)
		s.deadLetter("after", 10*time.Minute)
		s.want(s.c.Queue(of), "first", "after")
	})
}

// Expiry is committed without any request, so that the server can free the space.
func TestExpiryIsCommitted(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.c.Queue(retaining(false, time.Minute))
		s.write(0, plain("a", "b")...)
		testcheck.Elapse(time.Second)
		s.write(0, plain("c")...)
		testcheck.Elapse(30 * time.Second)
		s.write(0, plain("young")...)
		testcheck.Elapse(40 * time.Second)
		if got := s.committed(topic, shared, 0); got != 3 {
			t.Errorf("committed offset %d, want 3", got)
		}
	})
}

// Messages that expire one by one do not cost an append each.
func TestExpiryAppendsArePaced(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.c.Queue(retaining(false, time.Minute))
		for range 50 {
			s.write(0, plain("m")...)
			testcheck.Elapse(100 * time.Millisecond)
		}
		_, before := s.bounds(journalPath(), 0)
		testcheck.Elapse(2 * time.Minute)
		if _, end := s.bounds(journalPath(), 0); end-before > 2 || s.committed(topic, shared, 0) != 50 {
			t.Errorf("%d journal records, committed offset %d; want at most 2 and 50", end-before, s.committed(topic, shared, 0))
		}
	})
}

// An open queue without requests obeys a raised period.
func TestConfigureReachesAnOpenQueue(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		of := retaining(false, time.Minute)
		s.c.Configure(of)
		if s.c.Open(of) {
			t.Fatal("Configure opened the queue")
		}
		s.write(0, plain("m")...)
		s.wantCounts(s.c.Queue(of), 1, 0, 0)
		of = raised(of)
		s.c.Configure(of)
		testcheck.Elapse(2 * time.Minute)
		s.want(s.c.Queue(of), "m")
	})
}

// A dead letter expires before the younger messages that precede it.
func TestExpiredDeadLetterIsNotCounted(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		q := s.c.Queue(retaining(false, time.Hour))
		s.write(0, plain("young")...)
		s.deadLetter("old", 59*time.Minute)
		s.wantCounts(q, 2, 0, 0)
		testcheck.Elapse(2 * time.Minute)
		s.wantCounts(q, 1, 0, 0)
	})
}

// slowReads makes every message take 10 ms to read.
func slowReads(p topicd.Passing) (f topicd.Fault) {
	if m, ok := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer); ok {
		for _, d := range m.GetReadResponse().GetPartitionData() {
			for _, b := range d.GetBatches() {
				f.Delay += time.Duration(len(b.GetMessageData())) * 10 * time.Millisecond
			}
		}
	}
	return f
}

// Most of an expired backlog is never read, whether or not a message follows it.
func TestExpiredBacklogIsSkipped(t *testing.T) {
	testsize.Large(t)
	const count = 800
	for _, young := range [][]string{nil, {"young"}} {
		bubbleWithoutBlobs(t, func(t *testing.T, s *stack) {
			for part := range slices.Chunk(numbered(strings.Repeat(".", 32<<10), count), 50) {
				s.write(0, plain(part...)...)
			}
			testcheck.Elapse(2 * time.Minute)
			if young != nil {
				s.write(0, plain(young...)...)
			}
			defer s.control.Intercept(slowReads)()
			read, stop := s.countReads()
			defer stop()
			q := s.c.Queue(retaining(false, time.Minute))
			testcheck.Elapse(30 * time.Second)
			s.wantCounts(q, int64(len(young)), 0, 0)
			if got := s.committed(topic, shared, 0); got != count || read.Load() > count/2 {
				t.Errorf("committed offset %d after reading %d of %d expired messages", got, read.Load(), count)
			}
			s.want(q, young...)
		})
	}
}

// A request that looked up the queue before a raise does not restore the shorter period.
func TestSlowRequestKeepsRaisedRetention(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		before := retaining(false, time.Minute)
		s.write(0, plain("m")...)
		s.wantCounts(s.c.Queue(before), 1, 0, 0)
		now := raised(before)
		s.c.Configure(now)
		s.c.Queue(before)
		testcheck.Elapse(2 * time.Minute)
		s.want(s.c.Queue(now), "m")
	})
}
