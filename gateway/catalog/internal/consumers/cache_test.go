package consumers

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

const roundTrip = 150 * time.Millisecond

// server describes a topic with one consumer, whose name is the number of the description.
type server struct {
	calls  atomic.Int64
	silent atomic.Bool
}

func (s *server) describe(ctx context.Context, _ string) ([]string, error) {
	n := s.calls.Add(1)
	if s.silent.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}

	testcheck.Sleep(roundTrip)
	return []string{strconv.FormatInt(n, 10)}, nil
}

func withCache(t *testing.T, test func(*testing.T, *Cache, *server)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := new(server)
		c := New(s.describe)
		t.Cleanup(func() { c.Run(t.Context()) })
		test(t, c, s)
	})
}

func wantGet(t *testing.T, c *Cache, want string, wait time.Duration) {
	t.Helper()
	began := time.Now()
	got, err := c.Get(t.Context(), "t")
	if took := time.Since(began); err != nil || !slices.Equal(got, []string{want}) || took != wait {
		t.Errorf("got %q and %v after %v, want %q after %v", got, err, took, want, wait)
	}
}

func TestOnlyRequestsAfterAPauseWait(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, _ *server) {
		var first sync.WaitGroup
		for range 10 {
			first.Go(func() { wantGet(t, c, "1", roundTrip) })
		}
		first.Wait()

		testcheck.Sleep(refreshAge)
		wantGet(t, c, "1", 0)
		testcheck.Sleep(2 * roundTrip)
		wantGet(t, c, "2", 0)

		testcheck.Sleep(time.Hour)
		wantGet(t, c, "3", roundTrip)
	})
}

func TestFailedRefreshKeepsTheList(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, s *server) {
		wantGet(t, c, "1", roundTrip)
		s.silent.Store(true)

		testcheck.Sleep(staleAge)
		wantGet(t, c, "1", refreshWait)
		for range 60 {
			testcheck.Sleep(time.Second)
			wantGet(t, c, "1", 0)
		}
	})
}

func TestFailedFirstDescriptionIsRepeated(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, s *server) {
		s.silent.Store(true)
		if _, err := c.Get(t.Context(), "t"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want a timeout", err)
		}

		s.silent.Store(false)
		wantGet(t, c, "2", roundTrip)
	})
}

func TestCacheIsBounded(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, _ *server) {
		for i := range maxTopics {
			c.add(strconv.Itoa(i), nil)
		}

		wantGet(t, c, "1", roundTrip)
		if len(c.lists) != maxTopics {
			t.Errorf("the cache has %d lists, want %d", len(c.lists), maxTopics)
		}
	})
}
