package partition

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
)

// Under any fault, every message is stored at most once, an acknowledged one exactly once at the
// position in its result, and the messages of a group in order from parent to child.
func TestFaultsKeepOrderAndLoseNothing(t *testing.T) {
	testsize.Slow(t)
	for seed := range uint64(30) {
		for _, patient := range []bool{true, false} {
			t.Run(fmt.Sprintf("seed=%d/patient=%v", seed, patient), func(t *testing.T) {
				events := testfault.RecordEvents(t)
				synctest.Test(t, func(t *testing.T) { chaos(t, events, seed, patient) })
			})
		}
	}
}

func chaos(t *testing.T, events *testfault.Events, seed uint64, patient bool) {
	const writers, rounds = 6, 30
	s := newScripted(Info{ID: 0, Active: true})
	var mu sync.Mutex
	rng := rand.New(rand.NewPCG(seed, 1))
	roll := func(n int) int {
		mu.Lock()
		defer mu.Unlock()
		return rng.IntN(n)
	}
	if seed%4 < 2 {
		s.inactive = errNotChosen
	}
	s.onOpen = func(id int64) error {
		if roll(8) == 0 {
			events.Notef("a session of partition %d fails to open", id)
			return errRestart
		}
		return nil
	}
	s.onWrite = func(producer string, _ *Ydb_Topic.StreamWriteMessage_WriteRequest) fate {
		testcheck.Sleep(time.Duration(roll(3000)) * time.Microsecond)
		loss := []error{errNetworkLoss, errRestart, errBusy, errKilled, errNetworkLoss}[roll(5)]
		switch roll(12) {
		case 0:
			events.Notef("a request of %s is lost: %v", producer, loss)
			return fate{before: loss}
		case 1:
			events.Notef("an acknowledgement for %s is lost: %v", producer, loss)
			return fate{after: loss}
		case 2:
			events.Notef("the session of %s loses its ownership", producer)
			return fate{disown: true}
		}
		return fate{}
	}
	// In every third run the first sessions have no producer IDs. In every other run the window holds two
	// messages, so that calls wait for admission.
	s.speed = int64(seed%2) * 1200
	p := newPool(t, s, Options{Producers: 3, NewIDs: int(seed%3) / 2 * 5})

	splitting, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for next := int64(1); next < 15 && splitting.Err() == nil; next += 2 {
			testcheck.Sleep(time.Duration(roll(60)) * time.Millisecond)
			events.Notef("a split creates the partitions %d and %d", next, next+1)
			s.splitMiddle(roll(1000), next)
		}
	})
	placed := map[string]Result{}
	throttled := map[string]bool{}
	var work sync.WaitGroup
	for w := range writers {
		work.Go(func() {
			count := 0
			for range rounds {
				var batch []Message
				for range 1 + roll(4) {
					count++
					group := ""
					if g := roll(4); g > 0 {
						group = fmt.Sprintf("%d-%d", w, g)
					}
					batch = append(batch, message(group, fmt.Sprintf("%s/%d/%d", group, w, count)))
				}
				ctx, cancel := t.Context(), func() {}
				if !patient {
					ctx, cancel = context.WithTimeout(ctx, time.Duration(roll(8000))*time.Microsecond)
				}
				closed := map[string]bool{} // groups with a throttled message
				for i, r := range p.Write(ctx, Topic{Path: standard.Path, FIFO: seed%5 < 2}, batch) {
					events.Notef("writing %s: %+v", batch[i].Record.Data, r)
					if g := batch[i].Group; g != "" && closed[g] && !errors.Is(r.Err, ErrThrottled) {
						t.Errorf("%s follows a throttled message of its group and has %v", batch[i].Record.Data, r.Err)
					}
					switch {
					case r.Err == nil:
						mu.Lock()
						placed[string(batch[i].Record.Data)] = r
						mu.Unlock()
					case !patient && errors.Is(r.Err, ErrThrottled):
						mu.Lock()
						throttled[string(batch[i].Record.Data)] = true
						mu.Unlock()
						closed[batch[i].Group] = true
					case patient || !errors.Is(r.Err, ErrUnavailable):
						t.Errorf("%s: %v", batch[i].Record.Data, r.Err)
					}
				}
				cancel()
			}
		})
	}
	work.Wait()
	stop()
	wg.Wait()
	if patient { // otherwise abandoned writes may still be in flight
		known := p.topic(standard.Path)
		known.mu.RLock()
		for _, w := range known.writers {
			if n := w.gate.queued.Load() + w.gate.waiting.Load(); n != 0 {
				t.Errorf("partition %d still counts %d bytes", w.id, n)
			}
		}
		known.mu.RUnlock()
	}
	closePool(t, p)

	seen := map[string]bool{}
	newest := map[string]int{}
	// Children have higher IDs than their parents.
	for id := range int64(len(s.parts)) {
		for offset, body := range s.bodies(id) {
			if seen[body] {
				t.Errorf("%s is stored twice", body)
			}
			if throttled[body] {
				t.Errorf("%s is throttled and stored", body)
			}
			seen[body] = true
			if r, ok := placed[body]; ok && (r.Partition != id || r.Offset != int64(offset)) {
				t.Errorf("%s is at %d/%d, its result says %+v", body, id, offset, r)
			}
			delete(placed, body)
			parts := strings.Split(body, "/")
			var n int
			if _, err := fmt.Sscan(parts[2], &n); err != nil {
				t.Fatal(err)
			}
			if group := parts[0]; group != "" {
				if n < newest[group] {
					t.Errorf("%s comes after message %d of its group", body, newest[group])
				}
				newest[group] = n
			}
		}
	}
	for body, r := range placed {
		t.Errorf("%s is acknowledged with %+v and not stored", body, r)
	}
}

// splitMiddle splits one of the active partitions in the middle.
func (s *scripted) splitMiddle(pick int, next int64) {
	s.mu.Lock()
	var active []Info
	for id := range int64(len(s.parts)) {
		if p := s.parts[id]; p.info.Active {
			active = append(active, p.info)
		}
	}
	s.mu.Unlock()
	i := active[pick%len(active)]
	low, high := 0, 0x10000
	if len(i.From) > 0 {
		low = int(i.From[0])<<8 + int(i.From[1])
	}
	if len(i.To) > 0 {
		high = int(i.To[0])<<8 + int(i.To[1])
	}
	mid := (low + high) / 2
	s.split(i.ID, []byte{byte(mid >> 8), byte(mid)}, next, next+1)
}
