package sqs_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"sqsgate/internal/testing/teststack"
)

// wantTopicSettings checks the minimum, the maximum and the write speed that a queue reports.
func wantTopicSettings(s *teststack.Stack, queueURL, want string) {
	s.T.Helper()
	names := []string{"YdbMinActivePartitions", "YdbMaxActivePartitions", "YdbPartitionWriteSpeedBytes"}
	values := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": names}), "Attributes")
	if got := fmt.Sprintf("%s/%s/%s", values["YdbMinActivePartitions"], values["YdbMaxActivePartitions"], values["YdbPartitionWriteSpeedBytes"]); got != want {
		s.T.Errorf("%s has the settings %s, want %s", queueURL, got, want)
	}
}

func TestOnlyNamedSettingsOfASharedTopicChange(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		for i, tt := range []struct {
			set  object
			want string
		}{
			{object{"YdbMaxActivePartitions": "10"}, "4/10/65536"},
			{object{"YdbMaxActivePartitions": "50"}, "4/50/65536"},
			{object{"YdbMinActivePartitions": "5"}, "5/40/65536"},
			{object{"YdbMinActivePartitions": "45"}, "45/45/65536"},
			{object{"YdbPartitionWriteSpeedBytes": "1048576"}, "4/40/1048576"},
			{object{"DelaySeconds": "1"}, "4/40/65536"},
		} {
			own := object{"YdbMinActivePartitions": "4", "YdbMaxActivePartitions": "40", "YdbPartitionWriteSpeedBytes": "65536"}
			s.CreateQueue(fmt.Sprint("joined", i), own)
			wantTopicSettings(s, s.CreateQueue(fmt.Sprint("joined", i, "@b"), tt.set), tt.want)

			first := s.CreateQueue(fmt.Sprint("set", i), own)
			second := s.CreateQueue(fmt.Sprint("set", i, "@b"), nil)
			s.Call("SetQueueAttributes", object{"QueueUrl": second, "Attributes": tt.set})
			s.Call("SetQueueAttributes", object{"QueueUrl": first, "Attributes": object{"DelaySeconds": "2"}})
			wantTopicSettings(s, second, tt.want)
			s.Call("SetQueueAttributes", object{"QueueUrl": first, "Attributes": own})
			wantTopicSettings(s, second, "4/40/65536")
		}
	})
}

func TestMaximumBelowTheTopicsMinimumIsRejected(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", object{"YdbMinActivePartitions": "4"})
		url := s.CreateQueue("q@b", nil)
		if code := s.ErrorCode("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{"YdbMaxActivePartitions": "3"}}); !strings.HasPrefix(code, "Invalid") {
			t.Errorf("the code is %s", code)
		}
		wantTopicSettings(s, url, "4/10/1048576")
	})
}

func TestMaximumThatWasSetRisesWithTheMinimum(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q", object{"YdbMaxActivePartitions": "10"})
		s.Call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{"YdbMinActivePartitions": "16"}})
		wantTopicSettings(s, url, "16/16/1048576")

		s.CreateQueue("q@b", object{"YdbMaxActivePartitions": "40"})
		s.Call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{"YdbMinActivePartitions": "20"}})
		wantTopicSettings(s, url, "20/40/1048576")
	})
}

func TestMaximumBelowTheMinimumIsNamed(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		const reason = "YdbMaxActivePartitions is below YdbMinActivePartitions"
		both := object{"YdbMinActivePartitions": "4", "YdbMaxActivePartitions": "3"}
		s.WantError("CreateQueue", object{"QueueName": "q", "Attributes": both}, http.StatusBadRequest, reason)

		url := s.CreateQueue("q", object{"YdbMinActivePartitions": "4"})
		s.WantError("SetQueueAttributes", object{"QueueUrl": url, "Attributes": both}, http.StatusBadRequest, reason)
		s.WantError("CreateQueue", object{"QueueName": "q@b", "Attributes": object{"YdbMaxActivePartitions": "3"}}, http.StatusBadRequest, "YdbMinActivePartitions of 4")
	})
}

func TestMinimumOfATopicWithoutAutopartitioning(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/fixed", 2)
		url := s.CreateQueue("fixed@q", nil)
		s.Call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{"YdbMinActivePartitions": "3"}})
		wantTopicSettings(s, url, "3/3/1048576")
	})
}
