package worker_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testgateway"
	"sqsgate/internal/testing/testsize"
	"sqsgate/worker"
)

// addBatch records a batch as one message, whose body joins theirs. It returns how many batches were recorded.
func (j *journal) addBatch(batch []worker.Message) int {
	var joined worker.Message
	for _, m := range batch {
		joined.Body += m.Body
	}
	j.add(joined)
	return len(j.all())
}

// firstBatch returns a handler that calls first for its first batch, and finishes all later ones.
func firstBatch(seen *journal, first func(ctx context.Context) (int, worker.Outcome)) worker.BatchHandler {
	return func(ctx context.Context, batch []worker.Message) (int, worker.Outcome) {
		if seen.addBatch(batch) == 1 {
			return first(ctx)
		}
		return len(batch), worker.Ack()
	}
}

func returning(finished int, next worker.Outcome) func(context.Context) (int, worker.Outcome) {
	return func(context.Context) (int, worker.Outcome) { return finished, next }
}

func (j *journal) expect(t *testing.T, want string) {
	t.Helper()
	if got := j.bodies(); got != want {
		t.Fatalf("handled %q, want %q", got, want)
	}
}

// fourInAGroup returns a FIFO queue with the messages a, b, c and d in one group.
func (s *stack) fourInAGroup() string {
	s.t.Helper()
	url := s.create("q.fifo", nil)
	testcheck.Must(s.t, s.sendTogether(url, "g", "a", "b", "c", "d"))
	return url
}

func TestResultOfABatch(t *testing.T) {
	t.Parallel()
	const lease = 30 * time.Second
	for name, test := range map[string]struct {
		first              func(context.Context) (int, worker.Outcome)
		batches            string
		lastAt             time.Duration
		outcomes, returned int
		logged             string
	}{
		"all":                   {returning(4, worker.Ack()), "abcd", 0, 4, 0, ""},
		"all, outcome ignored":  {returning(4, worker.Drop()), "abcd", 0, 4, 0, ""},
		"some":                  {returning(1, worker.Ack()), "abcd bcd", 0, 4, 3, ""},
		"retry":                 {returning(1, worker.Retry()), "abcd bcd", 0, 5, 2, ""},
		"retry the first":       {returning(0, worker.Retry()), "abcd abcd", 0, 5, 3, ""},
		"retry later":           {returning(2, worker.RetryAfter(7*time.Second)), "abcd cd", 7 * time.Second, 5, 1, ""},
		"drop":                  {returning(1, worker.Drop()), "abcd cd", 0, 4, 2, ""},
		"drop the last":         {returning(3, worker.Drop()), "abcd", 0, 4, 0, ""},
		"unfinished":            {returning(3, worker.Unfinished()), "abcd d", lease, 5, 0, ""},
		"negative count":        {returning(-1, worker.Drop()), "abcd abcd", lease, 5, 3, "invalid count"},
		"count above the batch": {returning(5, worker.Ack()), "abcd abcd", lease, 5, 3, "invalid count"},
		"ack of nothing":        {returning(0, worker.Ack()), "abcd abcd", lease, 5, 3, "invalid count"},
		"panic":                 {func(context.Context) (int, worker.Outcome) { panic("fault of a test") }, "abcd abcd", lease, 5, 3, "handler panicked"},
		"Goexit": {func(context.Context) (int, worker.Outcome) {
			runtime.Goexit()
			return 4, worker.Ack()
		}, "abcd abcd", lease, 5, 3, ""},
	} {
		bubbleCase(t, name, func(t *testing.T, s *stack) {
			url := s.fourInAGroup()
			seen := newJournal()

			r := s.run(worker.Options{QueueURL: url, BatchHandler: firstBatch(seen, test.first)})
			testcheck.Sleep(time.Minute)

			seen.expect(t, test.batches)
			s.expect(url, "0", "0")
			all := seen.all()
			if at := all[len(all)-1].at.Round(time.Second); at != test.lastAt {
				t.Errorf("the last batch came after %s, want %s", at, test.lastAt)
			}
			r.expectMetric("messages_total", test.outcomes)
			r.expectMetric("given_back_total", test.returned)
			r.expectMetric("failed_settlements_total", 0)
			if got := r.log.Count("ERROR", test.logged); (got == 1) != (test.logged != "") {
				t.Errorf("%d errors were logged, want only %q", got, test.logged)
			}
		})
	}
}

func TestBatchHasOneGroupOfOneReceive(t *testing.T) {
	stubCase(t, "a later receive", func(t *testing.T, s *stack, c *stub) {
		c.responses <- received{messages: []types.Message{inGroup("x", "other")}}
		c.deliver(1, "a", "b")
		c.deliver(2, "a", "b", "c")
		seen := newJournal()

		s.run(worker.Options{Client: c, QueueURL: stubURL + ".fifo", Concurrency: 1, Prefetch: 10, Receivers: 1, BatchHandler: firstBatch(seen, func(context.Context) (int, worker.Outcome) {
			testcheck.Sleep(time.Second)
			return 1, worker.Ack()
		})})
		testcheck.Sleep(5 * time.Second)

		seen.expect(t, "x ab abc")
	})
}

func inGroup(body, group string) types.Message {
	return types.Message{MessageId: &body, Body: &body, ReceiptHandle: &body, Attributes: map[string]string{"MessageGroupId": group}}
}

// Only the poison message reaches the dead-letter queue, and the others keep all their attempts.
func TestBatchesHaveOneMessageUnderARedrivePolicy(t *testing.T) {
	t.Parallel()
	for _, queue := range []string{"q", "q.fifo"} {
		bubbleCase(t, queue, func(t *testing.T, s *stack) {
			dead := s.create("dead-"+queue, nil)
			url := s.create(queue, nil)
			s.sendInTurns(url, 5, 1)

			r := s.run(worker.Options{
				QueueURL: url, MaxAttempts: 2, DeadLetterQueue: "dead-" + queue,
				BatchHandler: func(_ context.Context, batch []worker.Message) (int, worker.Outcome) {
					if batch[0].Body == "1" {
						return 0, worker.Retry()
					}
					if len(batch) != 1 || batch[0].ReceiveCount != 1 {
						t.Errorf("a batch of %d on receive %d, want 1 and 1", len(batch), batch[0].ReceiveCount)
					}
					return 1, worker.Ack()
				},
			})
			testcheck.Sleep(time.Minute)

			s.expect(url, "0", "0")
			if got := strings.Join(s.drain(dead), " "); got != "1" {
				t.Errorf("the dead letters are %q, want only 1", got)
			}
			if got := r.log.Count("each batch has one message"); got != 1 {
				t.Errorf("the limit was logged %d times, want once", got)
			}
		})
	}
}

func TestEveryLeaseOfABatchIsRenewed(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		seen := newJournal()

		r := s.run(worker.Options{QueueURL: url, BatchHandler: firstBatch(seen, func(ctx context.Context) (int, worker.Outcome) {
			testcheck.Must(t, pass(ctx, 2*time.Minute))
			return 4, worker.Ack()
		})})
		testcheck.Sleep(100 * time.Second)
		s.expect(url, "0", "4")
		r.expectMetric("handlers", 1)

		testcheck.Sleep(time.Minute)
		seen.expect(t, "abcd")
		s.expect(url, "0", "0")
	})
}

// The lease of b is lost. If c and d were deleted, a redelivery of b could be the last that the handler sees.
func TestSuccessorsOfALostMessageAreRepeated(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		seen := newJournal()

		r := s.run(worker.Options{Client: s.rejectFirstLease("b"), QueueURL: url, BatchHandler: firstBatch(seen, func(ctx context.Context) (int, worker.Outcome) {
			if err := pass(ctx, time.Hour); !errors.Is(err, worker.ErrLeaseLost) {
				t.Errorf("the cause is %v, want ErrLeaseLost", err)
			}
			return 4, worker.Ack()
		})})
		testcheck.Sleep(time.Minute)

		seen.expect(t, "abcd cd")
		s.expect(url, "0", "0")
		r.expectMetric("leases_lost_total", 1)
	})
}

func TestCancelledBatchKeepsItsProgress(t *testing.T) {
	t.Parallel()
	finishTwo := func(t *testing.T, cause error) worker.BatchHandler {
		return firstBatch(newJournal(), func(ctx context.Context) (int, worker.Outcome) {
			if err := pass(ctx, time.Hour); !errors.Is(err, cause) {
				t.Errorf("the cause is %v, want %v", err, cause)
			}
			return 2, worker.RetryAfter(5 * time.Second)
		})
	}
	expectRest := func(t *testing.T, s *stack, url string) {
		if got := strings.Join(s.drain(url), ""); got != "cd" {
			t.Errorf("the queue has %q, want c and d", got)
		}
	}

	bubbleCase(t, "stop", func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		r := s.run(worker.Options{QueueURL: url, BatchHandler: finishTwo(t, worker.ErrStopping)})
		testcheck.Sleep(2 * time.Second)

		testcheck.Must(t, r.end())
		expectRest(t, s, url)
	})

	bubbleCase(t, "time limit", func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		r := s.run(worker.Options{QueueURL: url, HandlerTimeout: time.Second, BatchHandler: finishTwo(t, worker.ErrHandlerTimeout)})
		testcheck.Sleep(2 * time.Second)

		testcheck.Must(t, r.end())
		expectRest(t, s, url)
	})
}

func TestGroupContinuesBesideAStuckBatch(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		seen := newJournal()
		resumed, resume := context.WithCancel(t.Context())
		defer resume()
		hang := firstBatch(seen, func(context.Context) (int, worker.Outcome) {
			<-resumed.Done()
			return 2, worker.Retry()
		})
		r := s.run(worker.Options{QueueURL: url, HandlerTimeout: time.Second, BatchHandler: hang})

		testcheck.Sleep(40 * time.Second)
		seen.expect(t, "abcd abcd")
		s.expect(url, "0", "0")
		r.expectMetric("stuck_handlers", 1)

		resume()
		testcheck.Must(t, s.sendTogether(url, "g", "e", "f"))
		testcheck.Sleep(time.Second)
		seen.expect(t, "abcd abcd ef")
		r.expectMetric("stuck_handlers", 0)
		r.expectMetric("given_back_total", 0)
	})
}

func TestAbandonedBatchCountsItsMessages(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		r := s.run(worker.Options{QueueURL: s.fourInAGroup(), StopTimeout: -1, BatchHandler: func(context.Context, []worker.Message) (int, worker.Outcome) {
			<-t.Context().Done()
			return 0, worker.Unfinished()
		}})
		testcheck.Sleep(time.Second)

		if err := r.end(); !errors.Is(err, worker.ErrAbandoned) || !strings.Contains(err.Error(), "4 messages") {
			t.Errorf("Run returned %v, want ErrAbandoned for 4 messages", err)
		}
	})
}

// Batches of four queue up behind slow calls. A call has room for two of them, and never takes a part of one.
func TestDeletesOfABatchShareACall(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q.fifo", nil)
		var mu sync.Mutex
		sizes := map[int]int{}
		client := &faulty{Client: s.client, onDelete: func(in *sqs.DeleteMessageBatchInput) (*sqs.DeleteMessageBatchOutput, error) {
			testcheck.Sleep(5 * time.Second)
			mu.Lock()
			defer mu.Unlock()
			sizes[len(in.Entries)]++
			return nil, nil
		}}
		s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 30, BatchHandler: firstBatch(newJournal(), returning(4, worker.Ack()))})

		for g := range 7 {
			group := fmt.Sprint("g", g)
			testcheck.Must(t, s.sendTogether(url, group, group+"a", group+"b", group+"c", group+"d"))
			testcheck.Sleep(100 * time.Millisecond)
		}
		testcheck.Sleep(20 * time.Second)

		s.expect(url, "0", "0")
		mu.Lock()
		defer mu.Unlock()
		if len(sizes) != 2 || sizes[4] != 3 || sizes[8] != 2 {
			t.Errorf("the numbers of calls by size are %v, want 3 of size 4 and 2 of size 8", sizes)
		}
	})
}

// The first call deletes nothing. One entry is rejected, and another is worth a retry.
func TestFailedDeleteOfABatchIsRetried(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		client := &faulty{Client: s.client}
		client.onDelete = func(in *sqs.DeleteMessageBatchInput) (*sqs.DeleteMessageBatchOutput, error) {
			if deletes, _, _ := client.calls(); deletes > 1 {
				return nil, nil
			}
			return &sqs.DeleteMessageBatchOutput{Failed: []types.BatchResultErrorEntry{
				failedEntry(in.Entries[1].Id, "ReceiptHandleIsInvalid", true),
				failedEntry(in.Entries[2].Id, "InternalError", false),
				failedEntry(in.Entries[3].Id, "ReceiptHandleIsInvalid", true),
			}}, nil
		}
		seen := newJournal()

		s.run(worker.Options{Client: client, QueueURL: url, BatchHandler: firstBatch(seen, returning(4, worker.Ack()))})
		testcheck.Sleep(time.Minute)

		seen.expect(t, "abcd")
		s.expect(url, "0", "0")
	})
}

// The Worker holds a whole group when its connections break, and handles messages until it would have to delete one.
func TestCrashRepeatsOneMessageOfAGroupWithHandler(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		client, crash := s.gateway.Connect()
		seen := newJournal()
		r := s.run(worker.Options{Client: client, QueueURL: url, StopTimeout: -1, Handler: func(_ context.Context, m worker.Message) worker.Outcome {
			seen.add(m)
			if m.Body == "b" {
				crash()
			}
			return worker.Ack()
		}})
		testcheck.Sleep(15 * time.Second)
		testcheck.Must(t, r.end())

		seen.expect(t, "a b")
		if got := strings.Join(s.drain(url), ""); got != "bcd" {
			t.Errorf("the queue has %q, want b, c and d", got)
		}
	})
}

// Two Workers drain a queue that has split. Their handlers finish a random part of each batch.
func TestBatchesKeepTheOrderOnASplitQueue(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const groups, each = 12, 20
		g := testgateway.Start(t, testgateway.Options{Latency: storageLatency, Control: true})
		s := &stack{t: t, gateway: g, client: g.Client}
		url := s.create("q.fifo", nil)
		for n := range each {
			if n == each/2 {
				testcheck.Must(t, g.Split("q.fifo", 0))
			}
			for group := range groups {
				s.sendGroup(url, fmt.Sprint("g", group), fmt.Sprint(n))
			}
		}

		check := newOrder(t)
		outcomes := []worker.Outcome{worker.Ack(), worker.Retry(), worker.RetryAfter(time.Second), worker.Unfinished(), worker.Drop()}
		handler := func(_ context.Context, batch []worker.Message) (int, worker.Outcome) {
			finished := 1 + rand.N(len(batch))
			next := outcomes[rand.N(len(outcomes))]
			for i, m := range batch[:min(finished+1, len(batch))] {
				check.enter(m)
				testcheck.Sleep(rand.N(10 * time.Millisecond))
				check.leave(m, i < finished || next == worker.Drop())
			}
			return finished, next
		}
		for range 2 {
			s.run(worker.Options{QueueURL: url, Concurrency: 30, Visibility: 5 * time.Second, BatchHandler: handler})
		}
		testcheck.Sleep(2 * time.Minute)

		s.expect(url, "0", "0")
		if got := check.done(); got != groups*each {
			t.Errorf("%d of %d messages are done", got, groups*each)
		}
	})
}
