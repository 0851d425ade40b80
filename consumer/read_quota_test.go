package consumer_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// These tests scale a cluster down by 8: blobs of 1 MiB, a read quota of 256 KiB/s and a backlog of 12 blobs.
const (
	quotaBlob     = 1 << 20
	quotaSpeed    = 128 << 10
	quotaMessages = 768
	quotaBody     = 16 << 10
	quotaBacklog  = quotaMessages * quotaBody
	// quotaDrain is the time in which the read quota delivers the backlog.
	quotaDrain = quotaBacklog / (2 * quotaSpeed) * time.Second
)

// underQuota runs a test with a backlog, whose message i was written i/16 seconds after the first.
func underQuota(t *testing.T, test func(t *testing.T, s *stack), change ...func(*consumer.Options)) {
	t.Helper()
	inEachMode(t, func(t *testing.T, m mode) {
		s := openUnderQuota(t, 1, append(change, m.apply)...)
		defer s.close()
		s.writeAtQuota(0, quotaMessages, func(*message, int) {})
		test(t, s)
	})
}

// openUnderQuota returns a stack with an empty topic.
func openUnderQuota(t *testing.T, partitions int64, change ...func(*consumer.Options)) *stack {
	t.Helper()
	options := topicd.Options{Profile: topicd.ProfileStrict, BlobBytes: quotaBlob}
	s := openWith(t, options, append(change, func(o *consumer.Options) { o.ReadQuota = true })...)
	s.createTopic(topic, partitions)
	s.alter(&Ydb_Topic.AlterTopicRequest{
		Path: topic, SetPartitionWriteSpeedBytesPerSecond: proto.Int64(quotaSpeed), SetPartitionWriteBurstBytes: proto.Int64(quotaSpeed),
	})
	return s
}

// writeAtQuota writes count messages of quotaBody bytes, 16 in a second. shape sets the other fields of the i-th.
func (s *stack) writeAtQuota(partition int64, count int, shape func(m *message, i int)) {
	s.t.Helper()
	batch := make([]message, 16)
	for from := 0; from < count; from += len(batch) {
		for i := range batch {
			batch[i] = message{body: strings.Repeat("m", quotaBody)}
			shape(&batch[i], from+i)
		}
		s.write(partition, batch...)
		testcheck.Sleep(time.Second)
	}
}

// drain deletes the backlog, and lets every n-th message be delivered twice. It returns how long that took.
func (s *stack) drain(q *consumer.Queue, n int64) time.Duration {
	s.t.Helper()
	began := time.Now()
	for left := quotaMessages; left > 0; {
		got := s.receiveFor(q, time.Minute, time.Minute)
		if time.Since(began) > 10*quotaDrain {
			s.t.Fatalf("%d messages were not delivered", left)
		}
		s.c.Free(got)
		for _, m := range got {
			if m.Offset%n == 0 && m.ReceiveCount == 1 {
				s.hide(q, m, 2*time.Second)
				continue
			}
			s.delete(q, m)
			left--
		}
	}
	return time.Since(began)
}

// wantRead checks the cost of all reads, relative to the backlog.
func (s *stack) wantRead(maxRatio float64) {
	s.t.Helper()
	testcheck.Sleep(time.Minute) // Abandoned reads are charged later.
	if ratio := float64(s.control.ChargedReadBytes(topic)) / quotaBacklog; ratio > maxRatio {
		s.t.Errorf("the reads cost %.2f times the backlog, want at most %v", ratio, maxRatio)
	}
}

func (s *stack) wantEmptyCache() {
	s.t.Helper()
	if used := s.c.CachedBodyBytes(); used != 0 {
		s.t.Errorf("the cache still holds %d bytes", used)
	}
}

func TestRedeliveriesCostNoQuota(t *testing.T) {
	underQuota(t, func(t *testing.T, s *stack) {
		if took := s.drain(s.standard(), 20); took > quotaDrain*11/10 {
			t.Errorf("the backlog took %v, but the quota allows it in %v", took, quotaDrain)
		}
		s.wantRead(1.05)
		s.wantEmptyCache()
	})
}

func TestMessagesInFlightMakeRoomForTheBacklog(t *testing.T) {
	testsize.Large(t)
	const cache = quotaBacklog / 2
	underQuota(t, func(t *testing.T, s *stack) {
		q := s.standard()
		for range quotaMessages / 5 {
			s.c.Free(s.receiveFor(q, 5*time.Second, time.Hour))
		}
		s.wantCounts(q, 0, quotaMessages, 0)
		s.wantRead(1.05)
		if used := s.c.CachedBodyBytes(); used > cache || used < cache*3/4 {
			t.Errorf("the cache holds %d bytes, want about %d", used, cache)
		}
		s.closeConsumer(s.c)
		s.wantEmptyCache()
	}, func(o *consumer.Options) { o.BodyCacheBytes = cache })
}

// A cache with room for the largest response reads nothing twice, although the backlog is much larger.
func TestBacklogBeyondTheCacheIsReadOnce(t *testing.T) {
	testsize.Large(t)
	underQuota(t, func(_ *testing.T, s *stack) {
		s.drain(s.standard(), quotaMessages)
		s.wantRead(1.05)
	}, func(o *consumer.Options) { o.BodyCacheBytes = 3 * quotaBlob })
}

// No body is cached, and each read waits about 4 s for the quota.
func TestReceiveThatWaitsForTheQuotaIsNotCounted(t *testing.T) {
	testsize.Slow(t)
	for name, c := range map[string]struct{ deadline, visibility time.Duration }{
		"the caller leaves":      {time.Second, 3 * time.Second},
		"the lease would expire": {time.Minute, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			underQuota(t, func(t *testing.T, s *stack) {
				q := s.standard()
				for range 2 * quotaMessages {
					ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
					got, _ := q.Receive(ctx, consumer.ReceiveRequest{Max: 1, Visibility: c.visibility})
					cancel()
					if len(got) == 0 {
						testcheck.Elapse(100 * time.Millisecond)
						continue
					}
					counts, err := q.Counts(t.Context())
					testcheck.Must(s.t, err)
					if got[0].ReceiveCount != 1 || counts.InFlight != 1 {
						t.Fatalf("offset %d was first delivered with the count %d, and %d are in flight", got[0].Offset, got[0].ReceiveCount, counts.InFlight)
					}
					if got[0].Offset == 0 {
						return
					}
					s.delete(q, got...)
				}
				t.Error("the first message was not delivered")
			}, func(o *consumer.Options) { o.BodyCacheBytes = 1 })
		})
	}
}

func TestDeadLettersCostNoQuota(t *testing.T) {
	testsize.Large(t)
	underQuota(t, func(t *testing.T, s *stack) {
		s.moving(t)
		q := s.c.Queue(oneReceive())
		for range quotaMessages / 5 {
			s.c.Free(s.receiveFor(q, 5*time.Second, time.Second))
		}
		if _, end := s.bounds(dead, 0); end != quotaMessages {
			t.Errorf("%d of %d messages were moved", end, quotaMessages)
		}
		s.wantRead(1.05)
		s.wantEmptyCache()
	})
}

type matchNothing struct{}

func (matchNothing) Match(consumer.Position, codec.Record) (bool, int) { return false, 0 }

func TestSearchLeavesReceiversHalfOfTheQuota(t *testing.T) {
	underQuota(t, func(t *testing.T, s *stack) {
		q := s.standard()
		ctx, cancel := context.WithCancel(t.Context())
		scanned := make(chan int)
		go func() {
			total := 0
			start := consumer.Position{Offset: quotaMessages / 2} // The receivers finish the first messages at once.
			r := consumer.PeekRequest{From: start, Max: 10, Matcher: matchNothing{}}
			for ctx.Err() == nil {
				found, err := s.c.Search(ctx, spec(false), r)
				if err != nil && ctx.Err() == nil {
					t.Errorf("searching: %v", err)
				}
				total += found.Scanned
				r.From = start
				if found.Next != nil {
					r.From = *found.Next
				} else {
					testcheck.Sleep(time.Second)
				}
			}
			scanned <- total
		}()
		took := s.drain(q, quotaMessages)
		cancel()
		// The search gets at least one blob. Whether it gets more depends on the order in which the reads are queued.
		if n := <-scanned; took > quotaDrain*22/10 || n < quotaBlob/quotaBody {
			t.Errorf("the backlog took %v, and %v without a search; the search read %d messages", took, quotaDrain, n)
		}
	})
}

func TestNewestMessagesBeforeATime(t *testing.T) {
	testsize.Large(t)
	underQuota(t, func(t *testing.T, s *stack) {
		until := time.Now().Add(-quotaMessages / 16 * time.Second).Add(20500 * time.Millisecond)
		r := consumer.PeekRequest{
			From: consumer.Position{Offset: quotaMessages}, OnePartition: true, Newest: true, Max: 1, Until: until.UnixMilli(),
		}
		var found consumer.Found
		for range 10 {
			var err error
			found, err = s.c.Search(t.Context(), spec(false), r)
			testcheck.Must(s.t, err)
			if len(found.Messages) > 0 || found.Next == nil {
				break
			}
			r.From = *found.Next
		}
		if len(found.Messages) != 1 || found.Messages[0].Offset != 21*16-1 {
			t.Errorf("found %d messages, next %v, want offset %d", len(found.Messages), found.Next, 21*16-1)
		}
		s.wantRead(0.25)
	})
}

// A purge moves the readahead while its read waits for the quota.
func TestSkipWaitsForTheReadInFlight(t *testing.T) {
	underQuota(t, func(t *testing.T, s *stack) {
		q := s.standard()
		s.c.Free(s.receive(q, time.Minute))
		testcheck.Elapse(time.Second)
		read, stop := s.countReads()
		defer stop()
		charged := s.control.ChargedReadBytes(topic)
		testcheck.Must(s.t, q.PurgeTo(t.Context(), nil))
		s.write(0, message{body: "after"})
		if got := s.receive(q, time.Minute); len(got) != 1 || got[0].Offset != quotaMessages {
			t.Errorf("received %d messages, want the one after the purge", len(got))
		}
		testcheck.Elapse(time.Minute)
		if charged = s.control.ChargedReadBytes(topic) - charged; charged > (read.Load()+1)*quotaBody*101/100 {
			t.Errorf("%d bytes were charged, but only %d messages were received", charged, read.Load())
		}
	})
}
