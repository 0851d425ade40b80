package gateway_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
)

const (
	minPartitions = "YdbMinActivePartitions"
	maxPartitions = "YdbMaxActivePartitions"
)

// wantTopicSettings checks the minimum, the maximum and the write speed that a queue reports.
func (s *stack) wantTopicSettings(queueURL, want string) {
	s.t.Helper()
	names := []string{minPartitions, maxPartitions, writeSpeed}
	values := member(s.call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": names}), "Attributes")
	if got := fmt.Sprintf("%s/%s/%s", values[minPartitions], values[maxPartitions], values[writeSpeed]); got != want {
		s.t.Errorf("%s has the settings %s, want %s", queueURL, got, want)
	}
}

// createFixedTopic creates a topic without autopartitioning, as another application would.
func (s *stack) createFixedTopic(path string, partitions int64) {
	s.t.Helper()
	resp, err := s.conn.Topics().CreateTopic(s.t.Context(), &Ydb_Topic.CreateTopicRequest{
		Path: path, PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions},
		PartitionWriteSpeedBytesPerSecond: 1 << 20,
	})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

func TestOnlyNamedSettingsOfASharedTopicChange(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		for i, tt := range []struct {
			set  object
			want string
		}{
			{object{maxPartitions: "10"}, "4/10/65536"},
			{object{maxPartitions: "50"}, "4/50/65536"},
			{object{minPartitions: "5"}, "5/40/65536"},
			{object{minPartitions: "45"}, "45/45/65536"},
			{object{writeSpeed: "1048576"}, "4/40/1048576"},
			{object{"DelaySeconds": "1"}, "4/40/65536"},
		} {
			own := object{minPartitions: "4", maxPartitions: "40", writeSpeed: "65536"}
			s.create(fmt.Sprint("joined", i), own)
			s.wantTopicSettings(s.create(fmt.Sprint("joined", i, "@b"), tt.set), tt.want)

			first := s.create(fmt.Sprint("set", i), own)
			second := s.create(fmt.Sprint("set", i, "@b"), nil)
			s.call("SetQueueAttributes", object{"QueueUrl": second, "Attributes": tt.set})
			s.call("SetQueueAttributes", object{"QueueUrl": first, "Attributes": object{"DelaySeconds": "2"}})
			s.wantTopicSettings(second, tt.want)
			s.call("SetQueueAttributes", object{"QueueUrl": first, "Attributes": own})
			s.wantTopicSettings(second, "4/40/65536")
		}
	})
}

func TestMaximumBelowTheTopicsMinimumIsRejected(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("q", object{minPartitions: "4"})
		url := s.create("q@b", nil)
		if code := s.rejected("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{maxPartitions: "3"}}); !strings.HasPrefix(code, "Invalid") {
			t.Errorf("the code is %s", code)
		}
		s.wantTopicSettings(url, "4/10/1048576")
	})
}

func TestMaximumThatWasSetRisesWithTheMinimum(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		url := s.create("q", object{maxPartitions: "10"})
		s.call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{minPartitions: "16"}})
		s.wantTopicSettings(url, "16/16/1048576")

		s.create("q@b", object{maxPartitions: "40"})
		s.call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{minPartitions: "20"}})
		s.wantTopicSettings(url, "20/40/1048576")
	})
}

func TestMaximumBelowTheMinimumIsNamed(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		const reason = "YdbMaxActivePartitions is below YdbMinActivePartitions"
		both := object{minPartitions: "4", maxPartitions: "3"}
		s.wantError("CreateQueue", object{"QueueName": "q", "Attributes": both}, http.StatusBadRequest, reason)

		url := s.create("q", object{minPartitions: "4"})
		s.wantError("SetQueueAttributes", object{"QueueUrl": url, "Attributes": both}, http.StatusBadRequest, reason)
		s.wantError("CreateQueue", object{"QueueName": "q@b", "Attributes": object{maxPartitions: "3"}}, http.StatusBadRequest, "YdbMinActivePartitions of 4")
	})
}

func TestMinimumOfATopicWithoutAutopartitioning(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		s.createFixedTopic("/local/fixed", 2)
		url := s.create("fixed@q", nil)
		s.call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{minPartitions: "3"}})
		s.wantTopicSettings(url, "3/3/1048576")
	})
}
