package gateway_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

// addKafkaHeader shows the records of a topic with a header of 6 kB, which only YDB's Kafka API can store.
func (s *stack) addKafkaHeader(topic string) {
	header := &Ydb_Topic.MetadataItem{Key: "stacktrace", Value: []byte(strings.Repeat("x", 6000))}
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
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
		return topicd.Fault{Answer: m}
	})
}

func TestRecordsWithLargeHeadersAreCopied(t *testing.T) {
	const source, target = "q.fifo", "target.fifo"
	for name, makeCopies := range map[string]func(s *stack, q string){
		"dead letters": func(s *stack, q string) {
			s.call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": redriveTo(target)})
			for range 3 {
				s.receiveAll(q)
				testcheck.Sleep(time.Minute)
			}
		},
		"a move task": func(s *stack, _ string) {
			s.create("other.fifo", sharded("other.fifo", 1, "RedrivePolicy", redrivePolicy(source, 1)))
			s.startMove(source, target, 0)
			s.wantMove(source, "COMPLETED 2/2", aSecond)
		},
		"a replay": func(s *stack, q string) {
			s.drain(q)
			s.adminChange(http.MethodPost, source+"/replays?all=true&to="+target, new(admin.Replay))
			s.awaitReplay(source)
		},
	} {
		t.Run(name, func(t *testing.T) {
			log := new(testcheck.Log)
			runningTasks(t, parts{log: log}, log, func(t *testing.T, s *stack) {
				q := s.create(source, object{"FifoQueue": "true"})
				copies := s.create(target, object{"FifoQueue": "true"})
				s.addKafkaHeader("/local/" + source)
				s.write("/local/"+source, 0, "kafka", textRecord("created", "__key", "order"), textRecord("paid", "__key", "order"))

				makeCopies(s, q)
				s.wantInOrder(copies, "created", "paid")
				if lines := log.Lines("level=WARN", "omitted=stacktrace"); len(lines) != 1 {
					t.Errorf("the warnings are %q, want one", lines)
				}
			})
		})
	}
}

func TestRecordWithLargeHeadersReachesASubscription(t *testing.T) {
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		q := s.create("q", nil)
		s.makeTopic("/local/events", 1)
		s.subscribeRaw(s.fanOut("t", settings{"YdbTopic": "events"}), "q")
		s.addKafkaHeader("/local/events")

		s.write("/local/events", 0, "kafka", textRecord("created"))
		s.wantInOrder(q, "created")
	})
}
