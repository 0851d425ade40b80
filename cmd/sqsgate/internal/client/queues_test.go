package client

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sqsgate/gateway/admin"
)

func TestQueuesPrintsDepth(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("depth") != "true" {
			t.Errorf("the request %s does not ask for the depth", r.URL)
		}
		_, _ = io.WriteString(w, `{"version": 1, "queues": [
			{"name": "a", "topic": "/local/a", "trouble": "none", "depth": {"waiting": 5, "in_flight": 1, "delayed": 2, "oldest_message_age_seconds": 61.5}},
			{"name": "b", "topic": "/local/b", "trouble": "timeout", "depth": null}]}`)
	}))
	defer web.Close()
	var out bytes.Buffer
	if err := (&QueuesCommand{AdminPort: AdminPort{Admin: web.URL}}).Run(t.Context(), Streams{Stdout: &out}); err != nil {
		t.Fatal(err)
	}
	const want = `QUEUE  TOPIC     OWNER  OPEN   VISIBLE  IN FLIGHT  DELAYED  OLDEST  ERROR
a      /local/a  -      false  5        1          2        1m1s    none
b      /local/b  -      false  -        -          -        -       timeout
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestQueuePrintsTopicSettings(t *testing.T) {
	var out bytes.Buffer
	printQueue(&out, "a", &admin.Queue{Attributes: map[string]string{
		"YdbTopicRetentionSeconds": "3600", "YdbMaxActivePartitions": "10\x1b", "DelaySeconds": "0",
		"MessageRetentionPeriod": "600", "VisibilityTimeout": "30",
	}})
	const want = "counted: false\nMessageRetentionPeriod: 600\nVisibilityTimeout: 30\nYdbMaxActivePartitions: 10\\x1b\nYdbTopicRetentionSeconds: 3600\n\n"
	if !strings.Contains(out.String(), want) {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestQueueShowsItsWarnings(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	printQueue(&out, "a", &admin.Queue{Warnings: []string{"too few\x1b"}})
	if want := `warning: "too few\x1b"`; !strings.Contains(out.String(), want) {
		t.Errorf("the output lacks %s:\n%s", want, &out)
	}
}

func TestQueueSaysWhetherItIsLoaded(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]string{
		admin.StateOpen:    "a is loaded: 0 visible",
		admin.StateOpening: "a is loading: 0 visible",
		admin.StateClosed:  "a is not loaded here: 0 visible",
	} {
		var out strings.Builder
		printQueue(&out, "a", &admin.Queue{State: state})
		if !strings.HasPrefix(out.String(), want) {
			t.Errorf("the output does not begin with %q:\n%s", want, &out)
		}
	}
}

func TestQueueNamesItsSNSTopics(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	printQueue(&out, "a", &admin.Queue{SNSTopics: []string{"orders", "odd\x1b"}, SNSTopicsOmitted: 3})

	const want = `subscribed to the SNS topic orders
subscribed to the SNS topic odd\x1b
further SNS topics that are not listed: 3
`
	if !strings.Contains(out.String(), want) {
		t.Errorf("got %q, want %q in it", &out, want)
	}
}
