package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/consumer/internal/receipt"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// These tests run ordinary workloads under the quota of read_quota_test.go, with healthy messages beside them.

const (
	// oneRead is what the largest read costs of the quota, and a second. The credit of a read is not scaled down, so it
	// can add a third blob.
	oneRead = 3*quotaBlob/(2*quotaSpeed)*time.Second + time.Second
	// noRead is the limit of a wait for which nothing large has to be read. Earlier reads can leave a small debt of the quota.
	noRead = time.Second
	// smallCache is a tenth of the backlog.
	smallCache = quotaBacklog / 10
)

// traffic is the outcome of stack.traffic.
type traffic struct {
	worst  time.Duration // the longest wait of a healthy message
	others int           // deliveries of other messages
	read   int64         // bytes that the reads cost
}

// traffic sends two healthy messages a second, while four workers receive. They take work for each batch that has other
// messages, and then delete it.
func (s *stack) traffic(q *consumer.Queue, fifo bool, duration, work time.Duration) (result traffic) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), duration)
	defer cancel()
	charged := s.control.ChargedReadBytes(topic)
	var mu sync.Mutex
	waiting := make(map[string]time.Time)
	var workers sync.WaitGroup
	for range 4 {
		workers.Go(func() {
			for ctx.Err() == nil {
				got := s.receiveFor(q, time.Second, time.Minute)
				s.c.Free(got)
				busy := time.Duration(0)
				mu.Lock()
				for _, body := range bodies(got) {
					if sent, healthy := waiting[body]; healthy {
						result.worst = max(result.worst, time.Since(sent))
						delete(waiting, body)
					} else if !strings.HasPrefix(body, "healthy") {
						result.others++
						busy = work
					}
				}
				mu.Unlock()
				testcheck.Sleep(busy)
				if len(got) > 0 {
					s.delete(q, got...)
				}
			}
		})
	}
	for ctx.Err() == nil {
		m := message{body: fmt.Sprint("healthy ", time.Now().UnixMilli()), group: "quiet"}
		if fifo {
			m.deduplication = m.body
		}
		mu.Lock()
		waiting[m.body] = time.Now()
		mu.Unlock()
		s.c.Wrote(topic, 0, s.write(0, m))
		testcheck.Sleep(500 * time.Millisecond)
	}
	ended := time.Now() // From here on, no worker begins a receive.
	workers.Wait()
	for _, sent := range waiting {
		result.worst = max(result.worst, ended.Sub(sent))
	}
	result.read = s.control.ChargedReadBytes(topic) - charged
	return result
}

// withCache runs a test for a cache that holds the backlog, and for one that holds a tenth of it.
func withCache(t *testing.T, test func(t *testing.T, s *stack, fits bool)) {
	t.Helper()
	for _, cache := range []int64{4 * quotaBacklog, smallCache} {
		t.Run(fmt.Sprint("cache of ", cache), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := openUnderQuota(t, 1, func(o *consumer.Options) { o.BodyCacheBytes = cache })
				defer s.close()
				test(t, s, cache > quotaBacklog)
			})
		})
	}
}

// kill replaces the consumer without a hand-off.
func (s *stack) kill() {
	ctx, cancel := context.WithCancel(s.t.Context())
	cancel()
	_ = s.c.Close(ctx) // It reports the ended context.
	s.c = s.another("restarted")
}

// wantWait checks the longest wait of a healthy message.
func (r traffic) wantWait(t *testing.T, maxWait time.Duration) {
	t.Helper()
	if r.worst > maxWait {
		t.Errorf("a healthy message waited %v, want at most %v; %d others were delivered, and %d KiB read", r.worst, maxWait, r.others, r.read>>10)
	}
}

func waitIfItFits(fits bool) time.Duration {
	if fits {
		return noRead
	}
	return oneRead
}

func TestQuietTenantPassesANoisyBacklog(t *testing.T) {
	testsize.Large(t)
	withCache(t, func(t *testing.T, s *stack, fits bool) {
		const work = 10 * time.Second // Four batches in flight make the tenant noisy.
		s.writeAtQuota(0, quotaMessages, func(m *message, _ int) { m.group = "noisy" })
		s.traffic(s.standard(), false, 2*quotaDrain, work)
		steady := s.traffic(s.standard(), false, 30*time.Second, work)
		steady.wantWait(t, work+waitIfItFits(fits))
		s.restart()
		taken := s.traffic(s.standard(), false, 30*time.Second, work)
		taken.wantWait(t, work+oneRead)
		if steady.others < 40 || taken.others < 40 {
			t.Errorf("the noisy tenant got %d messages, and %d after the takeover", steady.others, taken.others)
		}
	})
}

func TestTakeoverResumesBehindABlockedGroup(t *testing.T) {
	testsize.Large(t)
	for name, restart := range map[string]func(*stack){"stop": (*stack).restart, "kill": (*stack).kill} {
		t.Run(name, func(t *testing.T) {
			withCache(t, func(t *testing.T, s *stack, _ bool) {
				s.write(0, message{body: "first", group: "hot", deduplication: "first"})
				first := s.receiveMany(s.fifo(), 1)
				s.writeAtQuota(0, quotaMessages, func(m *message, i int) { m.group, m.deduplication = "hot", fmt.Sprint(i) })
				s.traffic(s.fifo(), true, 5*time.Second, 0).wantWait(t, noRead)
				restart(s)
				taken := s.traffic(s.fifo(), true, 30*time.Second, 0)
				if name == "stop" {
					taken.wantWait(t, noRead)
				} else if taken.read > 5<<20 { // The last snapshot may lack 4 MiB.
					t.Errorf("%d KiB were read after a kill", taken.read>>10)
				}
				s.delete(s.fifo(), first...)
				drained := s.traffic(s.fifo(), true, 2*quotaDrain, 0)
				drained.wantWait(t, oneRead)
				if drained.others == 0 {
					t.Error("the group stayed blocked")
				}
			})
		})
	}
}

func TestBackoffSurvivesATakeover(t *testing.T) {
	testsize.Large(t)
	withCache(t, func(t *testing.T, s *stack, fits bool) {
		s.writeAtQuota(0, quotaMessages, func(*message, int) {})
		var all []consumer.Received
		for len(all) < quotaMessages {
			got := s.receiveFor(s.standard(), time.Minute, time.Hour)
			s.c.Free(got)
			all = append(all, got...)
		}
		random := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // not for security
		for _, m := range all {
			s.hide(s.standard(), m, time.Duration(2+random.IntN(600))*time.Second)
		}
		s.restart()
		taken := s.traffic(s.standard(), false, 3*quotaDrain, 0)
		taken.wantWait(t, oneRead)
		rest := s.traffic(s.standard(), false, 11*time.Minute, 0)
		rest.wantWait(t, waitIfItFits(fits))
		if read := taken.read + rest.read; fits && read > quotaBacklog*3/2 {
			t.Errorf("%d KiB were read for a backlog of %d KiB", read>>10, quotaBacklog>>10)
		}
		if got := taken.others + rest.others; got != quotaMessages {
			t.Errorf("%d of %d messages were delivered again", got, quotaMessages)
		}
	})
}

// A few receives are too few records for a snapshot, and their ops do not say enough to pass the messages.
func TestKillWithMessagesInFlight(t *testing.T) {
	testsize.Large(t)
	withCache(t, func(t *testing.T, s *stack, _ bool) {
		s.writeAtQuota(0, quotaMessages, func(*message, int) {})
		for received := 0; received < quotaMessages; {
			got := s.receiveFor(s.standard(), time.Minute, time.Hour)
			s.c.Free(got)
			received += len(got)
		}
		s.kill()
		if taken := s.traffic(s.standard(), false, 30*time.Second, 0); taken.read > 5<<20 { // The last snapshot may lack 4 MiB.
			t.Errorf("%d KiB were read after a kill", taken.read>>10)
		}
	})
}

func TestDelaysWithJitter(t *testing.T) {
	testsize.Large(t)
	withCache(t, func(t *testing.T, s *stack, fits bool) {
		q := s.standard()
		random := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // not for security
		s.writeAtQuota(0, quotaMessages, func(m *message, _ int) { m.delay = 60 + random.IntN(600) })
		got := s.traffic(q, false, 14*time.Minute, 0)
		got.wantWait(t, waitIfItFits(fits))
		if got.others != quotaMessages {
			t.Errorf("%d of %d delayed messages were delivered", got.others, quotaMessages)
		}
	})
}

// One message in each blob comes back after a takeover.
func TestPoisonMessagesFarApart(t *testing.T) {
	testsize.Large(t)
	withCache(t, func(t *testing.T, s *stack, _ bool) {
		s.writeAtQuota(0, quotaMessages, func(*message, int) {})
		poison := 0
		for left := quotaMessages; left > 0; {
			got := s.receiveFor(s.standard(), time.Minute, 2*time.Minute)
			s.c.Free(got)
			left -= len(got)
			for _, m := range got {
				if m.Offset%(quotaBlob/quotaBody) == 7 {
					poison++
				} else {
					s.delete(s.standard(), m)
				}
			}
		}
		s.restart()
		taken := s.traffic(s.standard(), false, 5*time.Minute, 0)
		taken.wantWait(t, oneRead)
		if taken.others != poison {
			t.Errorf("%d of %d messages were delivered again", taken.others, poison)
		}
	})
}

// The failing messages are always ready and cached. They must not pass for enough cached work, and they
// make the rereads so rare that each one must fetch many bodies.
func TestBodiesAreRereadBesideFailingMessages(t *testing.T) {
	const failing, healthy = 200, 96
	for name, prefix := range map[string]string{"retried": "", "paused": receipt.UndoPrefix} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := openUnderQuota(t, 1, func(o *consumer.Options) { o.BodyCacheBytes = quotaBlob })
				defer s.close()
				q := s.standard()
				fail := func(m consumer.Received) {
					m.Handle = prefix + m.Handle
					s.hide(q, m, time.Second)
				}

				s.write(0, alike("failing", "", failing)...)
				for _, m := range s.receiveMany(q, failing) {
					fail(m)
				}
				s.writeAtQuota(0, healthy, func(m *message, _ int) { m.delay = 30 })

				left := healthy
				for range 120 {
					got := s.receive(q, 0)
					s.c.Free(got)
					for _, m := range got {
						if m.Offset < failing {
							fail(m)
						} else {
							s.delete(q, m)
							left--
						}
					}
					if left == 0 {
						return
					}
					testcheck.Sleep(time.Second)
				}
				t.Errorf("%d of %d healthy messages were not delivered", left, healthy)
			})
		})
	}
}
