package admin_test

import (
	"testing"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// The source keeps messages for an hour, and its dead-letter queue for a minute.
func TestARedriveToTheDeadLetterQueueBeginsANewRetentionPeriod(t *testing.T) {
	t.Parallel()
	moves := map[string]func(s *teststack.Stack, from, to string){
		"operator": func(s *teststack.Stack, from, to string) {
			s.WantEdit(from, "redrive?all=true&to="+to, admin.EditResult{Matched: 1, Changed: 1})
		},
		"task": func(s *teststack.Stack, from, to string) {
			s.RunTasks()
			s.StartMove(from, to, 0)
			s.WantMove(from, "COMPLETED 1/1", teststack.SleepSecond)
		},
	}
	for mover, move := range moves {
		for _, suffix := range []string{"", ".fifo"} {
			for _, sentTo := range []string{"jobs", "dead"} { // A message that is sent to jobs becomes a dead letter first.
				t.Run(mover+" "+sentTo+suffix, func(t *testing.T) {
					teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
						jobs, dead, parking := "jobs"+suffix, "dead"+suffix, "parking"+suffix
						s.CreateQueue(parking, teststack.Sharded(parking, 1, "MessageRetentionPeriod", "60"))
						s.CreateQueue(dead, teststack.Sharded(dead, 1, "MessageRetentionPeriod", "3600", "RedrivePolicy", teststack.RedrivePolicy(parking, 9)))
						s.CreateQueue(jobs, teststack.Sharded(jobs, 1, "RedrivePolicy", teststack.RedrivePolicy(dead, 1)))
						s.SendGrouped(sentTo+suffix, "a1")
						s.FailAll(jobs)
						testcheck.Sleep(10 * time.Minute)
						before := s.PeekMessages(dead + "/messages").Messages[0]

						move(s, dead, parking)
						testcheck.Sleep(40 * time.Second)
						parked := s.PeekMessages(parking + "/messages").Messages
						if len(parked) != 1 {
							t.Fatalf("the destination has %d messages, want 1", len(parked))
						}
						if m := parked[0]; m.ID != before.ID || m.DeadLetterSource != dead {
							t.Errorf("the dead letter is %s from %q, want %s from %q", m.ID, m.DeadLetterSource, before.ID, dead)
						}
						if kept := parked[0].Sent == before.Sent; kept != (suffix == ".fifo") {
							t.Errorf("the SentTimestamp went from %d to %d; only a FIFO queue keeps it", before.Sent, parked[0].Sent)
						}
						s.WantDrained(parking, "a1")
					})
				})
			}
		}
	}
}
