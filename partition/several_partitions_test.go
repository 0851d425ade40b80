package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
)

// In these tests, one fault hits all partitions of a call.
const spannedPartitions = 3

func withSpannedPartitions(t *testing.T, test func(t *testing.T, s *scripted, p *Pool)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := evenPartitions(spannedPartitions)
		p := newPool(t, s, Options{})
		defer closePool(t, p)
		test(t, s, p)
	})
}

// spanningBatch has enough groups to use several producers in each partition. Its bodies begin with name.
func spanningBatch(name string) (batch []Message) {
	for i := range 30 {
		batch = append(batch, message(fmt.Sprint("group", i), fmt.Sprintf("%s%02d", name, i)))
	}
	return batch
}

// writeAll writes a batch, and checks the position in each result.
func (s *scripted) writeAll(t *testing.T, p *Pool, to Topic, batch []Message) {
	t.Helper()
	for i, r := range p.Write(t.Context(), to, batch) {
		s.check(t, r, string(batch[i].Record.Data))
	}
}

// wantSorted checks that the first partitions have count messages together, and that the bodies of each are in order.
func (s *scripted) wantSorted(t *testing.T, partitions int64, count int) {
	t.Helper()
	stored := 0
	for id := range partitions {
		log := s.bodies(id)
		stored += len(log)
		if !slices.IsSorted(log) {
			t.Errorf("partition %d has %q, want them in order", id, log)
		}
	}
	if stored != count {
		t.Errorf("%d messages are stored, want %d", stored, count)
	}
}

func TestTimedOutFIFOBatchIsNotOvertakenInAnyPartition(t *testing.T) {
	withSpannedPartitions(t, func(t *testing.T, s *scripted, p *Pool) {
		isLate := func(body string) bool { return strings.HasPrefix(body, "late") }
		s.onWrite = func(_ string, r *Ydb_Topic.StreamWriteMessage_WriteRequest) fate {
			if !isLate(string(r.GetMessages()[0].GetData())) {
				testcheck.Sleep(3 * time.Second)
			}
			return fate{}
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		wantAllFailed(t, p.Write(ctx, fifo, spanningBatch("early")), ErrUnavailable)

		var senders sync.WaitGroup
		for _, m := range spanningBatch("late") {
			senders.Go(func() { s.writeAll(t, p, fifo, []Message{m}) })
		}
		senders.Wait()

		for id := range int64(spannedPartitions) {
			if log := s.bodies(id); slices.IndexFunc(log, isLate) != len(log)/2 {
				t.Errorf("partition %d has %q, want the early batch first", id, log)
			}
		}
	})
}

func wantAllFailed(t *testing.T, results []Result, want error) {
	t.Helper()
	for i, r := range results {
		if !errors.Is(r.Err, want) {
			t.Errorf("entry %d has the result %+v, want %v", i, r, want)
		}
	}
}

// failOnce gives a fate to each request whose first message arrives for the first time.
func (s *scripted) failOnce(f fate) {
	var seen sync.Map
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onWrite = func(_ string, r *Ydb_Topic.StreamWriteMessage_WriteRequest) fate {
		if _, again := seen.LoadOrStore(string(r.GetMessages()[0].GetData()), true); again {
			return fate{}
		}
		return f
	}
}

var streamLosses = map[string]fate{
	"before the write": {before: errNetworkLoss},
	"after the write":  {after: errNetworkLoss},
}

func TestAllPartitionsLoseTheirStreams(t *testing.T) {
	for name, loss := range streamLosses {
		t.Run(name, func(t *testing.T) {
			withSpannedPartitions(t, func(t *testing.T, s *scripted, p *Pool) {
				s.failOnce(loss)
				batch := spanningBatch("m")
				s.writeAll(t, p, fifo, batch)
				s.wantSorted(t, spannedPartitions, len(batch))
			})
		})
	}
}

// The pool learns of all splits at once, so the messages pass over generations that it has never written to.
func TestAllPartitionsSplitRepeatedlyBetweenTwoCalls(t *testing.T) {
	withSpannedPartitions(t, func(t *testing.T, s *scripted, p *Pool) {
		s.writeAll(t, p, fifo, spanningBatch("early"))

		const splits = 4
		next := int64(spannedPartitions)
		for root := range int64(spannedPartitions) {
			parent := root
			for i := range int64(splits) {
				s.split(parent, []byte{byte(256*root/spannedPartitions + 10*(i+1))}, next, next+1)
				parent = next + 1
				next += 2
			}
		}

		batch := spanningBatch("late")
		for i, r := range p.Write(t.Context(), fifo, batch) {
			s.check(t, r, string(batch[i].Record.Data))
		}

		stored := 0
		for id := range next {
			stored += len(s.bodies(id))
		}
		if stored != 2*len(batch) {
			t.Errorf("%d messages are stored, want %d", stored, 2*len(batch))
		}
	})
}

func TestForgetFailsWhatWaitsInAnyPartition(t *testing.T) {
	withSpannedPartitions(t, func(t *testing.T, s *scripted, p *Pool) {
		s.failOnce(fate{hold: make(chan struct{})})
		time.AfterFunc(time.Second, func() { p.Forget(standard.Path) })

		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		wantAllFailed(t, p.Write(ctx, standard, spanningBatch("m")), ErrTopicGone)
	})
}
