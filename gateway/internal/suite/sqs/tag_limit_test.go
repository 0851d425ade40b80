package sqs_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestOneOfTwoConcurrentRequestsExceedsTheTagLimit(t *testing.T) {
	t.Parallel()
	opts := teststack.Options{Server: func(o *topicd.Options) { o.Latency = 10 * time.Millisecond }}
	teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("orders", nil)
		s.CreateSNSTopic("events", nil)

		var ofQueue, ofTopic [2]string
		var tagging sync.WaitGroup
		for team := range 2 {
			tags := object{}
			params := []string{"ResourceArn", teststack.TopicARNPrefix + "events"}
			for i := range 30 {
				key := fmt.Sprint(team, "-", i)
				member := fmt.Sprint("Tags.member.", i+1)
				tags[key] = "v"
				params = append(params, member+".Key", key, member+".Value", "v")
			}
			tagging.Go(func() {
				got, err := s.Do(t.Context(), s.Request("TagQueue", object{"QueueUrl": "orders", "Tags": tags}))
				if err != nil {
					t.Error(err)
				}
				ofQueue[team] = got.Header.Get("X-Amzn-Query-Error")
			})
			tagging.Go(func() { ofTopic[team] = s.DoSNS(s.SNSRequest("TagResource", params...)).Text("Code") })
		}
		tagging.Wait()

		got := slices.Concat(slices.Sorted(slices.Values(ofQueue[:])), slices.Sorted(slices.Values(ofTopic[:])))
		if want := []string{"", "InvalidParameterValue;Sender", "", "TagLimitExceeded"}; !slices.Equal(got, want) {
			t.Errorf("the error codes are %q, want %q", got, want)
		}
	})
}
