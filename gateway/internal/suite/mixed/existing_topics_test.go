package mixed_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestDeleteQueueDropsWhatTheConsoleSays(t *testing.T) {
	const (
		onlyConsumer = "Only the consumer"
		wholeTopic   = "The topic /local/t is dropped too."
	)
	for _, c := range []struct {
		name, queue string
		exists      bool     // another application has created the topic
		consumers   []string // of that application
		drop        bool     // keep_existing_topics is false
		want        string
		warns       bool
	}{
		{name: "own topic", queue: "t", want: wholeTopic},
		{name: "own topic with the setting", queue: "t", drop: true, want: wholeTopic},
		{name: "existing topic", queue: "t", exists: true, want: onlyConsumer},
		{name: "existing topic with the setting", queue: "t", exists: true, drop: true, want: wholeTopic, warns: true},
		{name: "named consumer on an existing topic", queue: "t@c", exists: true, want: onlyConsumer},
		{name: "another consumer", queue: "t", exists: true, drop: true, consumers: []string{"app"}, want: onlyConsumer},
		{name: "receive-only", queue: "t@c.fifo", exists: true, drop: true, want: onlyConsumer},
		{name: "receive-only on its own topic", queue: "t@c.fifo", want: wholeTopic},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := new(testcheck.Log)
			p := teststack.Options{Log: log, Catalog: func(o *catalog.Options) { o.DropExistingTopics = c.drop }}
			teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
				if c.exists {
					s.CreateYDBTopic("/local/t", 1, c.consumers...)
				}
				attributes := object{}
				if strings.HasSuffix(c.queue, ".fifo") {
					attributes["FifoQueue"] = "true"
				}
				queue := s.CreateQueue(c.queue, attributes)
				s.WriteRecords("/local/t", 0, "app", teststack.TextRecord("kept"))
				warnings := log.Lines("created the missing topic of a receive-only queue", "topic=/local/t")
				if want := strings.HasSuffix(c.queue, ".fifo") && !c.exists; (len(warnings) == 1) != want {
					t.Errorf("the creation has logged the warnings %q", warnings)
				}

				s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/"+c.queue, c.want)
				s.Call("DeleteQueue", object{"QueueUrl": queue})
				if warnings = log.Lines("dropped a topic that existed before its queue", "topic=/local/t"); (len(warnings) == 1) != c.warns {
					t.Errorf("the log has the warnings %q", warnings)
				}

				var want []string
				if c.want == onlyConsumer {
					want = []string{"kept"}
					if left := s.DescribeYDBTopic("/local/t").GetConsumers(); len(left) != len(c.consumers) {
						t.Errorf("the topic has the consumers %v, want %v", left, c.consumers)
					}
				}
				if got := s.Drain(s.CreateQueue(c.queue, attributes)); !slices.Equal(got, want) {
					t.Errorf("a new queue of the same name delivers %q, want %q", got, want)
				}
			})
		})
	}
}
