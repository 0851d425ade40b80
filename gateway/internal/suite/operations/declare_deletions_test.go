package operations_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// delayNextCall delays the next call to the topic server that has the method and whose path contains pathPart. The
// function awaitCall returns once that delay has begun.
func delayNextCall(s *teststack.Stack, method, pathPart string) (awaitCall func()) {
	var delayed atomic.Bool
	s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
		if p.Method == method && p.Direction == topicd.FromClient && strings.Contains(p.Path, pathPart) && !delayed.Swap(true) {
			f.Delay = 4 * time.Second
		}
		return f
	})

	return func() { testcheck.Eventually(s.T, time.Minute, "the call for "+pathPart+" is delayed", delayed.Load) }
}

// declareAround applies a file, and returns the error. It delays one call with delayNextCall, and calls meanwhile during
// that delay. By then, the declarations that do not depend on the delayed call are applied.
func declareAround(s *teststack.Stack, file teststack.Declarations, method, pathPart string, meanwhile func()) error {
	// All creations wait for a gateway's first one, which finds out what settings the server accepts. That one must
	// not be the delayed call.
	s.StoreQueue("earlier")

	awaitCall := delayNextCall(s, method, pathPart)
	result := make(chan error, 1)
	go func() { result <- s.TryDeclare(file) }()

	awaitCall()
	meanwhile()
	return <-result
}

// longShopFile adds entries to shopFile whose creation a test can delay: the queue "last", which holds up the
// redrive policies, and its subscription.
func longShopFile() teststack.Declarations {
	file := shopFile()
	file.Queues = append(file.Queues, queuesFile("last").Queues...)
	file.Topics[0].Subscriptions = append([]declared.Subscription{{Queue: "last"}}, file.Topics[0].Subscriptions...)
	return file
}

func TestDeclarationsStartAgainAfterADeletion(t *testing.T) {
	t.Parallel()
	deleteQueue := func(name string) func(*teststack.Stack) {
		return func(s *teststack.Stack) { s.Call("DeleteQueue", object{"QueueUrl": name}) }
	}
	deleteTopic := func(s *teststack.Stack) { s.CallSNS("DeleteTopic", "TopicArn", shopEventsARN) }
	storeDeadLetterQueue := func(s *teststack.Stack) { s.StoreQueue("shop-dead") }
	storeTopic := func(s *teststack.Stack) {
		s.Declare(teststack.Declarations{Topics: []declared.Topic{{Name: "shop-events"}}})
	}

	for name, tt := range map[string]struct {
		prepare      func(*teststack.Stack) // creates what exists before the declarations; may be nil
		method, path string
		remove       func(*teststack.Stack)
	}{
		"new dead-letter queue":      {nil, "CreateTopic", "last", deleteQueue("shop-dead")},
		"existing dead-letter queue": {storeDeadLetterQueue, "CreateTopic", "last", deleteQueue("shop-dead")},
		"source queue":               {nil, "CreateTopic", "last", deleteQueue("shop-jobs")},
		"subscribed queue":           {nil, "CreateTopic", "shop-events", deleteQueue("shop-jobs")},
		"new SNS topic":              {nil, "AlterTopic", "shop-events", deleteTopic},
		"existing SNS topic":         {storeTopic, "AlterTopic", "shop-events", deleteTopic},
	} {
		t.Run(name, func(t *testing.T) {
			file := longShopFile()
			teststack.Run(t, awaiting(file), func(t *testing.T, s *teststack.Stack) {
				if tt.prepare != nil {
					tt.prepare(s)
				}
				testcheck.Must(t, declareAround(s, file, tt.method, tt.path, func() { tt.remove(s) }))

				getAttribute(s, "shop-jobs", "All").want(200, "shop-dead")
				startRequest(s, publishEvent(s)).want(200, "MessageId")
				startRequest(s, s.SNSRequest("ListSubscriptionsByTopic", "TopicArn", shopEventsARN)).want(200, "shop-jobs")
			})
		})
	}
}

func TestDeclarationsStartAgainAfterAQueueIsReplaced(t *testing.T) {
	t.Parallel()
	const (
		allowAll = `{"redrivePermission":"allowAll"}`
		denyAll  = `{"redrivePermission":"denyAll"}`
	)
	file := queuesFile("source", "dead", "last")
	file.Queues[0].Attributes = teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("dead", 1)}
	file.Queues[1].Attributes = teststack.Attributes{"RedriveAllowPolicy": allowAll}

	withTwoGateways(t, awaiting(file), func(s, other *teststack.Stack) {
		// The other gateway has no declarations, so it lets a client create a queue that rejects the source queue.
		err := declareAround(s, file, "CreateTopic", "last", func() {
			other.Call("DeleteQueue", object{"QueueUrl": "dead"})
			other.CreateQueue("dead", object{"RedriveAllowPolicy": denyAll})
		})
		testcheck.Must(s.T, err)

		getAttribute(s, "dead", "RedriveAllowPolicy").want(200, "allowAll")
		getAttribute(s, "source", "RedrivePolicy").want(200, teststack.QueueARNPrefix+"dead")
	})
}

func TestDeclarationsStartAgainForEachDeletedQueue(t *testing.T) {
	t.Parallel()
	file := queuesFile("first", "second", "last")
	teststack.Run(t, awaiting(file), func(t *testing.T, s *teststack.Stack) {
		err := declareAround(s, file, "CreateTopic", "last", func() {
			s.Call("DeleteQueue", object{"QueueUrl": "second"})

			// When the declarations create the second queue again, they have already found the first one again.
			awaitCall := delayNextCall(s, "CreateTopic", "second")
			awaitCall()
			s.Call("DeleteQueue", object{"QueueUrl": "first"})
		})
		testcheck.Must(t, err)

		for _, queue := range file.Queues {
			getURL(s, queue.Name).want(200, queue.Name)
		}
	})
}

func TestDeletionDoesNotEndTheDelay(t *testing.T) {
	t.Parallel()
	file := longShopFile()
	teststack.Run(t, awaiting(file), func(t *testing.T, s *teststack.Stack) {
		create := object{"QueueName": "shop-dead"}
		testcheck.Must(t, declareAround(s, file, "CreateTopic", "last", func() {
			s.Call("DeleteQueue", object{"QueueUrl": "shop-dead"})
			startRequest(s, s.Request("CreateQueue", create)).want(503, notApplied)
			s.Call("CreateQueue", create)
		}))
	})
}

func TestDeletionHidesNoErrorInTheFile(t *testing.T) {
	t.Parallel()
	file := queuesFile("first", "last")
	file.Queues[1].Attributes = teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("misspelled", 1)}
	teststack.Run(t, awaiting(file), func(t *testing.T, s *teststack.Stack) {
		err := declareAround(s, file, "CreateTopic", "last", func() { s.Call("DeleteQueue", object{"QueueUrl": "first"}) })
		if wrong, ok := errors.AsType[*declare.QueueError](err); !ok || wrong.Queue != "last" {
			t.Errorf("got %v, want an error in the declaration of the last queue", err)
		}
	})
}

// declareBesideDeletions applies a file with the queues "first" and "last", while a client keeps deleting "first".
func declareBesideDeletions(t *testing.T, file teststack.Declarations) (err error) {
	teststack.Run(t, awaiting(file), func(t *testing.T, s *teststack.Stack) {
		s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if p.Direction == topicd.FromClient && p.Path == "/local/last" {
				f.Delay = time.Second
			}
			return f
		})

		result := make(chan error, 1)
		go func() { result <- s.TryDeclare(file) }()
		for end := time.Now().Add(30 * time.Second); len(result) == 0 && time.Now().Before(end); {
			_, _ = s.Catalog.Delete(t.Context(), "first") // It may be missing.
			testcheck.Sleep(300 * time.Millisecond)
		}
		err = <-result
	})
	return err
}

func TestRepeatedDeletionsEndTheAttempt(t *testing.T) {
	t.Parallel()
	err := declareBesideDeletions(t, queuesFile("first", "last"))

	if _, blamesFile := errors.AsType[*declare.QueueError](err); blamesFile || !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("got %v, want a missing queue, which asks for another attempt", err)
	}
}

func TestRepeatedDeletionsOfADeadLetterQueueDoNotBlameTheFile(t *testing.T) {
	t.Parallel()
	file := queuesFile("source", "first", "last")
	file.Queues[0].Attributes = teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("first", 1)}
	err := declareBesideDeletions(t, file)

	const want = "queue first keeps being deleted"
	if _, blamesFile := errors.AsType[*declare.QueueError](err); blamesFile || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q and no DeclarationError", err, want)
	}
}

func TestSuccessUndoesNoDeletion(t *testing.T) {
	t.Parallel()
	file := queuesFile("jobs")
	file.Topics = []declared.Topic{{Name: "late"}}
	teststack.Run(t, awaiting(file), func(t *testing.T, s *teststack.Stack) {
		testcheck.Must(t, declareAround(s, file, "CreateTopic", "late", func() { s.Call("DeleteQueue", object{"QueueUrl": "jobs"}) }))

		if _, exists := s.Catalog.Cached("jobs"); exists {
			t.Error("the deleted queue exists, want it to stay deleted")
		}
	})
}

func TestDeniedPeriodUndoesNoDeletion(t *testing.T) {
	t.Parallel()
	file := withPeriodFirst("q", fortnight)
	file.Topics = []declared.Topic{{Name: "late"}}
	teststack.Run(t, awaiting(file), func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/q", 1, teststack.DefaultConsumer)
		denyAltering(s, "/local/q")

		err := declareAround(s, file, "CreateTopic", "late", func() { s.Call("DeleteQueue", object{"QueueUrl": "jobs"}) })
		if _, exists := s.Catalog.Cached("jobs"); exists || !errors.Is(err, declare.ErrPeriodDenied) {
			t.Errorf("got %v, and the deleted queue exists: %v; want ErrPeriodDenied, and no queue", err, exists)
		}
	})
}
