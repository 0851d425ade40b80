package cluster_test

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestRequestsSurviveALostAlterRace(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", nil)
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("t")...)
		for _, request := range []func(){
			func() { s.CallSNS("Subscribe", teststack.SubscribeParams("t", "q")...) },
			func() { s.CreateQueue("q@second", nil) },
			func() {
				s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": object{"MessageRetentionPeriod": "600"}})
			},
			func() { s.Call("DeleteQueue", object{"QueueUrl": q}) },
		} {
			s.Control.Fail("AlterTopic", 2, Ydb.StatusIds_PRECONDITION_FAILED)
			request()
		}
		if consumers := s.DescribeYDBTopic("/local/q").GetConsumers(); len(consumers) != 1 {
			s.T.Errorf("consumers after the deletion: %v", consumers)
		}
	})
}

func TestParallelSubscribesWithSlowAlters(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Profile: topicd.ProfileMain}, func(t *testing.T, s *teststack.Stack) {
		const n = 10 // Terraform's default parallelism
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("t")...)
		for i := range n {
			s.CreateQueue(fmt.Sprint("q", i), nil)
		}
		s.Control.SlowAlters(200 * time.Millisecond)
		var calls sync.WaitGroup
		for i := range n {
			calls.Go(func() {
				s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("t", fmt.Sprint("q", i))...), "200")
			})
			testcheck.Sleep(70 * time.Millisecond)
		}
		calls.Wait()
		if got := s.CallSNS("ListSubscriptions").Texts["SubscriptionArn"]; len(got) != n {
			t.Errorf("subscriptions: %q", got)
		}
	})
}

func TestLimitsInOlderAndNewerTexts(t *testing.T) {
	t.Parallel()
	spent := map[topicd.Profile]int{}
	for _, profile := range []topicd.Profile{topicd.ProfileNewest, topicd.ProfileMain} {
		teststack.Run(t, teststack.Options{Profile: profile}, func(t *testing.T, s *teststack.Stack) {
			first := s.CreateQueue("first", nil)
			s.Control.SetQuotas(topicd.Quotas{Paths: len(s.PathsBelow("/local"))})
			s.WantError("CreateQueue", object{"QueueName": "second"}, http.StatusForbidden, "OverLimit")
			if names := s.QueueNames(); len(names) != 1 {
				t.Errorf("queues after the rollback: %q", names)
			}
			s.Call("DeleteQueue", object{"QueueUrl": first})

			s.Control.SetQuotas(topicd.Quotas{SchemaOperations: []topicd.RateLimit{{Count: 1, Per: 24 * time.Hour}}})
			operations := s.Control.SchemaOperations()
			s.WantError("CreateQueue", object{"QueueName": "late"}, http.StatusServiceUnavailable, "quota of schema operations")
			spent[profile] = s.Control.SchemaOperations() - operations
		})
	}
	if spent[topicd.ProfileMain] != spent[topicd.ProfileNewest] {
		t.Errorf("schema operations with the quota spent: %v", spent)
	}
}

func TestConsumerLimitIsOverLimit(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.Control.SetQuotas(topicd.Quotas{Consumers: 2})
		s.CreateQueue("q", nil)
		s.CreateQueue("q@second", nil)
		s.WantError("CreateQueue", object{"QueueName": "q@third"}, http.StatusForbidden, "is limited for 2 for stream.")
		s.CreateQueue("other", nil) // the limit starts no backoff
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("t")...)
		s.CallSNS("Subscribe", teststack.SubscribeParams("t", "q")...)
		s.CallSNS("Subscribe", teststack.SubscribeParams("t", "other")...) // subscriptions take no consumers
		if got := s.CallSNS("ListSubscriptions").Texts["SubscriptionArn"]; len(got) != 2 {
			t.Errorf("subscriptions: %q", got)
		}
	})
}

// YDB rejects reserved storage on a topic with autopartitioning, so trying it would only cost calls.
func TestQueueNeverAsksForReservedStorage(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Profile: topicd.ProfileStrict, Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			create, _ := p.Message.(*Ydb_Topic.CreateTopicRequest)
			alter, _ := p.Message.(*Ydb_Topic.AlterTopicRequest)
			if p.Path == "/local/q" && create.GetRetentionStorageMb()+alter.GetSetRetentionStorageMb() > 0 {
				t.Errorf("%s reserves storage", p.Method)
			}
			return topicd.Fault{}
		})
		sendAndReceive(s, s.CreateQueue("q", nil))
	})
}
