package partition

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

const syncTime = 400 * time.Microsecond

// syncsWaited lets load write to an embedded server in virtual time, and returns how long a write
// took on average and at most, in syncs of its disk.
func syncsWaited(t *testing.T, load func(write func(), callers *sync.WaitGroup)) (mean, longest float64) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var slow atomic.Bool
		disk := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if slow.Load() && op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, ".log") {
				testcheck.Sleep(syncTime) // errorfs does not report SyncData, which follows each write
			}
			return nil
		}))
		p, err := New(Options{Topics: embedded(t, topicd.Options{FS: disk}, standard.Path, 1), Producers: 1})
		if err != nil {
			t.Fatal(err)
		}
		var mu sync.Mutex
		var callers sync.WaitGroup
		var sum, n float64
		write := func() {
			began := time.Now()
			if err := p.Write(t.Context(), standard, []Message{{Record: codec.Record{Codec: codec.Raw, Data: []byte("x")}}})[0].Err; err != nil {
				t.Error(err)
			}
			took := float64(time.Since(began)) / float64(syncTime)
			mu.Lock()
			defer mu.Unlock()
			sum, n, longest = sum+took, n+1, max(longest, took)
		}
		write() // opens the session
		slow.Store(true)
		load(write, &callers)
		callers.Wait()
		slow.Store(false)
		mean = sum / n
		if err := p.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return mean, longest
}

// Closed-loop callers share each sync, and the last ones do not wait for those that have stopped.
func TestFewCallersShareASync(t *testing.T) {
	for _, n := range []int{1, 2, 4, maxLingerMessages} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			mean, longest := syncsWaited(t, func(write func(), callers *sync.WaitGroup) {
				for c := range n {
					callers.Go(func() {
						for range 100 + c {
							testcheck.Sleep(time.Duration(c+1) * syncTime / 50)
							write()
						}
					})
				}
			})
			if mean < 0.9 || mean > 1.3 || longest > 6 {
				t.Errorf("a write waits for %.2f syncs, at most for %.2f", mean, longest)
			}
		})
	}
}

// A message that arrives at random waits for half of the sync in progress, and for its own.
func TestCallersByChanceAreNotHeldUp(t *testing.T) {
	testsize.Slow(t)
	events := testfault.RecordEvents(t)
	mean, _ := syncsWaited(t, func(write func(), callers *sync.WaitGroup) {
		rnd := rand.New(rand.NewPCG(1, 2))
		for n := range 500 {
			testcheck.Sleep(time.Duration(rnd.ExpFloat64() * float64(syncTime)))
			callers.Go(func() {
				events.Notef("write %d begins", n)
				write()
				events.Notef("write %d ends", n)
			})
		}
	})
	if mean > 1.6 {
		t.Errorf("a write waits for %.2f syncs", mean)
	}
}
