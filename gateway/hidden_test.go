package gateway_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

// While the permissions on its topic are revoked, a queue is unavailable and reports why. Once
// they are restored, it still has its attributes, receive counts and deletes.
func TestPermissionsRevokedAndRestored(t *testing.T) {
	t.Parallel()
	p := parts{catalog: func(o *catalog.Options) { o.RefreshInterval = 20 * time.Millisecond }}
	inBubble(t, p, func(t *testing.T, s *stack) {
		q := s.create("orders", object{"VisibilityTimeout": "0"})
		s.call("SendMessage", object{"QueueUrl": q, "MessageBody": "deleted"})
		s.call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": s.messages(q, nil)[0]["ReceiptHandle"]})
		s.call("SendMessage", object{"QueueUrl": q, "MessageBody": "a"})
		if got := s.messages(q, nil); len(got) != 1 {
			t.Fatalf("received %v", got)
		}
		const topic = "/local/orders"
		restore := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			of, ok := p.Message.(interface{ GetPath() string })
			if ok && p.Direction == topicd.FromClient && of.GetPath() == topic && strings.HasPrefix(p.Method, "Describe") {
				return topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
			}
			return topicd.Fault{}
		})
		defer restore()
		if n := s.control.KillSessions(topic); n == 0 {
			t.Fatal("nothing reads the topic")
		}
		testcheck.Eventually(t, 10*time.Second, "the consumer finds the topic missing", func() bool { return s.consumer.Ready() != nil })
		var hidden *catalog.HiddenError
		testcheck.Eventually(t, 10*time.Second, "the queue is in trouble", func() bool {
			got, err := s.send(t.Context(), s.request("ReceiveMessage", object{"QueueUrl": q}))
			testcheck.Must(t, err)
			if got.status != http.StatusServiceUnavailable {
				t.Fatalf("a receive is answered %d %s", got.status, got.body)
			}
			return errors.As(s.catalog.Troubles(), &hidden)
		})
		if hidden.Topic != topic {
			t.Errorf("hidden: %v", hidden)
		}
		testcheck.Sleep(100 * time.Millisecond) // scans continue meanwhile
		if !s.catalog.Has("orders") {
			t.Fatal("the queue was orphaned")
		}
		restore()
		testcheck.Eventually(t, 10*time.Second, "the queue is served", func() bool { return s.catalog.Troubles() == nil })
		var got []object
		testcheck.Eventually(t, 10*time.Second, "the message comes back", func() bool {
			r, err := s.send(t.Context(), s.request("ReceiveMessage", object{"QueueUrl": q, "AttributeNames": []string{"All"}, "MaxNumberOfMessages": 10}))
			testcheck.Must(t, err)
			if r.status == http.StatusOK {
				got = s.messages(q, object{"AttributeNames": []string{"All"}, "MaxNumberOfMessages": 10})
			}
			return len(got) > 0
		})
		if len(got) != 1 || got[0]["Body"] != "a" || member(got[0], "Attributes")["ApproximateReceiveCount"] == "1" {
			t.Errorf("received %v", got)
		}
		attributes := member(s.call("GetQueueAttributes", object{"QueueUrl": q, "AttributeNames": []string{"All"}}), "Attributes")
		if attributes["VisibilityTimeout"] != "0" {
			t.Errorf("attributes %v", attributes)
		}
	})
}
