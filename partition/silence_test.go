package partition

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// loseAck drops the next acknowledgement; its messages are stored.
func loseAck(c *topicd.Control) {
	var once sync.Once
	c.Intercept(func(m topicd.Passing) (f topicd.Fault) {
		if w, ok := m.Message.(*Ydb_Topic.StreamWriteMessage_FromServer); ok && w.GetWriteResponse() != nil {
			once.Do(func() { f.Drop = true })
		}
		return f
	})
}

func silentFaults() map[string]func(*topicd.Control) {
	return map[string]func(*topicd.Control){
		"session":         func(c *topicd.Control) { c.Silence("StreamWrite", standard.Path) },
		"acknowledgement": loseAck,
		"init": func(c *topicd.Control) {
			c.Stall("StreamWrite", standard.Path, 1)
			c.KillSessions(standard.Path)
		},
	}
}

func TestSendSurvivesSilence(t *testing.T) {
	for name, fault := range silentFaults() {
		t.Run(name, func(t *testing.T) {
			withRig(t, true, 1, 1, func(r *rig, p *Pool) {
				r.mustSend(p, 100, 0)
				for range 2 {
					fault(r.control)
					r.mustSend(p, 100, 5100*time.Millisecond)
				}
			})
		})
	}
}

func TestMoveSurvivesSilence(t *testing.T) {
	for name, fault := range silentFaults() {
		t.Run(name, func(t *testing.T) {
			withRig(t, true, 1, 1, func(r *rig, p *Pool) {
				s := p.Sequence(standard.Path, "moves")
				defer s.Close()
				ctx, cancel := context.WithTimeout(r.t.Context(), 6*time.Second)
				defer cancel()
				err := s.Write(ctx, batchOf(1, 1, false))
				fault(r.control)
				if err := errors.Join(err, s.Write(ctx, batchOf(2, 1, false))); err != nil {
					r.t.Error(err)
				}
				if log := r.log(); log["1"] != 1 || log["2"] != 1 {
					r.t.Errorf("the log has %v", log)
				}
			})
		})
	}
}

func TestSilentDescribeAndLookup(t *testing.T) {
	withRig(t, true, 1, 1, func(r *rig, p *Pool) {
		r.control.Stall("DescribeTopic", standard.Path, 1)
		r.mustSend(p, 100, 5100*time.Millisecond)
		loseAck(r.control)
		r.control.Stall("StreamRead", standard.Path, 1)
		if o := r.send(p, 100, "g")[0]; !errors.Is(o.Err, ErrUnavailable) {
			r.t.Errorf("after two silences: %v", o.Err)
		}
		r.mustSend(p, 100, time.Second)
	})
}

// A request that overdraws the quota delays the next one beyond ackTimeout.
func TestPacedSessionIsNotSilent(t *testing.T) {
	withRig(t, true, 1, 1, func(r *rig, p *Pool) {
		r.mustSend(p, 8*testSpeed, 0)
		r.mustSend(p, 100, 7100*time.Millisecond)
		if n := countOf(t, p.metrics.Reconnects); n != 0 {
			r.t.Errorf("%v reconnects", n)
		}
	})
}

// A session without a producer ID cannot be fenced, so its messages are not resent.
func TestSilentAnonymousSessionIsNotRepeated(t *testing.T) {
	withRig(t, true, 1, 1, func(r *rig, _ *Pool) {
		p := r.pool(Options{NewIDs: 1})
		p.newIDs <- struct{}{} // no producer gets an ID
		r.mustSend(p, 100, 0)
		r.control.Silence("StreamWrite", standard.Path)
		if o := r.send(p, 100, "g")[0]; !errors.Is(o.Err, ErrUnavailable) || !errors.Is(o.Err, ydb.ErrNoResponse) {
			r.t.Errorf("got %v", o.Err)
		}
		r.mustSend(p, 100, time.Second)
	})
}

func TestLookupInEmptiedPartition(t *testing.T) {
	withRig(t, true, 1, 1, func(r *rig, p *Pool) {
		loseAck(r.control)
		done := make(chan Result)
		go func() { done <- one(r.t.Context(), p, standard, "g", "expires") }()
		testcheck.Sleep(time.Second)
		if err := r.control.Expire(standard.Path); err != nil {
			r.t.Fatal(err)
		}
		began := time.Now()
		if got := <-done; !errors.Is(got.Err, ErrUnavailable) || time.Since(began) > 5*time.Second {
			r.t.Errorf("after %v: %+v", time.Since(began), got)
		}
	})
}

// A move that may have been written is searched for in the partition and in its parent.
func TestSearchInEmptiedPartition(t *testing.T) {
	for _, split := range []bool{false, true} {
		withRig(t, true, 1, 2, func(r *rig, p *Pool) {
			err := errors.Join(one(r.t.Context(), p, standard, "g", "expires").Err, r.control.Expire(standard.Path))
			if split {
				err = errors.Join(err, r.control.Split(standard.Path, 0))
			}
			s := p.Sequence(standard.Path, "moves")
			defer s.Close()
			ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
			defer cancel()
			if err := errors.Join(err, s.Write(ctx, batchOf(1, 1, true))); err != nil {
				r.t.Error(err)
			}
			if log := r.log(); len(log) != 1 || log["1"] != 1 {
				r.t.Errorf("the log has %v", log)
			}
		})
	}
}
