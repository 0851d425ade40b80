package sqs_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/teststack"
)

// The Ydb attributes are the settings that the topic has, whoever has set them.
func TestTopicSettingsAreReturned(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{Catalog: func(o *catalog.Options) { o.TopicRetention = 72 * time.Hour }})
	want := func(queue, minimum, maximum, speed, retention string) {
		t.Helper()
		values := object{
			"YdbMinActivePartitions": minimum, "YdbMaxActivePartitions": maximum, "YdbPartitionWriteSpeedBytes": speed,
			"YdbTopicRetentionSeconds": retention, "YdbShards": "1",
		}
		shown := s.DescribeQueue(queue).Attributes
		for name, value := range values {
			got := s.Call("GetQueueAttributes", object{"QueueUrl": s.QueueURL(queue), "AttributeNames": []string{name}})
			if diff := cmp.Diff(object{"Attributes": object{name: value}}, got); diff != "" {
				t.Errorf("GetQueueAttributes of %s (-want +got):\n%s", queue, diff)
			}
			if shown[name] != value {
				t.Errorf("the admin API has %q for %s of %s, want %q", shown[name], name, queue, value)
			}
		}
	}
	url := s.CreateQueue("orders", nil)
	want("orders", "1", "10", "1048576", "259200")

	s.Call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{"YdbMinActivePartitions": "12", "YdbTopicRetentionSeconds": "600"}})
	want("orders", "12", "12", "1048576", "600")

	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{
		Path: "/local/orders", SetRetentionPeriod: durationpb.New(time.Hour), SetPartitionWriteSpeedBytesPerSecond: new(int64(4096)),
	})
	s.CreateQueue("orders@billing", nil)
	want("orders", "12", "12", "4096", "3600")
	want("orders@billing", "12", "12", "4096", "3600")

	s.DropYDBTopic("/local/orders")
	if code := s.ErrorCode("GetQueueAttributes", object{"QueueUrl": url, "AttributeNames": []string{"YdbTopicRetentionSeconds"}}); code != "AWS.SimpleQueueService.NonExistentQueue" {
		t.Errorf("without its topic, the queue's settings are rejected with %s", code)
	}
}

func TestCreateQueueAcceptsTheSettingsThatWereRead(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q", object{"YdbMaxActivePartitions": "20"})
		s.CreateQueue("q@b", object{"YdbMaxActivePartitions": "30"})
		names := []string{"YdbMinActivePartitions", "YdbMaxActivePartitions", "YdbPartitionWriteSpeedBytes", "YdbTopicRetentionSeconds", "YdbShards"}
		read := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": url, "AttributeNames": names}), "Attributes")
		s.CreateQueue("q", read)
		read["YdbMaxActivePartitions"] = "20" // the stored value
		s.CreateQueue("q", read)
		read["YdbMaxActivePartitions"] = "25"
		if code := s.ErrorCode("CreateQueue", object{"QueueName": "q", "Attributes": read}); code != "QueueAlreadyExists" {
			t.Errorf("a value that is neither stored nor in effect is rejected with %s", code)
		}
	})
}
