package sqs_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/config"
	"sqsgate/gateway/declare"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// smallStore describes a stack with the smallest store in memory. Like the embedded server, it can free every finished message.
func smallStore() teststack.Options {
	return teststack.Options{Log: new(testcheck.Log), Server: func(o *topicd.Options) {
		o.MemoryBytes = config.MinInMemoryBytes
		o.State = teststack.StateRoot
		o.EmptyPartitions = true
		o.BlobBytes = 1
	}}
}

// trySend sends a message, and reports whether the store had room for it.
func trySend(s *teststack.Stack, queue, body string) bool {
	s.T.Helper()
	in := object{"QueueUrl": queue, "MessageBody": body}
	if strings.HasSuffix(queue, ".fifo") {
		in["MessageGroupId"] = "g"
		in["MessageDeduplicationId"] = strings.ReplaceAll(body, " ", "-")
	}
	return s.Succeeds("SendMessage", in, http.StatusServiceUnavailable)
}

// fillStore sends messages of 1 MiB until the store is full, and returns their number.
func fillStore(s *teststack.Stack, queue string) int {
	s.T.Helper()
	body := strings.Repeat("x", 1<<20)
	for n := range config.MinInMemoryBytes >> 20 {
		if !trySend(s, queue, body) {
			return n
		}
	}
	s.T.Fatal("the store did not fill")
	return 0
}

// receiveAndDelete makes one receive, deletes its messages and returns their bodies.
func receiveAndDelete(s *teststack.Stack, queue string) (bodies []string) {
	s.T.Helper()
	for _, m := range s.Receive(queue, object{"WaitTimeSeconds": 1}) {
		s.Call("DeleteMessage", object{"QueueUrl": queue, "ReceiptHandle": m["ReceiptHandle"]})
		bodies = append(bodies, teststack.Text(m["Body"]))
	}
	return bodies
}

// awaitMoves waits until a queue has no message in flight.
func awaitMoves(s *teststack.Stack, queue string) {
	s.T.Helper()
	for range 60 {
		if s.Count(queue, "ApproximateNumberOfMessagesNotVisible") == 0 {
			return
		}
		testcheck.Elapse(5 * time.Second)
	}
	s.T.Fatalf("%s still has messages in flight", queue)
}

// Each dead letter frees its original, so a backlog that fails in its order passes through the reserve.
func TestPoisonBacklogLeavesAFullStore(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, smallStore(), func(t *testing.T, s *teststack.Stack) {
		jobs, dead := s.CreateWithDeadLetters("", 1)
		sent := fillStore(s, jobs)

		// All messages become dead letters in the same moment.
		for received := 0; received < sent; {
			got := s.Receive(jobs, object{"VisibilityTimeout": 60, "WaitTimeSeconds": 5})
			if len(got) == 0 {
				t.Fatalf("received %d of %d messages", received, sent)
			}
			received += len(got)
		}
		testcheck.Elapse(time.Minute)
		s.FailAll(jobs)

		awaitMoves(s, jobs)
		s.WantVisible(dead, sent)
	})
}

func TestFIFOGroupsPassTheirDeadLettersOnAFullStore(t *testing.T) {
	t.Parallel()
	teststack.Run(t, smallStore(), func(t *testing.T, s *teststack.Stack) {
		jobs, dead := s.CreateWithDeadLetters(".fifo", 1)
		for _, body := range []string{"poison 1", "healthy 1", "poison 2", "healthy 2"} {
			trySend(s, jobs, body)
		}
		s.CreateQueue("bulk", nil)
		fillStore(s, "bulk")

		var handled []string
		for range 4 {
			for _, m := range s.Receive(jobs, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 1, "WaitTimeSeconds": 5}) {
				if body := teststack.Text(m["Body"]); strings.HasPrefix(body, "healthy") {
					s.Call("DeleteMessage", object{"QueueUrl": jobs, "ReceiptHandle": m["ReceiptHandle"]})
					handled = append(handled, body)
				}
			}
		}
		if !slices.Equal(handled, []string{"healthy 1", "healthy 2"}) {
			t.Errorf("the worker handled %q", handled)
		}
		if got := receiveAndDelete(s, dead); !slices.Equal(got, []string{"poison 1", "poison 2"}) {
			t.Errorf("the dead letters are %q", got)
		}
	})
}

// A message in flight keeps the originals of the dead letters stored, so their copies use up all that they may.
func TestDeadLettersLeaveRoomForReceivesAndDeletes(t *testing.T) {
	t.Parallel()
	teststack.Run(t, smallStore(), func(t *testing.T, s *teststack.Stack) {
		jobs, dead := s.CreateWithDeadLetters("", 1)
		s.CreateQueue("other", nil)
		s.Send("other", slices.Repeat([]string{"work"}, 30)...)
		s.Send(jobs, "slow")
		slow := s.Receive(jobs, object{"VisibilityTimeout": 3600})[0]
		sent := fillStore(s, jobs)

		s.FailAll(jobs)
		for range 3 {
			testcheck.Elapse(time.Minute)
			if got := receiveAndDelete(s, "other"); len(got) != 10 {
				t.Fatalf("received and deleted %d messages, want 10", len(got))
			}
		}
		if moved := s.Count(dead, "ApproximateNumberOfMessages"); moved == 0 || moved > 4 {
			t.Errorf("%d dead letters of 1 MiB are stored, want some that fit into 4 MiB", moved)
		}

		s.Call("DeleteMessage", object{"QueueUrl": jobs, "ReceiptHandle": slow["ReceiptHandle"]})
		awaitMoves(s, jobs)
		s.WantVisible(dead, sent)
	})
}

// A move task frees no backlog, so it must not take the space of the dead letters.
func TestMoveTaskLeavesTheReserveAlone(t *testing.T) {
	t.Parallel()
	teststack.RunWithTasks(t, smallStore(), new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
		jobs, dead := s.CreateWithDeadLetters("", 1)
		s.Send(dead, "letter")
		s.CreateQueue("bulk", nil)
		fillStore(s, "bulk")

		s.StartMove(dead, jobs, 0)
		testcheck.Elapse(time.Minute)
		s.WantVisible(jobs, 0)
		if task := s.Catalog.Tasks(dead)[0]; !task.Status.Active() || !strings.Contains(task.Reason, "disk is full") {
			t.Errorf("the task is %s: %s", task.Status, task.Reason)
		}

		s.Call("PurgeQueue", object{"QueueUrl": "bulk"})
		s.WantMove(dead, "COMPLETED 1/1", teststack.SleepSecond)
	})
}

func TestDeclarationsOnAFullStoreLeaveNoQueueBehind(t *testing.T) {
	t.Parallel()
	var file teststack.Declarations
	for i := range 20 {
		file.Queues = append(file.Queues, declare.Queue{Name: fmt.Sprint("q", i)})
	}

	teststack.Run(t, smallStore(), func(t *testing.T, s *teststack.Stack) {
		fillStore(s, s.CreateQueue("full", nil))
		err := s.TryDeclare(file)
		if !ydb.DiskFull(err) || !strings.HasPrefix(err.Error(), "declaring queue q0:") || len(s.QueueNames()) != 1 {
			t.Errorf("got %v and the queues %q, want a temporary error of the first queue, and no new queue", err, s.QueueNames())
		}

		s.Call("DeleteQueue", object{"QueueUrl": "full"})
		testcheck.Eventually(t, time.Minute, "the declarations are applied", func() bool { return s.TryDeclare(file) == nil })
		if got := s.QueueNames(); len(got) != len(file.Queues) {
			t.Errorf("the queues are %q", got)
		}
	})
}
