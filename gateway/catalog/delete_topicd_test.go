package catalog_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/catalog"
)

// A deletion is complete only when the journal has been removed too. If a gateway fails or stops
// before that, another one completes it, and the name stays reserved until then.
func TestStateOfADeletedQueueIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		var removed atomic.Int32
		first, stop := s.gateway(func(o *catalog.Options) {
			o.Journals = fakeJournals{remove: func(context.Context, catalog.Queue) error { return errors.New("the journal cannot be removed") }}
		})
		q, _, err := first.Create(s.ctx(), catalog.CreateRequest{Name: "a"})
		if err != nil || !q.OwnJournal {
			t.Fatalf("created %+v, %v", q, err)
		}
		if _, err := first.Delete(s.ctx(), "a"); err != nil {
			t.Fatal(err)
		}
		stop()
		next, _ := s.gateway(func(o *catalog.Options) {
			o.Journals = fakeJournals{remove: func(_ context.Context, of catalog.Queue) error {
				if of.Incarnation != q.Incarnation || of.Topic != q.Topic {
					t.Errorf("state of %+v", of)
				}
				removed.Add(1)
				return nil
			}}
		})
		began := time.Now()
		again, created, err := next.Create(s.ctx(), catalog.CreateRequest{Name: "a"})
		if err != nil || !created || again.Incarnation == q.Incarnation {
			t.Errorf("created again %+v, %v, %v", again, created, err)
		}
		if waited := time.Since(began); removed.Load() != 1 || waited > 6*time.Second {
			t.Errorf("state removed %d times, after %v", removed.Load(), waited)
		}
	})
}
