package gateway_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/internal/console"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

const (
	// addedWait is how long the manual tells users to wait after they have added partitions.
	addedWait = 10 * time.Second
	// notDrained is part of the warning in the log.
	notDrained = "partitions were added to a FIFO queue that is not empty"
)

// eachWayToAddPartitions runs a test on the queue q.fifo, whose topic has one partition and no autopartitioning.
// add raises that to four.
func eachWayToAddPartitions(t *testing.T, test func(t *testing.T, s *stack, log *testcheck.Log, add func())) {
	t.Helper()
	for name, add := range map[string]func(*stack){
		"SetQueueAttributes": func(s *stack) {
			s.call("SetQueueAttributes", object{"QueueUrl": s.urlOf("q.fifo"), "Attributes": object{minPartitions: "4"}})
		},
		"AlterTopic": func(s *stack) {
			settings := &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: new(int64(4))}
			s.alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/q.fifo", AlterPartitioningSettings: settings})
		},
	} {
		t.Run(name, func(t *testing.T) {
			log := new(testcheck.Log)
			inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
				s.makeTopic("/local/q.fifo", 1)
				s.create("q.fifo", object{"FifoQueue": "true"})
				test(t, s, log, func() { add(s) })
			})
		})
	}
}

// wantInLastPartition checks that the last of four partitions has exactly one message.
func (s *stack) wantInLastPartition() {
	s.t.Helper()
	if got := s.read("/local/q.fifo", 3); len(got) != 1 {
		s.t.Errorf("the group's new partition has %d messages, want 1", len(got))
	}
}

func TestDrainedQueueUsesAddedPartitions(t *testing.T) {
	eachWayToAddPartitions(t, func(t *testing.T, s *stack, log *testcheck.Log, add func()) {
		queue := s.urlOf("q.fifo")
		s.sendNumbered(queue, groupIn(3, 4), "before")
		s.takeNumbered(queue)

		add()
		testcheck.Elapse(addedWait)
		s.sendNumbered(queue, groupIn(3, 4), "after")
		s.wantInLastPartition()
		if warnings := log.Lines(notDrained); len(warnings) > 0 {
			t.Errorf("a drained queue got the warnings %q", warnings)
		}
	})
}

func TestDeliveriesUseAddedPartitions(t *testing.T) {
	eachWayToAddPartitions(t, func(_ *testing.T, s *stack, _ *testcheck.Log, add func()) {
		topic := s.fanOut("t.fifo", nil)
		s.subscribeRaw(topic, "q.fifo")
		publish := func(body string) {
			s.writeTo(topic, codec.Message{Body: []byte(body), GroupID: groupIn(3, 4), DeduplicationID: body})
			s.wantBodies("q.fifo", body)
		}
		publish("before")

		add()
		testcheck.Elapse(addedWait)
		publish("after")
		s.wantInLastPartition()
	})
}

func TestAddedPartitionsWarnOfAQueueThatIsNotEmpty(t *testing.T) {
	eachWayToAddPartitions(t, func(t *testing.T, s *stack, log *testcheck.Log, add func()) {
		const warning = "The queue is not empty, and its topic has no autopartitioning"
		v := s.visit(console.Options{})
		if page := v.see(http.StatusOK, "/ui/queues/q.fifo"); strings.Contains(page, warning) {
			t.Error("the console warns of an empty queue")
		}

		s.sendNumbered(s.urlOf("q.fifo"), "g", "before")
		testcheck.Elapse(addedWait)
		v.see(http.StatusOK, "/ui/queues/q.fifo", warning, "ten seconds")

		add()
		testcheck.Elapse(addedWait)
		s.sendNumbered(s.urlOf("q.fifo"), "g", "after")
		testcheck.Elapse(2 * addedWait)
		if len(log.Lines(notDrained)) != 1 || len(log.Lines(notDrained, "queue=q.fifo", "messages=1")) != 1 {
			t.Errorf("want one warning of one message, got the log %q", log.Lines())
		}
	})
}

func TestSendsToAFixedTopicSurviveFailedChecks(t *testing.T) {
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		s.makeTopic("/local/q.fifo", 1)
		queue := s.create("q.fifo", object{"FifoQueue": "true"})
		s.sendNumbered(queue, "g", "first")

		testcheck.Elapse(addedWait)
		time.AfterFunc(3*time.Second, s.control.FailLookups("/local/q.fifo", 1000))
		s.sendNumbered(queue, "g", "second")
		s.wantBodies("q.fifo", "first", "second")
	})
}

func TestAddedPartitionsWarnOfAReceiveOnlyQueue(t *testing.T) {
	log := new(testcheck.Log)
	inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
		s.makeTopic("/local/t", 1)
		queue := s.create("t@c.fifo", object{"FifoQueue": "true", "VisibilityTimeout": "600"})
		s.write("/local/t", 0, "app", textRecord("before"))
		receive := object{"QueueUrl": queue, "WaitTimeSeconds": 20}
		s.call("ReceiveMessage", receive)

		settings := &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: new(int64(4))}
		s.alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/t", AlterPartitioningSettings: settings})
		s.call("ReceiveMessage", receive)
		s.call("ReceiveMessage", receive)
		if got := log.Lines(notDrained, "t@c.fifo", "messages=1"); len(got) != 1 {
			t.Errorf("want one warning, got the log %q", log.Lines())
		}
	})
}

func TestSteadySendsToAFixedTopicWaitForNoCheck(t *testing.T) {
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		const latency = 500 * time.Millisecond
		s.makeTopic("/local/q.fifo", 1)
		queue := s.create("q.fifo", object{"FifoQueue": "true"})
		s.sendNumbered(queue, "g", "first")
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeTopic" && p.Direction == topicd.FromClient {
				return topicd.Fault{Delay: latency}
			}
			return topicd.Fault{}
		})

		for _, body := range numbers(0, 12) {
			testcheck.Elapse(time.Second)
			began := time.Now()
			s.sendNumbered(queue, "g", body)
			if took := time.Since(began); took >= latency/2 {
				t.Errorf("send %s took %v", body, took)
			}
		}
	})
}
