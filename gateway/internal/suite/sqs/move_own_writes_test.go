package sqs_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// A copyRoute prepares to bring the message "copy" from the queue "source" into the queue "target", and returns the
// function that starts the transfer.
type copyRoute func(s *teststack.Stack) (start func())

func copyRoutes() map[string]copyRoute {
	fillSource := func(s *teststack.Stack) {
		s.CreateQueue("source", teststack.RedriveTo("target"))
		s.Send("source", "copy")
	}
	return map[string]copyRoute{
		"dead letter": func(s *teststack.Stack) func() {
			fillSource(s)
			s.Receive("source", object{"VisibilityTimeout": 0})
			return func() { s.Receive("source", nil) }
		},
		"move task": func(s *teststack.Stack) func() {
			fillSource(s)
			s.CreateQueue("jobs", teststack.RedriveTo("source"))
			return func() { s.StartMove("source", "target", 0) }
		},
		"redrive": func(s *teststack.Stack) func() {
			fillSource(s)
			return func() { s.WantEdit("source", "redrive?all=true&to=target", admin.EditResult{Matched: 1, Changed: 1}) }
		},
		"replay": func(s *teststack.Stack) func() {
			fillSource(s)
			s.WantDrained("source", "copy")
			return func() { s.AdminCall(http.MethodPost, "source/replays?all=true&to=target", new(admin.Replay)) }
		},
		"SNS": func(s *teststack.Stack) func() {
			topic := s.CreateSNSTopic("events", nil)
			s.SubscribeRaw(topic, "target")
			testcheck.Elapse(time.Second) // A message that precedes the topic's first read counts as possibly delivered.
			return func() { s.Publish(topic, "copy") }
		},
	}
}

const targetTopic = "/local/target"

// splitTarget splits all active partitions of the queue "target".
func splitTarget(s *teststack.Stack) {
	for _, p := range s.DescribeYDBTopic(targetTopic).GetPartitions() {
		if p.GetActive() {
			testcheck.Must(s.T, s.Control.Split(targetTopic, p.GetPartitionId()))
		}
	}
}

// countHistoryReads counts the messages that begin with "history", and that the server sends from the target's topic from now on.
func countHistoryReads(s *teststack.Stack) *atomic.Int64 {
	count := new(atomic.Int64)
	s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Path != targetTopic {
			return topicd.Fault{}
		}
		response, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		for _, partition := range response.GetReadResponse().GetPartitionData() {
			for _, batch := range partition.GetBatches() {
				for _, m := range batch.GetMessageData() {
					if bytes.HasPrefix(m.GetData(), []byte("history")) {
						count.Add(1)
					}
				}
			}
		}
		return topicd.Fault{}
	})
	return count
}

// The gateway does not know that its clock is off. The copy's acknowledgement may be lost while its partition splits.
func TestCopyDoesNotRereadSplitPartitions(t *testing.T) {
	t.Parallel()
	for name, route := range copyRoutes() {
		for _, c := range []struct {
			skew    time.Duration
			lostAck bool
		}{{0, false}, {-61 * time.Minute, true}, {61 * time.Minute, true}} {
			t.Run(fmt.Sprint(name, c), func(t *testing.T) {
				t.Parallel()
				var server testfault.Clock
				server.Set(min(c.skew, 0)) // A replay would not select a message that seems to be from the future.
				opts := teststack.Options{Server: func(o *topicd.Options) { o.Clock = &server }}
				teststack.RunWithTasks(t, opts, new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
					s.CreateQueue("target", nil)
					start := route(s)
					server.Set(c.skew)
					history := slices.Repeat([]string{"history"}, 8)
					for range 2 {
						s.Send("target", history...)
						s.WantDrained("target", history...)
						splitTarget(s)
					}
					testcheck.Elapse(time.Second) // less than the clock skew that a search by time allows for

					reread := countHistoryReads(s)
					if c.lostAck {
						release := s.Control.HoldAcks(targetTopic)
						time.AfterFunc(2*time.Second, func() {
							splitTarget(s)
							s.Control.KillSessions(targetTopic)
							release()
						})
					}
					start()
					testcheck.Elapse(10 * time.Second)
					if n := reread.Load(); n != 0 {
						t.Errorf("%d old messages were read again, want none", n)
					}
					s.WantDrained("target", "copy")
				})
			})
		}
	}
}

// A subscription lags by minutes when its queue splits. Its last message is the first for the other half of the key range.
func TestLaggingSubscriptionDoesNotRereadItsDeliveries(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const count, size, delay = 60, 100 << 10, 4 * time.Second
		s.CreateQueue("target", nil)
		topic := s.CreateSNSTopic("events", nil)
		s.SubscribeRaw(topic, "target")
		var stored atomic.Int64
		var searchedFrom atomic.Pointer[time.Time]
		s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			read, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
			for _, settings := range read.GetInitRequest().GetTopicsReadSettings() {
				if settings.GetPath() == targetTopic && settings.GetReadFrom() != nil {
					searchedFrom.CompareAndSwap(nil, new(settings.GetReadFrom().AsTime()))
				}
			}
			request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
			if n := len(request.GetWriteRequest().GetMessages()); n > 0 && p.Path == targetTopic {
				f.Delay = delay
				stored.Add(int64(n))
			}
			return f
		})
		backlog := codec.Message{Body: bytes.Repeat([]byte("x"), size), GroupID: "a"}
		for range count {
			s.PublishMessages(topic, backlog)
		}
		s.PublishMessages(topic, codec.Message{Body: []byte("last"), GroupID: "b"})

		for seconds := 0; stored.Load() < count-10 && seconds < 600; seconds++ {
			testcheck.Elapse(time.Second)
		}
		split := time.Now()
		splitTarget(s)
		testcheck.Elapse(2 * time.Minute)

		// The server would send a whole storage blob in any case, so check what the gateway asks for.
		const lastDeliveries = (2<<20/size + 2) * delay
		if from := searchedFrom.Load(); from == nil || split.Sub(*from) > lastDeliveries {
			t.Errorf("the search began at %v, want at most %v before the split at %v", from, lastDeliveries, split)
		}
		s.WantVisible("target", count+1)
	})
}

// Only the gateway's record of its own writes can update the cached offsets.
func TestCountsIncludeOwnCopiesAtOnce(t *testing.T) {
	t.Parallel()
	for name, route := range copyRoutes() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.RunWithTasks(t, teststack.Options{}, new(testcheck.Log), func(_ *testing.T, s *teststack.Stack) {
				s.CreateQueue("target", nil)
				wantCopyCounted(s, route(s))
			})
		})
	}
}

func TestCountsIncludeMovesThatAnotherGatewayWasAskedFor(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"move task", "redrive"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a", "b")
				_, others := f.Owner("source")
				s := others[0].Stack
				s.CreateQueue("target", nil)
				wantCopyCounted(s, copyRoutes()[name](s))
			})
		})
	}
}

// wantCopyCounted counts the queue "target" before and after a transfer, within the time for which offsets are cached.
// The queue's owner cannot read the copy.
func wantCopyCounted(s *teststack.Stack, start func()) {
	s.T.Helper()
	s.Send("target", "earlier")
	s.WantVisible("target", 1)
	defer s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		response, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		return topicd.Fault{Drop: p.Path == targetTopic && response.GetReadResponse() != nil}
	})()
	start()
	testcheck.Elapse(2 * time.Second)
	s.WantVisible("target", 2)
}

// A replay's gateway stalls before its first write. Another one takes over and sends the copy, and the target splits.
// The first gateway then continues, but has not read the catalog since.
func TestReplacedReplayDoesNotRepeatACopyAfterASplit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a", "b")
		owner, others := f.Owner("source")
		stalled := others[0]
		owner.CreateQueue("target", nil)
		copyRoutes()["replay"](owner.Stack)
		plan := owner.PreviewReplay("source", "all=true").Plan

		var cutCatalog, mayWrite atomic.Bool
		defer stalled.YDBLink.Intercept(func(_ context.Context, path string, _ any) error {
			if path == targetTopic && !mayWrite.Load() || path == teststack.CatalogTopic && cutCatalog.Load() {
				return teststack.ErrLinkCut
			}
			return nil
		})()
		stalled.AdminCall(http.MethodPost, "source/replays?all=true&to=target&plan="+plan, new(admin.Replay))
		testcheck.Elapse(500 * time.Millisecond)
		cutCatalog.Store(true)
		if r := owner.AwaitReplay("source"); r.Status != "COMPLETED" {
			t.Fatalf("the replay is %+v, want it to be taken over and completed", r)
		}
		splitTarget(owner.Stack)
		mayWrite.Store(true)
		testcheck.Elapse(30 * time.Second)
		owner.WantFound("target", "", "copy")
	})
}
