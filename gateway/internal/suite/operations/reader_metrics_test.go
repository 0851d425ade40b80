package operations_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/gateway/depth"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func addConsumers(s *teststack.Stack, topic string, consumers ...*Ydb_Topic.Consumer) {
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: topic, AddConsumers: consumers})
}

func commitOffset(s *teststack.Stack, consumer string, partition, offset int64) {
	r, err := s.Conn.Topics().CommitOffset(s.T.Context(), &Ydb_Topic.CommitOffsetRequest{
		Path: "/local/orders", Consumer: consumer, PartitionId: partition, Offset: offset,
	})
	testcheck.Must(s.T, ydb.Operation(r.GetOperation(), err, nil))
}

// readerSeries lets a minute pass, and returns the series about readers in whole minutes or messages.
func readerSeries(metrics teststack.Scraper) map[string]int {
	testcheck.Elapse(30 * time.Second)
	metrics.Scrape()
	testcheck.Elapse(5 * time.Second)
	defer testcheck.Elapse(25 * time.Second)

	series := map[string]int{}
	for name, value := range metrics.Scrape() {
		if strings.Contains(name, "seconds") {
			value /= 60
		}
		if short, ok := strings.CutPrefix(name, "reader_"); ok && !strings.HasPrefix(short, "pending_offset") {
			series[strings.ReplaceAll(short, "/local/", "")] = int(value)
		}
	}
	return series
}

func TestLagOfTopicAPIReaders(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("orders", nil)
		s.CreateQueue("orders@billing", nil)
		s.WriteRecords("/local/orders", 0, "first", teststack.NumberedRecords(0, 10, 0)...)
		testcheck.Elapse(10 * time.Minute)
		week := durationpb.New(7 * 24 * time.Hour)
		addConsumers(s, "/local/orders",
			&Ydb_Topic.Consumer{Name: "analytics", AvailabilityPeriod: week},
			&Ydb_Topic.Consumer{Name: "late", Important: true, ReadFrom: timestamppb.Now()})

		metrics := teststack.NewScraper(t, s, teststack.AllQueues())
		wantLag := func(count, age, lateCount, lateAge int) {
			t.Helper()
			want := map[string]int{
				"uncommitted_messages analytics orders":       count,
				"oldest_message_age_seconds analytics orders": age,
				"retention_seconds analytics orders":          7 * 24 * 60,
				"uncommitted_messages late orders":            lateCount,
				"oldest_message_age_seconds late orders":      lateAge,
				"omitted":                                     0,
			}
			if diff := cmp.Diff(want, readerSeries(metrics)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			for _, c := range s.DescribeQueue("orders").Consumers {
				if count, isReader := want["uncommitted_messages "+c.Name+" orders"]; isReader && *c.Uncommitted != int64(count) {
					t.Errorf("the admin API counts %d messages for %s, want %d", *c.Uncommitted, c.Name, count)
				}
			}
		}
		commit := func(partition, offset int64) { commitOffset(s, "analytics", partition, offset) }
		wantLag(10, 10, 0, 0)

		s.WriteRecords("/local/orders", 0, "second", teststack.NumberedRecords(10, 15, 0)...)
		testcheck.Must(t, s.Control.Split("/local/orders", 0))
		testcheck.Elapse(2 * time.Minute)
		s.WriteRecords("/local/orders", 2, "third", teststack.NumberedRecords(15, 18, 0)...)
		wantLag(18, 13, 8, 2)

		commit(0, 12)
		testcheck.Elapse(time.Minute)
		wantLag(6, 4, 8, 4)
		commit(0, 15)
		wantLag(3, 3, 8, 5)
		commit(2, 3)
		wantLag(0, 0, 8, 6)

		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", DropConsumers: []string{"analytics", "late"}})
		if got := readerSeries(metrics); len(got) != 1 {
			t.Errorf("got %v, want no series of the dropped consumers", got)
		}
		if teststack.IsLoaded(s, "orders") {
			t.Error("monitoring has loaded the queue")
		}
	})
}

func TestBusyReaderDoesNotHideAStoppedOne(t *testing.T) {
	t.Parallel()
	const partitions = 100
	distant := teststack.Options{Log: new(testcheck.Log), Server: func(o *topicd.Options) { o.Latency = 150 * time.Millisecond }}
	teststack.Run(t, distant, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("orders", object{"YdbMinActivePartitions": fmt.Sprint(partitions), "YdbMaxActivePartitions": fmt.Sprint(partitions)})
		addConsumers(s, "/local/orders", &Ydb_Topic.Consumer{Name: "busy"}, &Ydb_Topic.Consumer{Name: "stopped"})
		metrics := teststack.NewScraper(t, s, teststack.AllQueues())

		const rounds = 5
		var got map[string]int
		for round := range int64(rounds) {
			var all sync.WaitGroup
			for id := range int64(partitions) {
				all.Go(func() {
					s.WriteRecords("/local/orders", id, fmt.Sprint(round, "-", id), teststack.NumberedRecords(0, 1, 0)...)
					commitOffset(s, "busy", id, round)
				})
			}
			all.Wait()
			got = readerSeries(metrics)
		}

		for consumer, want := range map[string]int{"busy": partitions, "stopped": (rounds - 1) * partitions} {
			if count := got["uncommitted_messages "+consumer+" orders"]; count < want {
				t.Errorf("the consumer %s has %d uncommitted messages, want at least %d", consumer, count, want)
			}
		}
	})
}

func TestReaderMetricsAreBounded(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		for _, queue := range []string{"a", "b"} {
			s.CreateQueue(queue, nil)
			s.WriteRecords("/local/"+queue, 0, "writer", teststack.NumberedRecords(0, 1, 0)...)
			for i := range 22 {
				addConsumers(s, "/local/"+queue, &Ydb_Topic.Consumer{Name: fmt.Sprint("reader-", i)})
			}
		}

		for limit, exported := range map[int]int{100: 40, 25: 25} {
			metrics := teststack.NewScraper(t, s, depth.Options{MaxQueues: limit})
			if got := readerSeries(metrics); len(got) != 3*exported+1 || got["omitted"] != 44-exported {
				t.Errorf("limit %d: %d series and %d omitted consumers, want %d of 44 consumers", limit, len(got), got["omitted"], exported)
			}

			var reads atomic.Int64
			stop := s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				if request, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient); request.GetInitRequest() != nil {
					reads.Add(1)
				}
				return topicd.Fault{}
			})
			readerSeries(metrics)
			stop()
			if reads.Load() > 0 {
				t.Errorf("limit %d: %d read sessions, want none while no consumer moves", limit, reads.Load())
			}
		}
	})
}
