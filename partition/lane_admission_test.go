package partition

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// laneSpeed is the write speed and the burst of a laneRig's partitions.
const laneSpeed = 128 << 10

// sized returns count messages of size bytes from the number first on.
func sized(group string, first, count, size int) (list []Numbered) {
	for n := first; n < first+count; n++ {
		m := inGroup(group, n)[0]
		m.Record.Data = fmt.Appendf(nil, "%*d", size, n)
		list = append(list, m)
	}
	return list
}

// writeWithin writes with the timeout of a send.
func writeWithin(ctx context.Context, w numberedWriter, messages []Numbered) error {
	ctx, cancel := WithTimeout(ctx, requestTimeout)
	defer cancel()
	return w.Write(ctx, messages)
}

// flood keeps a number of writers busy until stop is called, which returns the bytes that they have stored.
func (r laneRig) flood(writers int) (stop func() int64) {
	const count, size = 16, 3800
	ctx, cancel := context.WithCancel(r.Context())
	var running sync.WaitGroup
	var stored atomic.Int64
	for i := range writers {
		l := r.pool.Lanes(standard.Path, fmt.Sprint("p", i))
		group := []string{lowGroup, highGroup}[i%2]
		running.Go(func() {
			for next := 1; ctx.Err() == nil; next += count {
				err := writeWithin(ctx, l, sized(group, next, count, size))
				if err == nil {
					stored.Add(count * size)
				} else if ctx.Err() == nil {
					r.Error(err)
				}
			}
		})
	}
	return func() int64 {
		cancel()
		running.Wait()
		return stored.Load()
	}
}

func (r laneRig) send(size int) error {
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	return one(ctx, r.pool, standard, "", fmt.Sprintf("%*d", size, 0)).Err
}

func TestManyLanesSplitAPartitionBesideSends(t *testing.T) {
	withLanes(t, topicd.Options{EnforceQuota: true}, Options{}, func(r laneRig) {
		stop := r.flood(40)
		defer stop()
		for start := time.Now(); len(r.described().Active()) == 1; {
			if time.Since(start) > 15*time.Second {
				r.Fatal("the partition has not split")
			}
			began := time.Now()
			testcheck.Must(r, r.send(10_000))
			took := time.Since(began)
			// The send that meets the split also waits until the parent's writes are resolved. It must only succeed.
			if metSplit := len(r.described().Active()) > 1; !metSplit && took > 2*time.Second {
				r.Errorf("a send took %v, %v after the start", took, began.Sub(start))
			}
			testcheck.Sleep(100 * time.Millisecond)
		}
	})
}

// Together the writers have 28 s of the quota to write, which is more than their timeout.
func TestLaneTimeoutStartsAfterAdmission(t *testing.T) {
	withRig(t, true, 1, 1, func(r *rig, p *Pool) {
		var running sync.WaitGroup
		for i := range 60 {
			running.Go(func() {
				testcheck.Must(r.t, writeWithin(r.t.Context(), p.Lanes(standard.Path, fmt.Sprint("p", i)), sized(lowGroup, 1, 1, 30_000)))
			})
		}
		running.Wait()
		if n := r.control.Calls("StreamWrite"); n != 60 {
			r.t.Errorf("%d sessions were opened", n)
		}
	})
}

func TestLanesShareAPartitionWithSends(t *testing.T) {
	const span = 8 * time.Second // too short for a split
	for name, tt := range map[string]struct {
		senders, size      int
		minShare, maxShare float64 // the lanes' share of the quota
	}{
		"overload":    {20, 10_000, 0.35, 0.7},
		"small sends": {2, 10, 0.75, 1.2},
	} {
		t.Run(name, func(t *testing.T) {
			withLanes(t, topicd.Options{EnforceQuota: true, Latency: 20 * time.Millisecond}, Options{}, func(r laneRig) {
				var senders sync.WaitGroup
				began := time.Now()
				for i := range tt.senders {
					senders.Go(func() {
						testcheck.Sleep(time.Duration(i) * 7 * time.Millisecond)
						for time.Since(began) < span {
							testcheck.Must(r, r.send(tt.size))
						}
					})
				}
				stop := r.flood(4)
				testcheck.Sleep(span)
				share := float64(stop()) / (span.Seconds() * laneSpeed)
				senders.Wait()
				if share < tt.minShare || share > tt.maxShare {
					r.Errorf("the lanes got %.2f of the quota", share)
				}
			})
		})
	}
}

// A wait behind a partition that stores nothing does count towards the timeout, and leaves nothing at the gate.
func TestLaneTimesOutBehindAStalledPartition(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l := r.pool.Lanes(standard.Path, "p")
		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1)))
		g, err := r.pool.topic(standard.Path).admitLane(r.Context(), 0, laneSpeed)
		testcheck.Must(r, err)
		began := time.Now()
		err = writeWithin(r.Context(), l, inGroup(lowGroup, 2))
		if took := time.Since(began); !errors.Is(err, ErrUnavailable) || took != stallSpan+requestTimeout {
			r.Errorf("got %v after %v", err, took)
		}
		g.leaveLane(laneSpeed)
		if g.contended() || g.queued.Load() != 0 {
			r.Error("the gate is not empty")
		}
		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 2)))
		if n := r.control.Calls("StreamWrite"); n != 1 {
			r.Errorf("%d sessions were opened", n)
		}
		r.want(1, 2)
	})
}
