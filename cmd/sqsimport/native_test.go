package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
)

// nativeQueue returns a queue of YDB's own SQS with one message.
func nativeQueue(topic, consumer string, fifo bool) *stubQueue {
	path := fmt.Sprintf("/v1/5//Root/%d/%s/%d/%s", len(topic), topic, len(consumer), consumer)
	if fifo {
		path += ".fifo"
	}

	return &stubQueue{
		path:       path,
		attributes: map[string]string{"QueueArn": "yrn:ya:sqs:ru-central1::" + path, "FifoQueue": strconv.FormatBool(fifo), "ContentBasedDeduplication": "false"},
		messages:   []object{stubMessage(topic, object{"MessageGroupId": "g"})},
	}
}

func TestImportFromYDBsOwnSQS(t *testing.T) {
	dead := nativeQueue("dead", api.DefaultConsumer, false)
	jobs := nativeQueue("shop/jobs", api.DefaultConsumer, false)
	jobs.attributes["RedrivePolicy"] = migrate.RedrivePolicy(dead.attributes["QueueArn"], 3)
	from := newStub(t, dead, jobs,
		nativeQueue("trades.fifo", "audit", true),
		nativeQueue("ordered", api.DefaultConsumer, true),
		nativeQueue("events", "a", false),
		nativeQueue("events", "b", false),
	)
	to := newServer(t, "")

	configuration, notes, err := moveMessages(t.Context(), from.server, to)
	const want = `region: ru-central1
queues:
  - name: dead
  - name: shop/jobs
    attributes:
      RedrivePolicy: '{"deadLetterTargetArn":"arn:aws:sqs:ru-central1:000000000000:dead","maxReceiveCount":3}'
  - name: trades.fifo@audit
  - name: events@a
  - name: events@b
`
	if diff := cmp.Diff(want, configuration); diff != "" {
		t.Errorf("the configuration (-want +got):\n%s", diff)
	}
	for _, note := range []string{`"ordered" is left out: it is a FIFO queue`, "would deliver its deleted messages again"} {
		if strings.Count(notes, note) != 1 {
			t.Errorf("want %q once in the notes:\n%s", note, notes)
		}
	}

	wantError(t, err, `queue "ordered": its messages stay at the source`)
	wantError(t, err, "2 queues share the topic events at the source")
	for name, body := range map[string]string{"dead": "de", "shop/jobs": "sh", "trades.fifo@audit": "tr", "events@a": ""} {
		to.wantBodies(name, body)
	}
}

// The embedded server has no shared consumers, so the target is a stand-in that gives the gateway's error.
func TestNoQueueIsCreatedOnTheTopicOfYDBsOwnSQS(t *testing.T) {
	from := newStub(t, nativeQueue("jobs", api.DefaultConsumer, false))
	to := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if action := r.Header.Get("X-Amz-Target"); action != "AmazonSQS.ListQueueTags" {
			t.Errorf("the target got %s", action)
		}
		w.Header().Set("X-Amzn-Query-Error", "AWS.SimpleQueueService.UnsupportedOperation;Sender")
		http.Error(w, `{"__type":"com.amazonaws.sqs#UnsupportedOperation"}`, http.StatusBadRequest)
	}))
	defer to.Close()

	_, _, err := moveMessages(t.Context(), from.server, &server{url: to.URL})
	wantError(t, err, "the target serves the topic of the source's queue jobs")
}
