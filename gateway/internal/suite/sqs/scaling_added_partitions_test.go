package sqs_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const (
	// addedWait is how long the manual tells users to wait after they have added partitions.
	addedWait = 10 * time.Second
	// notDrained is part of the warning in the log.
	notDrained = "partitions were added to a FIFO queue that is not empty"
)

// withFixedTopic runs a test on the queue q.fifo, whose topic has one partition and no autopartitioning.
// add raises that to four in YDB.
func withFixedTopic(t *testing.T, test func(t *testing.T, s *teststack.Stack, log *testcheck.Log, add func())) {
	t.Helper()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/q.fifo", 1)
		s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		test(t, s, log, func() {
			settings := &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: new(int64(4))}
			s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q.fifo", AlterPartitioningSettings: settings})
		})
	})
}

// wantInLastPartition checks that the last of four partitions has exactly one message.
func wantInLastPartition(s *teststack.Stack) {
	s.T.Helper()
	if got := s.ReadRecords("/local/q.fifo", 3); len(got) != 1 {
		s.T.Errorf("the group's new partition has %d messages, want 1", len(got))
	}
}

func TestDrainedQueueUsesAddedPartitions(t *testing.T) {
	withFixedTopic(t, func(t *testing.T, s *teststack.Stack, log *testcheck.Log, add func()) {
		queue := s.QueueURL("q.fifo")
		sendNumbered(s, queue, teststack.GroupInShard(3, 4), "before")
		takeNumbered(s, queue)

		add()
		testcheck.Elapse(addedWait)
		sendNumbered(s, queue, teststack.GroupInShard(3, 4), "after")
		wantInLastPartition(s)
		if warnings := log.Lines(notDrained); len(warnings) > 0 {
			t.Errorf("a drained queue got the warnings %q", warnings)
		}
	})
}

func TestDeliveriesUseAddedPartitions(t *testing.T) {
	withFixedTopic(t, func(_ *testing.T, s *teststack.Stack, _ *testcheck.Log, add func()) {
		topic := s.CreateSNSTopic("t.fifo", nil)
		s.SubscribeRaw(topic, "q.fifo")
		publish := func(body string) {
			s.PublishMessages(topic, codec.Message{Body: []byte(body), GroupID: teststack.GroupInShard(3, 4), DeduplicationID: body})
			s.WantDrained("q.fifo", body)
		}
		publish("before")

		add()
		testcheck.Elapse(addedWait)
		publish("after")
		wantInLastPartition(s)
	})
}

func TestAddedPartitionsWarnOfAQueueThatIsNotEmpty(t *testing.T) {
	withFixedTopic(t, func(t *testing.T, s *teststack.Stack, log *testcheck.Log, add func()) {
		sendNumbered(s, s.QueueURL("q.fifo"), "g", "before")
		testcheck.Elapse(addedWait)
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q.fifo", "you cannot raise this value here", "ten seconds")

		add()
		testcheck.Elapse(addedWait)
		sendNumbered(s, s.QueueURL("q.fifo"), "g", "after")
		testcheck.Elapse(2 * addedWait)
		if len(log.Lines(notDrained)) != 1 || len(log.Lines(notDrained, "queue=q.fifo", "messages=1")) != 1 {
			t.Errorf("want one warning of one message, got the log %q", log.Lines())
		}
	})
}

func TestSendsToAFixedTopicSurviveFailedChecks(t *testing.T) {
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/q.fifo", 1)
		queue := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		sendNumbered(s, queue, "g", "first")

		testcheck.Elapse(addedWait)
		time.AfterFunc(3*time.Second, s.Control.FailLookups("/local/q.fifo", 1000))
		sendNumbered(s, queue, "g", "second")
		s.WantDrained("q.fifo", "first", "second")
	})
}

func TestAddedPartitionsWarnOfAReceiveOnlyQueue(t *testing.T) {
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/t", 1)
		queue := s.CreateQueue("t@c.fifo", object{"FifoQueue": "true", "VisibilityTimeout": "600"})
		s.WriteRecords("/local/t", 0, "app", teststack.TextRecord("before"))
		receive := object{"QueueUrl": queue, "WaitTimeSeconds": 20}
		s.Call("ReceiveMessage", receive)

		settings := &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: new(int64(4))}
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/t", AlterPartitioningSettings: settings})
		s.Call("ReceiveMessage", receive)
		s.Call("ReceiveMessage", receive)
		if got := log.Lines(notDrained, "t@c.fifo", "messages=1"); len(got) != 1 {
			t.Errorf("want one warning, got the log %q", log.Lines())
		}
	})
}

func TestSteadySendsToAFixedTopicWaitForNoCheck(t *testing.T) {
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		const latency = 500 * time.Millisecond
		s.CreateYDBTopic("/local/q.fifo", 1)
		queue := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		sendNumbered(s, queue, "g", "first")
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeTopic" && p.Direction == topicd.FromClient {
				return topicd.Fault{Delay: latency}
			}
			return topicd.Fault{}
		})

		for _, body := range teststack.Numbers(0, 12) {
			testcheck.Elapse(time.Second)
			began := time.Now()
			sendNumbered(s, queue, "g", body)
			if took := time.Since(began); took >= latency/2 {
				t.Errorf("send %s took %v", body, took)
			}
		}
	})
}
