package ydb_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

// picky is a server that rejects the requests that allow returns false for.
type picky struct {
	allow func(req *Ydb_Topic.CreateTopicRequest) bool
	tried []string
	err   error
}

func rejection(code Ydb.StatusIds_StatusCode) error { return ydb.Check(code, nil) }

func (p *picky) Create(_ context.Context, req *Ydb_Topic.CreateTopicRequest) (bool, error) {
	c := req.GetConsumers()[0]
	p.tried = append(p.tried, fmt.Sprintf("%d %v %v %v %d", req.GetPartitionWriteSpeedBytesPerSecond(), c.GetImportant(),
		c.GetAvailabilityPeriod().AsDuration(), req.GetRetentionPeriod().AsDuration(), req.GetRetentionStorageMb()))
	if p.err != nil {
		return false, p.err
	}
	if !p.allow(req) {
		return false, rejection(Ydb.StatusIds_BAD_REQUEST)
	}
	return true, nil
}

func (p *picky) Describe(context.Context, string) (*Ydb_Topic.DescribeTopicResult, error) {
	return nil, nil
}

func (p *picky) Alter(context.Context, *Ydb_Topic.AlterTopicRequest) error { return nil }

func wanted() *ydb.WantedTopic {
	return &ydb.WantedTopic{
		Request: &Ydb_Topic.CreateTopicRequest{Path: "/local/t"}, Consumer: "c", Speeds: []int64{10, 1, 0},
		Keeps: ydb.StateKeeps(),
	}
}

func TestCreate(t *testing.T) {
	slow := func(req *Ydb_Topic.CreateTopicRequest) bool { return req.GetPartitionWriteSpeedBytesPerSecond() <= 1 }
	for name, c := range map[string]struct {
		allow func(*Ydb_Topic.CreateTopicRequest) bool
		last  string // the last attempt
		tries int
		fails bool
	}{
		"all":           {func(*Ydb_Topic.CreateTopicRequest) bool { return true }, "10 true 0s 0s 0", 1, false},
		"slow":          {slow, "1 true 0s 0s 0", 2, false},
		"not important": {func(r *Ydb_Topic.CreateTopicRequest) bool { return !r.GetConsumers()[0].GetImportant() }, "10 false 720h0m0s 0s 0", 4, false},
		"reserved": {func(r *Ydb_Topic.CreateTopicRequest) bool {
			return slow(r) && !r.GetConsumers()[0].GetImportant() && r.GetConsumers()[0].GetAvailabilityPeriod() == nil && r.GetRetentionStorageMb() > 0
		}, "1 false 0s 168h0m0s 51200", 11, false},
		"nothing": {func(*Ydb_Topic.CreateTopicRequest) bool { return false }, "0 false 0s 168h0m0s 51200", 12, true},
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			logger := slog.New(slog.NewTextHandler(&log, nil))
			server, maker := &picky{allow: c.allow}, new(ydb.TopicMaker)
			created, err := maker.Create(t.Context(), server, wanted(), logger)
			if created == c.fails || c.fails != ydb.SettingsRejected(err) || len(server.tried) != c.tries || server.tried[c.tries-1] != c.last {
				t.Errorf("%v, %v after %q", created, err, server.tried)
			}
			if lines := strings.Count(log.String(), "\n"); (lines == 1) != (c.tries > 1 && !c.fails) {
				t.Errorf("log: %s", log.String())
			}
			if c.fails {
				return
			}
			weaker := strings.Contains(c.last, "false")
			if warns := strings.Contains(log.String(), "level=WARN"); warns != weaker {
				t.Errorf("warns: %t, want %t, because only a weaker retention needs attention: %s",
					warns, weaker, log.String())
			}

			// The next create starts with the accepted settings and logs nothing more.
			before := log.String()
			server.tried = nil
			if created, err := maker.Create(t.Context(), server, wanted(), logger); !created || err != nil || len(server.tried) != 1 || server.tried[0] != c.last || log.String() != before {
				t.Errorf("again: %v, %v after %q; log: %s", created, err, server.tried, log.String())
			}
		})
	}
}

// An error other than a rejection of the settings is returned, because a fallback would hide it.
func TestCreateFails(t *testing.T) {
	server := &picky{err: rejection(Ydb.StatusIds_UNAUTHORIZED)}
	if _, err := new(ydb.TopicMaker).Create(t.Context(), server, wanted(), slog.New(slog.DiscardHandler)); !errors.Is(err, server.err) || len(server.tried) != 1 {
		t.Errorf("%v after %q", err, server.tried)
	}
}

// slowPicky takes a second to respond, and rejects a write speed above 1 if it is limited.
type slowPicky struct {
	picky
	limited  bool
	requests atomic.Int32
}

func (p *slowPicky) Create(_ context.Context, req *Ydb_Topic.CreateTopicRequest) (bool, error) {
	p.requests.Add(1)
	testcheck.Sleep(time.Second)
	if p.limited && req.GetPartitionWriteSpeedBytesPerSecond() > 1 {
		return false, rejection(Ydb.StatusIds_BAD_REQUEST)
	}
	return true, nil
}

func TestConcurrentCreationsShareTheRejections(t *testing.T) {
	const topics = 16
	for _, c := range []struct {
		limited bool
		// A second batch of topics wants another retention than the first.
		requests [2]int32
		took     [2]time.Duration
	}{
		{false, [2]int32{topics, topics}, [2]time.Duration{2 * time.Second, time.Second}},
		{true, [2]int32{topics + 1, topics + 1}, [2]time.Duration{3 * time.Second, 3 * time.Second}},
	} {
		synctest.Test(t, func(t *testing.T) {
			server, maker := &slowPicky{limited: c.limited}, new(ydb.TopicMaker)
			for batch := range 2 {
				topic := wanted()
				topic.Keeps = []ydb.Keep{{Availability: time.Duration(batch+1) * time.Hour}}
				began := time.Now()
				var creating sync.WaitGroup
				for range topics {
					creating.Go(func() {
						if _, err := maker.Create(t.Context(), server, topic, slog.New(slog.DiscardHandler)); err != nil {
							t.Error(err)
						}
					})
				}
				creating.Wait()
				if requests, took := server.requests.Swap(0), time.Since(began); requests != c.requests[batch] || took != c.took[batch] {
					t.Errorf("%+v: batch %d took %d requests and %v", c, batch, requests, took)
				}
			}
		})
	}
}

func TestWaitForTheFirstCreationEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, maker, logger := new(slowPicky), new(ydb.TopicMaker), slog.New(slog.DiscardHandler)
		var first sync.WaitGroup
		defer first.Wait()
		first.Go(func() { _, _ = maker.Create(t.Context(), server, wanted(), logger) }) // It only holds up the second call.
		synctest.Wait()

		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := maker.Create(ctx, server, wanted(), logger); !errors.Is(err, context.DeadlineExceeded) || server.requests.Load() != 1 {
			t.Errorf("Create returned %v after %d requests", err, server.requests.Load())
		}
	})
}
