package consumer_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/turns"
)

// withReadBudget makes a consumer under a read quota take its turns from a budget.
func withReadBudget(budget *turns.Budget) func(*consumer.Options) {
	return func(o *consumer.Options) {
		o.Topics = ydb.ShareReadBound(o.Topics, ydb.ReadBound{Budget: budget, Cluster: true})
	}
}

// A read of another queue hangs, and has the whole budget.
func TestOnlyBacklogsWaitForTurns(t *testing.T) {
	receive := func(s *stack) {
		if len(s.receive(s.standard(), 0)) == 0 {
			s.t.Error("a short poll has found no message")
		}
	}
	count := func(s *stack) {
		_, err := s.c.Depth(s.t.Context(), spec(false))
		testcheck.Must(s.t, err)
	}

	for name, c := range map[string]struct {
		read    func(*stack)
		backlog int
		first   bool // the backlog precedes the small messages
		want    time.Duration
	}{
		"a receive from a backlog":                               {receive, 32, false, turns.Timeout},
		"a count of a backlog":                                   {count, 32, false, turns.Timeout},
		"a receive from a backlog that ends with small messages": {receive, 32, true, turns.Timeout},
		"a count of a backlog that ends with small messages":     {count, 32, true, turns.Timeout},
		"a receive from a small queue":                           {receive, 0, false, 0},
		"a count of a small queue":                               {count, 0, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inEachMode(t, func(t *testing.T, m mode) {
				budget := turns.New(quotaBlob)
				s := openUnderQuota(t, 1, m.apply, withReadBudget(budget))
				defer s.close()
				writes := []func(){
					func() { s.write(0, plain(numbered("m", 100)...)...) },
					func() { s.writeAtQuota(0, c.backlog, func(*message, int) {}) },
				}
				if c.first {
					slices.Reverse(writes)
				}
				for _, write := range writes {
					write()
				}

				budget.Request(turns.Read{Bytes: quotaBlob, Cancel: func() {}}, func() {})
				began := time.Now()
				c.read(s)
				if took := time.Since(began).Truncate(time.Second); took != c.want {
					t.Errorf("it took %v, want %v", took, c.want)
				}

				synctest.Wait()
				if used := budget.Used(); c.backlog > 0 && used != 0 {
					t.Errorf("%d bytes of the budget are still used", used)
				}
			})
		})
	}
}

// A message counts as visible until it is loaded.
func TestCountOfAnOpeningQueueAwaitsItsTurn(t *testing.T) {
	inEachMode(t, func(t *testing.T, m mode) {
		budget := turns.New(quotaBlob)
		s := openUnderQuota(t, 1, m.apply, withReadBudget(budget))
		defer s.close()
		s.writeAtQuota(0, 32, func(m *message, _ int) { m.delay = 900 })

		other := budget.Request(turns.Read{Bytes: quotaBlob, Cancel: func() {}}, func() {})
		time.AfterFunc(800*time.Millisecond, other.End)

		got, err := s.standard().Counts(t.Context())
		testcheck.Must(t, err)
		if want := (consumer.Counts{Delayed: 32}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

// The budget has room for one read, but no partition holds it while it waits for its quota.
func TestPartitionsDrainInParallelWithinTheBound(t *testing.T) {
	const partitions, each = 4, 3 * quotaBlob / quotaBody
	const atQuota = each * quotaBody / (2 * quotaSpeed) * time.Second

	inEachMode(t, func(t *testing.T, m mode) {
		s := openUnderQuota(t, partitions, m.apply, withReadBudget(turns.New(quotaBlob)))
		defer s.close()
		for partition := range int64(partitions) {
			s.writeAtQuota(partition, each, func(*message, int) {})
		}

		began := time.Now()
		q := s.standard()
		for left := partitions * each; left > 0; {
			got := s.receiveFor(q, time.Minute, time.Minute)
			if time.Since(began) > atQuota {
				t.Fatalf("%d messages are left after %v", left, atQuota)
			}
			s.c.Free(got)
			s.delete(q, got...)
			left -= len(got)
		}
	})
}

// The wait is longer than that after which short polls give up on a slow read.
func TestShortPollIsNotEmptyWhileItsBacklogAwaitsATurn(t *testing.T) {
	inEachMode(t, func(t *testing.T, m mode) {
		budget := turns.New(quotaBlob)
		s := openUnderQuota(t, 1, m.apply, withReadBudget(budget))
		defer s.close()
		s.writeAtQuota(0, 32, func(*message, int) {})
		for range 16 {
			budget.Request(turns.Read{Topic: topic, Partition: 1, Bytes: quotaBlob, Cancel: func() {}}, func() {})
		}

		q := s.standard()
		if _, err := q.WatchBacklog(t.Context(), 9*time.Second); !errors.Is(err, consumer.ErrBroken) {
			t.Errorf("the watch has ended with the error %v", err)
		}
		for i := range 4 {
			if _, took, err := s.shortPoll(q); !errors.Is(err, consumer.ErrUnavailable) || took < 8*time.Second {
				t.Fatalf("poll %d has ended after %v with the error %v", i, took, err)
			}
		}
		if found, _, err := s.shortPoll(q); found == 0 {
			t.Errorf("the last poll got no message and the error %v", err)
		}
	})
}

// The cache takes several steps to evict a blob of tiny messages.
func TestTurnLastsUntilTheCacheHasMadeRoom(t *testing.T) {
	testsize.Slow(t)
	inEachMode(t, func(t *testing.T, m mode) {
		const cacheBytes = 1 << 20
		budget := turns.New(quotaBlob)
		s := openUnderQuota(t, 1, m.apply, withReadBudget(budget), func(o *consumer.Options) { o.BodyCacheBytes = cacheBytes })
		defer s.close()
		for range 12 {
			s.write(0, slices.Repeat(plain(strings.Repeat("m", 25)), 4000)...)
		}

		other := turns.Read{Topic: topic, Partition: 1, Bytes: quotaBlob, Cancel: func() {}}
		before := budget.Request(other, func() {})
		s.receive(s.standard(), time.Second)

		cached := make(chan int64, 1)
		after := budget.Request(other, func() { cached <- s.c.CachedBodyBytes() })
		defer after.End()
		began := time.Now()
		before.End()

		if bytes := <-cached; bytes == 0 || bytes > cacheBytes || time.Since(began) >= turns.Timeout {
			t.Errorf("the next read began after %v, with %d bytes in a cache of %d", time.Since(began), bytes, cacheBytes)
		}
	})
}
