package admin_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/codec"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// fail submits a form that must be rejected with a text.
func fail(v *teststack.Browser, path, want string, pairs ...string) {
	v.T.Helper()
	form := url.Values{"csrf": {v.CSRF()}}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	if got := teststack.PageText(v.Request(http.StatusBadRequest, path, form).Body.String()); !strings.Contains(got, want) {
		v.T.Errorf("%s does not show %q after %q: %.1500s", path, want, pairs, got)
	}
}

func TestConsoleCreatesAReceiveOnlyQueue(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		testcheck.Must(t, s.Catalog.Await(t.Context())) // It creates its own topic.
		before := s.PathsBelow("/local")
		fail(v, "/ui/", "There is no topic named orders", "do", "create", "name", "orders@audit", "type", "fifo")
		if after := s.PathsBelow("/local"); !slices.Equal(before, after) {
			t.Errorf("the rejected form has changed the paths from %q to %q", before, after)
		}

		s.CreateYDBTopic("/local/orders", 1)
		created := v.Post("/ui/", "do", "create", "name", "orders@audit", "type", "fifo")
		v.WantPage(http.StatusOK, created, "The queue was created. ", "orders@audit.fifo FIFO Receive-only")
		s.WantConsumers("/local/orders", "audit.fifo")
		v.WantPage(http.StatusOK, "/ui/", "orders@audit.fifo FIFO Receive-only")
		fail(v, "/ui/queues/orders@audit.fifo", "Messages cannot be sent to this queue", "do", "send", "body", "x")

		s.AddChangefeed("/local/shop/orders/feed")
		s.CreateQueue("shop/orders/feed", nil)
		for _, path := range []string{created, "/ui/queues/shop~orders~feed"} {
			if strings.Contains(v.WantPage(http.StatusOK, path, "Receive-only"), `id="send"`) {
				t.Errorf("%s offers a send", path)
			}
		}

		v.WantPage(http.StatusOK, v.Post("/ui/", "do", "create", "name", "orders@billing"), "The queue was created. ")
		v.WantPage(http.StatusOK, v.Post("/ui/", "do", "create", "name", "ordres@billing"), "The queue was created with a new topic")
		v.WantPage(http.StatusOK, v.Post("/ui/", "do", "create", "name", "ordres@audit"), "The queue was created. ")
	})
}

func TestConsoleShowsTheProducerAndTheMetadata(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q", nil)
		s.WriteRecords("/local/q", 0, "<b>writer", codec.Record{Codec: codec.Raw, Data: []byte("x"), Metadata: []codec.Item{
			{Key: "__key", Value: []byte("group")},
			{Key: "<i>", Value: []byte("a\x1b")},
			{Key: "id", Value: []byte{0xff, 0}},
			{Key: "an id", Value: []byte{0xff, 0}},
			{Key: "__delay_seconds", Value: []byte("soon")},
			{Key: "message_deduplication_id", Value: []byte("d")},
		}})
		v := s.OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, "/ui/queues/q/messages/0/0",
			`Producer <b>writer Message attributes id Binary /wA= Other metadata <i> a\x1b an id base64 /wA= __delay_seconds soon message_deduplication_id d `)

		s.Send(url, "sent")
		if strings.Contains(v.WantPage(http.StatusOK, "/ui/queues/q/messages/0/1", "Producer"), "Other metadata") {
			t.Error("the gateway's own items are shown")
		}
	})
}

const droppedNotice = "The message was dropped as a duplicate."

func wantSend(v *teststack.Browser, path, do, id, want string) {
	v.T.Helper()
	v.WantPage(http.StatusOK, v.Post(path, "do", do, "body", "x", "MessageGroupId", "g", "MessageDeduplicationId", id), want)
}

func TestConsoleReportsADroppedDuplicate(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		wantSend(v, "/ui/queues/q.fifo", "send", "1", "The message was sent.")
		wantSend(v, "/ui/queues/q.fifo", "send", "1", droppedNotice)
		wantSend(v, "/ui/queues/q.fifo", "send", "2", "The message was sent.")

		v.Post("/ui/topics", "do", "create-topic", "name", "t.fifo", "type", "fifo")
		wantSend(v, "/ui/topics/t.fifo", "publish", "1", "The message was published.")
		wantSend(v, "/ui/topics/t.fifo", "publish", "1", droppedNotice)
	})
}

func TestConsoleReportsADuplicateAtEveryGateway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbShards": "2", "DeduplicationScope": "messageGroup"})
		a, b := f.All[0].OpenConsole(console.Options{}), f.All[1].OpenConsole(console.Options{})
		wantSend(a, "/ui/queues/q.fifo", "send", "1", "The message was sent.")
		wantSend(b, "/ui/queues/q.fifo", "send", "1", droppedNotice)
		wantSend(b, "/ui/queues/q.fifo", "send", "2", "The message was sent.")
		wantSend(a, "/ui/queues/q.fifo", "send", "2", droppedNotice)
	})
}

func TestConsoleFieldsTakeAnARN(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{Endpoint: "http://localhost:9324"})
		s.CreateQueue("dead", nil)
		s.CreateQueue("other", nil)
		s.CreateQueue("other.fifo", object{"FifoQueue": "true"})

		page := v.WantPage(http.StatusOK, v.Post("/ui/", "do", "create", "name", "q", "deadLetterQueue", teststack.QueueARNPrefix+"dead", "maxReceiveCount", "1"), "Dead letters dead")
		if want := `<datalist id="queue-names"><option value="dead"><option value="other"></datalist>`; !strings.Contains(page, want) {
			t.Errorf("the page does not have the suggestions %s", want)
		}

		saved := v.Post("/ui/queues/q", "do", "attributes", "deadLetterQueue", "http://localhost:9324/000000000000/other", "maxReceiveCount", "1")
		v.WantPage(http.StatusOK, saved, "Dead letters other")
		fail(v, "/ui/queues/q", "is not a queue of this server", "do", "attributes", "deadLetterQueue", "arn:aws:sqs:eu-west-1:111111111111:dead")

		v.Post("/ui/topics", "do", "create-topic", "name", "t")
		v.WantPage(http.StatusOK, v.Post("/ui/topics/t", "do", "subscribe", "queue", teststack.QueueARNPrefix+"q", "deadLetterQueue", teststack.QueueARNPrefix+"dead"), "q Dead-letter queue: dead")
		v.WantPage(http.StatusOK, "/ui/?q="+teststack.QueueARNPrefix+"other.fifo", "other.fifo FIFO")
	})
}
