package partition

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

type writeRequest = Ydb_Topic.StreamWriteMessage_WriteRequest

func (s *scripted) wantBodies(t *testing.T, want ...string) {
	t.Helper()
	if got := s.bodies(0); !slices.Equal(got, want) {
		t.Errorf("the partition has %q, want %q", got, want)
	}
}

// The first request of a producer gets no acknowledgement, and the sequence number that the next session reports says
// nothing about it.
func TestFirstWriteIsStoredOnceDespiteAMisleadingSequenceNumber(t *testing.T) {
	const high = 1 << 50
	for name, tt := range map[string]struct {
		anonymous bool
		fate      fate
		reported  int64
	}{
		"stored without a producer ID":      {anonymous: true, fate: fate{after: errNetworkLoss}},
		"lost without a producer ID":        {anonymous: true, fate: fate{before: errNetworkLoss}, reported: high},
		"stored under a forgotten ID":       {fate: fate{after: ydbError{Ydb.StatusIds_ABORTED, "the producer was deleted"}}},
		"lost to another process of the ID": {fate: fate{before: errKilled}, reported: high},
	} {
		t.Run(name, func(t *testing.T) {
			options := Options{Name: "gateway", Producers: 1, NewIDs: 1}
			withScripted(t, options, func(t *testing.T, s *scripted, p *Pool) {
				earlier := newPool(t, s, options)
				s.check(t, one(t.Context(), earlier, standard, "g", "earlier"), "earlier")
				closePool(t, earlier)
				id := s.opened[0]
				clear(s.parts[0].seqs)

				if tt.anonymous {
					p.newIDs <- struct{}{} // No new ID is permitted.
				}
				s.failOnce(tt.fate)
				s.onOpen = func(int64) error {
					if len(s.opened) == 2 {
						s.parts[0].seqs[id] = tt.reported
					}
					return nil
				}

				s.check(t, one(t.Context(), p, standard, "g", "m"), "m")
				s.check(t, one(t.Context(), p, standard, "g", "next"), "next")
				s.wantBodies(t, "earlier", "m", "next")
			})
		})
	}
}

// The other process takes the producer ID back every time.
func TestProducerLeavesItsIDToAnotherProcess(t *testing.T) {
	withScripted(t, Options{Producers: 1}, func(t *testing.T, s *scripted, p *Pool) {
		s.onWrite = func(producer string, _ *writeRequest) fate {
			s.mu.Lock()
			defer s.mu.Unlock()
			if producer == s.opened[0] {
				return fate{before: errKilled}
			}
			return fate{}
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		s.check(t, one(ctx, p, standard, "g", "m"), "m")
	})
}

// A session without a producer ID cannot be fenced, so a resend would not prevent its slow request from being stored.
func TestProducerGetsItsIDOnlyAfterItsRequestsAreAcknowledged(t *testing.T) {
	withScripted(t, Options{Producers: 1, NewIDs: 1}, func(t *testing.T, s *scripted, p *Pool) {
		s.onWrite = func(producer string, _ *writeRequest) fate {
			if producer == "" {
				testcheck.Sleep(500 * time.Millisecond)
			}
			return fate{}
		}
		permit, _ := p.newIDs.try()
		var slow sync.WaitGroup
		slow.Go(func() { s.check(t, one(t.Context(), p, standard, "g", "slow"), "slow") })
		testcheck.Elapse(100 * time.Millisecond)

		permit.finish(nil)
		testcheck.Elapse(100 * time.Millisecond)
		s.check(t, one(t.Context(), p, standard, "g", "next"), "next")
		slow.Wait()

		testcheck.Elapse(time.Second)
		s.wantBodies(t, "slow", "next")
	})
}

// A message whose sender has given up must not hold its memory, its deduplication ID or the producer for a whole outage.
func TestAbandonedMessageIsDroppedDuringAnOutage(t *testing.T) {
	for name, tt := range map[string]struct {
		to       Topic
		sessions int // how many open before the outage
	}{
		"queued":           {to: standard},
		"queued for FIFO":  {to: Topic{Path: standard.Path, FIFO: true}},
		"in flight":        {to: standard, sessions: 1},
		"being looked for": {to: standard, sessions: 2},
	} {
		t.Run(name, func(t *testing.T) {
			withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
				var sessions atomic.Int64
				mendReads := r.failReads(Ydb.StatusIds_UNAVAILABLE)
				mendWrites := r.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
					request, _ := p.Message.(*writeFromClient)
					response, _ := p.Message.(*writeFromServer)
					rejected := request.GetInitRequest() != nil && sessions.Add(1) > int64(tt.sessions)
					if rejected || response.GetWriteResponse() != nil {
						f.Status = Ydb.StatusIds_UNAVAILABLE
					}
					return f
				})

				ctx, cancel := context.WithTimeout(r.Context(), time.Second)
				defer cancel()
				if got := r.pool.Write(ctx, tt.to, exact("1"))[0]; !errors.Is(got.Err, ErrUnavailable) {
					r.Errorf("got %+v, want ErrUnavailable", got)
				}

				testcheck.Elapse(10 * time.Second)
				before := sessions.Load()
				testcheck.Elapse(10 * time.Second)
				if n := sessions.Load() - before; n != 0 {
					r.Errorf("the producer has tried %d more sessions, want none", n)
				}

				mendReads()
				mendWrites()
				testcheck.Must(r, one(r.Context(), r.pool, tt.to, "g", "2").Err)
			})
		})
	}
}

// The session is in use when its idle timeout first passes.
func TestSessionEndsAfterItsSecondIdlePeriod(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{IdleTimeout: time.Minute}, func(r laneRig) {
		for _, body := range []string{"1", "2"} {
			testcheck.Must(r, one(r.Context(), r.pool, standard, "g", body).Err)
			testcheck.Elapse(40 * time.Second)
		}

		testcheck.Elapse(21 * time.Second)
		if n := r.control.KillSessions(standard.Path); n != 0 {
			r.Errorf("%d sessions are open after the idle timeout, want 0", n)
		}
	})
}
