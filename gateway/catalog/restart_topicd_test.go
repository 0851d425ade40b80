package catalog_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func TestRestart(t *testing.T) {
	s := newServer(t)
	c, stop := s.gateway(func(o *catalog.Options) { o.SnapshotAfter = 10 })
	var want []catalog.Queue
	for i := range 30 {
		q, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: fmt.Sprintf("q%02d", i), Attributes: map[string]string{"DelaySeconds": fmt.Sprint(i)}})
		if err != nil {
			t.Fatal(err)
		}
		want = append(want, q)
	}
	if _, err := c.Delete(s.ctx(), "q00"); err != nil {
		t.Fatal(err)
	}
	want = want[1:]
	committed := func() int64 {
		var result Ydb_Topic.DescribeConsumerResult
		resp, err := s.topics.DescribeConsumer(s.ctx(), &Ydb_Topic.DescribeConsumerRequest{Path: "/local/sqsgate/catalog", Consumer: "catalog", IncludeStats: true})
		if err := ydb.Operation(resp.GetOperation(), err, &result); err != nil {
			t.Fatal(err)
		}
		return result.GetPartitions()[0].GetPartitionConsumerStats().GetCommittedOffset()
	}
	testcheck.Eventually(s.t, 10*time.Second, "a snapshot of some of it", func() bool { return committed() >= 15 })
	stop()

	var mu sync.Mutex
	reported := map[string]catalog.Queue{}
	again, _ := s.gateway(func(o *catalog.Options) {
		o.OnChange = func(q catalog.Queue, deleted bool) {
			mu.Lock()
			defer mu.Unlock()
			reported[q.Name] = q
			if deleted {
				delete(reported, q.Name)
			}
		}
	})
	mu.Lock()
	defer mu.Unlock()
	if len(names(again)) != len(want) || len(reported) != len(want) {
		t.Fatalf("%d queues, told of %d, want %d", len(names(again)), len(reported), len(want))
	}
	for _, q := range want {
		if got, err := again.Get(s.ctx(), q.Name); err != nil || !cmp.Equal(q, got) || !cmp.Equal(q, reported[q.Name]) {
			t.Fatalf("%s after the restart: %+v, %v", q.Name, got, err)
		}
	}
}

// Snapshots complete under continuous changes, and take no more bytes than the changes.
func TestSnapshotsUnderLoad(t *testing.T) {
	s := newServer(t)
	registry := prometheus.NewRegistry()
	c, stop := s.gateway(func(o *catalog.Options) { o.SnapshotAfter, o.Registerer = 50, registry })
	const queues, writers, changes = 20, 4, 250
	for i := range queues {
		if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: fmt.Sprint("q", i), Tags: map[string]string{"k": strings.Repeat("x", 200)}}); err != nil {
			t.Fatal(err)
		}
	}
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			for i := range changes {
				if _, err := c.SetTags(s.t.Context(), fmt.Sprint("q", i%queues), map[string]string{fmt.Sprint("w", w): fmt.Sprint(i)}, nil); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	kept := func() float64 {
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			if f.GetName() == "sqsgate_catalog_snapshots_total" {
				return f.GetMetric()[0].GetCounter().GetValue()
			}
		}
		return 0
	}
	testcheck.Eventually(s.t, 10*time.Second, "snapshots", func() bool { return kept() > 0 })
	if n := kept(); n > writers*changes/50+1 {
		t.Errorf("%v snapshots of %d records", n, writers*changes)
	}
	stop()
	again, _ := s.gateway(nil)
	for i := range queues {
		name := fmt.Sprint("q", i)
		want, err := c.Get(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := again.Get(s.ctx(), name); err != nil || !cmp.Equal(want, got) {
			t.Errorf("%s after the restart: %+v, %v", name, got, err)
		}
	}
}

// When the server's partitions restart during changes, each change is applied exactly once and the
// catalog recovers by itself.
func TestReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// With this latency, the kills interrupt some of the appends.
		s := newServerWith(t, func(o *topicd.Options) { o.Latency = time.Millisecond })
		c, _ := s.gateway(nil)
		q, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q"})
		if err != nil {
			t.Fatal(err)
		}
		ctx, done := s.ctx(), make(chan error, 1)
		go func() {
			for i := range 50 {
				if _, err := c.SetTags(ctx, "q", map[string]string{fmt.Sprint(i): "x"}, nil); err != nil {
					done <- err
					return
				}
			}
			done <- nil
		}()
		for running := true; running; {
			s.control.KillSessions("/local/sqsgate/catalog")
			timer := time.NewTimer(20 * time.Millisecond)
			select {
			case err := <-done:
				if err != nil {
					t.Fatal(err)
				}
				running = false
			case <-timer.C:
			}
			timer.Stop()
		}
		testcheck.Eventually(s.t, 10*time.Second, "ready again", func() bool { return c.Ready() == nil })
		if now, err := c.Get(s.ctx(), "q"); err != nil || len(now.Tags) != 50 || now.Incarnation != q.Incarnation {
			t.Errorf("%d tags, %v", len(now.Tags), err)
		}
		// There is one create and one bind record each; retries have added none.
		if end := s.describe("/local/sqsgate/catalog").GetPartitions()[0].GetPartitionStats().GetPartitionOffsets().GetEnd(); end != 52 {
			t.Errorf("%d records in the log, want 52", end)
		}
	})
}

// During a server outage a caller waits no longer than its deadline, and known queues are still
// returned.
func TestDeadline(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q"}); err != nil {
			t.Fatal(err)
		}
		s.control.Fail("DescribeTopic", 1000, Ydb.StatusIds_UNAVAILABLE)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, _, err := c.Create(ctx, catalog.CreateRequest{Name: "new"}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("while the server fails: %v", err)
		}
		if _, err := c.Get(t.Context(), "q"); err != nil {
			t.Errorf("a queue that is known: %v", err)
		}
	})
}

func TestNotReady(t *testing.T) {
	s := newServer(t)
	c, err := catalog.New(catalog.Options{Topics: s.topics, Scheme: s.scheme})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Ready(); err == nil {
		t.Error("ready before Run")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := c.Get(ctx, "q"); !errors.Is(err, catalog.ErrUnavailable) || !strings.Contains(err.Error(), "not been read yet") {
		t.Errorf("Get: %v", err)
	}
}

func BenchmarkGet(b *testing.B) {
	s := newServer(b)
	c, _ := s.gateway(nil)
	if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q"}); err != nil {
		b.Fatal(err)
	}
	ctx := b.Context()
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			if _, err := c.Get(ctx, "q"); err != nil {
				b.Error(err)
				return
			}
		}
	})
}

// BenchmarkSetTags measures the round trip of one change through the log.
func BenchmarkSetTags(b *testing.B) {
	s := newServer(b)
	c, _ := s.gateway(nil)
	ctx := b.Context()
	if _, _, err := c.Create(ctx, catalog.CreateRequest{Name: "q"}); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		if _, err := c.SetTags(ctx, "q", map[string]string{"k": "v"}, nil); err != nil {
			b.Fatal(err)
		}
	}
}
