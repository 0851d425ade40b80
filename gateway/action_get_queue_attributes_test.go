package gateway_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/catalog"
)

// The Ydb attributes are the settings that the topic has, whoever has set them.
func TestTopicSettingsAreReturned(t *testing.T) {
	t.Parallel()
	s := parts{catalog: func(o *catalog.Options) { o.TopicRetention = 72 * time.Hour }}.serve(t)
	web := adminPort(t, s)
	want := func(queue, minimum, maximum, speed, retention string) {
		t.Helper()
		values := object{
			"YdbMinActivePartitions": minimum, "YdbMaxActivePartitions": maximum, "YdbPartitionWriteSpeedBytes": speed,
			"YdbTopicRetentionSeconds": retention, "YdbShards": "1",
		}
		shown := describeQueue(t, web, queue).Attributes
		for name, value := range values {
			got := s.call("GetQueueAttributes", object{"QueueUrl": s.urlOf(queue), "AttributeNames": []string{name}})
			if diff := cmp.Diff(object{"Attributes": object{name: value}}, got); diff != "" {
				t.Errorf("GetQueueAttributes of %s (-want +got):\n%s", queue, diff)
			}
			if shown[name] != value {
				t.Errorf("the admin API has %q for %s of %s, want %q", shown[name], name, queue, value)
			}
		}
	}
	url := s.create("orders", nil)
	want("orders", "1", "10", "1048576", "259200")

	s.call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{"YdbMinActivePartitions": "12", "YdbTopicRetentionSeconds": "600"}})
	want("orders", "12", "12", "1048576", "600")

	s.alter(&Ydb_Topic.AlterTopicRequest{
		Path: "/local/orders", SetRetentionPeriod: durationpb.New(time.Hour), SetPartitionWriteSpeedBytesPerSecond: new(int64(4096)),
	})
	s.create("orders@billing", nil)
	want("orders", "12", "12", "4096", "3600")
	want("orders@billing", "12", "12", "4096", "3600")

	s.dropTopic("/local/orders")
	if code := s.rejected("GetQueueAttributes", object{"QueueUrl": url, "AttributeNames": []string{"YdbTopicRetentionSeconds"}}); code != "AWS.SimpleQueueService.NonExistentQueue" {
		t.Errorf("without its topic, the queue's settings are rejected with %s", code)
	}
}

func TestCreateQueueAcceptsTheSettingsThatWereRead(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		url := s.create("q", object{maxPartitions: "20"})
		s.create("q@b", object{maxPartitions: "30"})
		names := []string{minPartitions, maxPartitions, writeSpeed, "YdbTopicRetentionSeconds", "YdbShards"}
		read := member(s.call("GetQueueAttributes", object{"QueueUrl": url, "AttributeNames": names}), "Attributes")
		s.create("q", read)
		read[maxPartitions] = "20" // the stored value
		s.create("q", read)
		read[maxPartitions] = "25"
		if code := s.rejected("CreateQueue", object{"QueueName": "q", "Attributes": read}); code != "QueueAlreadyExists" {
			t.Errorf("a value that is neither stored nor in effect is rejected with %s", code)
		}
	})
}
