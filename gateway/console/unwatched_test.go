package console

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition/writes"
)

// throttledQueues rejects one send per second at this gateway, and two at the owner. Their offsets never arrive.
type throttledQueues struct {
	busyQueues
	began time.Time
}

func (q *throttledQueues) report(process uint64, perSecond int64) writes.Report {
	seconds := max(0, int64(time.Since(q.began).Seconds()))
	return writes.Report{Process: process, Totals: writes.Totals{Rejected: perSecond * seconds}}
}

func (q *throttledQueues) OwnWrites(*catalog.Queue) writes.Report { return q.report(1, 1) }

func (q *throttledQueues) DepthAndWrites(context.Context, *catalog.Queue) (consumer.Depth, []writes.Report, error) {
	return consumer.Depth{}, []writes.Report{q.report(1, 1), q.report(2, 2)}, nil
}

func (q *throttledQueues) DepthIfOpen(ctx context.Context, _ *catalog.Queue) (consumer.Depth, bool) {
	q.serverCalls.Add(1)
	<-ctx.Done()
	return consumer.Depth{}, false
}

func TestUnwatchedSamplingIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queues := &throttledQueues{began: time.Now()}
		queues.open = true
		queues.queues.Store(2 * storedPerRound)
		s := startSampler(t, queues)

		testcheck.Sleep(3*sampleInterval + describeTimeout + time.Second)

		if calls := queues.serverCalls.Load(); calls != 3*storedPerRound {
			t.Errorf("%d calls to the server in three rounds, want %d", calls, 3*storedPerRound)
		}
		for q := range queues.All {
			series := seriesOf(s.points(keyOfQueue(q)), nil, limits{})
			got := fmt.Sprint(series["rejected"], series["visible"])
			if want := "[<nil> 1 1 1] [<nil> <nil> <nil> <nil>]"; got != want {
				t.Errorf("queue %s has the rejections and depths %s, want %s", q.Name, got, want)
			}
		}
	})
}

// A queue can be in use without sends or points, for example if only some of its shards are open.
func TestFirstSendsToAQueueInUseAreCharted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queues := &throttledQueues{began: time.Now().Add(time.Minute)}
		queues.queues.Store(1)
		s := startSampler(t, queues)

		testcheck.Sleep(time.Minute + sampleInterval + time.Second)

		rejected := seriesOf(s.points(queueKey{name: "0"}), nil, limits{})["rejected"]
		if got, want := fmt.Sprint(rejected), "[<nil> 1]"; got != want {
			t.Errorf("the rates are %s, want %s", got, want)
		}
	})
}

func TestALaterVisitAddsNoPeak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queues := &throttledQueues{began: time.Now()}
		queues.queues.Store(1)
		s := startSampler(t, queues)

		s.visit()
		testcheck.Sleep(2*chartSpan + time.Second)
		s.visit()
		testcheck.Sleep(time.Minute)

		rejected := seriesOf(s.points(queueKey{name: "0"}), nil, limits{})["rejected"]
		if got, want := fmt.Sprint(rejected[len(rejected)-3:]), "[1 1 3]"; got != want {
			t.Errorf("the rates around the second visit are %s, want %s", got, want)
		}
	})
}
