package topicclient_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// It replaces the default logger, so it cannot run in parallel.
func TestReaderWithoutALoggerWarnsTheDefaultOne(t *testing.T) {
	defer slog.SetDefault(slog.Default())
	logger, log := newLogger()
	slog.SetDefault(logger)

	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		e.write(0, "a")
		opts := topicclient.ReaderOptions{Driver: e.db, Topic: eventsTopic, Consumer: "c", AddConsumer: true}
		r, err := topicclient.OpenReader(t.Context(), opts)
		testcheck.Must(t, err)
		defer e.close(r)
		fail := func(context.Context, []topicclient.Received) error { return errSinkDown }
		testcheck.Must(t, r.Consume(e.within(time.Second), topicclient.ConsumeOptions{Handler: fail}))
	})
	if log.Count("WARN", "consumer=c", errSinkDown.Error()) != 1 {
		t.Errorf("the default logger has got %q, want one warning", log)
	}
}
