package gateway_test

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

	"sqsgate/gateway/internal/console"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// fivePerSecond limits a FIFO partition to five messages per second. Those of sendBatches then take about 1,400 bytes.
func fivePerSecond() parts { return parts{pool: func(o *partition.Options) { o.FIFORate = 5 }} }

// sendBatches sends batches of ten small messages to a FIFO queue, with a pause after each response.
// An empty group gives each message its own.
func (s *stack) sendBatches(t *testing.T, queueURL, group string, span, pause time.Duration) {
	t.Helper()
	for began := time.Now(); time.Since(began) < span; {
		var entries []object
		for i := range 10 {
			id := fmt.Sprint(time.Now().UnixMilli(), "-", i)
			entries = append(entries, object{"Id": id, "MessageBody": strings.Repeat("x", 100), "MessageGroupId": cmp.Or(group, id), "MessageDeduplicationId": id})
		}
		s.offerBatch(queueURL, entries)
		testcheck.Elapse(pause)
	}
}

func (s *stack) alterAutopartitioning(path string, settings *Ydb_Topic.AlterAutoPartitioningSettings) {
	s.t.Helper()
	resp, err := s.conn.Topics().AlterTopic(s.t.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: path, AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{AlterAutoPartitioningSettings: settings},
	})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

func TestConsoleRemediesWork(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const page, topic = "/ui/queues/q.fifo", "/local/q.fifo"
	set := func(name, value string) func(*stack) {
		return func(s *stack) {
			s.call("SetQueueAttributes", object{"QueueUrl": "q.fifo", "Attributes": object{name: value}})
		}
	}
	strategy := func(to Ydb_Topic.AutoPartitioningStrategy) func(*stack) {
		return func(s *stack) {
			s.alterAutopartitioning(topic, &Ydb_Topic.AlterAutoPartitioningSettings{SetStrategy: &to})
		}
	}
	threshold := func(percent int32) func(*stack) {
		return func(s *stack) {
			s.alterAutopartitioning(topic, &Ydb_Topic.AlterAutoPartitioningSettings{
				SetPartitionWriteSpeed: &Ydb_Topic.AlterAutoPartitioningWriteSpeedStrategy{
					SetStabilizationWindow:    durationpb.New(20 * time.Second),
					SetUpUtilizationPercent:   &percent,
					SetDownUtilizationPercent: new(int32(1)),
				},
			})
		}
	}
	nothing := func(*stack) {}

	for name, tt := range map[string]struct {
		cause, remedy func(*stack)
		group, advice string
	}{
		"maximum":     {cause: set(maxPartitions, "1"), remedy: set(maxPartitions, "2"), advice: "Raise YdbMaxActivePartitions. More partitions"},
		"write speed": {cause: set(writeSpeed, "1048576"), remedy: set(writeSpeed, "14000"), advice: tooSmall},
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
			inBubble(t, fivePerSecond(), func(t *testing.T, s *stack) {
				v := s.visit(console.Options{WriteSpeedOff: true})
				url := s.create("q.fifo", object{"FifoQueue": "true", maxPartitions: "2", writeSpeed: "14000"})
				tt.cause(s)
				s.sendBatches(t, url, tt.group, 80*time.Second, time.Second/2)
				v.see(http.StatusOK, page, tt.advice, "fifo.throttle_wait", "Active partitions 1 of")

				tt.remedy(s)
				s.sendBatches(t, url, "", 80*time.Second, time.Second/2)
				v.see(http.StatusOK, page, "Active partitions 2 of")
			})
		})
	}
}

func TestConsolePromisesNoGrowthAfterABurst(t *testing.T) {
	t.Parallel()
	inBubble(t, fivePerSecond(), func(t *testing.T, s *stack) {
		url := s.create("q.fifo", object{"FifoQueue": "true", writeSpeed: "14000"})
		s.sendBatches(t, url, "", 3*time.Second, time.Second/2)
		testcheck.Elapse(15 * time.Second)

		v := s.visit(console.Options{})
		v.see(http.StatusOK, "/ui/queues/q.fifo", "Sends were throttled in the last minute. Only a lasting load splits a partition")
		v.see(http.StatusOK, "/ui/", "Recently throttled")
	})
}

func TestConsoleShowsOneProducerAtTheWriteSpeed(t *testing.T) {
	t.Parallel()
	inBubble(t, withQuotas(0), func(t *testing.T, s *stack) {
		url := s.create("q.fifo", object{"FifoQueue": "true", writeSpeed: "4096"})
		s.sendBatches(t, url, "hot", 75*time.Second, time.Millisecond)

		v := s.visit(console.Options{})
		v.see(http.StatusOK, "/ui/", "Throttled", "1 of 10")
		v.see(http.StatusOK, "/ui/queues/q.fifo", "Sends are throttled. One message group or one producer causes the load")
	})
}

// The server accepts half of the gateway's message rate. It rejects nothing, and no rate is near a known limit.
func TestConsoleShowsSendsThatWait(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	inBubble(t, withQuotas(0), func(t *testing.T, s *stack) {
		url := s.create("q.fifo", object{"FifoQueue": "true"})
		s.flood(t, url, "", 400, 100, time.Second/80)()
		s.visit(console.Options{}).see(http.StatusOK, "/ui/queues/q.fifo", atMessageRate)
	})
}

// The console's gateway has forwarded none of the sends.
func TestConsoleListsAQueueThatItsOwnerThrottlesFirst(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		f.all[0].create("idle", nil)
		url := f.all[0].create("q.fifo", object{"FifoQueue": "true"})
		owner, others := f.home("q.fifo")
		owner.flood(t, url, "", 200, 1, 0)()

		v := others[0].visit(console.Options{})
		v.see(http.StatusOK, "/ui/?sort=throughput", "Dead-letter queue q.fifo FIFO Throttled")
		v.see(http.StatusOK, "/ui/queues/q.fifo", atMessageRate, "fewer concurrent requests", "fifo.throttle_wait")

		testcheck.Elapse(time.Minute)
		if page := v.see(http.StatusOK, "/ui/"); strings.Contains(page, "Throttled") {
			t.Error("the queue is still throttled after an idle minute")
		}
	})
}

// A partition with half of the keys has eight times the load of one with a sixteenth.
func TestConsoleDoesNotBlameGroupsForAWidePartition(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		url := s.create("q.fifo", object{"FifoQueue": "true", maxPartitions: "5"})
		testcheck.Must(t, s.control.Split("/local/q.fifo", 0))
		testcheck.Must(t, s.control.Split("/local/q.fifo", 1))
		testcheck.Must(t, s.control.Split("/local/q.fifo", 3))
		testcheck.Must(t, s.control.Split("/local/q.fifo", 5))

		s.flood(t, url, "", 300, 1, 0)()
		s.visit(console.Options{}).see(http.StatusOK, "/ui/queues/q.fifo", raiseMaximum)
	})
}
