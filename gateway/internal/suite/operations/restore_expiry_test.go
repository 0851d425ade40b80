package operations_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func runRestorableWithClock(t *testing.T, test func(t *testing.T, r *restorable, clock *testfault.Clock)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		clock := new(testfault.Clock)
		r := &restorable{t: t, server: testserver.Start(t, topicd.Options{FS: vfs.NewMem(), DataDir: "data", Clock: clock})}
		r.startGateway()
		test(t, r, clock)
	})
}

func TestRestoreWithAClockAheadSuspendsExpiryForOnePeriod(t *testing.T) {
	runRestorableWithClock(t, func(_ *testing.T, r *restorable, clock *testfault.Clock) {
		r.createShortLived("saved")
		r.send("saved", "a")
		backup := r.backUp()
		clock.Set(24 * time.Hour)
		r.restore(backup, time.Hour)
		clock.Set(0)
		r.restartOn(nil, time.Second)

		r.createShortLived("new")
		r.send("new", "b")
		r.Receive("new", object{"VisibilityTimeout": 0})
		testcheck.Sleep(restorePeriod - time.Minute)
		r.WantVisible("saved", 1)
		r.WantVisible("new", 1)

		testcheck.Sleep(2 * time.Minute)
		for _, queue := range []string{"saved", "new"} {
			r.WantDrained(queue)
			r.WantVisible(queue, 0)
		}
	})
}

func TestClockThatIsBrieflyBehindExpiresNothingOfABackup(t *testing.T) {
	runRestorableWithClock(t, func(_ *testing.T, r *restorable, clock *testfault.Clock) {
		r.createShortLived("q")
		r.send("q", "a")
		r.restore(r.backUp(), time.Hour)

		clock.Set(-restorePeriod * 3)
		r.restartOn(nil, time.Second)
		r.Receive("q", object{"VisibilityTimeout": 0})
		clock.Set(0)
		testcheck.Sleep(restorePeriod / 2)
		r.WantDrained("q", "a")
	})
}

func TestMetricsCountFromTheRestore(t *testing.T) {
	runRestorable(t, func(t *testing.T, r *restorable) {
		r.createShortLived("saved")
		r.send("saved", "a")
		r.restore(r.backUp(), time.Hour)
		r.createShortLived("new")
		r.send("new", "b")
		testcheck.Sleep(time.Minute)

		values := teststack.NewScraper(t, r.Stack, teststack.AllQueues()).Refreshed()
		age := values["oldest_message_age_seconds saved"]
		if used := values["retention_used_seconds saved"]; age < 3600 || used < 60 || used > 70 {
			t.Errorf("a restored message of %.0f s has used %.0f s of its period, want a minute", age, used)
		}
		if used, found := values["retention_used_seconds new"]; found {
			t.Errorf("a queue without restored messages has the series, with %.0f s", used)
		}
	})
}

func TestConsoleCountsFromTheRestore(t *testing.T) {
	runRestorable(t, func(t *testing.T, r *restorable) {
		r.createShortLived("q")
		r.send("q", "a")
		r.restore(r.backUp(), time.Hour)
		r.Receive("q", object{"VisibilityTimeout": 0})

		browser := r.OpenConsole(console.Options{})
		browser.Post("/ui/queues/q", "do", "attributes", "MessageRetentionPeriod", "300")
		browser.WantPage(http.StatusOK, "/ui/queues/q/messages/purge", "until 5 min after their arrival or the restore of")
		if page := browser.WantPage(http.StatusOK, "/ui/"); strings.Contains(page, "Expiring") {
			t.Error("the queue is shown as expiring right after the restore")
		}

		testcheck.Sleep(280 * time.Second)
		browser.WantPage(http.StatusOK, "/ui/", "Expiring")
	})
}

func TestReplayDeadlinesCountFromTheRestore(t *testing.T) {
	runRestorable(t, func(t *testing.T, r *restorable) {
		r.createShortLived("q")
		r.send("q", "deleted")
		r.WantDrained("q", "deleted")
		r.send("q", "waiting")
		testcheck.Sleep(restorePeriod - 2*time.Minute)
		r.restore(r.backUp(), backupAge)
		deadline := time.Now().Add(restorePeriod)

		described := r.DescribeQueue("q")
		for _, queue := range []*admin.Queue{&described, {}} { // The second does not tell its topic's retention period.
			preview := admin.NewPreview(operator.Action{}, queue, nil)
			testcheck.Must(t, preview.Add(new(r.PeekMessages("q/messages"))))
			if until := time.UnixMilli(preview.ReplayableUntil); preview.Unreplayable != 0 || until.Sub(deadline).Abs() > 5*time.Second {
				t.Errorf("%d messages cannot be replayed, and the others until %v; want 0 and %v", preview.Unreplayable, until, deadline)
			}
		}

		if got := r.PreviewReplay("q", "since=1d"); got.Total != 1 || len(got.Warnings) > 0 {
			t.Errorf("the replay has %d messages and the warnings %q, want 1 and none", got.Total, got.Warnings)
		}
		testcheck.Sleep(restorePeriod - 30*time.Second)
		if got := r.PreviewReplay("q", "since=1d"); !strings.Contains(strings.Join(got.Warnings, ""), "ends within a minute") {
			t.Errorf("the replay has the warnings %q just before the period ends", got.Warnings)
		}
	})
}
