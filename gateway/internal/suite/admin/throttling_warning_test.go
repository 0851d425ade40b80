package admin_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// throttlingWarnings returns a queue's warnings from an admin port that explains throttling. c may be nil.
func throttlingWarnings(t *testing.T, s *teststack.Stack, opts console.Options, c *console.Console, name string) string {
	t.Helper()
	port := admin.New(admin.Options{API: s.Server.Overview(), Local: true, Throttling: s.Server.Throttling(opts, c)})

	w := httptest.NewRecorder()
	port.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/api/queues/"+name, nil))
	var q admin.Queue
	testcheck.Must(t, json.Unmarshal(w.Body.Bytes(), &q))
	if q.Name != name {
		t.Fatalf("got %s, want the queue", w.Body)
	}
	return strings.Join(q.Warnings, "\n")
}

func TestAdminAPINamesOneProducerWithoutAConsole(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithQuotas(0), func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbPartitionWriteSpeedBytes": "4096"})
		sendBatches(s, t, url, "hot", 75*time.Second, time.Millisecond)

		const want = "Sends are throttled. One message group or one producer causes the load, so its partition does not split."
		if got := throttlingWarnings(t, s, console.Options{}, nil, "q.fifo"); !strings.HasPrefix(got, want) {
			t.Errorf("got the warnings %q, want %q", got, want)
		}

		testcheck.Elapse(2 * time.Minute)
		if got := throttlingWarnings(t, s, console.Options{}, nil, "q.fifo"); got != "" {
			t.Errorf("got the warnings %q for an idle queue, want none", got)
		}
	})
}

// This cause shows only in how long the console has seen the queue throttled.
func TestAdminAPIUsesTheConsolesSamples(t *testing.T) {
	t.Parallel()
	teststack.Run(t, fivePerSecond(), func(t *testing.T, s *teststack.Stack) {
		opts := console.Options{WriteSpeedOff: true}
		c, err := s.Server.NewConsole(opts)
		testcheck.Must(t, err)
		defer c.Close()

		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbPartitionWriteSpeedBytes": "14000"})
		sendBatches(s, t, url, "hot", 80*time.Second, time.Second/2)

		const want = "One message group probably causes the load"
		if got := throttlingWarnings(t, s, opts, c, "q.fifo"); !strings.Contains(got, want) {
			t.Errorf("got the warnings %q, want %q", got, want)
		}
	})
}
