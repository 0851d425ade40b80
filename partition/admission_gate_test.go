package partition

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// fillWindow admits bytes that leave only room bytes of a partition's window free. The caller must call free.
func fillWindow(g *gate, room int64) (free func()) {
	size := g.window.Load() - room
	g.queued.Add(size)
	return func() { g.free(size) }
}

func TestSendThatTimesOutAtTheGateMakesWay(t *testing.T) {
	withScripted(t, Options{}, func(t *testing.T, s *scripted, p *Pool) {
		s.speed = testSpeed // The window is then smaller than MaxQueuedBytes.
		g := &openWriter(t, p, standard, 0).gate
		defer fillWindow(g, 1000)()

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		large := make(chan Result, 1)
		go func() { large <- one(ctx, p, standard, "g", strings.Repeat("x", 1000)) }()
		synctest.Wait()
		small := make(chan Result, 1)
		go func() { small <- one(t.Context(), p, standard, "h", "small") }()

		<-ctx.Done()
		synctest.Wait()
		if len(large) == 0 || len(small) == 0 {
			t.Fatal("a send still waits after the deadline of the large one")
		}
		if err := (<-large).Err; !errors.Is(err, ErrUnavailable) {
			t.Errorf("the large send got %v, want ErrUnavailable", err)
		}
		if stored := s.bodies(0); !slices.Equal(stored, []string{"small"}) || g.contended() {
			t.Errorf("the partition has %v, and %d bytes wait", stored, g.waiting.Load())
		}
	})
}

// A gate that stayed fenced would admit only one call at a time.
func TestGateRecoversWithTheNextSend(t *testing.T) {
	for _, waits := range []bool{false, true} {
		withScripted(t, Options{}, func(t *testing.T, s *scripted, p *Pool) {
			s.speed = testSpeed // The window is then smaller than MaxQueuedBytes.
			g := &openWriter(t, p, standard, 0).gate
			g.fence()
			g.failed(false)
			if waits {
				time.AfterFunc(time.Second, fillWindow(g, 0))
			}

			s.check(t, one(t.Context(), p, standard, "g", "1"), "1")
			synctest.Wait()
			if g.fenced.Load() || g.failing.Load() {
				t.Errorf("waits=%v: the gate has fenced=%v and failing=%v", waits, g.fenced.Load(), g.failing.Load())
			}

			// Otherwise a later move would block all sends until it had written as much as they have.
			if g.lanesLead != 0 {
				t.Errorf("sends owe %d bytes to moves, although no move has waited", -g.lanesLead)
			}
		})
	}
}

// While sends wait or are rejected, no write may reach the server and reveal that the partition has split.
func TestHeldBackSendsRefreshThePartitionMap(t *testing.T) {
	for name, c := range map[string]struct {
		target Topic
		bytes  int
	}{
		"waiting":       {standard, 1},
		"rejected":      {standard, 1 << 20},
		"rejected FIFO": {fifo, 1 << 20},
	} {
		withScripted(t, Options{MaxQueuedBytes: 1 << 20}, func(t *testing.T, s *scripted, p *Pool) {
			w := openWriter(t, p, c.target, 0)
			defer fillWindow(&w.gate, 1000)()
			w.gate.fence()
			s.split(0, []byte{0x80}, 1, 2)
			testcheck.Sleep(contendedMapAge + time.Second)

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			p.WriteWith(ctx, c.target, []Message{message("g", strings.Repeat("x", c.bytes))}, WriteOptions{Whole: true})
			synctest.Wait()
			if active := w.topic.known().Active(); len(active) != 2 {
				t.Errorf("%s: the pool knows the partitions %v, want both children", name, active)
			}
		})
	}
}

// These delays are what makes a FIFO queue split at its message rate.
func TestWaitsForTokensCountAsDelays(t *testing.T) {
	for pause, want := range map[time.Duration]bool{0: true, 200 * time.Millisecond: false} {
		withScripted(t, Options{FIFORate: 10, FIFOBurst: 1}, func(t *testing.T, s *scripted, p *Pool) {
			for range 100 {
				s.check(t, p.WriteWith(t.Context(), fifo, []Message{message("g", "1")}, WriteOptions{Whole: true})[0], "1")
				testcheck.Sleep(pause)
			}

			last, _ := openWriter(t, p, fifo, 0).gate.lastDelayed()
			if delayed := !last.IsZero(); delayed != want {
				t.Errorf("with pauses of %v, the partition counts as delayed: %v, want %v", pause, delayed, want)
			}
		})
	}
}

func TestTokenWaitEndsBeforeTheDeadline(t *testing.T) {
	withScripted(t, Options{FIFORate: 10, FIFOBurst: 1}, func(t *testing.T, s *scripted, p *Pool) {
		s.check(t, one(t.Context(), p, fifo, "g", "1"), "1")

		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := one(ctx, p, fifo, "g", "2").Err; !errors.Is(err, ErrThrottled) {
			t.Errorf("got %v, want ErrThrottled", err)
		}
	})
}

// A token bucket lets a request overdraw it, so an enforced quota can pass more than its burst and its speed.
func TestWindowDoesNotGrowWhileTheQuotaIsEnforced(t *testing.T) {
	q := quota{speed: 1000, burst: 1000}
	for wait, want := range map[time.Duration]int64{0: 1000, 400 * time.Millisecond: q.window()} {
		d := drainRate{quota: q}
		now := time.Now()
		d.observe(now, acknowledgement{bytes: 1500}, true)
		d.observe(now.Add(400*time.Millisecond), acknowledgement{bytes: 500, quotaWait: wait}, true)
		if got := d.window(1 << 20); got != want {
			t.Errorf("after a wait of %v for the quota, the window is %d bytes, want %d", wait, got, want)
		}
	}
}
