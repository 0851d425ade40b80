package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

func forEachBulkQueue(t *testing.T, test func(t *testing.T, s *stack, url string, longPolls int)) {
	t.Helper()
	t.Parallel()
	for _, q := range queueKinds {
		maxReceives := 2 * q.maxReceives // With 1, each message would be alone.
		bubbleCase(t, fmt.Sprint(q.name, "/", maxReceives), func(t *testing.T, s *stack) {
			test(t, s, s.createLimited(q.name, maxReceives), q.longPolls)
		})
	}
}

func TestFullBatchStartsAtOnceAndTheRestAfterItsWait(t *testing.T) {
	forEachBulkQueue(t, func(t *testing.T, s *stack, url string, _ int) {
		s.sendJobs(url, 51)
		var calls bulkCalls

		r := s.run(worker.Options{QueueURL: url, Visibility: 4 * time.Second, BulkSize: 25, BulkWait: time.Minute, BulkHandler: calls.taking(0)})
		testcheck.Sleep(time.Second)
		calls.expectSizes(t, 25, 25)
		testcheck.Sleep(58 * time.Second)
		calls.expectSizes(t, 25, 25)
		testcheck.Sleep(2 * time.Second)
		calls.expectSizes(t, 25, 25, 1)

		s.expect(url, "0", "0")
		r.expectMetric("leases_lost_total", 0)
		expectBatchClasses(t, r, "1:1 30:2")
	})
}

// expectBatchClasses compares the counts above zero, as in "max_size:count".
func expectBatchClasses(t *testing.T, r *running, want string) {
	t.Helper()
	families, err := r.registry.Gather()
	testcheck.Must(t, err)

	var got []string
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "sqsgate_worker_batches_total" && m.GetCounter().GetValue() > 0 {
				got = append(got, fmt.Sprint(m.GetLabel()[0].GetValue(), ":", m.GetCounter().GetValue()))
			}
		}
	}
	if strings.Join(got, " ") != want {
		t.Errorf("the batches by size are %q, want %s", got, want)
	}
}

func TestTrickleWaitsOnlyForBulkWait(t *testing.T) {
	forEachBulkQueue(t, func(t *testing.T, s *stack, url string, longPolls int) {
		client := s.pollCounter()
		var calls bulkCalls
		s.run(worker.Options{Client: client, QueueURL: url, BulkWait: 2500 * time.Millisecond, BulkHandler: calls.taking(0)})
		testcheck.Sleep(time.Second)

		begin := time.Now()
		for i := range 6 {
			s.sendTo(url, strconv.Itoa(i))
			testcheck.Sleep(time.Second)
		}

		calls.expectSizes(t, 3, 3)
		if waited := calls.timeOf(0).Sub(begin).Round(100 * time.Millisecond); waited != 2500*time.Millisecond {
			t.Errorf("the first message waited %s, want 2.5s", waited)
		}
		if got := client.now(); got.extra != 0 || got.peak != longPolls {
			t.Errorf("%d extra receives and %d at once, want none and %d", got.extra, got.peak, longPolls)
		}
	})
}

// A batch never fills from one group, and each further wait would only add to the group's backlog.
func TestFIFOBacklogDoesNotWaitForEachBatch(t *testing.T) {
	t.Parallel()
	for _, maxReceives := range []int{0, 2} {
		bubbleCase(t, strconv.Itoa(maxReceives), func(t *testing.T, s *stack) {
			url := s.createLimited("q.fifo", maxReceives)
			s.sendInTurns(url, 40, 1)
			var calls bulkCalls

			s.run(worker.Options{QueueURL: url, BulkWait: 10 * time.Second, BulkHandler: calls.taking(0)})
			testcheck.Sleep(15 * time.Second)

			s.expect(url, "0", "0")
			for i, m := range calls.messages() {
				if m.Body != strconv.Itoa(i) {
					t.Fatalf("message %s is at position %d", m.Body, i)
				}
			}
			if largest := slices.Max(calls.sizes()); maxReceives > 0 && largest != 1 {
				t.Errorf("a batch has %d messages of the group, want 1", largest)
			}
		})
	}
}

// The responses arrive in waves, with pauses in which a batch of a few groups would start.
func TestDistantFIFOBacklogOfManyGroupsFillsItsBatches(t *testing.T) {
	t.Parallel()
	for name, attributes := range map[string]map[string]string{"no policy": nil, "redrive": redrive("dead", 5)} {
		stubCase(t, name, func(t *testing.T, s *stack, c *stub) {
			c.onAttributes = fixedAttributes(attributes)
			backlog := &endless{stub: c, roundTrip: 150 * time.Millisecond, body: strconv.Itoa}
			var calls bulkCalls

			s.run(worker.Options{Client: backlog, QueueURL: stubURL + ".fifo", Concurrency: 1, BulkSize: 500, BulkWait: time.Minute, BulkHandler: calls.taking(5 * time.Second)})
			testcheck.Sleep(time.Minute)

			if sizes := calls.sizes(); len(sizes) == 0 || slices.Min(sizes) != 500 {
				t.Errorf("the batches have %v messages, want 500 each", sizes)
			}
		})
	}
}

// The group g has a backlog, and has shared its last batch with late messages of other groups.
func TestBusyGroupWaitsOnlyInABacklogOfManyGroups(t *testing.T) {
	t.Parallel()
	late := func(body, group string) types.Message {
		m := inGroup(body, group)
		m.Attributes["SentTimestamp"] = "0"
		m.Attributes["ApproximateFirstReceiveTimestamp"] = "3600000"
		return m
	}
	for others, want := range map[int]time.Duration{0: 10 * time.Millisecond, 9: 10 * time.Millisecond, 10: 50 * time.Millisecond} {
		stubCase(t, strconv.Itoa(others), func(t *testing.T, s *stack, c *stub) {
			var calls bulkCalls
			s.run(worker.Options{Client: c, QueueURL: stubURL + ".fifo", Receivers: 1, BulkHandler: calls.taking(100 * time.Millisecond)})
			for i := range others {
				c.responses <- received{messages: []types.Message{late(strconv.Itoa(i), strconv.Itoa(i))}}
			}
			c.responses <- received{messages: []types.Message{late("a", "g")}}
			testcheck.Sleep(time.Second)
			c.responses <- received{messages: []types.Message{late("b", "g")}}
			testcheck.Sleep(time.Second)

			calls.expectSizes(t, others+1, 1)
			if waited := calls.timeOf(1).Sub(c.begin) - time.Second; waited != want {
				t.Errorf("the second batch waited %s, want %s", waited, want)
			}
		})
	}
}

// Messages of other groups keep arriving, so there is no lull.
func TestTimeInAFIFOQueueCountsTowardsBulkWait(t *testing.T) {
	t.Parallel()
	for queued, want := range map[int]time.Duration{0: time.Second, 700: 300 * time.Millisecond, 1000: 50 * time.Millisecond} {
		stubCase(t, strconv.Itoa(queued), func(t *testing.T, s *stack, c *stub) {
			var calls bulkCalls
			s.run(worker.Options{Client: c, QueueURL: stubURL + ".fifo", Receivers: 1, BulkHandler: calls.taking(0)})
			first := inGroup("a", "g")
			first.Attributes["SentTimestamp"] = "0"
			first.Attributes["ApproximateFirstReceiveTimestamp"] = strconv.Itoa(queued)
			c.responses <- received{messages: []types.Message{first}}
			for i := range 40 {
				testcheck.Sleep(30 * time.Millisecond)
				c.responses <- received{messages: []types.Message{inGroup(strconv.Itoa(i), strconv.Itoa(i))}}
			}

			if waited := calls.timeOf(0).Sub(c.begin); waited != want {
				t.Errorf("the first batch waited %s, want %s", waited, want)
			}
		})
	}
}

// The extra receive finds nothing, because the only group is blocked.
func TestDistantFIFOBacklogOfOneGroupWaitsOnlyForItsShortPoll(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q.fifo", nil)
		s.sendInTurns(url, 40, 1)
		testcheck.Sleep(10 * time.Second)
		var calls bulkCalls

		s.run(worker.Options{Client: s.recorder(150 * time.Millisecond), QueueURL: url, BulkWait: 10 * time.Second, BulkHandler: calls.taking(0)})
		testcheck.Sleep(3 * time.Second)

		calls.expectSizes(t, 10, 10, 10, 10)
	})
}

func TestFIFOBacklogKeepsAShortBulkWait(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		testcheck.Sleep(time.Second)
		var calls bulkCalls

		s.run(worker.Options{QueueURL: url, BulkWait: 10 * time.Millisecond, BulkHandler: calls.taking(0)})
		testcheck.Sleep(time.Second)

		calls.expectSizes(t, 4)
		if waited := calls.timeOf(0).Sub(calls.messages()[0].Received); waited != 10*time.Millisecond {
			t.Errorf("the batch waited %s, want 10ms", waited)
		}
	})
}

func TestBulkWorkerWithOneAttemptAsksForOneMessagePerHandler(t *testing.T) {
	stubCase(t, "first receive", func(t *testing.T, s *stack, c *stub) {
		c.onAttributes = fixedAttributes(redrive("dead", 1))
		s.run(worker.Options{Client: c, QueueURL: stubURL, Concurrency: 3, BulkHandler: new(bulkCalls).taking(0)})
		testcheck.Sleep(time.Second)

		if receives, _, _ := c.calls(); len(receives) != 1 || receives[0].MaxNumberOfMessages != 3 {
			t.Errorf("%d receives, want one for three messages", len(receives))
		}
	})
}

func TestGroupSuccessorGetsACallOfItsOwn(t *testing.T) {
	stubCase(t, "it still hangs", func(t *testing.T, s *stack, c *stub) {
		c.deliver(1, "c")
		var calls bulkCalls
		s.run(worker.Options{Client: c, QueueURL: stubURL + ".fifo", HandlerTimeout: time.Second, BulkHandler: calls.of(failingOn("c", neverReturning(t)))})
		testcheck.Sleep(time.Minute)

		c.deliver(2, "a", "b", "c")
		testcheck.Sleep(5 * time.Second)

		calls.expectSizes(t, 1, 2, 1)
	})
}

func TestOftenReceivedBacklogSoonFillsItsBatches(t *testing.T) {
	stubCase(t, "fourth receive", func(t *testing.T, s *stack, c *stub) {
		backlog := &endless{stub: c, roundTrip: 20 * time.Millisecond, body: strconv.Itoa, receiveCount: 4}
		var calls bulkCalls
		s.run(worker.Options{Client: backlog, QueueURL: stubURL, BulkHandler: calls.taking(100 * time.Millisecond)})
		testcheck.Sleep(3 * time.Second)

		sizes := calls.sizes()
		if full := slices.Index(sizes, 100); sizes[0] != 1 || full < 0 || full > 120 {
			t.Errorf("the batches have %v messages, want one at first, and 100 within 120 calls", sizes)
		}
	})
}

func TestBulkSizeDividesAGroup(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		var calls bulkCalls
		s.run(worker.Options{QueueURL: s.fourInAGroup(), BulkSize: 3, BulkHandler: calls.taking(time.Second)})
		testcheck.Sleep(5 * time.Second)

		calls.expectSizes(t, 3, 1)
		if got, want := calls.deliveriesOf("g"), "a1 b1 c1 d1"; got != want || calls.timeOf(1).Sub(calls.timeOf(0)) < time.Second {
			t.Errorf("handled %q, want %q in two calls that do not overlap", got, want)
		}
	})
}

// Each small message has 20 bytes, half of them in an attribute.
func TestBulkBytes(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q", nil)
		s.send(url, strings.Repeat("x", 61))
		for range 6 {
			_, err := s.client.SendMessage(t.Context(), &sqs.SendMessageInput{
				QueueUrl: &url, MessageBody: aws.String("ten bytes!"),
				MessageAttributes: map[string]types.MessageAttributeValue{"ab": {DataType: aws.String("String"), StringValue: aws.String("cd")}},
			})
			testcheck.Must(t, err)
		}
		var calls bulkCalls

		s.run(worker.Options{QueueURL: url, BulkBytes: 60, BulkHandler: calls.taking(0)})
		testcheck.Sleep(100 * time.Millisecond)

		calls.expectSizes(t, 1, 3, 3)
	})
}

// The stub has an endless backlog, in which messages of 1 MiB follow small ones.
func TestLargeMessagesKeepTheMemoryBounded(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", 1<<20)
	for small, maxHeld := range map[int]int{0: 40, 2000: 40 + 250} {
		stubCase(t, strconv.Itoa(small), func(t *testing.T, s *stack, c *stub) {
			backlog := &endless{stub: c, roundTrip: 20 * time.Millisecond, body: func(n int) string {
				if n <= small {
					return "small"
				}
				return large
			}}

			s.run(worker.Options{Client: backlog, QueueURL: stubURL, BulkSize: 1000, StopTimeout: -1, BulkHandler: func(ctx context.Context, batch []worker.Message) []worker.Outcome {
				if has(batch, large) {
					<-ctx.Done()
				}
				return all(batch, worker.Ack())
			}})
			testcheck.Sleep(10 * time.Second)

			if held := c.count(&backlog.messages) - 1 - small; held < 36 || held > maxHeld {
				t.Errorf("the Worker holds %d large messages, want 36 to %d", held, maxHeld)
			}
		})
	}
}

// endless is a stub whose receives are always full. Each message has its own group, and has been in the queue for an hour.
type endless struct {
	*stub
	roundTrip    time.Duration
	body         func(n int) string // n counts from 1
	receiveCount int
	messages     int // guarded by stub.mu
}

func (e *endless) ReceiveMessage(ctx context.Context, in *sqs.ReceiveMessageInput, _ ...func(*sqs.Options)) (*sqs.ReceiveMessageOutput, error) {
	out := new(sqs.ReceiveMessageOutput)
	for range in.MaxNumberOfMessages {
		n := e.count(&e.messages)
		id := aws.String(strconv.Itoa(n))
		out.Messages = append(out.Messages, types.Message{
			MessageId: id, ReceiptHandle: id, Body: aws.String(e.body(n)),
			Attributes: map[string]string{
				"MessageGroupId": *id, "SentTimestamp": "0", "ApproximateFirstReceiveTimestamp": "3600000", "ApproximateReceiveCount": strconv.Itoa(e.receiveCount),
			},
		})
	}
	return out, pass(ctx, e.roundTrip)
}

func TestBulkWorkersShareABacklog(t *testing.T) {
	forEachBulkQueue(t, func(t *testing.T, s *stack, url string, _ int) {
		s.sendJobs(url, 130)

		for _, wantInFlight := range []int{60, 120} {
			var calls bulkCalls
			s.run(worker.Options{Client: s.pollCounter(), QueueURL: url, Concurrency: 2, BulkSize: 30, BulkHandler: calls.taking(20 * time.Second)})
			testcheck.Sleep(3 * time.Second)

			calls.expectSizes(t, 30, 30)
			s.expect(url, strconv.Itoa(130-wantInFlight), strconv.Itoa(wantInFlight))
		}
	})
}

// The only handler has a batch of one. Only the long poll that was already open takes further messages.
func TestBusyHandlerWithASmallBatchHoardsNothing(t *testing.T) {
	bubble(t, func(_ *testing.T, s *stack) {
		url := s.create("q", nil)
		s.send(url, "first")
		s.run(worker.Options{QueueURL: url, Concurrency: 1, BulkHandler: new(bulkCalls).taking(20 * time.Second)})
		testcheck.Sleep(2 * time.Second)

		s.sendJobs(url, 50)
		testcheck.Sleep(time.Second)
		s.expect(url, "40", "11")
	})
}

func TestMessagesForCallsOfTheirOwnAreNotHoarded(t *testing.T) {
	stubCase(t, "last receive", func(t *testing.T, s *stack, c *stub) {
		c.onAttributes = fixedAttributes(redrive("dead", 4))
		c.deliver(4, "a", "b")
		s.run(worker.Options{Client: c, QueueURL: stubURL, Concurrency: 5, BulkHandler: new(bulkCalls).taking(10 * time.Second)})
		testcheck.Sleep(time.Second)

		if receives, _, _ := c.calls(); len(receives) != 2 || receives[1].MaxNumberOfMessages != 3 {
			t.Errorf("%d receives, want a second one for three messages", len(receives))
		}
	})
}

func TestBulkWorkerKeepsItsLongPolls(t *testing.T) {
	forEachBulkQueue(t, func(t *testing.T, s *stack, url string, longPolls int) {
		for _, receivers := range []int{0, 30} {
			s.sendInTurns(url, 150, 150)
			client := s.pollCounter()
			r := s.run(worker.Options{Client: client, QueueURL: url, Receivers: receivers, BulkHandler: new(bulkCalls).taking(0)})
			testcheck.Elapse(5 * time.Second)

			got := client.now()
			if receivers == 0 && (got.open != longPolls || got.peak <= longPolls) {
				t.Errorf("%d receives during the backlog and %d after it, want more than %d and then that many", got.peak, got.open, longPolls)
			}
			if receivers > 0 && (got.open != receivers || got.peak != receivers) {
				t.Errorf("%d receives during the backlog and %d after it, want %d", got.peak, got.open, receivers)
			}
			testcheck.Must(t, r.end())
			s.expect(url, "0", "0")
		}
	})
}

func TestStopHandlesAFillingBatchAtOnce(t *testing.T) {
	forEachBulkQueue(t, func(t *testing.T, s *stack, url string, _ int) {
		s.sendJobs(url, 25)
		var calls bulkCalls
		r := s.run(worker.Options{QueueURL: url, BulkWait: time.Hour, BulkHandler: calls.taking(time.Second)})
		testcheck.Sleep(500 * time.Millisecond) // The shutdown waits for a long poll that is so young.

		stopped := time.Now()
		testcheck.Must(t, r.end())

		calls.expectSizes(t, 25)
		if delay := calls.timeOf(0).Sub(stopped); delay != 0 {
			t.Errorf("the batch started after %s, want at once", delay)
		}
		s.expect(url, "0", "0")
	})
}

func TestStopInABacklogShowsEveryReceivedMessageToABulkHandler(t *testing.T) {
	t.Parallel()
	for _, queue := range []string{"q", "q.fifo"} {
		bubbleCase(t, queue, func(t *testing.T, s *stack) {
			url := s.createLimited(queue, 2)
			s.sendJobs(url, 300)
			var calls bulkCalls
			r := s.run(worker.Options{Client: s.pollCounter(), QueueURL: url, Concurrency: 2, Prefetch: 10, BulkWait: time.Hour, BulkHandler: calls.taking(time.Second)})
			testcheck.Sleep(50 * time.Millisecond) // The third round of responses is on its way.

			stopped := time.Now()
			testcheck.Must(t, r.end())

			if took, sizes := time.Since(stopped), calls.sizes(); len(sizes) != 2 || took > 2*time.Second {
				t.Errorf("the stop took %s with batches of %v, want one batch at once and one for the last responses", took, sizes)
			}
			s.expect(url, strconv.Itoa(300-len(calls.messages())), "0")
			r.expectMetric("given_back_total", 0)
		})
	}
}
