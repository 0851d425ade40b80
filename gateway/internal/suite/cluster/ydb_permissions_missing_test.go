package cluster_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// deny makes some methods respond as YDB does when the caller lacks permission.
func deny(methods ...string) func(topicd.Passing) topicd.Fault {
	return func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && slices.Contains(methods, p.Method) {
			return topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
		}
		return topicd.Fault{}
	}
}

// If the gateway may not create anything in the database, it waits for the permission and reports
// what it could not create.
func TestNothingMayBeCreated(t *testing.T) {
	t.Parallel()
	log, allow := new(testcheck.Log), func() {}
	teststack.Run(t, teststack.Options{Log: log, Control: func(c *topicd.Control) {
		allow = c.Intercept(deny("MakeDirectory", "CreateTopic", "AlterTopic"))
	}}, func(t *testing.T, s *teststack.Stack) {
		for range 3 {
			s.Succeeds("CreateQueue", object{"QueueName": "orders"}, http.StatusServiceUnavailable)
			testcheck.Elapse(20 * time.Second)
		}
		if err := s.Catalog.Ready(); err == nil || !strings.Contains(err.Error(), "creating topic /local/sqsgate/catalog: ") {
			t.Errorf("ready: %v", err)
		}
		if lines := log.Lines("creating topic /local/sqsgate/catalog: ", "UNAUTHORIZED"); len(lines) != 1 || len(log.Lines()) != 1 {
			t.Errorf("log:\n%s", strings.Join(log.Lines(), "\n"))
		}
		allow()
		testcheck.Elapse(5 * time.Second)
		s.CreateQueue("orders", nil)
	})
}

// If only the creation of a queue is denied, a later request or the gateway itself completes it.
func TestNoQueueMayBeCreated(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("first", nil)
		allow := s.Control.Intercept(deny("MakeDirectory", "CreateTopic"))
		for range 3 {
			for _, name := range []string{"a", "below/b"} {
				if s.Succeeds("CreateQueue", object{"QueueName": name}, http.StatusServiceUnavailable) {
					t.Errorf("%s was made", name)
				}
			}
			testcheck.Elapse(5 * time.Minute)
		}
		for _, path := range []string{"creating topic /local/sqsgate/journal/a__", "creating topic /local/sqsgate/journal/below_2fb__"} {
			if len(log.Lines(path, "UNAUTHORIZED")) == 0 {
				t.Errorf("no line says that %s could not be made", path)
			}
		}
		if n := len(log.Lines()); n > 6 {
			t.Errorf("%d lines:\n%s", n, strings.Join(log.Lines(), "\n"))
		}
		allow()
		s.CreateQueue("a", nil)
		testcheck.Elapse(5 * time.Minute)
		s.Call("SendMessage", object{"QueueUrl": s.QueueURL("below/b"), "MessageBody": "x"})
	})
}

// hide makes the server respond as YDB does for a topic that the caller may no longer see.
func hide(topic string) func(topicd.Passing) topicd.Fault {
	return func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && about(p.Message, topic) {
			return topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
		}
		return topicd.Fault{}
	}
}

// The gateway recovers after the permissions on its own topics are revoked and restored.
func TestStateIsHidden(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, of := range []string{"journal", "catalogue"} {
		t.Run(of, func(t *testing.T) {
			t.Parallel()
			log := new(testcheck.Log)
			teststack.Run(t, teststack.Options{Log: log, Catalog: func(o *catalog.Options) { o.RefreshInterval = time.Second }}, func(t *testing.T, s *teststack.Stack) {
				u := s.CreateQueue("orders", object{"VisibilityTimeout": "0"})
				s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "deleted"})
				s.Call("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": s.Receive(u, nil)[0]["ReceiptHandle"]})
				s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "kept"})
				s.Receive(u, nil)
				topic := map[string]string{"journal": s.JournalPath("orders"), "catalogue": "/local/sqsgate/catalog"}[of]
				show := s.Control.Intercept(hide(topic))
				s.Control.KillSessions(topic)
				for range 10 {
					s.Succeeds("ReceiveMessage", object{"QueueUrl": u}, http.StatusServiceUnavailable)
					s.Succeeds("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"DelaySeconds": "0"}}, http.StatusServiceUnavailable)
					testcheck.Elapse(time.Minute)
				}
				if lines := log.Lines(topic); len(lines) == 0 || len(log.Lines()) > 12 {
					t.Errorf("log:\n%s", strings.Join(log.Lines(), "\n"))
				}
				show()
				testcheck.Elapse(time.Minute)
				s.Succeeds("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"DelaySeconds": "0"}})
				list := s.Receive(u, object{"MaxNumberOfMessages": 10, "AttributeNames": []string{"All"}})
				if len(list) != 1 || list[0]["Body"] != "kept" || teststack.Nested(list[0], "Attributes")["ApproximateReceiveCount"] == "1" {
					t.Errorf("received %v", list)
				}
				t.Logf("log:\n%s", strings.Join(log.Lines(), "\n"))
			})
		})
	}
}

// about reports whether a request of any kind names the topic.
func about(m proto.Message, topic string) bool {
	switch m := m.(type) {
	case *Ydb_Topic.StreamWriteMessage_FromClient:
		return m.GetInitRequest().GetPath() == topic
	case *Ydb_Topic.StreamReadMessage_FromClient:
		return slices.ContainsFunc(m.GetInitRequest().GetTopicsReadSettings(), func(t *Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings) bool {
			return t.GetPath() == topic
		})
	case *Ydb_Topic.CreateTopicRequest:
		return false // any caller that may create topics learns that a topic exists
	case interface{ GetPath() string }:
		return m.GetPath() == topic
	}
	return false
}
