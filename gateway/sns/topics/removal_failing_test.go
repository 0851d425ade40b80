package topics_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/config"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// These tests remove a subscription whose deliveries fail.

const discarded = "discarded its undelivered messages"

// failWrites makes the write sessions of a queue fail with a status.
func failWrites(s *teststack.Stack, queue string, status Ydb.StatusIds_StatusCode) (undo func()) {
	return s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && p.Method == "StreamWrite" && p.Path == "/local/"+queue {
			return topicd.Fault{Status: status}
		}
		return topicd.Fault{}
	})
}

func TestRemovalOutlastsATemporaryFailure(t *testing.T) {
	t.Parallel()
	forEachRemoval(t, func(t *testing.T, remove removal) {
		log := new(testcheck.Log)
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency, Log: log}, "a", "b")
		s := f.All[0].Stack
		for name, fail := range map[string]func() (undo func()){
			"slow":        func() func() { return s.Control.ThrottleWrites("/local/slow", time.Hour) },
			"overloaded":  func() func() { return failWrites(s, "overloaded", Ydb.StatusIds_OVERLOADED) },
			"unavailable": func() func() { return failWrites(s, "unavailable", Ydb.StatusIds_UNAVAILABLE) },
		} {
			arn := subscribeNew(s, name)
			undo := fail()
			publishEach(s, name, "1", "2")
			testcheck.Elapse(time.Minute)
			if s.SubscriptionStatus(name, name).LastError == "" {
				t.Fatalf("%s: the subscription is not failing", name)
			}
			for _, gateway := range f.All {
				gateway.WantSNS(remove(gateway.Stack, arn), stillDelivering)
			}

			undo()
			retryRemoval(s, remove, arn)
			wantArrived(s, name, "1", "2")
		}
		if log.Has(discarded) {
			t.Errorf("the log reports a loss: %s", log.Lines(discarded))
		}
	})
}

func TestRemovalLogsHowManyMessagesItDiscards(t *testing.T) {
	t.Parallel()
	forEachRemoval(t, func(t *testing.T, remove removal) {
		log := new(testcheck.Log)
		s := teststack.New(t, teststack.Options{Log: log})
		for name, status := range map[string]Ydb.StatusIds_StatusCode{"denied": Ydb.StatusIds_UNAUTHORIZED, "invalid": Ydb.StatusIds_BAD_REQUEST} {
			arn := subscribeNew(s, name)
			publishEach(s, name, "delivered")
			testcheck.Elapse(time.Second)

			t.Cleanup(failWrites(s, name, status))
			publishEach(s, name, "1", "2", "3")
			testcheck.Elapse(failingAfter)
			s.WantSNS(remove(s, arn), "200")
			if log.Count(discarded, "sns_topic="+name, "queue="+name, "messages=3") != 1 {
				t.Errorf("%s: want one line about 3 messages, got %q", name, log.Lines(discarded))
			}
		}
	})
}

func TestOnlyDeleteTopicGivesUpOnAFullDisk(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	small := func(o *topicd.Options) {
		o.MemoryBytes = config.MinInMemoryBytes
		o.State = teststack.StateRoot
		o.Ordinary = teststack.StateRoot + "/sns"
	}
	teststack.Run(t, teststack.Options{Log: log, Server: small}, func(t *testing.T, s *teststack.Stack) {
		arn := subscribeNew(s, "t")
		undo := failWrites(s, "t", Ydb.StatusIds_UNAVAILABLE)
		body := strings.Repeat("x", 250<<10)
		for range config.MinInMemoryBytes / len(body) {
			if s.DoSNS(s.SNSRequest("Publish", "TopicArn", teststack.TopicARNPrefix+"t", "Message", body)).Outcome() != "200" {
				break
			}
		}
		undo()
		testcheck.Elapse(time.Minute)
		if failure := s.SubscriptionStatus("t", "t").LastError; !strings.Contains(failure, "Disk is full") {
			t.Fatalf("the subscription's failure is %q", failure)
		}

		s.WantSNS(s.SNSRequest("Unsubscribe", "SubscriptionArn", arn), stillDelivering)
		s.CallSNS("DeleteTopic", "TopicArn", teststack.TopicARNPrefix+"t")
		if !log.Has(discarded) {
			t.Error("the log does not report the loss")
		}
	})
}
