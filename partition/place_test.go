package partition

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/partition/meter/prom"
	"sqsgate/topicd"
)

// rejectWaiting rejects the sends that wait at a partition, as a drop in its measured rate does.
func rejectWaiting(g *gate) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.remove(func(*ticket) error { return errBacklog })
}

// A call has one message for partition 0, which rejects it after a wait, and two for partition 1.
func TestWaitingCallFailsWholeUnlessAPartWasSent(t *testing.T) {
	// These say when partition 1 has room.
	const (
		beforeTheCall = iota
		beforeTheRejection
		withTheRejection
		afterTheRejection
	)
	for _, test := range []struct {
		name      string
		opts      WriteOptions
		room      int
		stored    int    // in partition 1
		throttled string // the counts of both partitions
	}{
		{"all parts wait", WriteOptions{Whole: true}, afterTheRejection, 0, "3 0"},
		{"a part is admitted but unsent", WriteOptions{Whole: true}, withTheRejection, 0, "3 0"},
		{"a resend is not counted again", WriteOptions{Whole: true, Resent: true}, afterTheRejection, 0, "0 0"},
		{"a part was sent at once", WriteOptions{Whole: true}, beforeTheCall, 2, "1 0"},
		{"a part was sent after a wait", WriteOptions{Whole: true}, beforeTheRejection, 2, "1 0"},
		{"each partition decides alone", WriteOptions{}, afterTheRejection, 2, "1 0"},
	} {
		t.Run(test.name, func(t *testing.T) {
			withCrowd(t, false, Options{}, func(c *crowd) {
				c.want(nil, c.busy, c.elsewhere)
				synctest.Wait()
				writers := c.pool.existing(standard.Path).writers
				defer fillWindow(&writers[0].gate, 0)()
				free := fillWindow(&writers[1].gate, 0)
				reach := func(moment int) {
					if moment == test.room {
						free()
					}
					synctest.Wait()
				}

				reach(beforeTheCall)
				var results []Result
				c.running.Go(func() { results = c.write(test.opts, c.busy, c.elsewhere, c.elsewhere) })
				synctest.Wait()
				reach(beforeTheRejection)
				rejectWaiting(&writers[0].gate)
				reach(withTheRejection)
				reach(afterTheRejection)
				c.running.Wait()

				for i, r := range results {
					var want error
					if i == 0 || test.stored == 0 {
						want = errBacklog
					}
					if !errors.Is(r.Err, want) {
						c.t.Errorf("message %d got %v, want %v", i, r.Err, want)
					}
				}
				if n := len(contents(c.t, c.topics, 1)) - 1; n != test.stored {
					c.t.Errorf("partition 1 has stored %d of the messages, want %d", n, test.stored)
				}
				if n := writers[1].gate.queued.Load(); n != 0 {
					c.t.Errorf("partition 1 still counts %d bytes as admitted", n)
				}

				figures := c.pool.Statistics(standard.Path)
				if got := fmt.Sprint(figures[0].Throttled, figures[1].Throttled); got != test.throttled {
					c.t.Errorf("the partitions count %s throttled messages, want %s", got, test.throttled)
				}
			})
		})
	}
}

// spreadRoundTrip is the latency of the topic server in the tests of messages without a group.
const spreadRoundTrip = 20 * time.Millisecond

// wideTopic is a pool and a topic with several partitions, which split at a share of their write quota.
type wideTopic struct {
	t        *testing.T
	conn     *ydb.Conn
	pool     *Pool
	registry *prometheus.Registry
}

const (
	wideSpeed  = 256 << 10 // the write quota of a partition
	wideWindow = 10 * time.Second
)

// withWideTopic runs a test in virtual time. Partitions split at upPercent of wideSpeed, or never if that is 0.
func withWideTopic(t *testing.T, partitions int64, upPercent int32, test func(w *wideTopic)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &wideTopic{t: t, registry: prometheus.NewRegistry()}
		w.conn = testserver.Start(t, topicd.Options{Latency: spreadRoundTrip, EnforceQuota: true}).Conn
		settings := &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions}
		if upPercent > 0 {
			settings.MaxActivePartitions = 2 * partitions
			settings.AutoPartitioningSettings = &Ydb_Topic.AutoPartitioningSettings{
				Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
				PartitionWriteSpeed: &Ydb_Topic.AutoPartitioningWriteSpeedStrategy{
					StabilizationWindow: durationpb.New(wideWindow), UpUtilizationPercent: upPercent, DownUtilizationPercent: 1,
				},
			}
		}
		response, err := w.conn.Topics().CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path: standard.Path, PartitioningSettings: settings, PartitionWriteSpeedBytesPerSecond: wideSpeed, PartitionWriteBurstBytes: wideSpeed,
		})
		testcheck.Must(t, ydb.Operation(response.GetOperation(), err, nil))

		w.pool, err = New(Options{Topics: w.conn.Topics(), Metrics: prom.New(w.registry)})
		testcheck.Must(t, err)
		defer closePool(t, w.pool)
		test(w)
	})
}

// send writes messages without a group at a steady rate, each in its own call. It returns their partitions in order.
func (w *wideTopic) send(count, size int, perSecond float64) []int64 {
	body := strings.Repeat("x", size)
	partitions := make([]int64, count)
	var calls sync.WaitGroup
	for i := range count {
		calls.Go(func() {
			r := one(w.t.Context(), w.pool, standard, "", body)
			if r.Err != nil {
				w.t.Errorf("message %d: %v", i, r.Err)
			}
			partitions[i] = r.Partition
		})
		testcheck.Sleep(time.Duration(float64(time.Second) / perSecond))
	}
	calls.Wait()
	return partitions
}

func (w *wideTopic) splits() (count int) {
	d, err := ydb.Describe(w.t.Context(), w.conn.Topics(), ydb.DescribeRequest{Path: standard.Path})
	testcheck.Must(w.t, err)
	for i := range d.Partitions {
		if !d.Partitions[i].Active {
			count++
		}
	}
	return count
}

func (w *wideTopic) requests() (count uint64) {
	families, err := w.registry.Gather()
	testcheck.Must(w.t, err)
	for _, f := range families {
		if f.GetName() == "sqsgate_partition_request_messages" {
			count = f.GetMetric()[0].GetHistogram().GetSampleCount()
		}
	}
	return count
}

func countEach(partitions []int64, total int) []int {
	counts := make([]int, total)
	for _, id := range partitions {
		counts[id]++
	}
	return counts
}

func TestConcurrentSendsShareRequestsAndFillPartitionsEvenly(t *testing.T) {
	const count, size, perSecond = 3000, 1, 2500
	const perTurn = wideSpeed / turnsPerSecond / (size + messageOverhead)
	requests := make(map[int]uint64)
	for _, partitions := range []int{1, 8} {
		withWideTopic(t, int64(partitions), 0, func(w *wideTopic) {
			counts := countEach(w.send(count, size, perSecond), partitions)
			if slices.Max(counts)-slices.Min(counts) > 2*perTurn {
				t.Errorf("the partitions got %v messages, want them within two turns of %d", counts, perTurn)
			}
			requests[partitions] = w.requests()
		})
	}
	if requests[8] > 2*requests[1] || requests[1] > count/4 {
		t.Errorf("%d messages took %d requests on one partition and %d on eight, want at most twice as many", count, requests[1], requests[8])
	}
}

func TestSlowSenderReachesAllPartitions(t *testing.T) {
	const partitions = 16
	for name, test := range map[string]struct {
		perSecond float64
		within    int // messages
	}{
		"calls do not overlap": {10, partitions},
		"calls overlap":        {100, 100*int(roundTime/time.Second) + partitions},
	} {
		t.Run(name, func(t *testing.T) {
			withWideTopic(t, partitions, 0, func(w *wideTopic) {
				w.send(200, 1, 1000) // A burst opens the sessions, and must have no lasting effect.
				testcheck.Sleep(roundTime)
				for round := range slices.Chunk(w.send(3*test.within, 1, test.perSecond), test.within) {
					if counts := countEach(round, partitions); slices.Min(counts) == 0 {
						w.t.Errorf("%d consecutive messages were divided as %v, want some in each partition", test.within, counts)
					}
				}
			})
		})
	}
}

// A process that sends only one burst would otherwise always use the same partition.
func TestFirstBurstReachesAllPartitions(t *testing.T) {
	withWideTopic(t, 8, 0, func(w *wideTopic) {
		if counts := countEach(w.send(16, 1, 1000), 8); slices.Min(counts) != 2 {
			t.Errorf("the partitions got %v messages, want 2 each", counts)
		}
	})
}

func TestSendsAvoidAThrottledPartition(t *testing.T) {
	const count, size = 600, 1000
	withWideTopic(t, 4, 0, func(w *wideTopic) {
		// Another writer overdraws the quota of partition 2 for longer than the sends last.
		testserver.Write(w.t, w.conn, standard.Path, 2, "other", codec.Record{Codec: codec.Raw, Data: make([]byte, 4*wideSpeed)})

		counts := countEach(w.send(count, size, 300), 4)
		others := slices.Delete(slices.Clone(counts), 2, 3)
		if counts[2] > lightLoad/size || slices.Max(others)-slices.Min(others) > count/10 {
			t.Errorf("the partitions got %v messages, want at most %d in the third, and equal shares in the others", counts, lightLoad/size)
		}
	})
}

// The partitions must split when they would if every message went to the next partition.
func TestSpreadLoadSplitsOnTime(t *testing.T) {
	testsize.Slow(t)
	const partitions = 8
	for name, test := range map[string]struct {
		upPercent int32
		size      int
		load      float64       // as a share of the write quota
		due       time.Duration // 0 = never
	}{
		"just below the threshold":       {80, 4000, 0.76, 0},
		"above the threshold":            {80, 4000, 0.9, wideWindow * 80 / 90},
		"below a low threshold":          {10, 1000, 0.085, 0},
		"a turn ends with each producer": {10, 4096 - messageOverhead, 0.25, wideWindow * 10 / 25},
	} {
		t.Run(name, func(t *testing.T) {
			withWideTopic(t, partitions, test.upPercent, func(w *wideTopic) {
				const tolerance = 700 * time.Millisecond
				perSecond := partitions * test.load * wideSpeed / float64(test.size+storedOverhead)
				end := cmp.Or(test.due, 2*wideWindow) + tolerance
				var sending sync.WaitGroup
				sending.Go(func() { w.send(int(perSecond*end.Seconds()), test.size, perSecond) })

				testcheck.Sleep(end - 2*tolerance)
				early := w.splits()
				sending.Wait()
				want := 0
				if test.due > 0 {
					want = partitions
				}
				if late := w.splits(); early != 0 || late != want {
					w.t.Errorf("%d partitions had split after %v and %d after %v, want 0 and %d", early, end-2*tolerance, late, end, want)
				}
			})
		})
	}
}
