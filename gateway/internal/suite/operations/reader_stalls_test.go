package operations_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// stallMinutes is how long the alert SqsgateReaderStalled lets an offset stay the same.
const stallMinutes = 11

// watchedReader is the consumer "ledger" of the queue "orders", and the metrics of that queue's gateway.
type watchedReader struct {
	*teststack.Stack
	t       *testing.T
	server  *testserver.Server
	metrics teststack.Scraper
	writes  int
}

// underEveryProfile runs a test with a queue that has the given number of partitions, and may split.
func underEveryProfile(t *testing.T, partitions int, test func(t *testing.T, r *watchedReader)) {
	t.Helper()
	for _, profile := range append(topicd.Profiles(), testserver.NoProfile) {
		t.Run(string(profile), func(t *testing.T) {
			if profile != topicd.Profile244 && profile != topicd.ProfileCloud { // Only the second reports a backlog's age.
				testsize.Slow(t)
			}
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := &watchedReader{t: t, server: testserver.Start(t, topicd.Options{Profile: profile})}
				r.Stack = teststack.New(t, teststack.Options{SharedServer: r.server, Log: new(testcheck.Log)})
				r.CreateQueue("orders", object{"YdbMinActivePartitions": fmt.Sprint(partitions), "YdbMaxActivePartitions": "32"})
				r.metrics = teststack.NewScraper(t, r.Stack, teststack.AllQueues())
				test(t, r)
			})
		})
	}
}

func (r *watchedReader) add(readFrom *timestamppb.Timestamp) {
	addConsumers(r.Stack, "/local/orders", &Ydb_Topic.Consumer{Name: "ledger", ReadFrom: readFrom})
}

func (r *watchedReader) write(partition int64, count int) {
	r.writes++
	r.WriteRecords("/local/orders", partition, fmt.Sprint("writer-", r.writes), teststack.NumberedRecords(0, count, 0)...)
}

func (r *watchedReader) commit(partition, offset int64) {
	commitOffset(r.Stack, "ledger", partition, offset)
}

func (r *watchedReader) restartGateway() {
	r.Stack = r.Restart(r.t, r.server)
	r.metrics = teststack.NewScraper(r.t, r.Stack, teststack.AllQueues())
	testcheck.Must(r.t, r.Catalog.Await(r.t.Context()))
}

// connect opens a read session that accepts its partitions, and asks for the given number of bytes. It commits nothing.
func (r *watchedReader) connect(bytes int64) {
	stream, err := r.Conn.Topics().StreamRead(r.t.Context())
	testcheck.Must(r.t, err)
	type request = Ydb_Topic.StreamReadMessage_FromClient
	testcheck.Must(r.t, stream.Send(&request{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_InitRequest{
		InitRequest: &Ydb_Topic.StreamReadMessage_InitRequest{
			Consumer: "ledger", ReaderName: "app", AutoPartitioningSupport: true,
			TopicsReadSettings: []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: "/local/orders"}},
		},
	}}))

	go func() {
		for response, err := stream.Recv(); err == nil; response, err = stream.Recv() {
			var next request
			switch start := response.GetStartPartitionSessionRequest(); {
			case start != nil:
				next.ClientMessage = &Ydb_Topic.StreamReadMessage_FromClient_StartPartitionSessionResponse{
					StartPartitionSessionResponse: &Ydb_Topic.StreamReadMessage_StartPartitionSessionResponse{
						PartitionSessionId: start.GetPartitionSession().GetPartitionSessionId(),
					},
				}
			case response.GetInitResponse() != nil && bytes > 0:
				next.ClientMessage = &Ydb_Topic.StreamReadMessage_FromClient_ReadRequest{
					ReadRequest: &Ydb_Topic.StreamReadMessage_ReadRequest{BytesSize: bytes},
				}
			default:
				continue
			}
			_ = stream.Send(&next) // After a failure, Recv fails too.
		}
	}()
	synctest.Wait()
}

// scrape lets a minute pass, and returns the gauges.
func (r *watchedReader) scrape() map[string]float64 {
	testcheck.Elapse(time.Minute)
	return r.metrics.Refreshed()
}

// wantStalled checks which partitions keep their offset for as long as the alert requires. Before each scrape, it calls
// each, unless that is nil.
func (r *watchedReader) wantStalled(each func(minute int64), want ...string) {
	r.t.Helper()
	var unchanged map[string]float64
	for minute := range int64(stallMinutes + 1) {
		if each != nil {
			each(minute)
		}
		gauges := r.scrape()
		if minute == 0 {
			unchanged = gauges
		}
		maps.DeleteFunc(unchanged, func(series string, first float64) bool {
			value, found := gauges[series]
			return !found || value != first
		})
	}

	var got []string
	for series := range unchanged {
		if rest, ok := strings.CutPrefix(series, "reader_pending_offset ledger "); ok {
			got = append(got, strings.Fields(rest)[0])
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		r.t.Errorf("the partitions %q are stalled, want %q", got, want)
	}
}

// wantLag checks the reader's backlog, with an age in minutes.
func (r *watchedReader) wantLag(count, minAge, maxAge float64) {
	r.t.Helper()
	gauges := r.scrape()
	got, found := gauges["reader_uncommitted_messages ledger /local/orders"]
	age := gauges["reader_oldest_message_age_seconds ledger /local/orders"] / 60
	if !found || got != count || age < minAge || age > maxAge+0.1 {
		r.t.Errorf("the backlog has %v messages and is %.1f minutes old, want %v and %v to %v", got, age, count, minAge, maxAge)
	}
}

func TestReaderStallsOnlyWithABacklog(t *testing.T) {
	t.Parallel()
	underEveryProfile(t, 1, func(t *testing.T, r *watchedReader) {
		r.add(nil)
		r.wantStalled(nil)

		r.write(0, 3)
		r.wantLag(3, 1, 1)
		r.wantStalled(func(minute int64) {
			r.write(0, 1)
			if minute == 5 {
				r.restartGateway()
			}
		}, "0")

		r.wantStalled(func(minute int64) { r.commit(0, minute+1) })

		// Expiry is no progress, but it can end a backlog.
		r.wantStalled(func(int64) {
			testcheck.Must(t, r.Control.Expire("/local/orders"))
			r.write(0, 1)
		}, "0")
		testcheck.Must(t, r.Control.Expire("/local/orders"))
		r.wantStalled(nil)
		r.wantLag(0, 0, 0)
	})
}

func TestOneStalledPartitionOfMany(t *testing.T) {
	t.Parallel()
	const partitions, stuck = 12, 11
	underEveryProfile(t, partitions, func(_ *testing.T, r *watchedReader) {
		r.add(nil)
		for id := range int64(partitions) { // The stuck partition has the highest ID and the newest messages.
			r.write(id, 20)
			testcheck.Elapse(time.Second)
		}

		series := 0
		for name := range r.scrape() {
			if strings.HasPrefix(name, "reader_pending_offset") {
				series++
			}
		}
		if series != 10 {
			r.t.Errorf("%d partitions are exported, want 10", series)
		}

		r.wantStalled(func(minute int64) {
			for id := range int64(stuck) {
				r.commit(id, minute+1)
			}
		}, "11")
	})
}

func TestPartitionThatWaitsForAnAncestorIsNotStalled(t *testing.T) {
	t.Parallel()
	underEveryProfile(t, 1, func(t *testing.T, r *watchedReader) {
		r.add(nil)
		r.write(0, 20)
		testcheck.Must(t, r.Control.Split("/local/orders", 0))
		testcheck.Must(t, r.Control.Split("/local/orders", 1)) // It stays empty.
		r.write(3, 1)

		r.wantStalled(func(minute int64) { r.commit(0, minute+1) })
		r.wantStalled(nil, "0")
		r.commit(0, 20)
		r.wantStalled(nil, "3")
	})
}

func TestPartitionThatAwaitsItsTurnIsNotStalled(t *testing.T) {
	t.Parallel()
	underEveryProfile(t, 2, func(_ *testing.T, r *watchedReader) {
		r.add(nil)
		r.write(1, 1)
		testcheck.Elapse(time.Minute)
		r.write(0, 1)
		r.wantStalled(nil, "0", "1")

		r.connect(0)
		r.wantStalled(nil, "1")
	})
	underEveryProfile(t, 2, func(_ *testing.T, r *watchedReader) {
		r.add(nil)
		r.write(1, 1)
		testcheck.Elapse(time.Minute)
		r.write(0, 1)

		r.connect(1 << 20)
		r.wantStalled(nil, "0", "1")
	})
}

func TestMessagesBeforeAReadersStartAreNoBacklog(t *testing.T) {
	t.Parallel()
	underEveryProfile(t, 2, func(_ *testing.T, r *watchedReader) {
		r.write(0, 5)
		r.write(1, 5)
		testcheck.Elapse(time.Hour)
		r.add(timestamppb.Now())
		r.wantStalled(nil)
		r.wantLag(0, 0, 0)

		r.write(0, 1)
		r.wantLag(1, 1, 1)
		r.connect(1 << 20)
		r.wantStalled(nil, "0")

		// Now neither the gateway nor the server knows when partition 1 was last written to.
		r.server.Restart(nil)
		r.restartGateway()
		r.connect(1 << 20)
		r.wantStalled(nil, "0")
	})
}

// A restart resets a partition's sums of traffic, as a quiet day does.
func TestReaderStaysStalledOnItsFirstBatchWithoutTraffic(t *testing.T) {
	t.Parallel()
	underEveryProfile(t, 1, func(_ *testing.T, r *watchedReader) {
		r.write(0, 5)
		testcheck.Elapse(time.Hour)
		r.add(timestamppb.Now())
		r.write(0, 1)
		r.connect(1 << 20)
		r.wantStalled(nil, "0")

		r.Control.RestartPartition("/local/orders", 0, true)
		r.wantStalled(nil, "0")
	})
}

func TestReaderStallsOnTheTopicOfADeletedQueue(t *testing.T) {
	t.Parallel()
	underEveryProfile(t, 1, func(_ *testing.T, r *watchedReader) {
		r.add(nil)
		r.write(0, 3)
		r.Call("DeleteQueue", object{"QueueUrl": "orders"})
		r.wantStalled(nil, "0")

		r.restartGateway()
		r.wantStalled(nil, "0")
		r.commit(0, 3)
		r.wantStalled(nil)
	})
}

// A server that reports no age still gives one that is at most an eighth too low.
func TestAgeOfAReadersBacklog(t *testing.T) {
	t.Parallel()
	underEveryProfile(t, 1, func(_ *testing.T, r *watchedReader) {
		r.add(nil)
		for range 80 {
			r.write(0, 1)
			r.scrape()
		}
		r.wantLag(80, 81, 81)
		r.commit(0, 30)
		r.wantLag(50, 52-80/8, 52)

		r.commit(0, 79)
		testcheck.Elapse(time.Hour)
		r.restartGateway()
		r.wantLag(1, 64, 64)
	})
}

func TestReaderStaysStalledWhenItsQueueChangesOwner(t *testing.T) {
	t.Parallel()
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		f.All[0].CreateQueue("orders", nil)
		owner, others := f.Owner("orders")
		r := &watchedReader{Stack: others[0].Stack, t: t, metrics: teststack.NewScraper(t, owner.Stack, teststack.AllQueues())}
		r.add(nil)
		r.write(0, 3)
		r.commit(0, 2)

		r.wantStalled(func(minute int64) {
			if minute == 5 {
				f.Kill(owner)
				f.AwaitMembers()
				next, _ := f.Owner("orders")
				r.metrics = teststack.NewScraper(t, next.Stack, teststack.AllQueues())
			}
		}, "0")
	})
}

func TestTransactionsHideNoBacklog(t *testing.T) {
	t.Parallel()
	underEveryProfile(t, 3, func(t *testing.T, r *watchedReader) {
		r.write(0, 5)
		r.write(2, 5)
		testcheck.Must(t, r.Control.WriteInTransactions("/local/orders"))
		testcheck.Elapse(time.Hour)
		r.add(timestamppb.Now())
		r.wantLag(0, 0, 0)

		// The reader has committed in partition 1, but never in partition 0.
		r.write(1, 2)
		r.commit(1, 1)
		r.write(0, 3)
		r.wantLag(4, 0, 1) // Without a reported age, the gateway knows only a minimum.
		r.wantStalled(nil, "0", "1")

		testcheck.Elapse(3 * time.Hour)
		r.restartGateway()
		r.connect(1 << 20)
		r.wantStalled(nil, "0", "1")
	})
}
