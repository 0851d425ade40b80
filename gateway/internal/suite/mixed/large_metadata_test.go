package mixed_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// addKafkaHeader shows the records of a topic with a header of 6 kB, which only YDB's Kafka API can store.
func addKafkaHeader(s *teststack.Stack, topic string) {
	header := &Ydb_Topic.MetadataItem{Key: "stacktrace", Value: []byte(strings.Repeat("x", 6000))}
	s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		if p.Path != topic || m.GetReadResponse() == nil {
			return topicd.Fault{}
		}

		m = proto.CloneOf(m)
		for _, batch := range m.GetReadResponse().GetPartitionData()[0].GetBatches() {
			for _, record := range batch.GetMessageData() {
				record.MetadataItems = append(record.MetadataItems, header)
			}
		}
		return topicd.Fault{Response: m}
	})
}

// No copy can have the header, so none is made. The log or the task says why, and the group keeps its order.
func TestRecordsWithLargeHeadersAreNotCopied(t *testing.T) {
	const source, target = "q.fifo", "target.fifo"
	for name, tryCopies := range map[string]func(s *teststack.Stack, q string, log *testcheck.Log) (reason string){
		"dead letters": func(s *teststack.Stack, q string, log *testcheck.Log) string {
			s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": teststack.RedriveTo(target)})
			s.FailAll(q)
			testcheck.Sleep(time.Minute)
			wantInOrder(s, q, "created", "paid")
			return strings.Join(log.Lines("level=WARN", "cannot move message"), "\n")
		},
		"a move task": func(s *teststack.Stack, q string, _ *testcheck.Log) string {
			s.CreateQueue("other.fifo", teststack.Sharded("other.fifo", 1, "RedrivePolicy", teststack.RedrivePolicy(source, 1)))
			s.StartMove(source, target, 0)
			testcheck.Sleep(time.Minute)
			wantInOrder(s, q, "created", "paid")
			return s.Catalog.Tasks(source)[0].Reason
		},
		"a replay": func(s *teststack.Stack, q string, _ *testcheck.Log) string {
			s.Drain(q)
			s.AdminCall(http.MethodPost, source+"/replays?all=true&to="+target, new(admin.Replay))
			return s.AwaitReplay(source).LastError
		},
	} {
		t.Run(name, func(t *testing.T) {
			log := new(testcheck.Log)
			teststack.RunWithTasks(t, teststack.Options{Log: log}, log, func(t *testing.T, s *teststack.Stack) {
				q := s.CreateQueue(source, object{"FifoQueue": "true"})
				copies := s.CreateQueue(target, object{"FifoQueue": "true"})
				addKafkaHeader(s, "/local/"+source)
				s.WriteRecords("/local/"+source, 0, "kafka", teststack.TextRecord("created", "__key", "order"), teststack.TextRecord("paid", "__key", "order"))

				if reason := tryCopies(s, q, log); !strings.Contains(reason, "metadata size is limited to 4096") {
					t.Errorf("the reason is %q, want the limit on metadata", reason)
				}
				s.WantVisible(copies, 0)
			})
		})
	}
}

func TestRecordWithLargeHeadersReachesASubscription(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", nil)
		s.CreateYDBTopic("/local/events", 1)
		s.SubscribeRaw(s.CreateSNSTopic("t", teststack.Attributes{"YdbTopic": "events"}), "q")
		addKafkaHeader(s, "/local/events")

		s.WriteRecords("/local/events", 0, "kafka", teststack.TextRecord("created"))
		wantInOrder(s, q, "created")
	})
}
