package simulation_test

import (
	"fmt"
	"strings"

	"sqsgate/internal/testing/teststack"
)

// simulated is a queue.
type simulated struct {
	name, url string
	fifo      bool
	shards    int
}

func (q simulated) path() string { return "/local/" + q.name }

// describe returns the kind of hit of an action on this type of queue.
func (q simulated) describe(action string) string {
	if q.fifo {
		return action + " a FIFO queue"
	}
	return action + " a standard queue"
}

// createQueue creates a queue while there are no faults. more holds names and values of further attributes.
func (w *simulation) createQueue(name string, shards int, more ...string) simulated {
	return simulated{name: name, url: w.All[0].CreateQueue(name, teststack.Sharded(name, shards, more...)), fifo: strings.HasSuffix(name, ".fifo"), shards: shards}
}

func (w *simulation) deleteQueues(queues ...simulated) {
	for _, q := range queues {
		w.mustDo(w.sqsAt(w.All[0], "DeleteQueue", object{"QueueUrl": q.url}), nil)
	}
}

// eitherType returns a standard and a FIFO queue that do not exist yet. The seed decides which of them has shards.
func (w *simulation) eitherType(name string) []simulated {
	queues := []simulated{{name: name, shards: 1}, {name: fmt.Sprint(name, ".fifo"), fifo: true, shards: 1}}
	queues[w.seed/2%2].shards = simShards(w.seed, 2)
	return queues
}

func (w *simulation) mustDo(v verdict, body []byte) {
	w.T.Helper()
	if v != done {
		w.T.Errorf("a request was %s: %s%s", v, body, w.h.story())
	}
}
