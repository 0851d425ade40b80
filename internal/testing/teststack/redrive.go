package teststack

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// RedrivePolicy returns the value of a queue's RedrivePolicy attribute.
func RedrivePolicy(deadLetters string, maxReceives int) string {
	return fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":%d}`, QueueARNPrefix+deadLetters, maxReceives)
}

// RedriveTo returns the attributes of a queue that moves a message to the named dead-letter queue after one receive.
func RedriveTo(name string) object { return object{"RedrivePolicy": RedrivePolicy(name, 1)} }

// CreateWithDeadLetters creates the queue "jobs" and its dead-letter queue "dead", and returns their names. Both names get
// the suffix. The other parameters describe the dead-letter queue, as in [Sharded].
func (s *Stack) CreateWithDeadLetters(suffix string, shards int, more ...string) (jobs, dead string) {
	jobs, dead = "jobs"+suffix, "dead"+suffix
	s.CreateQueue(dead, Sharded(dead, shards, more...))
	s.CreateQueue(jobs, Sharded(jobs, 1, "RedrivePolicy", RedrivePolicy(dead, 1)))
	return jobs, dead
}

// FailAll receives the messages of a queue without deleting them, until a poll of a second is empty.
func (s *Stack) FailAll(queue string) {
	s.T.Helper()
	for range 100 {
		if len(s.Receive(queue, object{"VisibilityTimeout": 0, "WaitTimeSeconds": 1})) == 0 {
			return
		}
	}
}

// RunWithTasks is like [Run] for a gateway that runs move tasks and replays. They write to log.
func RunWithTasks(t *testing.T, opts Options, log *testcheck.Log, test func(t *testing.T, s *Stack)) {
	t.Helper()
	opts.taskLog = slog.New(slog.NewTextHandler(log, nil))

	Run(t, opts, func(t *testing.T, s *Stack) {
		s.RunTasks()
		test(t, s)
	})
}

// RunTasks runs the gateway's move tasks and replays until the test ends.
func (s *Stack) RunTasks() {
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Server.RunMoveTasks(ctx) }()

	s.T.Cleanup(func() {
		stop()
		testcheck.Must(s.T, <-done)
	})
}

// StartMove starts a move task. Without a destination, messages return to their source queues. A rate of 0 sets no limit.
func (s *Stack) StartMove(source, destination string, rate int) (handle string) {
	s.T.Helper()
	in := object{"SourceArn": QueueARNPrefix + source}
	if destination != "" {
		in["DestinationArn"] = QueueARNPrefix + destination
	}

	if rate > 0 {
		in["MaxNumberOfMessagesPerSecond"] = rate
	}
	return Text(s.Call("StartMessageMoveTask", in)["TaskHandle"])
}

// EndOffsets returns the end offsets that a new move task of a queue would have.
func (s *Stack) EndOffsets(source string) string {
	s.T.Helper()
	ends, _, err := s.Server.Mover().EndOffsets(s.T.Context(), source)
	testcheck.Must(s.T, err)
	return ends
}

// MoveRound runs the first round of a new move task, without storing the task.
func (s *Stack) MoveRound(source, destination string, maxMessages int) (moved int, err error) {
	s.T.Helper()
	return s.Server.Mover().MoveBelow(s.T.Context(), source, destination, s.EndOffsets(source), maxMessages)
}

// MoveState describes the latest task of a queue, such as "RUNNING 2/5".
func (s *Stack) MoveState(source string) string {
	t := s.Catalog.Tasks(source)[0]
	return fmt.Sprintf("%s %d/%d", t.Status, t.Moved, t.ToMove)
}

// WantMove calls meanwhile until the latest task of a queue has ended, and then checks its [Stack.MoveState].
func (s *Stack) WantMove(source, want string, meanwhile func()) {
	s.T.Helper()
	for began := time.Now(); s.Catalog.Tasks(source)[0].Status.Active() && time.Since(began) < 2*time.Minute; {
		meanwhile()
	}
	if got := s.MoveState(source); got != want {
		s.T.Fatalf("the task is %s, want %s: %s", got, want, s.Catalog.Tasks(source)[0].Reason)
	}
}

// SleepSecond passes a second of virtual time. It is the callback for a test that has nothing to do while it waits.
func SleepSecond() { testcheck.Sleep(time.Second) }
