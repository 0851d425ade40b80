package catalog_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
)

func upgradeRecorded(c *catalog.Catalog) bool {
	select {
	case <-c.UpgradeRecorded():
		return true
	default:
		return false
	}
}

func TestUpgradeIsRecordedForGood(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		allowed := make(chan struct{})
		a, stop := s.gateway(func(o *catalog.Options) {
			o.RecordSettings, o.SnapshotAfter = true, 5
			o.AwaitUpgrade = func(ctx context.Context) bool {
				select {
				case <-allowed:
				case <-ctx.Done():
				}
				return ctx.Err() == nil
			}
		})
		b, stopB := s.gateway(nil)
		q := s.createWith(a, "q", nil)
		testcheck.Sleep(time.Minute)
		if upgradeRecorded(a) {
			t.Fatal("the upgrade was recorded before the membership allowed it")
		}
		close(allowed)
		testcheck.Sleep(time.Second)
		if !upgradeRecorded(a) || !upgradeRecorded(b) {
			t.Fatal("the upgrade has not reached both gateways")
		}
		for range 50 {
			s.set(a, "q", "VisibilityTimeout", "5")
		}
		testcheck.Sleep(time.Second) // for the snapshot
		stop()
		stopB()

		from := catalog.Deployment{Consumer: consumer}
		c, _ := s.gateway(func(o *catalog.Options) { o.Consumer, o.ChangeFrom = "other", &from })
		if now, ok := c.Look("q@" + consumer); !upgradeRecorded(c) || !ok || now.Incarnation != q.Incarnation {
			t.Errorf("after a snapshot and a change of settings: upgraded %v, queue %+v", upgradeRecorded(c), now)
		}
	})
}

// A gateway stops when a later release raises the level, and does not start again.
func TestHigherLevelIsRejected(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		run := func(change func(*catalog.Options)) error {
			o := catalog.Options{Topics: s.topics, Scheme: s.scheme, RecordSettings: true}
			change(&o)
			c, err := catalog.New(o)
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return c.Run(ctx)
		}
		running := run(func(o *catalog.Options) {
			// This writes the record as a later release would.
			o.AwaitLevel = func(context.Context, format.Level) (format.Level, bool) { return format.Latest + 1, true }
		})
		starting := run(func(*catalog.Options) {})
		for _, err := range []error{running, starting} {
			if unsupported, ok := errors.AsType[*format.UnsupportedError](err); !ok || unsupported.Level != format.Latest+1 {
				t.Errorf("Run: %v", err)
			}
		}
	})
}

// The embedded server of release 0.4 created sharded queues without recording their level.
func TestLevelInUseDoesNotWaitForATask(t *testing.T) {
	for shards, want := range map[string]format.Level{"1": format.Settings, "4": format.Cursors} {
		inBubble(t, func(t *testing.T, s *server) {
			old, stop := s.gateway(func(o *catalog.Options) { o.RecordSettings = true })
			s.createWith(old, "q", map[string]string{"YdbShards": shards})
			if _, err := old.StartTask(t.Context(), catalog.Task{ID: "task", Source: "q", Owner: "a"}); err != nil {
				t.Fatal(err)
			}
			stop()
			c, _ := s.gateway(func(o *catalog.Options) {
				o.RecordSettings = true
				o.AwaitLevel = func(context.Context, format.Level) (format.Level, bool) { return format.Cursors, true }
			})
			testcheck.Sleep(time.Second)
			if c.RecordedLevel() != format.Settings || c.UsableLevel() != want {
				t.Errorf("%s shards: level %d is recorded and %d usable, want 3 and %d", shards, c.RecordedLevel(), c.UsableLevel(), want)
			}
		})
	}
}

func TestAWaitingUpgradeLogsTheQueuesWithTasks(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		old, stop := s.gateway(func(o *catalog.Options) { o.RecordSettings = true })
		s.createWith(old, "dead", nil)
		if _, err := old.StartTask(t.Context(), catalog.Task{ID: "task", Source: "dead", Owner: "a"}); err != nil {
			t.Fatal(err)
		}
		stop()

		var log strings.Builder
		_, stop = s.gateway(func(o *catalog.Options) {
			o.RecordSettings = true
			o.Logger = slog.New(slog.NewTextHandler(&log, nil))
			o.Level = func() format.Level { return format.Settings }
			o.AwaitLevel = func(context.Context, format.Level) (format.Level, bool) { return format.Latest, true }
		})
		testcheck.Sleep(time.Minute)
		stop()

		if strings.Count(log.String(), "queues=[dead]") != 1 {
			t.Errorf("the log must name the queue once:\n%s", &log)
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

func TestFirstQueueOfAGatewayThatHasNotJoined(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		var outsider atomic.Pointer[catalog.Catalog]
		c, _ := s.gateway(func(o *catalog.Options) {
			o.RecordSettings = true
			o.Level = func() format.Level {
				if c := outsider.Load(); c != nil {
					return c.RecordedLevel()
				}
				return format.Oldest
			}
			o.SharedLevel = func(ctx context.Context) (format.Level, bool) {
				<-ctx.Done()
				return 0, false
			}
		})
		outsider.Store(c)

		create := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			_, _, err := c.Create(ctx, catalog.CreateRequest{Name: "q", Attributes: map[string]string{"YdbShards": "2"}})
			return err
		}
		if err := create(); !errors.Is(err, catalog.ErrUnavailable) {
			t.Fatalf("without any member: got %v, want ErrUnavailable", err)
		}

		s.gateway(func(o *catalog.Options) {
			o.AwaitLevel = func(context.Context, format.Level) (format.Level, bool) {
				testcheck.Sleep(5 * time.Second)
				return format.Latest, true
			}
		})
		if err := create(); err != nil {
			t.Errorf("while a member records the level: %v", err)
		}
	})
}

func TestOnlyAnExistingDeploymentLogsAnUpgrade(t *testing.T) {
	for name, tt := range map[string]struct{ hasSettings, hasQueue, logged bool }{
		"empty database":          {},
		"settings without queues": {hasSettings: true, logged: true},
		"queue without settings":  {hasQueue: true, logged: true},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, s *server) {
				old, stop := s.gateway(func(o *catalog.Options) { o.RecordSettings = tt.hasSettings })
				if tt.hasQueue {
					s.createWith(old, "orders", nil)
				}
				stop()

				var log strings.Builder
				c, stop := s.gateway(func(o *catalog.Options) {
					o.RecordSettings = true
					o.Logger = slog.New(slog.NewTextHandler(&log, nil))
					o.Level = func() format.Level { return format.Oldest }
					o.AwaitLevel = func(context.Context, format.Level) (format.Level, bool) { return format.Latest, true }
				})
				testcheck.Sleep(time.Second)
				stop()

				if c.RecordedLevel() != format.Latest || strings.Contains(log.String(), "deployment upgraded") != tt.logged {
					t.Errorf("the level is %d, and the log is:\n%s", c.RecordedLevel(), &log)
				}
			})
		})
	}
}
