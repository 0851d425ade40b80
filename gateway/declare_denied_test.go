package gateway_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

const deniedWarning = "the declared MessageRetentionPeriod is denied"

// denyAltering denies each AlterTopic of a topic until allow is called, and counts those requests.
func (s *stack) denyAltering(topic string) (denied *atomic.Int64, allow func()) {
	denied = new(atomic.Int64)
	return denied, s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction != topicd.FromClient || p.Method != "AlterTopic" || p.Path != topic {
			return topicd.Fault{}
		}
		denied.Add(1)
		return topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
	})
}

// withPeriodFirst declares a period of a queue, and then one of everything else. The queue is a dead-letter queue.
func withPeriodFirst(queue, period string) declarations {
	return declarations{
		queues: []gateway.Declaration{
			{Name: queue, Attributes: settings{retentionPeriod: period, "VisibilityTimeout": "77"}},
			{Name: "jobs", Attributes: settings{"RedrivePolicy": declaredRedrive(queue)}},
		},
		topics: []declared.Topic{{Name: "t", Subscriptions: []declared.Subscription{{Queue: "jobs"}}}},
	}
}

func (s *stack) wantRestApplied(queue string) {
	s.t.Helper()
	s.wantAttribute(queue, "VisibilityTimeout", "77")
	if s.storedEntry("jobs").Attributes["RedrivePolicy"] == "" {
		s.t.Error("the redrive policy is missing")
	}
	if s.storedEntry(entry.Subscription("t", "jobs")).Name == "" {
		s.t.Error("the subscription is missing")
	}
}

// startingWith returns the parts of a gateway that is about to apply d.
func startingWith(d declarations, log *testcheck.Log) parts {
	return parts{log: log, gateway: func(o *gateway.Options) { o.Declarations = d.queues }}
}

func (s *stack) wantDeniedPeriods(want ...string) {
	s.t.Helper()
	if got := s.server.DeniedPeriods(); !slices.Equal(got, want) {
		s.t.Errorf("the denied periods are those of %q, want %q", got, want)
	}
}

func (s *stack) declareDenied(d declarations) {
	s.t.Helper()
	if err := s.tryDeclare(d); !errors.Is(err, gateway.ErrPeriodDenied) {
		s.t.Fatalf("got %v, want ErrPeriodDenied", err)
	}
}

func TestDeniedFirstPeriodOnlyWarnsUnlessItIsLonger(t *testing.T) {
	t.Parallel()
	for _, period := range []string{"3600", "345600"} {
		for _, receivesFirst := range []bool{false, true} {
			d := withPeriodFirst("q", period)
			log := new(testcheck.Log)

			// The topic keeps only a day, which does not matter.
			inBubble(t, startingWith(d, log), func(t *testing.T, s *stack) {
				s.denyAltering("/local/q")
				s.makeTopic("/local/q", 1, defaultConsumer)
				s.write("/local/q", 0, "shop", rawRecord("m"))

				if receivesFirst {
					s.wantDrained("q", "m")
					s.mustDeclare(d)
				} else {
					s.mustDeclare(d)
					s.wantDrained("q", "m")
				}

				s.wantRestApplied("q")
				s.wantDeniedPeriods("queue q")
				if got := log.Lines(deniedWarning, "declared="+period); len(got) != 1 {
					t.Errorf("with a period of %s s, the warnings are %q", period, got)
				}
			})
		}
	}
}

func TestDeniedLongerPeriodHoldsBackOnlyWhatOpensTheQueue(t *testing.T) {
	t.Parallel()
	d := withPeriodFirst("q", fortnight)
	withHistory(t, startingWith(d, nil), func(t *testing.T, s *stack) {
		denied, allow := s.denyAltering("/local/q")
		s.declareDenied(d)
		s.wantRestApplied("q")
		s.wantDeniedPeriods("queue q")

		u := s.urlOf("q")
		s.sendBodies(u, "sent")
		if got := s.attributes(u)["ApproximateNumberOfMessages"]; got != "3" {
			t.Errorf("the queue counts %v messages, want the 3 that it will deliver", got)
		}
		s.wantFound("q", "", "old", "new", "sent")
		if got := s.viewOf("q").Counts.Waiting; got != 3 {
			t.Errorf("the view counts %d messages, want 3", got)
		}

		before := denied.Load()
		for action, params := range map[string]object{
			"ReceiveMessage":          {"QueueUrl": u},
			"DeleteMessage":           {"QueueUrl": u, "ReceiptHandle": "x"},
			"ChangeMessageVisibility": {"QueueUrl": u, "ReceiptHandle": "x", "VisibilityTimeout": 0},
			"PurgeQueue":              {"QueueUrl": u},
		} {
			if s.attempt(action, params, http.StatusServiceUnavailable) {
				t.Errorf("%s is served", action)
			}
		}
		if _, _, err := s.server.EndOffsets(t.Context(), "q"); !errors.Is(err, gateway.ErrPeriodDenied) {
			t.Errorf("the start of a move task gets %v", err)
		}
		edit := admin.Edit{Action: "delete", All: true, MessageQuery: admin.MessageQuery{Limit: 10}}
		if _, err := s.server.Overview().EditMessages(t.Context(), "q", edit); !strings.Contains(fmt.Sprint(err), "is denied") {
			t.Errorf("an operator's deletion gets %v", err)
		}
		if n := denied.Load() - before; n != 1 {
			t.Errorf("the requests have caused %d attempts to alter the topic, want 1", n)
		}

		testcheck.Elapse(10 * time.Second)
		s.wantNeverOpened("q")

		allow()
		s.wantDrained("q", "old", "new", "sent")
		s.wantDeniedPeriods()
	})
}

// A task that resumes after a restart begins with a move, and not with EndOffsets.
func TestDeniedLongerPeriodHoldsBackMoves(t *testing.T) {
	t.Parallel()
	d := declaredQueue("q", settings{retentionPeriod: fortnight})
	withHistory(t, startingWith(d, nil), func(t *testing.T, s *stack) {
		s.create("target", nil)
		_, allow := s.denyAltering("/local/q")
		s.declareDenied(d)

		if moved, err := s.server.MoveMessages(t.Context(), "q", "target", 10); !errors.Is(err, gateway.ErrPeriodDenied) {
			t.Errorf("moved %d messages with the error %v, want ErrPeriodDenied", moved, err)
		}
		testcheck.Elapse(10 * time.Second)
		s.wantNeverOpened("q")

		allow()
		s.wantDrained("q", "old", "new")
	})
}

func TestDeniedLongerPeriodHoldsBackFIFOSends(t *testing.T) {
	t.Parallel()
	d := declaredQueue("q.fifo", settings{retentionPeriod: fortnight})
	inBubble(t, startingWith(d, new(testcheck.Log)), func(t *testing.T, s *stack) {
		s.denyAltering("/local/q.fifo")
		s.makeTopic("/local/q.fifo", 1, defaultConsumer)
		s.declareDenied(d)

		send := object{"QueueUrl": "q.fifo", "MessageBody": "m", "MessageGroupId": "g", "MessageDeduplicationId": "1"}
		if s.attempt("SendMessage", send, http.StatusServiceUnavailable) {
			t.Error("the send is served")
		}
		s.wantNeverOpened("q.fifo")
	})
}

func TestDeniedPeriodIsRetriedAlone(t *testing.T) {
	t.Parallel()
	d := withPeriodFirst("q", fortnight)
	inBubble(t, startingWith(d, new(testcheck.Log)), func(t *testing.T, s *stack) {
		s.create("q", nil)
		s.sendBodies(s.urlOf("q"), "m")
		_, allow := s.denyAltering("/local/q")
		s.declareDenied(d)
		s.wantRestApplied("q")
		s.wantDrained("q", "m") // A queue in use is not held back.

		s.call("SetQueueAttributes", object{"QueueUrl": "q", "Attributes": object{"VisibilityTimeout": "5"}})
		time.AfterFunc(10*time.Second, allow)
		s.server.RetryDeniedPeriods(t.Context())

		s.wantAttribute("q", retentionPeriod, fortnight)
		s.wantAttribute("q", "VisibilityTimeout", "5")
		s.wantDeniedPeriods()
	})
}

func TestAppliedPeriodDoesNotEndTheRetriesOfAnother(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		var d declarations
		for _, name := range []string{"a", "b"} {
			s.create(name, nil)
			d.queues = append(d.queues, gateway.Declaration{Name: name, Attributes: settings{retentionPeriod: fortnight}})
		}

		// Both declarations are denied, and so is the first retry, whichever queue it is for.
		var attempts atomic.Int64
		s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if p.Direction == topicd.FromClient && p.Method == "AlterTopic" && attempts.Add(1) <= 3 {
				f.Status = Ydb.StatusIds_UNAUTHORIZED
			}
			return f
		})
		s.declareDenied(d)
		s.wantDeniedPeriods("queue a", "queue b")

		s.server.RetryDeniedPeriods(t.Context())
		s.wantAttribute("a", retentionPeriod, fortnight)
		s.wantAttribute("b", retentionPeriod, fortnight)
	})
}

func TestRetryLeavesThePeriodThatAClientHasSet(t *testing.T) {
	t.Parallel()
	withHistory(t, parts{}, func(t *testing.T, s *stack) {
		_, allow := s.denyAltering("/local/q")
		s.declareDenied(declaredQueue("q", settings{retentionPeriod: fortnight}))
		allow()

		s.call("SetQueueAttributes", object{"QueueUrl": "q", "Attributes": object{retentionPeriod: "604800"}})
		s.server.RetryDeniedPeriods(t.Context())
		s.wantAttribute("q", retentionPeriod, "604800")
	})
}

func TestHiddenJournalHoldsUpNoOtherDeclaration(t *testing.T) {
	t.Parallel()
	withHistory(t, parts{}, func(_ *testing.T, s *stack) {
		s.messages(s.urlOf("q"), nil)
		s.rejectJournal("q", Ydb.StatusIds_SCHEME_ERROR)

		s.declareDenied(withPeriodFirst("q", fortnight))
		s.wantRestApplied("q")
	})
}
