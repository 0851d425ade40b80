package consumer_test

import (
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// receiveBacklog leases the whole backlog for 12 hours.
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
	s.wantCounts(q, 0, quotaMessages, 0)
	return all
}

// One receive needs ten blobs. The quota allows few of them in its time, and the cache holds only two.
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
	}, func(o *consumer.Options) { o.BodyCacheBytes = 2 * quotaBlob })
}

func TestRereadCachesTheOtherVisibleMessages(t *testing.T) {
	testsize.Large(t)
	underQuota(t, func(t *testing.T, s *stack) {
		q := s.standard()
		all := s.receiveBacklog(q) // Only the first messages stay cached.
		charged := []int64{s.control.ChargedReadBytes(topic)}
		s.hide(q, all[500], 0)
		s.hide(q, all[510], 0)
		for range 2 {
			got, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 1, Visibility: time.Hour})
			if err != nil || len(got) != 1 {
				t.Fatalf("received %d messages, %v", len(got), err)
			}
			testcheck.Elapse(time.Minute)
			charged = append(charged, s.control.ChargedReadBytes(topic))
		}
		if charged[1] == charged[0] || charged[2] != charged[1] {
			t.Errorf("the redeliveries cost %d and %d bytes, want only the first to cost any", charged[1]-charged[0], charged[2]-charged[1])
		}
	}, func(o *consumer.Options) { o.BodyCacheBytes = quotaBacklog / 2 })
}
