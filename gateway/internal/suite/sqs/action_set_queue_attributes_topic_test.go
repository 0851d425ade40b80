package sqs_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"sqsgate/gateway/internal/teststack"
)

// wantTopicSettings checks the minimum, the maximum and the write speed that a queue reports.
func wantTopicSettings(s *teststack.Stack, queueURL, want string) {
	s.T.Helper()
	names := []string{teststack.MinPartitions, teststack.MaxPartitions, teststack.WriteSpeed}
	values := teststack.Member(s.Call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": names}), "Attributes")
	if got := fmt.Sprintf("%s/%s/%s", values[teststack.MinPartitions], values[teststack.MaxPartitions], values[teststack.WriteSpeed]); got != want {
		s.T.Errorf("%s has the settings %s, want %s", queueURL, got, want)
	}
}

func TestOnlyNamedSettingsOfASharedTopicChange(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(_ *testing.T, s *teststack.Stack) {
		for i, tt := range []struct {
			set  object
			want string
		}{
			{object{teststack.MaxPartitions: "10"}, "4/10/65536"},
			{object{teststack.MaxPartitions: "50"}, "4/50/65536"},
			{object{teststack.MinPartitions: "5"}, "5/40/65536"},
			{object{teststack.MinPartitions: "45"}, "45/45/65536"},
			{object{teststack.WriteSpeed: "1048576"}, "4/40/1048576"},
			{object{"DelaySeconds": "1"}, "4/40/65536"},
		} {
			own := object{teststack.MinPartitions: "4", teststack.MaxPartitions: "40", teststack.WriteSpeed: "65536"}
			s.Create(fmt.Sprint("joined", i), own)
			wantTopicSettings(s, s.Create(fmt.Sprint("joined", i, "@b"), tt.set), tt.want)

			first := s.Create(fmt.Sprint("set", i), own)
			second := s.Create(fmt.Sprint("set", i, "@b"), nil)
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
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		s.Create("q", object{teststack.MinPartitions: "4"})
		url := s.Create("q@b", nil)
		if code := s.Rejected("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{teststack.MaxPartitions: "3"}}); !strings.HasPrefix(code, "Invalid") {
			t.Errorf("the code is %s", code)
		}
		wantTopicSettings(s, url, "4/10/1048576")
	})
}

func TestMaximumThatWasSetRisesWithTheMinimum(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(_ *testing.T, s *teststack.Stack) {
		url := s.Create("q", object{teststack.MaxPartitions: "10"})
		s.Call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{teststack.MinPartitions: "16"}})
		wantTopicSettings(s, url, "16/16/1048576")

		s.Create("q@b", object{teststack.MaxPartitions: "40"})
		s.Call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{teststack.MinPartitions: "20"}})
		wantTopicSettings(s, url, "20/40/1048576")
	})
}

func TestMaximumBelowTheMinimumIsNamed(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(_ *testing.T, s *teststack.Stack) {
		const reason = "YdbMaxActivePartitions is below YdbMinActivePartitions"
		both := object{teststack.MinPartitions: "4", teststack.MaxPartitions: "3"}
		s.WantError("CreateQueue", object{"QueueName": "q", "Attributes": both}, http.StatusBadRequest, reason)

		url := s.Create("q", object{teststack.MinPartitions: "4"})
		s.WantError("SetQueueAttributes", object{"QueueUrl": url, "Attributes": both}, http.StatusBadRequest, reason)
		s.WantError("CreateQueue", object{"QueueName": "q@b", "Attributes": object{teststack.MaxPartitions: "3"}}, http.StatusBadRequest, "YdbMinActivePartitions of 4")
	})
}

func TestMinimumOfATopicWithoutAutopartitioning(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateFixedTopic("/local/fixed", 2)
		url := s.Create("fixed@q", nil)
		s.Call("SetQueueAttributes", object{"QueueUrl": url, "Attributes": object{teststack.MinPartitions: "3"}})
		wantTopicSettings(s, url, "3/3/1048576")
	})
}
