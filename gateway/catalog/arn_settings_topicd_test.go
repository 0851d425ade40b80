package catalog_test

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
)

func arnsOf(account string) catalog.ARNSettings {
	return catalog.ARNSettings{Account: account, Region: "region-" + account, StrictARNs: true}
}

func TestAccountIsRecordedOnceAndSurvivesSnapshotsAndNewSettings(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		recording := func(o *catalog.Options) { o.RecordSettings, o.SnapshotAfter = true, 1 }
		c, stop := s.gateway(recording)
		for _, account := range []string{"111122223333", "444455556666"} {
			testcheck.Must(t, c.RecordARNSettings(t.Context(), arnsOf(account)))
			s.create(c, "q"+account)
			testcheck.Elapse(time.Minute)
			stop()

			c, stop = s.gateway(recording)
			testcheck.Elapse(time.Minute)
			before := s.logEnd()
			if got := c.ARNSettings(); got != arnsOf(account) {
				t.Fatalf("after a restart, the settings are %+v, want %q", got, account)
			}
			testcheck.Must(t, c.RecordARNSettings(t.Context(), arnsOf(account)))
			testcheck.Elapse(time.Minute)
			if got := s.logEnd() - before; got != 0 {
				t.Errorf("an unchanged account cost %d records, want none", got)
			}
		}
		stop()

		c, _ = s.gateway(func(o *catalog.Options) {
			o.Consumer, o.ChangeFrom = "other", &catalog.Deployment{Consumer: consumer}
		})
		if got := c.ARNSettings(); got != arnsOf("444455556666") {
			t.Errorf("after a change of the consumer, the settings are %+v, want 444455556666", got)
		}
	})
}

func TestAccountDoesNotWaitForAFullDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.admitted("@a").stop()
		release := s.control.FillDatabase()
		c := s.admitted("@a")

		start := time.Now()
		testcheck.Must(t, c.RecordARNSettings(t.Context(), arnsOf("111122223333")))
		if waited := time.Since(start); waited != 0 {
			t.Errorf("RecordARNSettings waited %v, want no wait", waited)
		}

		testcheck.Sleep(time.Minute)
		testcheck.Must(t, c.Ready())
		release()
		testcheck.Sleep(time.Minute)
		if got := c.ARNSettings(); got != arnsOf("111122223333") {
			t.Errorf("once there is space, the settings are %+v, want 111122223333", got)
		}

		testcheck.Must(t, c.RecordARNSettings(t.Context(), arnsOf("444455556666")))
		if got := c.ARNSettings(); got != arnsOf("444455556666") {
			t.Errorf("right after a change, the settings are %+v, want 444455556666", got)
		}

		defer s.control.FillDatabase()()
		start = time.Now()
		if err := c.RecordARNSettings(t.Context(), arnsOf("111122223333")); err == nil || time.Since(start) > 5*time.Second {
			t.Errorf("a change in a full database returned %v after %v, want a quick error", err, time.Since(start))
		}
	})
}
