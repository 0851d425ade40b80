package sqs_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func (s *neighbors) wantRedriveWarnings(query string, want ...string) {
	s.T.Helper()
	var got admin.RedriveWarnings
	s.AdminGet(s.dead+"/redrive-warnings?"+query, http.StatusOK, &got)
	if got.Warnings == nil || !slices.EqualFunc(got.Warnings, want, strings.Contains) {
		s.T.Errorf("the warnings for %q are %q, want %q", query, got.Warnings, want)
	}
}

// neighbors is a gateway that runs tasks, and has two queues on one topic. Only billing has a dead-letter queue.
type neighbors struct {
	*teststack.Stack
	orders, billing, dead string
	taskLog               testcheck.Log
}

func withNeighbors(t *testing.T, p teststack.Options, suffix string, test func(t *testing.T, s *neighbors)) {
	t.Helper()
	n := &neighbors{orders: "orders" + suffix, billing: "orders" + suffix + "@billing" + suffix, dead: "dead" + suffix}
	teststack.RunWithTasks(t, p, &n.taskLog, func(t *testing.T, s *teststack.Stack) {
		n.Stack = s
		s.CreateQueue(n.dead, teststack.Sharded(n.dead, 1))
		s.CreateQueue(n.orders, teststack.Sharded(n.orders, 1))
		n.createBilling()
		test(t, n)
	})
}

func (s *neighbors) createBilling() {
	s.CreateQueue(s.billing, teststack.Sharded(s.billing, 1, "RedrivePolicy", teststack.RedrivePolicy(s.dead, 1)))
}

// poison sends a message that orders processes, and that billing dead-letters.
func (s *neighbors) poison(body string) {
	s.T.Helper()
	s.SendGrouped(s.orders, body)
	s.WantDrained(s.orders, body)
	s.FailAll(s.billing)
}

// moveOne runs a task that moves the only dead letter.
func (s *neighbors) moveOne(destination string) {
	s.T.Helper()
	s.StartMove(s.dead, destination, 0)
	s.WantMove(s.dead, "COMPLETED 1/1", teststack.SleepSecond)
}

func (s *neighbors) replay(queue, query string, want int64) {
	s.T.Helper()
	s.AdminCall(http.MethodPost, queue+"/replays?"+query, new(admin.Replay))
	if r := s.AwaitReplay(queue); r.Status != "COMPLETED" || r.Sent != want {
		s.T.Fatalf("the replay is %+v, want %d messages", r, want)
	}
}

func (s *neighbors) wantReplayWarnings(query string, want ...string) {
	s.T.Helper()
	if got := s.PreviewReplay(s.billing, query).Warnings; !slices.EqualFunc(got, want, strings.Contains) {
		s.T.Errorf("the warnings for the replay %q are %q, want %q", query, got, want)
	}
}
