package catalog_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const defaultLog = "/local/sqsgate/catalog"

func (d *deployed) hasEnded() bool {
	select {
	case <-d.ended:
		return true
	default:
		return false
	}
}

func TestRunEndsWhenTheDatabaseIsEmptied(t *testing.T) {
	t.Parallel()
	calls := map[string]func(context.Context, *catalog.Catalog){
		"idle":   func(context.Context, *catalog.Catalog) { testcheck.Elapse(time.Minute) },
		"lookup": func(ctx context.Context, c *catalog.Catalog) { _, _ = c.Get(ctx, "unknown") },
		"create": func(ctx context.Context, c *catalog.Catalog) {
			_, _, _ = c.Create(ctx, catalog.CreateRequest{Name: "stale"})
		},
		"delete": func(ctx context.Context, c *catalog.Catalog) { _, _ = c.Delete(ctx, "orders") },
	}
	for name, call := range calls {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newServer(t)
				stale := s.admitted("@a")
				s.create(stale.Catalog, "orders")
				testcheck.Elapse(time.Second)
				s.dropTopic("/local/orders")
				s.dropTopic(defaultLog)

				// The new log is longer than the old one, so offsets reveal nothing.
				fresh := s.admitted("@a")
				for _, queue := range []string{"orders", "b", "c", "d"} {
					s.create(fresh.Catalog, queue)
				}
				fresh.stop()
				end := s.logEnd()

				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				call(ctx, stale.Catalog)
				synctest.Wait()
				if !stale.hasEnded() || !errors.Is(stale.err, ydb.ErrDataLost) {
					t.Fatalf("the catalog's state is %v, want Run to end with ErrDataLost", stale.Ready())
				}
				if got := s.logEnd(); got != end || s.describe("/local/orders") == nil {
					t.Errorf("the new log ends at %d, want %d and an intact queue", got, end)
				}
			})
		})
	}
}

func TestRunEndsWhenNobodyRecreatesTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		stale := s.admitted("@a")
		testcheck.Elapse(time.Second)
		s.dropTopic(defaultLog)
		testcheck.Elapse(time.Minute)
		if !stale.hasEnded() || !errors.Is(stale.err, ydb.ErrDataLost) {
			t.Fatalf("the catalog's state is %v, want Run to end with ErrDataLost", stale.Ready())
		}
	})
}

// The first gateway's read session may outlive the topic, while its write session does not.
func TestNoRecordReachesAReplacedLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		stale := s.admitted("@a")
		s.create(stale.Catalog, "orders")
		testcheck.Elapse(time.Second)
		var held atomic.Bool
		held.Store(true)
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "StreamWrite" && p.Path == defaultLog && held.Load() {
				return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
			}
			return topicd.Fault{}
		})
		go func() { _, _, _ = stale.Create(s.ctx(), catalog.CreateRequest{Name: "stale"}) }()
		testcheck.Elapse(100 * time.Millisecond)
		s.dropTopic(defaultLog)
		s.deploy("@a", unrecorded)
		testcheck.Elapse(100 * time.Millisecond)
		held.Store(false)

		testcheck.Elapse(2 * time.Minute)
		if s.admitted("@a").Has("stale") || !stale.hasEnded() {
			t.Errorf("a record of the old catalog is in the new one, or the old one still runs: %v", stale.Ready())
		}
	})
}

// YDB reports a failed lookup like a missing topic.
func TestLogThatOnlySeemsMissingDoesNotEndRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		d := s.admitted("@a")
		for _, name := range []string{"first", "second"} {
			undo := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
				if p.Path == defaultLog && p.Method != "CreateTopic" {
					return topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
				}
				return topicd.Fault{}
			})
			testcheck.Elapse(time.Minute)
			if d.Ready() == nil {
				t.Fatal("the fault has not reached the catalog")
			}
			undo()
			testcheck.Elapse(10 * time.Second)
			s.create(d.Catalog, name)
		}
		if d.hasEnded() {
			t.Errorf("Run has ended with %v", d.err)
		}
	})
}
