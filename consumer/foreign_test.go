package consumer_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// commit sets the offset of the queue's consumer as another reader would.
func (s *stack) commit(t *testing.T, partition, offset int64) {
	t.Helper()
	resp, err := s.conn.Topics().CommitOffset(s.t.Context(), &Ydb_Topic.CommitOffsetRequest{
		Path: topic, PartitionId: partition, Consumer: shared, Offset: offset,
	})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
	testcheck.Elapse(time.Second)
}

func offsets(messages []consumer.Received) []int64 {
	list := make([]int64, len(messages))
	for i, m := range messages {
		list[i] = m.Offset
	}
	slices.Sort(list)
	return list
}

// Messages that another reader commits on the queue's consumer are finished. They are no longer
// delivered, and a client that has received one can still delete it. On YDB's main branch, an open commit session learns
// of the commit at once. With a Home there may be none, and it takes effect when the queue is next opened.
func TestExternalCommitForward(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		splittingAs(t, topicd.ProfileMain, func(t *testing.T, s *stack) {
			q := s.c.Queue(spec(fifo))
			var sent []message
			for _, body := range numbered("m", 8) {
				sent = append(sent, message{body: body, group: "group of " + body})
			}
			s.write(0, sent...)
			got, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 3, Visibility: 30 * time.Second, Wait: time.Second})
			testcheck.Must(s.t, err)
			if want := []int64{0, 1, 2}; !slices.Equal(offsets(got), want) {
				t.Fatalf("received %v", offsets(got))
			}
			s.commit(t, 0, 5)
			if s.options.Home.Coordinated() {
				s.restart()
				q = s.c.Queue(spec(fifo))
			}
			s.delete(q, got[0])
			s.commit(t, 0, 0) // no longer has any effect
			rest := s.receive(q, time.Second)
			if want := []int64{5, 6, 7}; !slices.Equal(offsets(rest), want) {
				t.Errorf("fifo %v: received %v behind a commit of 5, want %v", fifo, offsets(rest), want)
			}
			testcheck.Elapse(time.Minute) // the first leases expire without a redelivery
			again := s.receive(q, time.Second)
			if want := []int64{5, 6, 7}; !slices.Equal(offsets(again), want) {
				t.Errorf("fifo %v: received %v when leases had ended, want %v", fifo, offsets(again), want)
			}
			s.delete(q, again...)
			testcheck.Elapse(2 * time.Second)
			if at := s.committed(topic, shared, 0); at != 8 {
				t.Errorf("fifo %v: committed to %d, want 8", fifo, at)
			}
			s.commit(t, 0, 0)
			s.crash()
			s.wantNone(s.c.Queue(spec(fifo)), time.Minute)
		})
	}
}

// YDB's releases tell an idle session nothing, so the queue learns of another reader's commit with its own next one.
func TestExternalCommitIsNoticedAtNextCommit(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.write(0, plain("0", "1", "2", "3")...)
		q := s.standard()
		got := s.want(q, "0", "1", "2", "3")
		s.commit(t, 0, 3)

		s.delete(q, got["0"])
		testcheck.Elapse(2 * time.Minute)
		if again := offsets(s.receive(q, time.Second)); !slices.Equal(again, []int64{3}) {
			t.Errorf("received %v behind a commit of 3, want [3]", again)
		}
	})
}

// Deleted messages do not reappear when another reader rewinds the offset, even after a restart.
// Undeleted messages stay, with their receive counts.
func TestExternalOffsetReset(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		bubble(t, 1, func(t *testing.T, s *stack) {
			q := s.c.Queue(spec(fifo))
			var sent []message
			for _, body := range numbered("m", 6) {
				sent = append(sent, message{body: body, group: "group of " + body})
			}
			s.write(0, sent...)
			got := s.want(q, numbered("m", 6)...)
			s.delete(q, got["m0"], got["m1"], got["m2"], got["m4"])
			testcheck.Elapse(2 * time.Second)
			if at := s.committed(topic, shared, 0); at != 3 {
				t.Fatalf("committed to %d, want 3", at)
			}
			s.commit(t, 0, 0)
			for _, crash := range []bool{false, true} {
				if crash {
					s.commit(t, 0, 1)
					s.crash()
					q = s.c.Queue(spec(fifo))
				}
				testcheck.Elapse(2 * time.Minute)
				left := s.receive(q, time.Second)
				if want := []int64{3, 5}; !slices.Equal(offsets(left), want) {
					t.Errorf("fifo %v: received %v, want %v", fifo, offsets(left), want)
				}
				for _, m := range left {
					if m.ReceiveCount < 2 {
						t.Errorf("fifo %v: message %d has %d receives", fifo, m.Offset, m.ReceiveCount)
					}
				}
			}
			testcheck.Elapse(2 * time.Minute)
			s.delete(q, s.receive(q, time.Second)...)
			testcheck.Elapse(2 * time.Second)
			if at := s.committed(topic, shared, 0); at != 6 {
				t.Errorf("fifo %v: committed to %d, want all 6", fifo, at)
			}
		})
	}
}

// The groups of a FIFO queue keep their order on a topic without key ranges, where the writers choose
// the partitions.
func TestFIFOWithoutKeyRanges(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		item := func(group string) []codec.Item { return []codec.Item{{Key: "__key", Value: []byte(group)}} }
		record := func(body, group string) codec.Record {
			r := codec.Record{Codec: codec.Raw, Data: []byte(body)}
			if group != "" {
				r.Metadata = item(group)
			}
			return r
		}
		s.put(topic, 0, "writer a", record("a0", "a"), record("x0", ""), record("a1", "a"))
		s.put(topic, 1, "writer b", record("b0", "b"), record("y0", ""), record("b1", "b"), record("y1", ""))
		q := s.c.Queue(spec(true))
		s.wantCounts(q, 7, 0, 0)
		var order []string
		for len(order) < 7 {
			got, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 1, Visibility: time.Minute, Wait: time.Second})
			testcheck.Must(s.t, err)
			if len(got) != 1 {
				t.Fatalf("nothing after %v", order)
			}
			order = append(order, string(got[0].Record.Data))
			s.delete(q, got...)
		}
		for _, pair := range [][2]string{{"a0", "a1"}, {"b0", "b1"}, {"y0", "y1"}} {
			if slices.Index(order, pair[0]) > slices.Index(order, pair[1]) {
				t.Errorf("order %v: %s is before %s", order, pair[1], pair[0])
			}
		}
	})
}

// A queue whose topic is deleted fails its long polls, retries for a minute and closes. A topic that
// is recreated at the path is served only by the next queue.
func TestTopicIsDropped(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		identity := func() string {
			resp, err := s.conn.Topics().DescribeTopic(t.Context(), &Ydb_Topic.DescribeTopicRequest{Path: topic})
			var result Ydb_Topic.DescribeTopicResult
			testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, &result))
			return ydb.TopicID(result.GetSelf())
		}
		first := spec(false)
		first.TopicCreated = identity()
		q := s.c.Queue(first)
		s.write(0, plain("a", "b")...)
		s.delete(q, s.want(q, "a", "b")["a"])
		ended := make(chan error)
		begun := time.Now()
		go func() {
			_, err := q.Receive(context.WithoutCancel(t.Context()), consumer.ReceiveRequest{Max: 1, Wait: 20 * time.Second})
			ended <- err
		}()
		testcheck.Elapse(time.Second)
		s.dropTopic(topic)
		if err := <-ended; !errors.Is(err, consumer.ErrQueueGone) || time.Since(begun) > 3*time.Second {
			t.Errorf("the poll ended with %v after %v", err, time.Since(begun))
		}
		var looks atomic.Int32
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient {
				looks.Add(1)
			}
			return topicd.Fault{}
		})
		testcheck.Elapse(5 * time.Minute)
		if n := looks.Load(); n == 0 || n > 40 {
			t.Errorf("%d calls for a topic that is gone", n)
		}
		looks.Store(0)
		testcheck.Elapse(10 * time.Minute)
		if n := looks.Load(); n != 0 {
			t.Errorf("%d calls when the queue should have ended", n)
		}

		s.createTopic(topic, 1)
		s.write(0, plain("new")...)
		if _, err := s.c.Queue(first).Receive(t.Context(), tenForAMinute); !errors.Is(err, consumer.ErrQueueGone) {
			t.Errorf("the old queue on the new topic: %v", err)
		}
		next := spec(false)
		next.TopicCreated, next.Incarnation = identity(), 8
		s.want(s.c.Queue(next), "new")
		// Late calls for the old queue do not affect the new one.
		if err := s.c.Drop(t.Context(), first); err != nil {
			t.Error(err)
		}
		testcheck.Elapse(time.Minute)
		s.want(s.c.Queue(next), "new")
		if err := s.c.Drop(t.Context(), next); err != nil {
			t.Error(err)
		}
		testcheck.Elapse(time.Minute)
		if s.has(journalPath()) {
			t.Error("the journal of a dropped queue is there")
		}
	})
}

// has reports whether a topic exists.
func (s *stack) has(path string) bool {
	s.t.Helper()
	resp, err := s.conn.Topics().DescribeTopic(s.t.Context(), &Ydb_Topic.DescribeTopicRequest{Path: path})
	err = ydb.Operation(resp.GetOperation(), err, nil)
	if err != nil && !ydb.Is(err, Ydb.StatusIds_SCHEME_ERROR) {
		s.t.Fatal(err)
	}
	return err == nil
}

// Messages that were written before the consumer's read_from are neither delivered nor counted.
func TestReadFrom(t *testing.T) {
	for name, late := range map[string]int{"none since": 0, "some since": 3} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				from := time.Now().Add(5 * time.Second)
				resp, err := s.conn.Topics().AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
					Path: topic, AlterConsumers: []*Ydb_Topic.AlterConsumer{{Name: shared, SetReadFrom: timestamppb.New(from)}},
				})
				testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
				s.write(0, plain("old", "old, too")...)
				testcheck.Elapse(10 * time.Second)
				want := numbered("new", late)
				if late > 0 {
					s.write(0, plain(want...)...)
				}
				q := s.standard()
				s.wantCounts(q, int64(late), 0, 0)
				got := s.want(q, want...)
				if len(got) != late {
					t.Errorf("received %v", got)
				}
				s.delete(q, mapValues(got)...)
				s.wantNone(q, time.Second)
				s.wantCounts(q, 0, 0, 0)
			})
		})
	}
}

// Owners replay their journals while the topic's identity is being checked. They apply nothing to a
// later topic at the same path, however long the check takes.
func TestStateIsNotAppliedBeforeTheTopicIsChecked(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.write(0, plain("a", "b")...)
		q := s.standard()
		s.delete(q, s.want(q, "a", "b")["a"])
		s.restart()
		s.dropTopic(topic)
		s.createTopic(topic, 1)
		s.write(0, plain("c", "d")...)
		remove := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeTopic" && p.Path == topic && p.Direction == topicd.FromClient {
				return topicd.Fault{Delay: 3 * time.Second}
			}
			return topicd.Fault{}
		})
		old := spec(false)
		old.TopicCreated = "1/1"
		if _, err := s.c.Queue(old).Receive(t.Context(), tenForAMinute); !errors.Is(err, consumer.ErrQueueGone) {
			t.Errorf("the old queue on the new topic: %v", err)
		}
		remove()
		next := spec(false)
		next.Incarnation = 8
		s.want(s.c.Queue(next), "c", "d")
	})
}
