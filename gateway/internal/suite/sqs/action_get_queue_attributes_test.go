package sqs_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/teststack"
)

// The Ydb attributes are the settings that the topic has, whoever has set them.
func TestTopicSettingsAreReturned(t *testing.T) {
	t.Parallel()
	s := teststack.Parts{Catalog: func(o *catalog.Options) { o.TopicRetention = 72 * time.Hour }}.Serve(t)
	web := teststack.AdminPort(t, s)
	want := func(queue, minimum, maximum, speed, retention string) {
		t.Helper()
		values := object{
			"YdbMinActivePartitions": minimum, "YdbMaxActivePartitions": maximum, "YdbPartitionWriteSpeedBytes": speed,
			"YdbTopicRetentionSeconds": retention, "YdbShards": "1",
		}
		shown := teststack.DescribeQueue(t, web, queue).Attributes
		for name, value := range values {
			got := s.Call("GetQueueAttributes", object{"QueueUrl": s.URLOf(queue), "AttributeNames": []string{name}})
			if diff := cmp.Diff(object{"Attributes": object{name: value}}, got); diff != "" {
				t.Errorf("GetQueueAttributes of %s (-want +got):\n%s", queue, diff)
			}
			if shown[name] != value {
				t.Errorf("the admin API has %q for %s of %s, want %q", shown[name], name, queue, value)
			}
		}
	}
	url := s.Create("orders", nil)
	want("orders", "1", "10", "1048576", "259200")

	s.Call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{"YdbMinActivePartitions": "12", "YdbTopicRetentionSeconds": "600"}})
	want("orders", "12", "12", "1048576", "600")

	s.Alter(&Ydb_Topic.AlterTopicRequest{
		Path: "/local/orders", SetRetentionPeriod: durationpb.New(time.Hour), SetPartitionWriteSpeedBytesPerSecond: new(int64(4096)),
	})
	s.Create("orders@billing", nil)
	want("orders", "12", "12", "4096", "3600")
	want("orders@billing", "12", "12", "4096", "3600")

	s.DropTopic("/local/orders")
	if code := s.Rejected("GetQueueAttributes", object{"QueueUrl": url, "AttributeNames": []string{"YdbTopicRetentionSeconds"}}); code != "AWS.SimpleQueueService.NonExistentQueue" {
		t.Errorf("without its topic, the queue's settings are rejected with %s", code)
	}
}

func TestCreateQueueAcceptsTheSettingsThatWereRead(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		url := s.Create("q", object{teststack.MaxPartitions: "20"})
		s.Create("q@b", object{teststack.MaxPartitions: "30"})
		names := []string{teststack.MinPartitions, teststack.MaxPartitions, teststack.WriteSpeed, "YdbTopicRetentionSeconds", "YdbShards"}
		read := teststack.Member(s.Call("GetQueueAttributes", object{"QueueUrl": url, "AttributeNames": names}), "Attributes")
		s.Create("q", read)
		read[teststack.MaxPartitions] = "20" // the stored value
		s.Create("q", read)
		read[teststack.MaxPartitions] = "25"
		if code := s.Rejected("CreateQueue", object{"QueueName": "q", "Attributes": read}); code != "QueueAlreadyExists" {
			t.Errorf("a value that is neither stored nor in effect is rejected with %s", code)
		}
	})
}
