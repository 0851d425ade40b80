package gateway_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/codec"
	"sqsgate/gateway/internal/console"
	"sqsgate/internal/testcheck"
)

// fail submits a form that must be rejected with a text.
func (v *visitor) fail(path, want string, pairs ...string) {
	v.t.Helper()
	form := url.Values{"csrf": {v.csrf()}}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	if got := pageText(v.request(http.StatusBadRequest, path, form).Body.String()); !strings.Contains(got, want) {
		v.t.Errorf("%s does not show %q after %q: %.1500s", path, want, pairs, got)
	}
}

func TestConsoleCreatesAReceiveOnlyQueue(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		v := s.visit(console.Options{})
		testcheck.Must(t, s.catalog.Await(t.Context())) // It creates its own topic.
		before := s.pathsBelow("/local")
		v.fail("/ui/", "There is no topic named orders", "do", "create", "name", "orders@audit", "type", "fifo")
		if after := s.pathsBelow("/local"); !slices.Equal(before, after) {
			t.Errorf("the rejected form has changed the paths from %q to %q", before, after)
		}

		s.makeTopic("/local/orders", 1)
		created := v.post("/ui/", "do", "create", "name", "orders@audit", "type", "fifo")
		v.see(http.StatusOK, created, "The queue was created. ", "orders@audit.fifo FIFO Receive-only")
		s.wantConsumers("/local/orders", "audit.fifo")
		v.see(http.StatusOK, "/ui/", "orders@audit.fifo FIFO Receive-only")
		v.fail("/ui/queues/orders@audit.fifo", "Messages cannot be sent to this queue", "do", "send", "body", "x")

		s.addChangefeed("/local/shop/orders/feed")
		s.create("shop/orders/feed", nil)
		for _, path := range []string{created, "/ui/queues/shop~orders~feed"} {
			if strings.Contains(v.see(http.StatusOK, path, "Receive-only"), `id="send"`) {
				t.Errorf("%s offers a send", path)
			}
		}

		v.see(http.StatusOK, v.post("/ui/", "do", "create", "name", "orders@billing"), "The queue was created. ")
		v.see(http.StatusOK, v.post("/ui/", "do", "create", "name", "ordres@billing"), "The queue was created with a new topic")
		v.see(http.StatusOK, v.post("/ui/", "do", "create", "name", "ordres@audit"), "The queue was created. ")
	})
}

func TestConsoleShowsTheProducerAndTheMetadata(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		url := s.create("q", nil)
		s.write("/local/q", 0, "<b>writer", codec.Record{Codec: codec.Raw, Data: []byte("x"), Metadata: []codec.Item{
			{Key: "__key", Value: []byte("group")},
			{Key: "<i>", Value: []byte("a\x1b")},
			{Key: "id", Value: []byte{0xff, 0}},
			{Key: "__delay_seconds", Value: []byte("soon")},
			{Key: "message_deduplication_id", Value: []byte("d")},
		}})
		v := s.visit(console.Options{})
		v.see(http.StatusOK, "/ui/queues/q/messages/0/0",
			`Producer <b>writer Other metadata <i> a\x1b id base64 /wA= __delay_seconds soon message_deduplication_id d `)

		s.sendBodies(url, "sent")
		if strings.Contains(v.see(http.StatusOK, "/ui/queues/q/messages/0/1", "Producer"), "Other metadata") {
			t.Error("the gateway's own items are shown")
		}
	})
}

const droppedNotice = "The message was dropped as a duplicate."

func (v *visitor) wantSend(path, do, id, want string) {
	v.t.Helper()
	v.see(http.StatusOK, v.post(path, "do", do, "body", "x", "MessageGroupId", "g", "MessageDeduplicationId", id), want)
}

func TestConsoleReportsADroppedDuplicate(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		v := s.visit(console.Options{})
		s.create("q.fifo", object{"FifoQueue": "true"})
		v.wantSend("/ui/queues/q.fifo", "send", "1", "The message was sent.")
		v.wantSend("/ui/queues/q.fifo", "send", "1", droppedNotice)
		v.wantSend("/ui/queues/q.fifo", "send", "2", "The message was sent.")

		v.post("/ui/topics", "do", "create-topic", "name", "t.fifo")
		v.wantSend("/ui/topics/t.fifo", "publish", "1", "The message was published.")
		v.wantSend("/ui/topics/t.fifo", "publish", "1", droppedNotice)
	})
}

func TestConsoleReportsADuplicateAtEveryGateway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		f.all[0].create("q.fifo", object{"FifoQueue": "true", "YdbShards": "2", "DeduplicationScope": "messageGroup"})
		a, b := f.all[0].visit(console.Options{}), f.all[1].visit(console.Options{})
		a.wantSend("/ui/queues/q.fifo", "send", "1", "The message was sent.")
		b.wantSend("/ui/queues/q.fifo", "send", "1", droppedNotice)
		b.wantSend("/ui/queues/q.fifo", "send", "2", "The message was sent.")
		a.wantSend("/ui/queues/q.fifo", "send", "2", droppedNotice)
	})
}

func TestConsoleFieldsTakeAnARN(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		v := s.visit(console.Options{Endpoint: "http://localhost:9324"})
		s.create("dead", nil)
		s.create("other", nil)
		s.create("other.fifo", object{"FifoQueue": "true"})

		page := v.see(http.StatusOK, v.post("/ui/", "do", "create", "name", "q", "deadLetterQueue", arnPrefix+"dead", "maxReceiveCount", "1"), "Dead letters dead")
		if want := `<datalist id="queue-names"><option value="dead"><option value="other"></datalist>`; !strings.Contains(page, want) {
			t.Errorf("the page does not have the suggestions %s", want)
		}

		saved := v.post("/ui/queues/q", "do", "attributes", "deadLetterQueue", "http://localhost:9324/000000000000/other", "maxReceiveCount", "1")
		v.see(http.StatusOK, saved, "Dead letters other")
		v.fail("/ui/queues/q", "is not a queue of this server", "do", "attributes", "deadLetterQueue", "arn:aws:sqs:eu-west-1:111111111111:dead")

		v.post("/ui/topics", "do", "create-topic", "name", "t")
		v.see(http.StatusOK, v.post("/ui/topics/t", "do", "subscribe", "queue", arnPrefix+"q", "deadLetterQueue", arnPrefix+"dead"), "q Dead-letter queue: dead")
		v.see(http.StatusOK, "/ui/?q="+arnPrefix+"other.fifo", "other.fifo FIFO")
	})
}
