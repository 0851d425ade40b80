package consumer_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// exceptBody matches all messages but one.
type exceptBody string

func (body exceptBody) Match(_ consumer.Position, r codec.Record) (ok bool, cost int) {
	return string(r.Data) != string(body), 0
}

func TestRankReadsOnlyWhatItReturns(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		of, q := spec(true), s.fifo()
		for i, receives := range []int{1, 1, 2, 1, 1, 4, 3, 1} {
			body := fmt.Sprint("m", i)
			s.write(int64(i/4), grouped(body, body)...)
			for range receives - 1 {
				s.hide(q, s.want(q, body)[body], 0)
			}
			s.hide(q, s.want(q, body)[body], time.Hour)
		}

		counted, read := []string{" x4", " x3"}, 0
		s.openAndClosed(of, func() {
			for _, tt := range []struct {
				request   consumer.PeekRequest
				countOnly bool
				want      []string
				read      int
				more      bool
			}{
				{consumer.PeekRequest{Max: 4}, false, []string{"m5 x4", "m6 x3", "m2 x2", "m0 x1"}, 4, true},
				{consumer.PeekRequest{Max: 2}, true, counted, read, true},
				{consumer.PeekRequest{Max: 4, OnePartition: true}, false, []string{"m2 x2", "m0 x1", "m1 x1", "m3 x1"}, 4, false},
				{consumer.PeekRequest{Max: 4, Group: "m6"}, false, []string{"m6 x3"}, 1, false},
				{consumer.PeekRequest{Max: 1, Matcher: exceptBody("m5")}, false, []string{"m6 x3"}, 8, true},
			} {
				found, complete, err := s.c.Rank(t.Context(), of, tt.request, tt.countOnly)
				testcheck.Must(t, err)

				var got []string
				for _, m := range found.Messages {
					got = append(got, fmt.Sprintf("%s x%d", m.Record.Data, m.Receives))
				}
				if !slices.Equal(got, tt.want) || found.Scanned != tt.read || (found.Next != nil) != tt.more || !complete {
					t.Errorf("%+v: got %q after %d reads; next is %v, and complete %t", tt, got, found.Scanned, found.Next, complete)
				}
				if found.Counted != (tt.read == 0) {
					t.Errorf("%+v: Counted is %t", tt, found.Counted)
				}
			}
			counted, read = []string{"m5 x4", "m6 x3"}, 2 // The closed queue is recovered only once.
		})
	})
}

func TestRankWithoutAFailedPartitionIsIncomplete(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		q := s.fifo()
		for partition, body := range []string{"readable", "unreadable"} {
			s.write(int64(partition), grouped(body, body)...)
			s.hide(q, s.want(q, body)[body], time.Hour)
		}
		s.restart()
		s.write(1, grouped("later", "later")...) // The journal does not know it, so the survey must read the topic.

		defer s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
			for _, read := range m.GetInitRequest().GetTopicsReadSettings() {
				if p.Path == topic && slices.Contains(read.GetPartitionIds(), 1) {
					f.Status = Ydb.StatusIds_UNAUTHORIZED
				}
			}
			return f
		})()

		found, complete, err := s.c.Rank(t.Context(), spec(true), consumer.PeekRequest{Max: 10}, false)
		testcheck.Must(t, err)
		if len(found.Messages) != 1 || string(found.Messages[0].Record.Data) != "readable" {
			t.Errorf("found %+v, want the readable message", found.Messages)
		}
		if complete || found.Next == nil {
			t.Errorf("complete is %t and next is %v, although a partition was left out", complete, found.Next)
		}
	})
}
