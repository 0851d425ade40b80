package partition

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// withScripted runs a test in virtual time, with a pool and a topic of one partition.
func withScripted(t *testing.T, o Options, test func(t *testing.T, s *scripted, p *Pool)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := newScripted(Info{ID: 0, Active: true})
		p := newPool(t, s, o)
		defer closePool(t, p)
		test(t, s, p)
	})
}

func TestSmallMessageDoesNotOvertakeARejectedOne(t *testing.T) {
	withScripted(t, Options{MaxQueuedBytes: 1000}, func(t *testing.T, s *scripted, p *Pool) {
		batch := []Message{message("g", "1"), message("g", strings.Repeat("2", 1000)), message("g", "3")}
		for _, result := range p.Write(t.Context(), standard, batch)[1:] {
			if !errors.Is(result.Err, ErrThrottled) {
				t.Errorf("got %+v, want ErrThrottled", result)
			}
		}
		if stored := s.bodies(0); !slices.Equal(stored, []string{"1"}) {
			t.Errorf("the partition has %v, want [1]", stored)
		}
	})
}

// A partition at its write speed gives every send a ticket. The ticket must not wait for another producer's response.
func TestTicketIsGrantedAtOnceIfTheWindowHasRoom(t *testing.T) {
	withScripted(t, Options{}, func(t *testing.T, s *scripted, p *Pool) {
		s.onWrite = func(string, *Ydb_Topic.StreamWriteMessage_WriteRequest) fate { return acknowledgeAfter(time.Second) }
		openWriter(t, p, standard, 0).gate.paced.Store(true)

		var sends sync.WaitGroup
		defer sends.Wait()
		for _, group := range []string{lowGroup, highGroup} {
			sends.Go(func() { s.check(t, one(t.Context(), p, standard, group, group), group) })
			synctest.Wait()
		}
		if stored := s.bodies(0); len(stored) != 2 {
			t.Errorf("the partition has %v before the first acknowledgement, want both messages", stored)
		}
	})
}

// Otherwise a sender that keeps retrying would never get a token.
func TestRejectedSendsTakeNoTokens(t *testing.T) {
	withScripted(t, Options{FIFORate: 1, FIFOBurst: 1}, func(t *testing.T, s *scripted, p *Pool) {
		s.check(t, one(t.Context(), p, fifo, "g", "1"), "1")
		for range 3 {
			if err := one(t.Context(), p, fifo, "g", "2").Err; !errors.Is(err, ErrThrottled) {
				t.Errorf("got %v, want ErrThrottled", err)
			}
		}

		testcheck.Sleep(time.Second)
		s.check(t, one(t.Context(), p, fifo, "g", "2"), "2")
	})
}

// The topic's path may belong to a new queue by the time the token is due.
func TestForgetFailsASendThatWaitsForItsToken(t *testing.T) {
	withScripted(t, Options{FIFORate: 10, FIFOBurst: 1}, func(t *testing.T, s *scripted, p *Pool) {
		s.check(t, one(t.Context(), p, fifo, "g", "1"), "1")

		time.AfterFunc(time.Millisecond, func() { p.Forget(fifo.Path) })
		if result := one(t.Context(), p, fifo, "g", "2"); !errors.Is(result.Err, ErrTopicGone) {
			t.Errorf("got %+v, want ErrTopicGone", result)
		}
	})
}

func TestSendDoesNotWaitWhenItsProducerGetsAnID(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{NewIDs: 1}, func(r laneRig) {
		permit, _ := r.pool.newIDs.try()
		testcheck.Must(r, one(r.Context(), r.pool, standard, "g", "1").Err)
		permit.finish(nil)
		synctest.Wait()

		began := time.Now()
		testcheck.Must(r, one(r.Context(), r.pool, standard, "g", "2").Err)
		if took := time.Since(began); took >= time.Second {
			r.Errorf("the send took %v", took)
		}
		if sessions := r.control.Calls("StreamWrite"); sessions != 2 {
			r.Errorf("got %d sessions, want one without a producer ID and one with an ID", sessions)
		}
	})
}

// Other writers can use up the write quota. If each session gave up as early as the first, none would get a response.
func TestSessionAfterASilentOneWaitsLonger(t *testing.T) {
	withScripted(t, Options{}, func(t *testing.T, s *scripted, p *Pool) {
		var first sync.Once
		s.onWrite = func(string, *Ydb_Topic.StreamWriteMessage_WriteRequest) (f fate) {
			first.Do(func() { f.before = errNetworkLoss })
			testcheck.Sleep(ackTimeout + maxQuotaGrace/2)
			return f
		}

		s.check(t, one(t.Context(), p, standard, "g", "1"), "1")
		if len(s.opened) != 2 {
			t.Errorf("the send took %d sessions, want 2", len(s.opened))
		}
	})
}

func TestFailedSendFreesItsBytesOnce(t *testing.T) {
	withScripted(t, Options{}, func(t *testing.T, s *scripted, p *Pool) {
		w := openWriter(t, p, standard, 0)
		s.onWrite = func(string, *Ydb_Topic.StreamWriteMessage_WriteRequest) fate { return fate{before: errNetworkLoss} }
		s.onOpen = func(int64) error {
			if len(s.opened) > 0 {
				return errDenied
			}
			return nil
		}

		result := one(t.Context(), p, standard, "g", "1")
		synctest.Wait()
		if queued := w.gate.queued.Load(); result.Err == nil || queued != 0 {
			t.Errorf("got %+v and %d admitted bytes, want an error and 0", result, queued)
		}
	})
}
