package admin_test

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// fivePerSecond limits a FIFO partition to five messages per second. Those of sendBatches then take about 1,400 bytes.
func fivePerSecond() teststack.Options {
	return teststack.Options{Pool: func(o *partition.Options) { o.FIFORate = 5 }}
}

// sendBatches sends batches of ten small messages to a FIFO queue, with a pause after each response.
// An empty group gives each message its own.
func sendBatches(s *teststack.Stack, t *testing.T, queueURL, group string, span, pause time.Duration) {
	t.Helper()
	for began := time.Now(); time.Since(began) < span; {
		var entries []object
		for i := range 10 {
			id := fmt.Sprint(time.Now().UnixMilli(), "-", i)
			entries = append(entries, object{"Id": id, "MessageBody": strings.Repeat("x", 100), "MessageGroupId": cmp.Or(group, id), "MessageDeduplicationId": id})
		}
		s.OfferBatch(queueURL, entries)
		testcheck.Elapse(pause)
	}
}

func alterAutopartitioning(s *teststack.Stack, path string, settings *Ydb_Topic.AlterAutoPartitioningSettings) {
	s.T.Helper()
	resp, err := s.Conn.Topics().AlterTopic(s.T.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: path, AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{AlterAutoPartitioningSettings: settings},
	})
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, nil))
}

func TestConsoleRemediesWork(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const page, topic = "/ui/queues/q.fifo", "/local/q.fifo"
	set := func(name, value string) func(*teststack.Stack) {
		return func(s *teststack.Stack) {
			s.Call("SetQueueAttributes", object{"QueueUrl": "q.fifo", "Attributes": object{name: value}})
		}
	}
	strategy := func(to Ydb_Topic.AutoPartitioningStrategy) func(*teststack.Stack) {
		return func(s *teststack.Stack) {
			alterAutopartitioning(s, topic, &Ydb_Topic.AlterAutoPartitioningSettings{SetStrategy: &to})
		}
	}
	threshold := func(percent int32) func(*teststack.Stack) {
		return func(s *teststack.Stack) {
			alterAutopartitioning(s, topic, &Ydb_Topic.AlterAutoPartitioningSettings{
				SetPartitionWriteSpeed: &Ydb_Topic.AlterAutoPartitioningWriteSpeedStrategy{
					SetStabilizationWindow:    durationpb.New(20 * time.Second),
					SetUpUtilizationPercent:   &percent,
					SetDownUtilizationPercent: new(int32(1)),
				},
			})
		}
	}
	nothing := func(*teststack.Stack) {}

	for name, tt := range map[string]struct {
		cause, remedy func(*teststack.Stack)
		group, advice string
	}{
		"maximum":     {cause: set("YdbMaxActivePartitions", "1"), remedy: set("YdbMaxActivePartitions", "2"), advice: "Raise YdbMaxActivePartitions. More partitions"},
		"write speed": {cause: set("YdbPartitionWriteSpeedBytes", "1048576"), remedy: set("YdbPartitionWriteSpeedBytes", "14000"), advice: tooSmall},
		"one group":   {cause: nothing, remedy: nothing, group: "hot", advice: "One message group probably causes the load"},
		"threshold":   {cause: threshold(90), remedy: threshold(5), advice: "the gateway does not manage"},
		"paused": {
			cause:  strategy(Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_PAUSED),
			remedy: strategy(Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP),
			advice: "Resume it in YDB.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.Run(t, fivePerSecond(), func(t *testing.T, s *teststack.Stack) {
				v := s.OpenConsole(console.Options{WriteSpeedOff: true})
				url := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbMaxActivePartitions": "2", "YdbPartitionWriteSpeedBytes": "14000"})
				tt.cause(s)
				sendBatches(s, t, url, tt.group, 80*time.Second, time.Second/2)
				v.WantPage(http.StatusOK, page, tt.advice, "fifo.throttle_wait", "Active partitions 1 of")

				tt.remedy(s)
				sendBatches(s, t, url, "", 80*time.Second, time.Second/2)
				v.WantPage(http.StatusOK, page, "Active partitions 2 of")
			})
		})
	}
}

func TestConsolePromisesNoGrowthAfterABurst(t *testing.T) {
	t.Parallel()
	teststack.Run(t, fivePerSecond(), func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbPartitionWriteSpeedBytes": "14000"})
		sendBatches(s, t, url, "", 3*time.Second, time.Second/2)
		testcheck.Elapse(15 * time.Second)

		v := s.OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, "/ui/queues/q.fifo", "Sends were throttled in the last minute. Only a lasting load splits a partition")
		v.WantPage(http.StatusOK, "/ui/", "Recently throttled")
	})
}

func TestConsoleShowsOneProducerAtTheWriteSpeed(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithQuotas(0), func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbPartitionWriteSpeedBytes": "4096"})
		sendBatches(s, t, url, "hot", 75*time.Second, time.Millisecond)

		v := s.OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, "/ui/", "Throttled", "1 of 10")
		v.WantPage(http.StatusOK, "/ui/queues/q.fifo", "Sends are throttled. One message group or one producer causes the load")
	})
}

// The server accepts half of the gateway's message rate. It rejects nothing, and no rate is near a known limit.
func TestConsoleShowsSendsThatWait(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	opts := teststack.WithQuotas(0)
	opts.Profile = topicd.ProfileMain // It accepts 500 deduplication IDs a second.
	teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		flood(s, t, url, "", 400, 100, time.Second/80)()
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q.fifo", atMessageRate)
	})
}

// The console's gateway has forwarded none of the sends.
func TestConsoleListsAQueueThatItsOwnerThrottlesFirst(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		f.All[0].CreateQueue("idle", nil)
		url := f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true"})
		owner, others := f.Owner("q.fifo")
		flood(owner.Stack, t, url, "", 200, 1, 0)()

		v := others[0].OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, "/ui/?sort=throughput", "Dead-letter queue q.fifo FIFO Throttled")
		v.WantPage(http.StatusOK, "/ui/queues/q.fifo", atMessageRate, "fewer concurrent requests", "fifo.throttle_wait")

		testcheck.Elapse(time.Minute)
		if page := v.WantPage(http.StatusOK, "/ui/"); strings.Contains(page, "Throttled") {
			t.Error("the queue is still throttled after an idle minute")
		}
	})
}

// A partition with half of the keys has eight times the load of one with a sixteenth.
func TestConsoleDoesNotBlameGroupsForAWidePartition(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbMaxActivePartitions": "5"})
		testcheck.Must(t, s.Control.Split("/local/q.fifo", 0))
		testcheck.Must(t, s.Control.Split("/local/q.fifo", 1))
		testcheck.Must(t, s.Control.Split("/local/q.fifo", 3))
		testcheck.Must(t, s.Control.Split("/local/q.fifo", 5))

		flood(s, t, url, "", 500, 1, 0)() // Half of them are far more than the wide partition lets wait.
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q.fifo", raiseMaximum)
	})
}
