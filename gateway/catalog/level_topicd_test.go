package catalog_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/format"
	"sqsgate/internal/testing/testcheck"
)

func TestLevelIsRecordedForGood(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		a, stop := s.gateway(func(o *catalog.Options) {
			o.RecordSettings, o.SnapshotAfter = true, 5
		})
		b, stopB := s.gateway(nil)
		q := s.createWith(a, "q", nil)
		testcheck.Sleep(time.Second)
		if a.RecordedLevel() != format.Latest || b.RecordedLevel() != format.Latest {
			t.Fatal("the level has not reached both gateways")
		}
		for range 50 {
			s.set(a, "q", "VisibilityTimeout", "5")
		}
		testcheck.Sleep(time.Second) // for the snapshot
		stop()
		stopB()

		from := catalog.Deployment{Consumer: consumer}
		c, _ := s.gateway(func(o *catalog.Options) { o.Consumer, o.ChangeFrom = "other", &from })
		if now, ok := c.Cached("q@" + consumer); c.RecordedLevel() != format.Latest || !ok || now.Incarnation != q.Incarnation {
			t.Errorf("after a snapshot and a change of settings: level %d, queue %+v", c.RecordedLevel(), now)
		}
	})
}

// A gateway stops when a later release raises the level, and does not start again.
func TestHigherLevelIsRejected(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		run := func(meanwhile func(*catalog.Catalog)) error {
			c, err := catalog.New(catalog.Options{Topics: s.topics, Scheme: s.scheme, RecordSettings: true})
			testcheck.Must(t, err)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			defer time.AfterFunc(time.Second, func() { meanwhile(c) }).Stop()
			return c.Run(ctx)
		}
		running := run(func(c *catalog.Catalog) {
			_ = c.RecordSettingsAt(t.Context(), format.Latest+1) // The catalog may stop before it reports the result.
		})
		starting := run(func(*catalog.Catalog) {})
		for _, err := range []error{running, starting} {
			if unsupported, ok := errors.AsType[*format.UnsupportedError](err); !ok || unsupported.Level != format.Latest+1 {
				t.Errorf("Run: %v", err)
			}
		}
	})
}

// serve marks its store in Admitting, so a mistyped setting must not get that far.
func TestAdmittingNeedsMatchingSettings(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		s.gateway(func(o *catalog.Options) { o.RecordSettings = true })
		failed := errors.New("the mark failed")
		for name, matches := range map[string]bool{consumer: true, "other": false} {
			c, err := catalog.New(catalog.Options{
				Topics: s.topics, Scheme: s.scheme, RecordSettings: true, Consumer: name,
				Admitting: func(context.Context) error { return failed },
			})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			err = c.Run(ctx)
			cancel()
			if err == nil || errors.Is(err, failed) != matches {
				t.Errorf("with the consumer %s, Run returned %v", name, err)
			}
		}
	})
}

// Only a gateway that serves can end a move task.
func TestLevelWaitsForATaskWhileTheGatewayServes(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		old, stop := s.gateway(nil)
		s.createWith(old, "dead", nil)
		testcheck.Must(t, old.RecordSettingsAt(t.Context(), 0))
		task, err := old.StartTask(t.Context(), catalog.Task{ID: "task", Source: "dead", Owner: "a"})
		testcheck.Must(t, err)
		stop()

		var log strings.Builder
		c, stop := s.gateway(func(o *catalog.Options) {
			o.RecordSettings = true
			o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		})
		s.createWith(c, "sharded", attributes{"YdbShards": "2"})
		testcheck.Sleep(time.Minute)
		if level := c.RecordedLevel(); level != 0 {
			t.Fatalf("level %d is recorded during the task", level)
		}

		_, err = c.ReportTask(t.Context(), task, catalog.Progress{Status: catalog.TaskCompleted, Owner: "a"})
		testcheck.Must(t, err)
		testcheck.Sleep(10 * time.Second)
		stop()
		if level := c.RecordedLevel(); level != format.Latest {
			t.Errorf("level %d is recorded after the task", level)
		}
		for _, line := range []string{"waiting to record the format level", "format level recorded"} {
			if strings.Count(log.String(), line) != 1 {
				t.Errorf("the log must say %q once:\n%s", line, &log)
			}
		}
	})
}

func TestOnlyADeploymentWithQueuesLogsItsLevel(t *testing.T) {
	for _, hasQueue := range []bool{false, true} {
		inBubble(t, func(t *testing.T, s *server) {
			old, stop := s.gateway(nil)
			if hasQueue {
				s.createWith(old, "orders", nil)
			}
			stop()

			var log strings.Builder
			c, stop := s.gateway(func(o *catalog.Options) {
				o.RecordSettings = true
				o.Logger = slog.New(slog.NewTextHandler(&log, nil))
			})
			testcheck.Sleep(time.Second)
			stop()

			if c.RecordedLevel() != format.Latest || strings.Contains(log.String(), "format level") != hasQueue {
				t.Errorf("the level is %d, and the log is:\n%s", c.RecordedLevel(), &log)
			}
		})
	}
}
