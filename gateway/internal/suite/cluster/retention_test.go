package cluster_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

// A queue without requests obeys a retention period that another gateway has raised: older
// messages stay expired, and younger ones are kept.
func TestRetentionRaisedElsewhere(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		u := s.CreateQueue("orders", object{"MessageRetentionPeriod": "60", "VisibilityTimeout": "0"})
		s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "expired"})
		testcheck.Elapse(40 * time.Second)
		s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "kept"})
		s.Receive(u, nil) // opens the queue
		testcheck.Elapse(30 * time.Second)
		_, err := s.Catalog.SetAttributes(t.Context(), "orders", map[string]string{"MessageRetentionPeriod": "3600"})
		testcheck.Must(t, err)
		testcheck.Elapse(2 * time.Minute)
		if got := s.Receive(u, object{"MaxNumberOfMessages": 10}); len(got) != 1 || got[0]["Body"] != "kept" {
			t.Errorf("received %v, want only the younger message", got)
		}
	})
}

// An owner that cannot read the catalog expires nothing, because the period may have been raised.
func TestOwnerWithAStaleCatalogExpiresNothing(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, opened := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
			owner, others := f.Owner("orders")
			u := owner.CreateQueue("orders", object{"MessageRetentionPeriod": "60", "VisibilityTimeout": "0"})
			owner.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "expired"})
			testcheck.Elapse(40 * time.Second)
			owner.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "kept"})
			testcheck.Elapse(21 * time.Second)
			if opened {
				if got := owner.Receive(u, object{"MaxNumberOfMessages": 10}); len(got) != 1 || got[0]["Body"] != "kept" {
					t.Errorf("with a readable catalog: received %v, want only the younger message", got)
				}
			}
			mend := owner.YDBLink.Intercept(func(_ context.Context, path string, _ any) error {
				if path == "/local/sqsgate/catalog" {
					return teststack.ErrLinkCut
				}
				return nil
			})
			others[0].Call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"MessageRetentionPeriod": "3600"}})
			testcheck.Elapse(2 * time.Minute)
			owner.Receive(u, nil)
			testcheck.Elapse(time.Minute)
			if q, err := owner.Catalog.Get(t.Context(), "orders"); err != nil || q.Attributes["MessageRetentionPeriod"] != "60" {
				t.Fatalf("the owner's catalog is not stale: %v, %v", q.Attributes, err)
			}
			mend()
			testcheck.Elapse(time.Minute)
			if got := owner.Receive(u, object{"MaxNumberOfMessages": 10}); len(got) != 1 || got[0]["Body"] != "kept" {
				t.Errorf("opened early: %v: received %v, want only the younger message", opened, got)
			}
		})
	}
}

// Another gateway may have raised the period.
func TestNothingExpiresWhileTheCatalogIsUnreadable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLateLink(t)
		s := l.owner
		q := s.CreateQueue("q", object{"MessageRetentionPeriod": "60"})
		s.SendGrouped(q, "a1")
		s.Receive(q, object{"VisibilityTimeout": 0})
		testcheck.Elapse(55 * time.Second)
		wantKept := func(want int64) {
			t.Helper()
			testcheck.Elapse(40 * time.Second)
			if kept, err := uncommitted(s, "q"); err != nil || kept != want {
				t.Errorf("the topic keeps %d messages, %v; want %d", kept, err, want)
			}
		}

		mend := l.control.Intercept(teststack.FailCalls("", teststack.CatalogTopic))
		wantKept(1)
		mend()
		wantKept(0)
	})
}

// No receive has opened the queue, so only the catalog knows what had expired.
func TestRaisedRetentionRestoresNothingInAClosedQueue(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", object{"MessageRetentionPeriod": "60"})
		s.WriteRecords("/local/q", 0, "app", teststack.TextRecord("expired"))
		testcheck.Elapse(70 * time.Second)
		s.WriteRecords("/local/q", 0, "other", teststack.TextRecord("kept"))

		s.Call("SetQueueAttributes", teststack.SetAttributesParams("q", object{"MessageRetentionPeriod": "3600"}))
		testcheck.Elapse(70 * time.Second)
		s.WantDrained("q", "kept")
	})
}
