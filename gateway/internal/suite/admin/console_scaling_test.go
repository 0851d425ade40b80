package admin_test

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
	"sqsgate/topicd"
)

const (
	atMessageRate = "Sends are throttled. The queue is adding partitions."
	raiseMaximum  = "Sends are throttled, and the queue has its maximum number of partitions. Raise YdbMaxActivePartitions."
	tooSmall      = "The messages are too small for a split at this write speed. Lower YdbPartitionWriteSpeedBytes"
)

func TestConsoleShowsAQueueAtItsWriteSpeed(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, teststack.WithQuotas(0), func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		url := s.CreateQueue("q", object{"YdbMaxActivePartitions": "1", "YdbPartitionWriteSpeedBytes": "10240"})
		v.WantPage(http.StatusOK, "/ui/", "1 of 1 0 B/s of 10 KiB/s")
		v.WantPage(http.StatusOK, "/ui/queues/q", "Active partitions 1 of at most 1", "0 B/s of 10 KiB/s")
		for range 130 { // The server paces each send.
			s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": strings.Repeat("x", 10240)})
		}
		v.WantPage(http.StatusOK, "/ui/", "q Throttled at its maximum 130 ") // No advice precedes the count.
		v.WantPage(http.StatusOK, "/ui/queues/q", raiseMaximum)

		v.Post("/ui/queues/q", "do", "attributes", "YdbMaxActivePartitions", "2")
		if page := v.WantPage(http.StatusOK, "/ui/queues/q", "Sends are throttled. Wait for a split"); strings.Contains(page, "throttle_wait") {
			t.Error("the advice names a setting of the message rate")
		}
		for range 40 {
			s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": strings.Repeat("x", 10240)})
		}
		testcheck.Elapse(time.Minute)
		if page := v.WantPage(http.StatusOK, "/ui/queues/q", "2 of at most 2", "/s of 20 KiB/s"); strings.Contains(page, "throttled") {
			t.Error("the queue is still throttled after its partition has split")
		}
	})
}

func TestConsoleIgnoresAWriteSpeedThatIsOff(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q", object{"YdbMaxActivePartitions": "1", "YdbPartitionWriteSpeedBytes": "10240"})
		for range 130 {
			s.Send(url, strings.Repeat("x", 10240))
			testcheck.Elapse(time.Second / 2)
		}

		if page := s.OpenConsole(console.Options{WriteSpeedOff: true}).WantPage(http.StatusOK, "/ui/queues/q", "This server accepts more"); strings.Contains(page, "throttled") {
			t.Error("a write speed that is not enforced counts as throttling")
		}
	})
}

// The server's statistics count metadata, as its quota does.
func TestConsoleShowsSmallMessagesAtTheWriteSpeed(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, teststack.WithQuotas(0), func(_ *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q", object{"YdbMaxActivePartitions": "1", "YdbPartitionWriteSpeedBytes": "2048"})
		for began := time.Now(); time.Since(began) < 130*time.Second; {
			s.Send(url, strings.Repeat("x", 100))
		}
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/", "q Throttled at its maximum", "2 KiB/s of 2 KiB/s")
	})
}

// These messages are below the lowest split threshold, so a higher maximum alone would not help.
func TestConsoleShowsAFIFOQueueAtItsRate(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Pool: func(o *partition.Options) { o.FIFORate = 5 }}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		began := time.Now()
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbMaxActivePartitions": "1"})
		sent := 0
		send := func(seconds, perSecond int) {
			for range seconds {
				var entries []object
				for range perSecond {
					sent++
					id := fmt.Sprint(sent)
					entries = append(entries, object{"Id": id, "MessageBody": strings.Repeat("x", 1024), "MessageGroupId": id, "MessageDeduplicationId": id})
				}
				testcheck.Elapse(time.Second / 2) // Samples and views fall on whole seconds, between the sends.
				for batch := range slices.Chunk(entries, 7) {
					s.OfferBatch(url, batch)
				}
				testcheck.Elapse(time.Second - time.Since(began)%time.Second)
			}
		}
		const atMaximum = "Throttled at its maximum"
		send(1, 10) // Some are rejected.
		v.WantPage(http.StatusOK, "/ui/", atMaximum)
		testcheck.Elapse(time.Minute)
		if page := v.WantPage(http.StatusOK, "/ui/"); strings.Contains(page, "at its maximum") {
			t.Error("the queue is still throttled after an idle minute")
		}
		send(64, 5) // None is rejected, as at a gateway that does not own the queue.
		v.WantPage(http.StatusOK, "/ui/", atMaximum, "5.0 of 5.0 messages/s")
		v.WantPage(http.StatusOK, "/ui/queues/q.fifo", raiseMaximum+" "+tooSmall)

		v.Post("/ui/queues/q.fifo", "do", "attributes", "YdbMaxActivePartitions", "2")
		send(40, 5)
		v.WantPage(http.StatusOK, "/ui/queues/q.fifo", "Sends are throttled. "+tooSmall, "1 of at most 2")
		v.Post("/ui/queues/q.fifo", "do", "attributes", "YdbPartitionWriteSpeedBytes", "5120")
		send(40, 5)
		v.WantPage(http.StatusOK, "/ui/queues/q.fifo", "2 of at most 2", "5.0 of 10 messages/s")
	})
}

// flood sends batches of ten messages to a FIFO queue, one each pause, without waiting for the responses.
// An empty group gives each message its own.
func flood(s *teststack.Stack, t *testing.T, queueURL, group string, batches, size int, pause time.Duration) (wait func()) {
	t.Helper()
	var senders sync.WaitGroup
	for batch := range batches {
		var entries []object
		for i := range 10 {
			id := fmt.Sprint(batch, "-", i)
			entries = append(entries, object{"Id": id, "MessageBody": strings.Repeat("x", size), "MessageGroupId": cmp.Or(group, id), "MessageDeduplicationId": id})
		}
		request := s.Request("SendMessageBatch", object{"QueueUrl": queueURL, "Entries": entries})
		senders.Go(func() {
			if _, err := s.Do(t.Context(), request); err != nil {
				t.Error(err)
			}
		})
		testcheck.Elapse(pause)
	}
	return senders.Wait
}

// The average of the last minute is still low when the first sends are rejected.
func TestConsoleShowsAFIFOQueueAtItsWriteSpeed(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithQuotas(0), func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbPartitionWriteSpeedBytes": "10240"})
		wait := flood(s, t, url, "", 100, 1024, 50*time.Millisecond)
		defer wait()
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q.fifo", "Sends are throttled. Wait for a split, or raise YdbPartitionWriteSpeedBytes.")
	})
}

func TestConsoleShowsAHotGroup(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Pool: func(o *partition.Options) { o.FIFORate = 5 }}, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbMinActivePartitions": "2", "YdbMaxActivePartitions": "2"})
		flood(s, t, url, "hot", 3, 1024, time.Second)()
		v := s.OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, "/ui/queues/q.fifo", "Other partitions have room. Use more message groups.")

		// The children of a split have no load yet, which says nothing about the groups.
		url = s.CreateQueue("split.fifo", object{"FifoQueue": "true", "YdbMinActivePartitions": "2"})
		flood(s, t, url, "", 10, 1024, 100*time.Millisecond)()
		testcheck.Must(t, s.Control.Split("/local/split.fifo", 0))
		v.WantPage(http.StatusOK, "/ui/queues/split.fifo", atMessageRate)
	})
}

func TestConsoleWarnsOfMovingGroups(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Pool: func(o *partition.Options) { o.FIFORate = 5 }}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/q.fifo", 1)
		flood(s, t, s.CreateQueue("q.fifo", object{"FifoQueue": "true"}), "", 2, 1024, 0)()
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q.fifo", "Add partitions in YDB. Drain the queue first")
	})
}

func TestConsoleShowsForwardedRejections(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		url := f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true"})
		_, others := f.Owner("q.fifo")
		flood(others[0].Stack, t, url, "", 200, 1, 0)()
		v := others[0].OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, "/ui/queues/q.fifo", atMessageRate)
		testcheck.Elapse(time.Minute)
		if page := v.WantPage(http.StatusOK, "/ui/queues/q.fifo"); strings.Contains(page, "throttled") {
			t.Error("the queue is still throttled after an idle minute")
		}
	})
}

// The list describes the topics of its page once in 15 seconds, and no others.
func TestConsoleListBoundsItsDescriptions(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		s.CreateQueue("shown", nil)
		s.CreateQueue("other", nil)
		v.WantPage(http.StatusOK, "/ui/?q=shown", "1 of 10")
		testcheck.Elapse(time.Second)
		var described atomic.Int64
		defer s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if _, ok := p.Message.(*Ydb_Topic.DescribeConsumerRequest); ok {
				described.Add(1)
			}
			return topicd.Fault{}
		})()
		testcheck.Must(t, s.Control.Split("/local/shown", 0))
		for range 5 {
			v.WantPage(http.StatusOK, "/ui/?q=shown", "1 of 10")
		}
		if n := described.Load(); n != 0 {
			t.Errorf("repeated views have caused %d descriptions", n)
		}
		testcheck.Elapse(15 * time.Second)
		v.WantPage(http.StatusOK, "/ui/?q=shown", "2 of 10")
	})
}

func TestConsoleCountsDeadLettersOnce(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.Send(s.CreateQueue("dead", nil), "a", "b")
		s.Send(s.CreateQueue("q", object{"RedrivePolicy": teststack.RedrivePolicy("dead", 1)}), "c")
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/", "Visible 1 In flight 0 Delayed 0 Dead letters 2")
	})
}
