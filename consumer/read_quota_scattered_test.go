package consumer_test

import (
	"slices"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

func withoutBodyCache(o *consumer.Options) { o.BodyCacheBytes = 1 }

// receiveBacklog leases the whole backlog for 12 hours, and waits until no response is cached.
func (s *stack) receiveBacklog(q *consumer.Queue) []consumer.Received {
	s.t.Helper()
	all := make([]consumer.Received, quotaMessages)
	for range quotaMessages / 5 {
		got := s.receiveFor(q, 5*time.Second, 12*time.Hour)
		s.c.Free(got)
		for _, m := range got {
			all[m.Offset] = m
		}
	}
	<-time.After(time.Minute)
	s.wantCounts(q, 0, quotaMessages, 0)
	return all
}

// One receive needs ten blobs. The quota allows few of them in its time, and the cache holds only one.
func TestScatteredRedeliveriesMakeProgress(t *testing.T) {
	testsize.Large(t)
	underQuota(t, func(t *testing.T, s *stack) {
		q := s.standard()
		all := s.receiveBacklog(q)
		left := 0
		for offset := 0; offset < quotaMessages; offset += quotaBlob / quotaBody {
			s.hide(q, all[offset], 0)
			left++
		}
		for began := time.Now(); left > 0 && time.Since(began) < 2*quotaDrain; {
			got := s.receiveFor(q, time.Second, time.Minute)
			for _, m := range got {
				if m.ReceiveCount != 2 {
					t.Errorf("the second delivery of offset %d has the count %d", m.Offset, m.ReceiveCount)
				}
				s.delete(q, m)
			}
			left -= len(got)
		}
		if left > 0 {
			t.Errorf("%d messages were not delivered again", left)
		}
	}, withoutBodyCache)
}

// The first five messages wait for the quota, and the next five are cached.
func TestReceiveThatCannotWaitKeepsTheGroupOrder(t *testing.T) {
	for fifo, want := range map[bool][]int64{false: {5, 6, 7, 8, 9}, true: nil} {
		underQuota(t, func(t *testing.T, s *stack) {
			q := s.c.Queue(spec(fifo))
			after(t, 2*quotaDrain)
			testcheck.Must(s.t, s.c.Records(t.Context(), spec(fifo), 0, []int64{5}, func(int64, codec.Record) {}))
			var got []int64
			for _, m := range s.receiveFor(q, 0, time.Second) {
				got = append(got, m.Offset)
			}
			if !slices.Equal(got, want) {
				t.Errorf("fifo %v: received the offsets %v, want %v", fifo, got, want)
			}
			s.wantCounts(q, int64(quotaMessages-len(want)), int64(len(want)), 0)
		}, withoutBodyCache)
	}
}

func TestRereadCachesTheOtherVisibleMessages(t *testing.T) {
	testsize.Large(t)
	underQuota(t, func(t *testing.T, s *stack) {
		q := s.standard()
		all := s.receiveBacklog(q) // Only the first messages stay cached.
		s.hide(q, all[700], 0)
		s.hide(q, all[710], 0)
		var charged []int64
		for range 2 {
			charged = append(charged, s.control.ChargedReadBytes(topic))
			got, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 1, Visibility: time.Hour})
			if err != nil || len(got) != 1 {
				t.Fatalf("received %d messages, %v", len(got), err)
			}
			after(t, time.Minute)
		}
		if now := s.control.ChargedReadBytes(topic); charged[1] == charged[0] || now != charged[1] {
			t.Errorf("the redeliveries cost %d and %d bytes, want only the first to cost any", charged[1]-charged[0], now-charged[1])
		}
	}, func(o *consumer.Options) { o.BodyCacheBytes = quotaBacklog / 2 })
}
