package console_test

import (
	"net/http"
	"strings"
	"testing"

	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

func TestConsoleCreatesAQueueWithPartitions(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(_ *testing.T, s *teststack.Stack) {
		v := s.Visit(console.Options{})
		v.Post("/ui/", "do", "create", "name", "both", teststack.MinPartitions, "2", teststack.MaxPartitions, " 16 ")
		v.See(http.StatusOK, "/ui/queues/both", "Active partitions 2 of at most 16")

		v.Post("/ui/", "do", "create", "name", "minimum", teststack.MinPartitions, "12", teststack.MaxPartitions, "")
		v.See(http.StatusOK, "/ui/queues/minimum", "Active partitions 12 of at most 12")
	})
}

func TestConsoleWarnsOfAStoredMinimum(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		v := s.Visit(console.Options{})
		s.Create("q", nil)
		v.Post("/ui/queues/q", "do", "attributes", teststack.MinPartitions, "3")
		v.See(http.StatusOK, "/ui/queues/q", "only 1 of the 3 partitions", "only stores a raised minimum")

		testcheck.Must(t, s.Control.Split("/local/q", 0))
		v.See(http.StatusOK, "/ui/queues/q", "only 2 of the 3 partitions")

		testcheck.Must(t, s.Control.Split("/local/q", 1))
		if page := v.See(http.StatusOK, "/ui/queues/q"); strings.Contains(page, "Warning") {
			t.Error("a queue that has its minimum gets a warning")
		}
	})
}
