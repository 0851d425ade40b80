package admin_test

import (
	"net/http"
	"strings"
	"testing"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestConsoleCreatesAQueueWithPartitions(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		v.Post("/ui/", "do", "create", "name", "both", "YdbMinActivePartitions", "2", "YdbMaxActivePartitions", " 16 ")
		v.WantPage(http.StatusOK, "/ui/queues/both", "Active partitions 2 of at most 16")

		v.Post("/ui/", "do", "create", "name", "minimum", "YdbMinActivePartitions", "12", "YdbMaxActivePartitions", "")
		v.WantPage(http.StatusOK, "/ui/queues/minimum", "Active partitions 12 of at most 12")
	})
}

func TestConsoleWarnsOfAStoredMinimum(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		s.CreateQueue("q", nil)
		v.Post("/ui/queues/q", "do", "attributes", "YdbMinActivePartitions", "3")
		v.WantPage(http.StatusOK, "/ui/queues/q", "only 1 of the 3 partitions", "only stores a raised minimum")

		testcheck.Must(t, s.Control.Split("/local/q", 0))
		v.WantPage(http.StatusOK, "/ui/queues/q", "only 2 of the 3 partitions")

		testcheck.Must(t, s.Control.Split("/local/q", 1))
		if page := v.WantPage(http.StatusOK, "/ui/queues/q"); strings.Contains(page, "Warning") {
			t.Error("a queue that has its minimum gets a warning")
		}
	})
}
