package consumer_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// An overview agrees with Counts and breaks them down by partition, across a split.
func TestOverviewOfSplitQueue(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		splitting(t, func(t *testing.T, s *stack) {
			q := s.c.Queue(spec(fifo))
			s.write(0, grouped("g", "deleted", "leased", "waits")...)
			s.write(0, grouped("h", "waits too")...)
			for _, m := range s.want(q, "deleted", "leased", "waits", "waits too") {
				switch string(m.Record.Data) {
				case "deleted":
					s.delete(q, m)
				case "leased":
				default:
					s.hide(q, m, 0)
				}
			}
			testcheck.Must(s.t, s.control.Split(topic, 0))
			s.write(1, grouped("i", "in a child")...)
			testcheck.Elapse(5 * time.Second)
			if !fifo {
				s.write(2, message{body: "delayed", delay: 60})
				testcheck.Elapse(time.Second)
			}
			got := s.c.Overview(t.Context(), spec(fifo))
			counts, err := q.Counts(t.Context())
			testcheck.Must(s.t, err)
			if !got.Open || !got.AllServed || !got.Complete || len(got.Errors) > 0 || got.Counts != counts {
				t.Errorf("fifo %v: %+v; counts %+v", fifo, got, counts)
			}
			if len(got.Partitions) != 3 {
				t.Fatalf("fifo %v: partitions %+v", fifo, got.Partitions)
			}
			var sum consumer.Counts
			for i, p := range got.Partitions {
				if p.ID != int64(i) || !p.Served || p.Owner != "first" || p.Counts == nil || p.LastError != nil || p.BytesLastMinute == 0 && p.End > 0 {
					t.Fatalf("fifo %v: partition %+v", fifo, p)
				}
				sum.Visible += p.Counts.Visible
				sum.InFlight += p.Counts.InFlight
				sum.Delayed += p.Counts.Delayed
			}
			if sum != counts {
				t.Errorf("fifo %v: partitions have %+v, the queue %+v", fifo, sum, counts)
			}
			parent, left, right := got.Partitions[0], got.Partitions[1], got.Partitions[2]
			if parent.Active || !left.Active || !right.Active || parent.End != 4 || parent.Committed != 1 ||
				!cmp.Equal(parent.Children, []int64{1, 2}) || !cmp.Equal(left.Parents, []int64{0}) ||
				len(left.To) == 0 || !cmp.Equal(left.To, right.From) || left.End != 1 {
				t.Errorf("fifo %v: partitions %+v", fifo, got.Partitions)
			}
		})
	}
}

// A queue that is closed, or was never opened, is not opened by an overview, nor kept open.
func TestOverviewOpensNothing(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.write(0, plain("a", "b", "c")...)
		got := s.c.Overview(t.Context(), spec(false))
		if got.Open || got.Complete || got.Counts != (consumer.Counts{Visible: 3}) || len(got.Partitions) != 1 || got.Partitions[0].Served {
			t.Errorf("before it was opened: %+v", got)
		}
		if n := s.c.OpenQueues(); n != 0 {
			t.Fatalf("%d queues were opened", n)
		}
		all := s.want(s.standard(), "a", "b", "c")
		s.delete(s.standard(), all["b"])
		s.hide(s.standard(), all["a"], 0)
		s.hide(s.standard(), all["c"], 0)
		for range 150 {
			testcheck.Elapse(time.Second)
			s.c.Overview(t.Context(), spec(false))
		}
		if n := s.c.OpenQueues(); n != 0 {
			t.Fatal("looking kept the queue open")
		}
		s.write(0, plain("d")...)
		got = s.c.Overview(t.Context(), spec(false))
		if got.Open || !got.Complete || got.Counts != (consumer.Counts{Visible: 3}) || s.c.OpenQueues() != 0 {
			t.Errorf("closed: %+v", got)
		}
	}, idleAfter(time.Minute))
}

// An unresponsive server and unserved partitions are reported within the timeout.
func TestOverviewReportsFailures(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.write(0, plain("a", "b")...)
		s.want(s.standard(), "a", "b")
		restore := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if strings.HasPrefix(p.Method, "Describe") && p.Direction == topicd.FromClient {
				return topicd.Fault{Delay: time.Minute}
			}
			return topicd.Fault{}
		})
		began := time.Now()
		got := s.c.Overview(t.Context(), spec(false))
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("it took %v", took)
		}
		if len(got.Errors) != 1 || !strings.Contains(got.Errors[0].Error(), topic) || got.Complete ||
			len(got.Partitions) != 1 || got.Partitions[0].Counts == nil || got.Counts.InFlight != 2 {
			t.Errorf("%+v", got)
		}
		restore()
		testcheck.Elapse(time.Minute)
		if got = s.c.Overview(t.Context(), spec(false)); len(got.Errors) != 0 || !got.Complete {
			t.Errorf("afterwards: %+v", got)
		}
		// The overview of a closed incarnation of a queue uses no data from the open one.
		later := spec(false)
		later.Incarnation++
		if got = s.c.Overview(context.WithoutCancel(t.Context()), later); got.Open || got.Counts.InFlight != 0 {
			t.Errorf("another incarnation: %+v", got)
		}
	})
}
