package gateway_test

import (
	"net/http"
	"slices"
	"testing"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/console"
	"sqsgate/internal/testcheck"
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
		keep        bool     // keep_existing_topics
		want        string
		warns       bool
	}{
		{name: "own topic", queue: "t", want: wholeTopic},
		{name: "own topic with the setting", queue: "t", keep: true, want: wholeTopic},
		{name: "existing topic", queue: "t", exists: true, want: wholeTopic, warns: true},
		{name: "existing topic with the setting", queue: "t", exists: true, keep: true, want: onlyConsumer},
		{name: "another consumer", queue: "t", exists: true, consumers: []string{"app"}, want: onlyConsumer},
		{name: "receive-only", queue: "t@c.fifo", exists: true, want: onlyConsumer},
		{name: "receive-only on its own topic", queue: "t@c.fifo", want: onlyConsumer},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := new(testcheck.Log)
			p := parts{log: log, catalog: func(o *catalog.Options) { o.KeepExistingTopics = c.keep }}
			inBubble(t, p, func(t *testing.T, s *stack) {
				if c.exists {
					s.makeTopic("/local/t", 1, c.consumers...)
				}
				attributes := object{}
				if isFIFO(c.queue) {
					attributes["FifoQueue"] = "true"
				}
				queue := s.create(c.queue, attributes)
				s.write("/local/t", 0, "app", textRecord("kept"))
				warnings := log.Lines("created the missing topic of a receive-only queue", "topic=/local/t")
				if want := isFIFO(c.queue) && !c.exists; (len(warnings) == 1) != want {
					t.Errorf("the creation has logged the warnings %q", warnings)
				}

				s.visit(console.Options{}).see(http.StatusOK, "/ui/queues/"+c.queue, c.want)
				s.call("DeleteQueue", object{"QueueUrl": queue})
				if warnings = log.Lines("dropped a topic that existed before its queue", "topic=/local/t"); (len(warnings) == 1) != c.warns {
					t.Errorf("the log has the warnings %q", warnings)
				}

				var want []string
				if c.want == onlyConsumer {
					want = []string{"kept"}
					if left := s.describe("/local/t").GetConsumers(); len(left) != len(c.consumers) {
						t.Errorf("the topic has the consumers %v, want %v", left, c.consumers)
					}
				}
				if got := s.drain(s.create(c.queue, attributes)); !slices.Equal(got, want) {
					t.Errorf("a new queue of the same name delivers %q, want %q", got, want)
				}
			})
		})
	}
}
