package testcheck_test

import (
	"errors"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// recorder keeps the message of a fatal failure instead of failing the test.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatal(args ...any) {
	r.failure = fmt.Sprint(args...)
	runtime.Goexit()
}

func (r *recorder) Fatalf(format string, args ...any) { r.Fatal(fmt.Sprintf(format, args...)) }

func TestChecks(t *testing.T) {
	refused := errors.New("refused")
	for name, tc := range map[string]struct {
		check   func(t testing.TB)
		failure string
		took    time.Duration
	}{
		"no error": {check: func(t testing.TB) { testcheck.Must(t, nil) }},
		"an error": {check: func(t testing.TB) { testcheck.Must(t, refused) }, failure: "refused"},
		"true at once": {
			check: func(t testing.TB) { testcheck.Eventually(t, 0, "ready", func() bool { return true }) },
		},
		"true at the limit": {
			check: func(t testing.TB) {
				began := time.Now()
				testcheck.Eventually(t, time.Second, "ready", func() bool { return time.Since(began) >= time.Second })
			},
			took: time.Second,
		},
		"never true": {
			check:   func(t testing.TB) { testcheck.Eventually(t, time.Second, "ready", func() bool { return false }) },
			failure: "not within 1s: ready: the condition is false",
			took:    1010 * time.Millisecond,
		},
		"never succeeds": {
			check: func(t testing.TB) {
				testcheck.EventuallySucceeds(t, time.Second, "ready", func() error { return refused })
			},
			failure: "not within 1s: ready: refused",
			took:    1010 * time.Millisecond,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &recorder{TB: t}
				began := time.Now()
				done := make(chan struct{})
				go func() {
					defer close(done)
					tc.check(r)
				}()
				<-done
				if took := time.Since(began); r.failure != tc.failure || took != tc.took {
					t.Errorf("failure %q after %v, want %q after %v", r.failure, took, tc.failure, tc.took)
				}
			})
		})
	}
}
