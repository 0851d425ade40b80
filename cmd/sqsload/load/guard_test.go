package load

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/testing/testpipe"
)

// account is a server with several queues, each of which is a fake.
type account struct {
	queues   map[string]*fake
	tags     map[string]map[string]string // of the queues that exist
	unlisted bool                         // ListQueues returns nothing
	defined  string                       // the YdbDefinition of every queue

	mu      sync.Mutex
	actions []string
}

func (a *account) serve(w http.ResponseWriter, r *http.Request) {
	action := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS.")
	var body json.RawMessage
	var in struct {
		QueueUrl, QueueName, QueueNamePrefix string
		Tags                                 map[string]string
	}
	if json.NewDecoder(r.Body).Decode(&body) != nil || json.Unmarshal(body, &in) != nil {
		return
	}
	name := in.QueueName + strings.TrimPrefix(in.QueueUrl, "http://fake/0/")

	a.mu.Lock()
	a.actions = append(a.actions, action)
	if a.queues[name] == nil {
		a.queues[name] = &fake{}
	}
	queue := a.queues[name]
	out := a.manage(action, name, in.QueueNamePrefix, in.Tags)
	a.mu.Unlock()

	if out != nil {
		_ = json.NewEncoder(w).Encode(out) // the client may have gone
		return
	}
	forwarded := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(string(body)))
	forwarded.Header = r.Header
	queue.serve(w, forwarded)
}

// manage serves the actions that fake lacks, and returns nil for the others.
func (a *account) manage(action, name, prefix string, tags map[string]string) map[string]any {
	switch action {
	case "CreateQueue":
		if _, exists := a.tags[name]; !exists {
			a.tags[name] = tags
		}
		return map[string]any{"QueueUrl": "http://fake/0/" + name}
	case "ListQueues":
		var urls []string
		for listed := range a.tags {
			if strings.HasPrefix(listed, prefix) && !a.unlisted {
				urls = append(urls, "http://fake/0/"+listed)
			}
		}
		return map[string]any{"QueueUrls": urls}
	case "ListQueueTags":
		return map[string]any{"Tags": a.tags[name]}
	case "UntagQueue":
		a.tags[name] = nil
		return map[string]any{}
	case "GetQueueAttributes":
		visible := "0"
		if len(a.queues[name].messages) > 0 {
			visible = "1"
		}
		return map[string]any{"Attributes": map[string]string{"QueueArn": path.Base(name), "ApproximateNumberOfMessages": visible, "YdbDefinition": a.defined}}
	}
	return nil
}

// run runs a short load in virtual time.
func (a *account) run(t *testing.T, o Options) (r *report.Run, err error) {
	t.Helper()
	if a.queues == nil {
		a.queues = map[string]*fake{}
	}

	synctest.Test(t, func(t *testing.T) {
		listener := testpipe.Listen()
		server := httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(a.serve)}}
		server.Start()
		defer server.Close()

		endpoint, parseErr := sqs.ParseEndpoint("http://fake", false)
		if parseErr != nil {
			t.Fatal(parseErr)
		}
		o.Endpoint = endpoint.Through(listener.Dial)
		o.BodyBytes = minBody
		o.Connections = 4
		o.Messages = 20
		o.Duration = 100 * time.Millisecond
		r, err = Run(t.Context(), o)

		for _, queue := range a.queues {
			for _, m := range queue.messages {
				if !strings.HasPrefix(m.body, bodyPrefix) && m.until.After(time.Now()) {
					t.Errorf("%q is still in flight", m.body)
				}
				m.until = time.Time{} // The clock of the next run starts again.
			}
		}
	})
	return r, err
}

func TestUntaggedQueueIsRefusedBeforeAnyChange(t *testing.T) {
	for existing, o := range map[string]Options{
		"send":           {Queue: "send", Scenario: Send},
		"drain":          {Queue: "drain", Scenario: Drain},
		"orders.fifo":    {Queue: "orders", Scenario: HotKey},
		"source":         {Queue: "source", Scenario: Cycle, MaxReceives: 1},
		"jobs-dlq":       {Queue: "jobs", Scenario: Cycle, MaxReceives: 1},
		"jobs-dlq.fifo":  {Queue: "jobs", Scenario: Cycle, MaxReceives: 1, FIFO: true},
		"events@billing": {Queue: "events", Scenario: Send},
		"events":         {Queue: "events@bench", Scenario: Send},
	} {
		a := &account{tags: map[string]map[string]string{existing: {"team": "shop"}}}
		_, err := a.run(t, o)
		if !errors.Is(err, errNotOurs) || !strings.Contains(err.Error(), "queue "+existing+" lacks the tag") {
			t.Errorf("%s: got %v, want a refusal", existing, err)
		}
		if slices.ContainsFunc(a.actions, func(action string) bool { return !strings.HasPrefix(action, "List") }) {
			t.Errorf("%s: the run called %v, want only listings", existing, a.actions)
		}
	}
}

func TestUnlistedQueueIsRefusedToo(t *testing.T) {
	a := &account{tags: map[string]map[string]string{"orders": nil}, unlisted: true}
	_, err := a.run(t, Options{Queue: "orders"})
	if !errors.Is(err, errNotOurs) || a.queues["orders"].sent != 0 {
		t.Errorf("got %v after %d sends, want a refusal before the first", err, a.queues["orders"].sent)
	}
}

func TestQueueOnAnotherApplicationsTopicIsRefusedEveryTime(t *testing.T) {
	topic := &fake{messages: []*stored{{body: "a real event"}}}
	a := &account{tags: map[string]map[string]string{}, queues: map[string]*fake{"events": topic}}
	for range 2 {
		_, err := a.run(t, Options{Queue: "events"})
		if !errors.Is(err, errNotOurs) || topic.sent != 0 || len(topic.messages) != 1 {
			t.Errorf("got %v, %d sends and %d messages; want a refusal, and the one message", err, topic.sent, len(topic.messages))
		}
	}
}

func TestEmptyTopicOfAnotherApplicationIsRefusedUntilTheUserTagsItsQueue(t *testing.T) {
	for defined, want := range map[string]error{
		`{"existing_topic":true}`:                           errNotOurs,
		`{"other_consumers":{"names":["analytics"]}}`:       errNotOurs,
		`{"other_consumers":{"hidden":1}}`:                  errNotOurs,
		`{"other_consumers":{"names":["1y2p0ij32e8e8-2"]}}`: nil,
		`{"other_consumers":{}}`:                            nil,
	} {
		a := &account{tags: map[string]map[string]string{}, defined: defined}
		for range 2 {
			_, err := a.run(t, Options{Queue: "events", Scenario: Send})
			if sent := a.queues["events"].sent; !errors.Is(err, want) || (sent == 0) != (want != nil) {
				t.Errorf("%s: got %v after %d sends, want %v", defined, err, sent, want)
			}
		}

		a.tags["events"][queueTag] = "true"
		if _, err := a.run(t, Options{Queue: "events", Scenario: Send}); err != nil {
			t.Errorf("%s: got %v with the user's tag", defined, err)
		}
	}
}

func TestLaterRunsUseTheQueuesOfEarlierOnes(t *testing.T) {
	a := &account{tags: map[string]map[string]string{"bench-other": nil}}
	for _, o := range []Options{
		{Queue: "bench", Scenario: Send},
		{Queue: "bench", Scenario: CycleBatch, MaxReceives: 1},
		{Queue: "bench", Scenario: Cycle, MaxReceives: 1},
	} {
		if _, err := a.run(t, o); err != nil {
			t.Fatalf("%s: %v", o.Scenario, err)
		}
	}
	if deleted := len(a.queues["bench"].deleted); deleted <= 40 {
		t.Errorf("%d messages were deleted, want also those of the first run", deleted)
	}
}

func TestOnlyQueuesThatStayAreTagged(t *testing.T) {
	for keep, want := range map[bool]int{true: 1, false: 0} {
		a := &account{tags: map[string]map[string]string{}}
		r, err := a.run(t, Options{Keep: keep})
		if err != nil {
			t.Fatal(err)
		}
		if tags := a.tags[r.Queue]; len(tags) != want {
			t.Errorf("keep %t: got the tags %v, want %d", keep, slices.Collect(maps.Keys(tags)), want)
		}
	}
}

func TestForeignMessagesAreReleasedAndFailTheRun(t *testing.T) {
	for name, tc := range map[string]struct {
		holder  string
		options Options
	}{
		"cycle":        {"q", Options{Scenario: Cycle}},
		"scheduled":    {"q", Options{Scenario: CycleBatch, Rate: 100}},
		"working":      {"q", Options{Scenario: CycleBatch, Work: time.Minute}},
		"drain":        {"q", Options{Scenario: Drain}},
		"backlog":      {"q", Options{Scenario: Backlog}},
		"dead letters": {"q-dlq", Options{Scenario: Cycle, MaxReceives: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			holder := &fake{messages: []*stored{{body: "real order 1"}, {body: "sqsload/is only a path"}, {body: "real order 3"}}}
			receives := map[string]int{}
			holder.lie = func(_ *fake, out []*stored) []*stored {
				for _, m := range out {
					receives[m.body]++
				}
				return out
			}
			foreign := slices.Clone(holder.messages)

			a := &account{tags: map[string]map[string]string{"q": nil}, queues: map[string]*fake{tc.holder: holder}}
			tc.options.Queue = "q"
			tc.options.AllowUntagged = true
			r, err := a.run(t, tc.options)
			if !errors.Is(err, ErrCut) || r.Cut != foundForeign {
				t.Fatalf("got %v, want an aborted run", err)
			}

			for _, m := range foreign {
				if slices.Contains(holder.deleted, m) || receives[m.body] > 1 {
					t.Errorf("%q was deleted, or received %d times", m.body, receives[m.body])
				}
			}
		})
	}
}
