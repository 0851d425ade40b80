package worker_test

import (
	"context"
	"log"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

// The test replaces the default logger, so it is not parallel.
func TestWithoutALoggerOnlyWarningsGoToTheDefault(t *testing.T) {
	defer log.SetOutput(log.Writer())
	defer slog.SetLogLoggerLevel(slog.SetLogLoggerLevel(slog.LevelDebug))

	for kind, setHandler := range handlerKinds {
		synctest.Test(t, func(t *testing.T) {
			s := newStack(t)
			s.create("dead.fifo", nil)
			url := s.create("q.fifo", nil)
			output := new(testcheck.Log)
			log.SetOutput(output) // slog's default handler writes here too.

			o := worker.Options{Client: s.client, QueueName: "q.fifo", MaxAttempts: 3, DeadLetterQueue: "dead.fifo"}
			setHandler(&o, func(ctx context.Context, batch []worker.Message) worker.Outcome {
				testcheck.Sleep(20 * time.Second) // The leases are renewed.
				return waitIfBad(ctx, batch)
			})
			runFor := func(d time.Duration) {
				w, err := worker.New(o)
				testcheck.Must(t, err)
				ctx, cancel := context.WithTimeout(t.Context(), d)
				defer cancel()
				testcheck.Must(t, w.Run(ctx))
			}

			s.sendJobs(url, 15)
			runFor(10 * time.Second) // The stop finds running handlers.
			runFor(time.Minute)      // The stop finds idle polls.
			s.expect(url, "0", "0")
			if output.String() != "" {
				t.Errorf("%s: a healthy run has logged\n%s", kind, output)
			}

			s.sendGroup(url, "g", "bad")
			runFor(10 * time.Second)
			if output.Count("WARN", "cannot work now", "queue=q.fifo") != 1 {
				t.Errorf("%s: the log lacks the warning:\n%s", kind, output)
			}
		})
	}
}
