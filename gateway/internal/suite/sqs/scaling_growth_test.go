package sqs_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// At growthRate, bodies of growthBody bytes use about 16% of growthSpeed, which every profile allows.
const (
	growthRate  = 10
	growthBody  = 2000
	growthSpeed = 128 << 10

	growthTopic = "/local/q.fifo"
)

func growthParts(profile topicd.Profile) teststack.Options {
	return teststack.Options{Profile: profile, Pool: func(o *partition.Options) { o.FIFORate = growthRate }}
}

// growthLoad sends to q.fifo.
type growthLoad struct {
	*teststack.Stack
	t     *testing.T
	body  string
	group func(n int) string
	sent  int
}

func newGrowthLoad(t *testing.T, s *teststack.Stack, shards int, more ...string) *growthLoad {
	more = append([]string{"YdbPartitionWriteSpeedBytes", fmt.Sprint(growthSpeed)}, more...)
	s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", shards, more...))
	return &growthLoad{Stack: s, t: t, body: strings.Repeat("x", growthBody), group: func(n int) string { return fmt.Sprint(n) }}
}

// offer sends evenly spaced batches, and returns how many messages were rejected.
func (l *growthLoad) offer(seconds, perSecond int) (rejected int) {
	const batchesPerSecond = 4 // A batch waits for at most 200 ms.

	for range seconds * batchesPerSecond {
		next := time.Now().Add(time.Second / batchesPerSecond)
		var entries []object
		for range perSecond / batchesPerSecond {
			l.sent++
			id := fmt.Sprint(l.sent)
			entries = append(entries, object{"Id": id, "MessageBody": l.body, "MessageGroupId": l.group(l.sent), "MessageDeduplicationId": id})
		}

		if l.OfferBatch(l.QueueURL("q.fifo"), entries) {
			rejected += len(entries)
		}
		testcheck.Elapse(time.Until(next))
	}
	return rejected
}

func (l *growthLoad) set(attribute string, value int) {
	l.Call("SetQueueAttributes", object{"QueueUrl": l.QueueURL("q.fifo"), "Attributes": object{attribute: fmt.Sprint(value)}})
}

func (l *growthLoad) wantActive(minPartitions, maxPartitions int) {
	l.t.Helper()
	if n := countActivePartitions(l.Stack, growthTopic); n < minPartitions || n > maxPartitions {
		l.t.Errorf("%d partitions are active, want %d to %d", n, minPartitions, maxPartitions)
	}
}

func countActivePartitions(s *teststack.Stack, path string) int {
	d, err := ydb.Describe(s.T.Context(), s.Conn.Topics(), ydb.DescribeRequest{Path: path})
	testcheck.Must(s.T, err)
	return teststack.ActivePartitions(d)
}

func TestFIFOQueueGrowsAtItsMessageRate(t *testing.T) {
	t.Parallel()
	for _, profile := range topicd.Profiles() {
		t.Run(string(profile), func(t *testing.T) {
			teststack.Run(t, growthParts(profile), func(t *testing.T, s *teststack.Stack) {
				l := newGrowthLoad(t, s, 1)
				before := s.Control.Calls("AlterTopic")

				if l.offer(25, 12) == 0 {
					t.Error("one partition has accepted the load")
				}

				l.wantActive(2, 2)
				if alters := s.Control.Calls("AlterTopic") - before; alters != 1 {
					t.Errorf("the topic was altered %d times, want once", alters)
				}
			})
		})
	}
}

func TestShardedFIFOQueueGrowsUntilItAcceptsItsLoad(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, growthParts(""), func(t *testing.T, s *teststack.Stack) {
		l := newGrowthLoad(t, s, 2)
		l.offer(70, 28)

		if rejected := l.offer(5, 28); rejected > 0 {
			t.Errorf("%d messages were rejected", rejected)
		}
		l.wantActive(4, 10)
	})
}

func TestFIFOTopicOfSNSGrows(t *testing.T) {
	t.Parallel()
	teststack.Run(t, growthParts(""), func(t *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("events.fifo", teststack.Attributes{"FifoTopic": "true", "YdbPartitionWriteSpeedBytes": fmt.Sprint(growthSpeed)})

		for n := range 25 * growthRate { // Each publication waits for its turn, and none is rejected.
			id := fmt.Sprint(n)
			s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+topic.Name, "Message", strings.Repeat("x", growthBody), "MessageGroupId", id, "MessageDeduplicationId", id)
			testcheck.Elapse(time.Second / growthRate / 2)
		}

		if n := countActivePartitions(s, topic.Entry.Topic); n < 2 {
			t.Errorf("%d partition is active", n)
		}
	})
}

func TestFIFOQueueGrowsAfterItsMaximumWasRaised(t *testing.T) {
	t.Parallel()
	teststack.Run(t, growthParts(""), func(t *testing.T, s *teststack.Stack) {
		l := newGrowthLoad(t, s, 1, "YdbMaxActivePartitions", "1")
		l.offer(20, 20)

		l.set("YdbMaxActivePartitions", 2)
		l.offer(20, 20)
		l.wantActive(2, 2)
	})
}

// The bytes of the single producer must not pull the boundary to one side.
func TestSplitIsEvenAfterTheMaximumWasRaised(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, growthParts(""), func(t *testing.T, s *teststack.Stack) {
		l := newGrowthLoad(t, s, 1, "YdbMaxActivePartitions", "1", "YdbPartitionWriteSpeedBytes", fmt.Sprint(growthRate*growthBody))
		l.offer(30, 12)

		l.set("YdbMaxActivePartitions", 2)
		l.offer(15, 12)

		d, err := ydb.Describe(t.Context(), s.Conn.Topics(), ydb.DescribeRequest{Path: growthTopic})
		testcheck.Must(t, err)
		if left := d.Partition(1); left == nil || left.To[0] < 0x70 || left.To[0] >= 0x90 {
			t.Errorf("the first child is %+v, want its bound within a sixteenth of the middle", left)
		}
	})
}

func TestFIFOQueueGrowsUnderRecurringBursts(t *testing.T) {
	t.Parallel()
	teststack.Run(t, growthParts(""), func(t *testing.T, s *teststack.Stack) {
		l := newGrowthLoad(t, s, 1, "YdbMaxActivePartitions", "2")
		for range 7 {
			l.offer(3, 40)
			testcheck.Elapse(3 * time.Second)
		}
		l.wantActive(2, 2)
	})
}

// A higher write speed raises the bytes that the gateway's threshold stands for.
func TestThresholdIsLoweredAgain(t *testing.T) {
	t.Parallel()
	teststack.Run(t, growthParts(""), func(t *testing.T, s *teststack.Stack) {
		l := newGrowthLoad(t, s, 1)
		l.offer(13, 20)

		l.set("YdbPartitionWriteSpeedBytes", 3*growthSpeed)
		l.offer(15, 20)
		l.wantActive(2, 2)
	})
}

func TestHotGroupLeavesSplitsForOthers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, growthParts(""), func(t *testing.T, s *teststack.Stack) {
		l := newGrowthLoad(t, s, 1, "YdbMaxActivePartitions", "4", "YdbMinActivePartitions", "3")
		testcheck.Must(t, s.Control.Split(growthTopic, 0)) // It leaves two sixths of the keys.
		l.set("YdbMaxActivePartitions", 5)

		hot := teststack.GroupInShard(0, 16)
		neighbor := teststack.GroupInShard(1, 16)
		l.group = func(n int) string { return []string{hot, hot, neighbor}[n%3] }
		l.body = strings.Repeat("x", growthSpeed/growthRate)
		l.offer(35, 12)

		l.wantActive(4, 4)
	})
}

func TestSplitThresholdIsLeftAlone(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	type thresholds = Ydb_Topic.AlterAutoPartitioningWriteSpeedStrategy
	operator := func(change *Ydb_Topic.AlterAutoPartitioningSettings) func(*growthLoad) {
		return func(l *growthLoad) {
			l.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{
				Path:                      growthTopic,
				AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{AlterAutoPartitioningSettings: change},
			})
		}
	}
	tuned := func(change *thresholds) func(*growthLoad) {
		return operator(&Ydb_Topic.AlterAutoPartitioningSettings{SetPartitionWriteSpeed: change})
	}
	strategy := func(s Ydb_Topic.AutoPartitioningStrategy) func(*growthLoad) {
		return operator(&Ydb_Topic.AlterAutoPartitioningSettings{SetStrategy: &s})
	}

	for name, prepare := range map[string]func(*growthLoad){
		"an operator's threshold":       tuned(&thresholds{SetUpUtilizationPercent: new(int32(70))}),
		"an operator's lower threshold": tuned(&thresholds{SetDownUtilizationPercent: new(int32(10))}),
		"an operator's window":          tuned(&thresholds{SetStabilizationWindow: durationpb.New(time.Minute)}),
		"an operator's strategy":        strategy(Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP_AND_DOWN),
		"paused autopartitioning":       strategy(Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_PAUSED),
		"a queue at its maximum":        func(l *growthLoad) { l.set("YdbMaxActivePartitions", 1) },
		"no threshold is low enough":    func(l *growthLoad) { l.set("YdbPartitionWriteSpeedBytes", 20*growthSpeed) },
		"the bytes cause a split":       func(l *growthLoad) { l.set("YdbPartitionWriteSpeedBytes", growthRate*growthBody) },
		"one group":                     func(l *growthLoad) { l.group = func(int) string { return "only" } },
		"another application's topic":   (*growthLoad).replaceTopic,
	} {
		t.Run(name, func(t *testing.T) {
			teststack.Run(t, growthParts(""), func(t *testing.T, s *teststack.Stack) {
				l := newGrowthLoad(t, s, 1)
				prepare(l)
				before := s.Control.Calls("AlterTopic")

				l.offer(15, 20)

				if alters := s.Control.Calls("AlterTopic") - before; alters > 0 {
					t.Errorf("the topic was altered %d times", alters)
				}
			})
		})
	}
}

// replaceTopic puts the queue on a topic with the same settings that the gateway has not created.
func (l *growthLoad) replaceTopic() {
	partitioning := l.DescribeYDBTopic(growthTopic).GetPartitioningSettings()
	l.Call("DeleteQueue", object{"QueueUrl": l.QueueURL("q.fifo")})
	testcheck.Elapse(2 * time.Minute)

	response, err := l.Conn.Topics().CreateTopic(l.t.Context(), &Ydb_Topic.CreateTopicRequest{
		Path: growthTopic, PartitioningSettings: partitioning, PartitionWriteSpeedBytesPerSecond: growthSpeed,
	})
	testcheck.Must(l.t, ydb.Operation(response.GetOperation(), err, nil))
	l.CreateQueue("q.fifo", object{"FifoQueue": "true"})
}

func TestRejectedThresholdIsRetriedWithBackoff(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, growthParts(""), func(t *testing.T, s *teststack.Stack) {
		l := newGrowthLoad(t, s, 1, "YdbMaxActivePartitions", "2")
		s.Control.Fail("AlterTopic", 3, Ydb.StatusIds_BAD_REQUEST)

		l.offer(75, 12) // The pauses take 10, 20 and 40 s, after the first ten.
		l.wantActive(1, 1)

		l.offer(45, 12)
		l.wantActive(2, 2)
	})
}
