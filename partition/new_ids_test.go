package partition

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// faultOpenings applies a fault to the openings whose producer ID has the prefix, and counts them.
func (r laneRig) faultOpenings(prefix string, fault topicd.Fault) (count *atomic.Int64, end func()) {
	count = new(atomic.Int64)
	end = r.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*writeFromClient)
		init := m.GetInitRequest()
		if init == nil || !strings.HasPrefix(init.GetProducerId(), prefix) {
			return topicd.Fault{}
		}
		count.Add(1)
		return fault
	})
	return count, end
}

// crowd starts one write for each of many new writers of a source, which may be nil. wait returns the errors.
func (r laneRig) crowd(ctx context.Context, writers int, source *Source) (wait func() []error) {
	errs := make([]error, writers)
	var running sync.WaitGroup
	for i := range writers {
		l := r.pool.Lanes(standard.Path, fmt.Sprint("crowd", i))
		l.WriteFor(source)
		running.Go(func() { errs[i] = writeWithin(ctx, l, inGroup(lowGroup, 1)) })
	}
	return func() []error {
		running.Wait()
		return errs
	}
}

// timeWrite returns how long the write of one number takes.
func (r laneRig) timeWrite(l *Lanes, number int) time.Duration {
	began := time.Now()
	testcheck.Must(r, writeWithin(r.Context(), l, inGroup(lowGroup, number)))
	return time.Since(began)
}

// The second case lasts longer than the timeout of a write, which does not count the wait.
func TestNewLanesOpenAsFastAsTheServerResponds(t *testing.T) {
	const writers, limit = 200, 5
	for _, opening := range []time.Duration{20 * time.Millisecond, 500 * time.Millisecond} {
		withLanes(t, topicd.Options{}, Options{NewIDs: limit}, func(r laneRig) {
			delayOpenings(r.control, opening)
			began := time.Now()
			testcheck.Must(r, errors.Join(r.crowd(r.Context(), writers, nil)()...))
			if took, want := time.Since(began), writers/limit*opening; took.Round(opening) != want {
				r.Errorf("openings of %v took %v in all, want %v", opening, took, want)
			}
		})
	}
}

func TestOneSourceDelaysNoOtherWriter(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{NewIDs: 2 * sourcePermits}, func(r laneRig) {
		r.faultOpenings("crowd", topicd.Fault{Delay: 500 * time.Millisecond})
		sends, _ := r.faultOpenings("sqsgate/", topicd.Fault{})
		wait := r.crowd(r.Context(), 300, NewSource())
		testcheck.Sleep(100 * time.Millisecond)
		other := r.pool.Lanes(standard.Path, "other")
		other.WriteFor(NewSource())
		if took := r.timeWrite(other, 1); took > 100*time.Millisecond {
			r.Errorf("the lane of another source waited %v", took)
		}
		testcheck.Must(r, one(r.Context(), r.pool, standard, "g", "2").Err)
		if sends.Load() != 1 {
			r.Error("the send got no producer ID")
		}
		testcheck.Must(r, errors.Join(wait()...))
	})
}

func TestSendsAndKnownLanesNeedNoPermit(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{NewIDs: 1}, func(r laneRig) {
		known := r.pool.Lanes(standard.Path, "known")
		r.timeWrite(known, 1)
		known.Close()
		r.faultOpenings("crowd", topicd.Fault{Delay: 500 * time.Millisecond})
		wait := r.crowd(r.Context(), 10, nil)
		testcheck.Sleep(100 * time.Millisecond)
		began := time.Now()
		r.timeWrite(known, 2)
		testcheck.Must(r, one(r.Context(), r.pool, standard, "g", "3").Err)
		if took := time.Since(began); took > 100*time.Millisecond {
			r.Errorf("the writes took %v", took)
		}
		testcheck.Must(r, errors.Join(wait()...))
	})
}

// Openings can wait long behind the write quota of their partition.
func TestSlowOpeningsFreeTheirPermits(t *testing.T) {
	const limit = 5
	withLanes(t, topicd.Options{}, Options{NewIDs: limit}, func(r laneRig) {
		r.faultOpenings("crowd", topicd.Fault{Delay: 4 * time.Second})
		wait := r.crowd(r.Context(), limit, nil)
		testcheck.Sleep(100 * time.Millisecond)
		if took := r.timeWrite(r.pool.Lanes(standard.Path, "other"), 1); took > permitTime {
			r.Errorf("another lane waited %v", took)
		}
		testcheck.Must(r, errors.Join(wait()...))
	})
}

func TestOverloadSlowsNewLanesDown(t *testing.T) {
	const writers, limit, seconds = 100, 5, 4
	withLanes(t, topicd.Options{}, Options{NewIDs: limit}, func(r laneRig) {
		end := r.control.OverloadProducerIDs()
		openings, _ := r.faultOpenings("crowd", topicd.Fault{}) // It only counts them.
		wait := r.crowd(r.Context(), writers, NewSource())
		testcheck.Sleep(seconds*time.Second - time.Millisecond)
		if n := openings.Load(); n != limit*seconds {
			r.Errorf("%d openings in %d s of overload, want %d a second", n, seconds, limit)
		}
		end()
		began := time.Now()
		testcheck.Must(r, errors.Join(wait()...))
		if took := time.Since(began); took > permitTime {
			r.Errorf("the writes ended %v after the overload", took)
		}
	})
}

// A write waits for its first permit without a timeout, but not for those of its retries.
func TestLastingOverloadFailsNewLanesInTime(t *testing.T) {
	const writers, limit = 100, 5
	withLanes(t, topicd.Options{}, Options{NewIDs: limit}, func(r laneRig) {
		_, end := r.faultOpenings("crowd", topicd.Fault{Status: Ydb.StatusIds_OVERLOADED})
		source := NewSource()
		began := time.Now()
		for _, err := range r.crowd(r.Context(), writers, source)() {
			if !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), "OVERLOADED") {
				r.Errorf("got %v", err)
			}
		}
		if took := time.Since(began); took > writers/limit*permitTime+requestTimeout {
			r.Errorf("the writes failed after %v", took)
		}
		end()
		testcheck.Sleep(permitTime)
		synctest.Wait() // The last permits expire at this instant.
		if len(source.permits) != 0 || len(r.pool.newIDs) != 0 {
			r.Errorf("%d permits of the source and %d of the pool are still in use", len(source.permits), len(r.pool.newIDs))
		}
	})
}

func TestSendWritesWithoutAnIDWhileNewIDsAreRejected(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{NewIDs: 1}, func(r laneRig) {
		openings, _ := r.faultOpenings("sqsgate/", topicd.Fault{Status: Ydb.StatusIds_OVERLOADED})
		if err := one(r.Context(), r.pool, standard, "g", "1").Err; err != nil && !errors.Is(err, ErrThrottled) {
			r.Errorf("got %v", err)
		}
		testcheck.Must(r, one(r.Context(), r.pool, standard, "g", "2").Err)
		if n := openings.Load(); n != 1 {
			r.Errorf("%d openings with a producer ID, want 1", n)
		}
	})
}

func TestClosingThePoolEndsTheWaitForAnID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := make(idLimiter, 1)
		closing := make(chan struct{})
		_, err := l.wait(t.Context(), nil, closing)
		testcheck.Must(t, err)
		close(closing)
		if _, err := l.wait(t.Context(), nil, closing); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
	})
}
