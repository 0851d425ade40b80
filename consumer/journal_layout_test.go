package consumer_test

import (
	"fmt"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

func TestEnlargedJournal(t *testing.T) {
	const partitions = 8
	for _, tt := range []struct{ shards, before, after int }{{1, 1, 8}, {1, 2, 3}, {1, 3, 6}, {2, 2, 3}, {2, 2, 8}, {2, 4, 7}} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.dropTopic(topic)
				s.createSplittingWith(topic, partitions)
				each := partitions / tt.shards
				of := spec(false)
				of.Shards = tt.shards
				of.Shard = tt.shards - 1
				of.MaxPartitions = int64(16 * tt.before)
				pass := func(name string) []consumer.Received {
					sent := numbered(name, each)
					for i, body := range sent {
						s.write(int64(of.Shard*each+i), plain(body)...)
					}
					return mapValues(s.want(s.c.Queue(of), sent...))
				}

				old := pass("old")
				s.raiseMinimum(journalPath(), int64(tt.after))
				of.MaxPartitions = int64(16 * tt.after)
				s.restart()

				found, err := s.c.Search(t.Context(), of, consumer.PeekRequest{Max: 100, State: lease.StateInFlight})
				if err != nil || len(found.Messages) != each {
					t.Errorf("a search of the closed queue found %d messages in flight, %v; want %d", len(found.Messages), err, each)
				}

				pass("new")
				s.delete(s.c.Queue(of), old...)
				s.wantCounts(s.c.Queue(of), 0, int64(each), 0)
			})
		})
	}
}

func TestJournalEnlargedBetweenSplits(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		s.wantNone(s.standard(), time.Second)
		for parent := range int64(3) {
			s.raiseMinimum(journalPath(), 2*parent+2)
			testcheck.Must(t, s.control.Split(topic, parent))
			testcheck.Elapse(5 * time.Second)

			s.write(2*parent+1, plain("left")...)
			s.write(2*parent+2, plain("right")...)
			s.want(s.standard(), "left", "right")
		}

		s.crash()
		s.wantNone(s.standard(), time.Second)
		s.wantCounts(s.standard(), 0, 6, 0)
	})
}

func TestJournalFitsAnExistingTopic(t *testing.T) {
	for name, create := range map[string]func(*stack){
		"adopted": func(s *stack) { s.wantNone(s.standard(), time.Second) },
		"joined":  func(s *stack) { testcheck.Must(s.t, s.c.CreateJournal(s.t.Context(), spec(false))) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 33, func(t *testing.T, s *stack) {
				create(s)

				d, err := ydb.Describe(t.Context(), s.conn.Topics(), ydb.DescribeRequest{Path: journalPath()})
				testcheck.Must(t, err)
				if len(d.Partitions) != 3 {
					t.Errorf("the journal has %d partitions, want 3", len(d.Partitions))
				}
			})
		})
	}
}
