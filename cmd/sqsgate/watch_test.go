package main

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/internal/testing/testcheck"
)

func TestWatcherReportsOnlyLastingFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, results := new(testcheck.Log), make(chan error)
		w := newWatcher(slog.New(slog.NewTextHandler(log, nil)), nil, nil)
		w.watch("sqs-tls-cert", "", "", func() error { return <-results })
		brief, lasting := errors.New("brief"), errors.New("lasting")
		for _, err := range []error{brief, nil, lasting, lasting, lasting, nil} {
			results <- err
		}
		testcheck.Elapse(watchInterval)
		w.close() // returns although a check is blocked
		close(results)
		if text := log.String(); strings.Contains(text, "brief") || strings.Count(text, "lasting") != 1 || strings.Count(text, "usable again") != 1 {
			t.Errorf("the log: %s", text)
		}
	})
}
