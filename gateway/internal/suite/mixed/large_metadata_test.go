package mixed_test

import (
	"encoding/base64"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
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

// customRecord returns a record of the group "order" in a codec that the gateway cannot decode.
func customRecord(data string) codec.Record {
	r := teststack.TextRecord(data, "__key", "order")
	r.Codec = 10002
	return r
}

func inBase64(data string) string { return base64.StdEncoding.EncodeToString([]byte(data)) }

// An envelope needs the decoded body, so no copy can have the header, and none is made. The log or the task says why, and
// the group keeps its order.
func TestUndecodableRecordsWithLargeHeadersAreNotCopied(t *testing.T) {
	const source, target = "q.fifo", "target.fifo"
	for name, tryCopies := range map[string]func(s *teststack.Stack, q string, log *testcheck.Log) (reason string){
		"dead letters": func(s *teststack.Stack, q string, log *testcheck.Log) string {
			s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": teststack.RedriveTo(target)})
			s.FailAll(q)
			testcheck.Sleep(time.Minute)
			wantInOrder(s, q, inBase64("created"), inBase64("paid"))
			return strings.Join(log.Lines("level=WARN", "cannot move message"), "\n")
		},
		"a move task": func(s *teststack.Stack, q string, _ *testcheck.Log) string {
			s.CreateQueue("other.fifo", teststack.Sharded("other.fifo", 1, "RedrivePolicy", teststack.RedrivePolicy(source, 1)))
			s.StartMove(source, target, 0)
			testcheck.Sleep(time.Minute)
			wantInOrder(s, q, inBase64("created"), inBase64("paid"))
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
				s.WriteRecords("/local/"+source, 0, "kafka", customRecord("created"), customRecord("paid"))

				if reason := tryCopies(s, q, log); !strings.Contains(reason, "metadata") || !strings.Contains(reason, "4096") {
					t.Errorf("the reason is %q, want the limit on metadata", reason)
				}
				s.WantVisible(copies, 0)
			})
		})
	}
}

func TestRecordWithLargeHeadersReachesASubscription(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", nil)
		s.CreateYDBTopic("/local/events", 1)
		s.SubscribeRaw(s.CreateSNSTopic("t", teststack.Attributes{"YdbTopic": "events"}), "q")
		addKafkaHeader(s, "/local/events")

		s.WriteRecords("/local/events", 0, "kafka", teststack.TextRecord("created"))
		if got := valuesOf(receiveWithAttributes(s, q)); len(got["stacktrace"]) != 6000 {
			t.Errorf("the attributes are %.20q", got)
		}
	})
}

// wantRoundTrip fails the only message of a queue, and checks its dead letter. It then redrives the dead letter, and
// deletes it from the queue.
func wantRoundTrip(s *teststack.Stack, queue, dead string, want map[string]string) {
	s.T.Helper()
	receive := func(queue string) object {
		got := s.Receive(queue, object{"MessageAttributeNames": []string{"All"}, "AttributeNames": []string{"All"}, "VisibilityTimeout": 1, "WaitTimeSeconds": 20})
		if len(got) != 1 || got[0]["Body"] != "poison" {
			s.T.Fatalf("received %.100v from %s", got, queue)
		}
		if values := valuesOf(got[0]); !maps.Equal(values, want) {
			s.T.Fatalf("the message in %s has the attributes %.20q, want %.20q", queue, values, want)
		}
		return got[0]
	}

	original := receive(queue)
	s.Receive(queue, object{"WaitTimeSeconds": 5}) // It moves the message.
	letter := receive(dead)
	if source := teststack.Text(teststack.Nested(letter, "Attributes")["DeadLetterQueueSourceArn"]); !strings.HasSuffix(source, ":"+queue) || letter["MessageId"] != original["MessageId"] {
		s.T.Fatalf("the dead letter has the source %q and the ID %v, want the ID %v", source, letter["MessageId"], original["MessageId"])
	}

	testcheck.Sleep(2 * time.Second)
	s.StartMove(dead, "", 0)
	s.Call("DeleteMessage", object{"QueueUrl": queue, "ReceiptHandle": receive(queue)["ReceiptHandle"]})
	testcheck.Sleep(time.Minute)
}

func TestCompressedMessagesWithNearlyFullMetadataAreMoved(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{"YdbDecodeBodies": "true"}, func(t *testing.T, l library) {
		l.RunTasks()
		l.CreateQueue("dead.fifo", object{"FifoQueue": "true", "YdbDecodeBodies": "true"})
		l.Call("SetQueueAttributes", teststack.SetAttributesParams(libraryQueue, teststack.RedriveTo("dead.fifo")))

		for size := 3800; size <= 4100; size += 50 {
			m := event("order", "poison")
			m.Attributes = map[string]string{"error": strings.Repeat("e", size)}
			testcheck.Must(t, l.writer.Write(t.Context(), m))
			wantRoundTrip(l.Stack, libraryQueue, "dead.fifo", m.Attributes)
		}
	})
}

// The dead letter is an envelope, but the redriven message is not, so a topic that allows only the raw codec accepts it.
func TestRedriveRestoresNearlyFullHeaders(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.RunWithTasks(t, teststack.Options{Log: log}, log, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("dead", nil)
		s.CreateQueue("jobs", teststack.RedriveTo("dead"))
		s.LimitCodecs("/local/jobs", codec.Raw)

		token := strings.Repeat("x", 4000)
		record := teststack.TextRecord("poison", "try", "1", "app:tenant", "acme", "token", token, "try", "2")
		s.WriteRecords("/local/jobs", 0, "", record)
		wantRoundTrip(s, "jobs", "dead", map[string]string{"token": token, "try": "2"})

		s.WriteRecords("/local/jobs", 0, "", record)
		s.FailAll("jobs")
		want := []operator.MetadataItem{{Key: "try", Value: "1"}, {Key: "app:tenant", Value: "acme"}}
		found := s.PeekMessages("dead/messages?attribute=app:tenant%3Dacme").Messages
		if len(found) != 1 || !slices.Equal(found[0].Metadata, want) {
			t.Errorf("the search found %.100v, want a dead letter with the other metadata %v", found, want)
		}
	})
}
