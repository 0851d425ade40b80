package sqs_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// The journal of a deleted queue is removed even if the deleting process stopped before it
// could do so. The catalog record is enough.
func TestJournalOfADeletedQueueIsRemoved(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		u := s.CreateQueue("q", nil)
		journal := s.JournalPath("q")
		s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "x"})
		s.Receive(u, nil)
		if s.DescribeYDBTopic(journal) == nil {
			t.Fatal("there is no journal")
		}
		_, err := s.Catalog.Delete(t.Context(), "q") // the first thing that DeleteQueue does
		testcheck.Must(t, err)
		testcheck.Elapse(5 * time.Minute)
		if s.DescribeYDBTopic(journal) != nil {
			t.Error("the journal is there five minutes after the queue was deleted")
		}
	})
}

// The journal of a new queue is described only after its creation. CreateQueue succeeds even if that
// call fails, and no retry spends the schema quota on another create.
func TestNewJournalIsCreatedOnce(t *testing.T) {
	for _, status := range []Ydb.StatusIds_StatusCode{Ydb.StatusIds_UNAVAILABLE, Ydb.StatusIds_UNAUTHORIZED} {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			var creates, describes atomic.Int32
			s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				switch {
				case p.Direction != topicd.FromClient || !strings.Contains(p.Path, "/journal/"):
				case p.Method == "CreateTopic":
					creates.Add(1)
				case p.Method == "DescribeTopic" && describes.Add(1) == 1:
					return topicd.Fault{Status: status}
				}
				return topicd.Fault{}
			})
			u := s.CreateQueue("q", nil)
			s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "x"})
			if got := s.Receive(u, nil); len(got) != 1 || creates.Load() != 1 {
				t.Errorf("%v: received %v after %d creates of the journal", status, got, creates.Load())
			}
		})
	}
}
