package gateway_test

import (
	"net/http"
	"strings"
	"testing"

	"sqsgate/gateway/internal/console"
	"sqsgate/internal/testcheck"
)

func TestConsoleCreatesAQueueWithPartitions(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		v := s.visit(console.Options{})
		v.post("/ui/", "do", "create", "name", "both", minPartitions, "2", maxPartitions, " 16 ")
		v.see(http.StatusOK, "/ui/queues/both", "Active partitions 2 of at most 16")

		v.post("/ui/", "do", "create", "name", "minimum", minPartitions, "12", maxPartitions, "")
		v.see(http.StatusOK, "/ui/queues/minimum", "Active partitions 12 of at most 12")
	})
}

func TestConsoleWarnsOfAStoredMinimum(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		v := s.visit(console.Options{})
		s.create("q", nil)
		v.post("/ui/queues/q", "do", "attributes", minPartitions, "3")
		v.see(http.StatusOK, "/ui/queues/q", "only 1 of the 3 partitions", "only stores a raised minimum")

		testcheck.Must(t, s.control.Split("/local/q", 0))
		v.see(http.StatusOK, "/ui/queues/q", "only 2 of the 3 partitions")

		testcheck.Must(t, s.control.Split("/local/q", 1))
		if page := v.see(http.StatusOK, "/ui/queues/q"); strings.Contains(page, "Warning") {
			t.Error("a queue that has its minimum gets a warning")
		}
	})
}
