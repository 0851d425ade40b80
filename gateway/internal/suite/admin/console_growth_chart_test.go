package admin_test

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
)

// sendsChart is the data of a queue's chart of sends. A gap reads as 0.
type sendsChart struct {
	Time, In, Rejected, Capacity, Visible []float64
	Splits                                [][2]int64
}

func readSendsChart(v *teststack.Browser, queue string) (c sendsChart) {
	v.T.Helper()
	testcheck.Must(v.T, json.Unmarshal([]byte(v.Attribute("/ui/queues/"+queue, "data-series")), &c))
	return c
}

// total returns the number of messages below a line of rates.
func (c sendsChart) total(rates []float64) int {
	var sum float64
	for i := 1; i < len(rates); i++ {
		sum += rates[i] * (c.Time[i] - c.Time[i-1])
	}
	return int(math.Round(sum))
}

// sendTen sends ten groups to a FIFO queue, in batches of four and six. It returns how many messages were rejected.
func sendTen(s *teststack.Stack, queueURL string, round int) (rejected int) {
	s.T.Helper()
	var entries []object
	for i := range 10 {
		id := fmt.Sprint(round, "-", i)
		entries = append(entries, object{"Id": id, "MessageBody": "x", "MessageGroupId": id, "MessageDeduplicationId": id})
	}

	for _, batch := range [][]object{entries[:4], entries[4:]} {
		if s.OfferBatch(queueURL, batch) {
			rejected += len(batch)
		}
	}
	return rejected
}

func TestConsoleChartsAGrowingQueue(t *testing.T) {
	t.Parallel()
	slow := func(o *partition.Options) {
		o.FIFORate = 4
		o.ThrottleWait = -1
	}
	teststack.Run(t, teststack.Options{Pool: slow}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		readSendsChart(v, "q.fifo")

		rejected := sendTen(s, url, 0)
		testcheck.Elapse(12 * time.Second)
		readSendsChart(v, "q.fifo")
		testcheck.Must(t, s.Control.Split("/local/q.fifo", 0))
		testcheck.Elapse(3 * time.Second)

		split := time.Now()
		c := readSendsChart(v, "q.fifo")
		if rejected != 6 || c.total(c.Rejected) != 6 || c.total(c.In) != 4 {
			t.Errorf("%d messages were rejected, and the chart is %+v; want 6 rejected and 4 accepted", rejected, c)
		}
		if c.Capacity[0] != 4 || c.Capacity[len(c.Capacity)-1] != 8 || len(c.Splits) != 1 || c.Splits[0] != [2]int64{split.Unix(), 2} {
			t.Errorf("the chart is %+v, want a capacity from 4 to 8 and a split at %d", c, split.Unix())
		}
		v.WantPage(http.StatusOK, "/ui/queues/q.fifo/partitions", "0 split at about "+split.UTC().Format(time.TimeOnly))

		// Another console has not seen the split happen.
		if page := s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q.fifo/partitions", "0 split"); strings.Contains(page, "at about") {
			t.Error("a split that nobody has seen has a time")
		}
	})
}

func TestConsoleTimesASplitWithoutAVisit(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		began := time.Now()
		url := s.CreateQueue("q", object{"YdbPartitionWriteSpeedBytes": "100000"})
		for i := range 6 {
			if i == 4 {
				testcheck.Must(t, s.Control.Split("/local/q", 0))
			}
			s.Send(url, strings.Repeat("x", 1000))
			testcheck.Elapse(6 * time.Second)
		}

		testcheck.Elapse(2 * time.Minute)
		v.WantPage(http.StatusOK, "/ui/queues/q/partitions", "0 split at about "+began.Add(30*time.Second).UTC().Format(time.TimeOnly))

		// Metadata counts against the write speed too.
		c := readSendsChart(v, "q")
		if got := c.Capacity[len(c.Capacity)-1]; got < 180 || got >= 200 {
			t.Errorf("two partitions of 100,000 bytes per second have a capacity of %v messages of 1,000 bytes", got)
		}
	})
}

// Each gateway charts each rejection once, although one of them owns several shards.
func TestConsoleChartsTheRejectionsOfAllShards(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		url := f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbShards": "4", "DeduplicationScope": "messageGroup"})
		var visitors []*teststack.Browser
		for _, m := range f.All {
			v := m.OpenConsole(console.Options{})
			readSendsChart(v, "q.fifo")
			visitors = append(visitors, v)
		}
		began := time.Now()

		const batches = 600
		results := make(chan int, batches)
		for batch := range batches {
			go func() { // A batch of one group has one shard, so its sender learns of every rejection.
				entries := teststack.BatchEntries(fmt.Sprint(batch, "-"), slices.Repeat([]string{fmt.Sprint(batch)}, 10)...)
				if f.All[batch%2].OfferBatch(url, entries) {
					results <- len(entries)
				} else {
					results <- 0
				}
			}()
		}
		rejected := 0
		for range batches {
			rejected += <-results
		}
		testcheck.Elapse(5*time.Second - time.Since(began))

		for i, v := range visitors {
			c := readSendsChart(v, "q.fifo")
			if rejected == 0 || c.total(c.Rejected) != rejected || c.total(c.In) != 10*batches-rejected {
				t.Errorf("%d of %d messages were rejected, and gateway %d charts %+v", rejected, 10*batches, i, c)
			}
		}
	})
}

// The server counts 64 bytes for each message besides its body and metadata, which matters most for small ones.
func TestConsoleCapacityCountsTheOverheadOfAMessage(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const speed, overhead = 100_000, 64
		v := s.OpenConsole(console.Options{})
		url := s.CreateQueue("q", object{"YdbPartitionWriteSpeedBytes": fmt.Sprint(speed)})
		for range 4 {
			s.Send(url, "x")
			testcheck.Elapse(6 * time.Second)
		}

		stored := s.ReadRecords("/local/q", 0)[0]
		size := len(stored.Data) + overhead
		for _, item := range stored.Metadata {
			size += len(item.Key) + len(item.Value)
		}

		c := readSendsChart(v, "q")
		want := float64(speed) / float64(size)
		if got := c.Capacity[len(c.Capacity)-1]; math.Abs(got-want) > 1 {
			t.Errorf("the capacity is %v messages of %d bytes, want %.0f", got, size, want)
		}
	})
}
