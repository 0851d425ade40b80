package load

import (
	"testing"
	"time"

	"sqsgate/cmd/sqsload/report"
)

// Usage is omitted for a server that did not run for the whole measurement.
func TestUsageOfADeadServer(t *testing.T) {
	for name, tc := range map[string]struct {
		before, after times
		want          bool
	}{
		"alive":     {times{server: time.Second, known: true}, times{server: 3 * time.Second, known: true}, true},
		"died":      {times{server: time.Second, known: true}, times{}, false},
		"came late": {times{}, times{server: time.Second, known: true}, false},
		"another":   {times{server: 2 * time.Second, known: true}, times{server: time.Second, known: true}, false},
	} {
		out := &report.Run{TotalCalls: 10}
		(&usage{pid: 1 << 30, before: tc.before, after: tc.after}).report(out)
		if (out.Server != nil) != tc.want || (tc.want && out.Server.CPUMicrosPerCall != 200_000) {
			t.Errorf("%s: %+v", name, out.Server)
		}
	}
}
