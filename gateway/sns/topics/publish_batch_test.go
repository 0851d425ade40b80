package topics_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"sqsgate/internal/testing/teststack"
)

func TestInvalidSubjectFailsOnlyItsEntry(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		s.SubscribeRaw(s.CreateSNSTopic("t", nil), "q")
		long := strings.Repeat("w", 101)

		for _, c := range []struct{ subjects, stored, failed []string }{
			{[]string{long, long[1:], "a\nb", "short"}, []string{"2", "4"}, []string{"1", "3"}},
			{[]string{long}, nil, []string{"1"}},
		} {
			params := []string{"TopicArn", teststack.TopicARNPrefix + "t"}
			for i, subject := range c.subjects {
				id := strconv.Itoa(i + 1)
				entry := "PublishBatchRequestEntries.member." + id
				params = append(params, entry+".Id", id, entry+".Message", id, entry+".Subject", subject)
			}

			got := s.CallSNS("PublishBatch", params...).Texts
			for element, want := range map[string][]string{
				"Id":          slices.Concat(c.stored, c.failed),
				"Code":        slices.Repeat([]string{"InvalidParameter"}, len(c.failed)),
				"SenderFault": slices.Repeat([]string{"true"}, len(c.failed)),
			} {
				if !slices.Equal(got[element], want) {
					t.Errorf("%s: got %q, want %q", element, got[element], want)
				}
			}
			s.WantDrained("q", c.stored...)
		}
	})
}
