package gateway_test

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

func TestRequestsSurviveALostAlterRace(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		q := s.create("q", nil)
		s.sns("CreateTopic", newTopic("t")...)
		for _, request := range []func(){
			func() { s.sns("Subscribe", newSubscription("t", "q")...) },
			func() { s.create("q@second", nil) },
			func() {
				s.call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": object{"MessageRetentionPeriod": "600"}})
			},
			func() { s.call("DeleteQueue", object{"QueueUrl": q}) },
		} {
			s.control.Fail("AlterTopic", 2, Ydb.StatusIds_PRECONDITION_FAILED)
			request()
		}
		if consumers := s.describe("/local/q").GetConsumers(); len(consumers) != 1 {
			s.t.Errorf("consumers after the deletion: %v", consumers)
		}
	})
}

func TestParallelSubscribesWithSlowAlters(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{profile: topicd.ProfileMain}, func(t *testing.T, s *stack) {
		const n = 10 // Terraform's default parallelism
		s.sns("CreateTopic", newTopic("t")...)
		for i := range n {
			s.create(fmt.Sprint("q", i), nil)
		}
		s.control.SlowAlters(200 * time.Millisecond)
		var calls sync.WaitGroup
		for i := range n {
			calls.Go(func() { s.wantOutcome(s.snsRequest("Subscribe", newSubscription("t", fmt.Sprint("q", i))...), "200") })
			testcheck.Sleep(70 * time.Millisecond)
		}
		calls.Wait()
		if got := s.sns("ListSubscriptions").texts["SubscriptionArn"]; len(got) != n {
			t.Errorf("subscriptions: %q", got)
		}
	})
}

func TestLimitsInOlderAndNewerTexts(t *testing.T) {
	t.Parallel()
	spent := map[topicd.Profile]int{}
	for _, profile := range []topicd.Profile{topicd.ProfileNewest, topicd.ProfileMain} {
		inBubble(t, parts{profile: profile}, func(t *testing.T, s *stack) {
			first := s.create("first", nil)
			s.control.SetQuotas(topicd.Quotas{Paths: len(s.pathsBelow("/local"))})
			s.wantError("CreateQueue", object{"QueueName": "second"}, http.StatusForbidden, "OverLimit")
			if names := s.queueNames(); len(names) != 1 {
				t.Errorf("queues after the rollback: %q", names)
			}
			s.call("DeleteQueue", object{"QueueUrl": first})

			s.control.SetQuotas(topicd.Quotas{SchemaOperations: []topicd.RateLimit{{Count: 1, Per: 24 * time.Hour}}})
			operations := s.control.SchemaOperations()
			s.wantError("CreateQueue", object{"QueueName": "late"}, http.StatusServiceUnavailable, "quota of schema operations")
			spent[profile] = s.control.SchemaOperations() - operations
		})
	}
	if spent[topicd.ProfileMain] != spent[topicd.ProfileNewest] {
		t.Errorf("schema operations with the quota spent: %v", spent)
	}
}

func TestConsumerLimitIsOverLimit(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.control.SetQuotas(topicd.Quotas{Consumers: 2})
		s.create("q", nil)
		s.create("q@second", nil)
		s.wantError("CreateQueue", object{"QueueName": "q@third"}, http.StatusForbidden, "is limited for 2 for stream.")
		s.create("other", nil) // the limit starts no backoff
		s.sns("CreateTopic", newTopic("t")...)
		s.sns("Subscribe", newSubscription("t", "q")...)
		s.sns("Subscribe", newSubscription("t", "other")...) // subscriptions take no consumers
		if got := s.sns("ListSubscriptions").texts["SubscriptionArn"]; len(got) != 2 {
			t.Errorf("subscriptions: %q", got)
		}
	})
}

// YDB rejects reserved storage on a topic with autopartitioning, so trying it would only cost calls.
func TestQueueNeverAsksForReservedStorage(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{profile: topicd.ProfileStrict, log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			create, _ := p.Message.(*Ydb_Topic.CreateTopicRequest)
			alter, _ := p.Message.(*Ydb_Topic.AlterTopicRequest)
			if p.Path == "/local/q" && create.GetRetentionStorageMb()+alter.GetSetRetentionStorageMb() > 0 {
				t.Errorf("%s reserves storage", p.Method)
			}
			return topicd.Fault{}
		})
		s.sendAndReceive(s.create("q", nil))
	})
}
