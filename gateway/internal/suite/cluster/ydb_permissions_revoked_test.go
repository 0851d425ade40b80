package cluster_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// While the permissions on its topic are revoked, a queue is unavailable and reports why. Once
// they are restored, it still has its attributes, receive counts and deletes.
func TestPermissionsRevokedAndRestored(t *testing.T) {
	t.Parallel()
	p := teststack.Options{Catalog: func(o *catalog.Options) { o.RefreshInterval = 20 * time.Millisecond }}
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("orders", object{"VisibilityTimeout": "0"})
		s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "deleted"})
		s.Call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": s.Receive(q, nil)[0]["ReceiptHandle"]})
		s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "a"})
		if got := s.Receive(q, nil); len(got) != 1 {
			t.Fatalf("received %v", got)
		}
		const topic = "/local/orders"
		restore := s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			of, ok := p.Message.(interface{ GetPath() string })
			if ok && p.Direction == topicd.FromClient && of.GetPath() == topic && strings.HasPrefix(p.Method, "Describe") {
				return topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
			}
			return topicd.Fault{}
		})
		defer restore()
		if n := s.Control.KillSessions(topic); n == 0 {
			t.Fatal("nothing reads the topic")
		}
		testcheck.Eventually(t, 10*time.Second, "the consumer finds the topic missing", func() bool { return s.Consumer.Ready() != nil })
		var hidden *catalog.HiddenError
		testcheck.Eventually(t, 10*time.Second, "the queue is in trouble", func() bool {
			got, err := s.Do(t.Context(), s.Request("ReceiveMessage", object{"QueueUrl": q}))
			testcheck.Must(t, err)
			if got.Status != http.StatusServiceUnavailable {
				t.Fatalf("a receive is answered %d %s", got.Status, got.Body)
			}
			return errors.As(s.Catalog.Errors(), &hidden)
		})
		if hidden.Topic != topic {
			t.Errorf("hidden: %v", hidden)
		}
		testcheck.Sleep(100 * time.Millisecond) // scans continue meanwhile
		if !s.Catalog.Has("orders") {
			t.Fatal("the queue was orphaned")
		}
		restore()
		testcheck.Eventually(t, 10*time.Second, "the queue is served", func() bool { return s.Catalog.Errors() == nil })
		var got []object
		testcheck.Eventually(t, 10*time.Second, "the message comes back", func() bool {
			r, err := s.Do(t.Context(), s.Request("ReceiveMessage", object{"QueueUrl": q, "AttributeNames": []string{"All"}, "MaxNumberOfMessages": 10}))
			testcheck.Must(t, err)
			if r.Status == http.StatusOK {
				got = s.Receive(q, object{"AttributeNames": []string{"All"}, "MaxNumberOfMessages": 10})
			}
			return len(got) > 0
		})
		if len(got) != 1 || got[0]["Body"] != "a" || teststack.Nested(got[0], "Attributes")["ApproximateReceiveCount"] == "1" {
			t.Errorf("received %v", got)
		}
		attributes := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": q, "AttributeNames": []string{"All"}}), "Attributes")
		if attributes["VisibilityTimeout"] != "0" {
			t.Errorf("attributes %v", attributes)
		}
	})
}
