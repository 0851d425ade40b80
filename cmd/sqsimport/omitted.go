package main

import (
	"maps"
	"slices"
	"sync"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/gateway/api"
)

// maxOmittedNames bounds the headers that are named for a queue, because each message can have names of its own.
const maxOmittedNames = 1000

// omittedHeaders counts the Topic API headers that a queue's moved messages have lost, because SQS clients do not get them.
// Its zero value is empty.
type omittedHeaders struct {
	mu      sync.Mutex
	byName  map[string]int
	unnamed int
	// unreported means that the source's release does not say which headers it omits.
	unreported bool
}

// add counts the omitted headers of messages that were moved from a sqsgate.
func (o *omittedHeaders) add(messages []types.Message) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byName == nil {
		o.byName = map[string]int{}
	}

	for _, message := range messages {
		list, reported := message.Attributes[api.OmittedHeaders]
		o.unreported = o.unreported || !reported
		for _, name := range api.ParseOmittedHeaders(list) {
			if o.byName[name] > 0 || len(o.byName) < maxOmittedNames {
				o.byName[name]++
			} else {
				o.unnamed++
			}
		}
	}
}

// print prints a note for each header.
func (o *omittedHeaders) print(p *progress, queue string) {
	o.mu.Lock()
	defer o.mu.Unlock()

	for _, name := range slices.Sorted(maps.Keys(o.byName)) {
		p.printf("note: queue %q: the header %.256q is left out of %d of the moved messages, because SQS clients do not get it", queue, name, o.byName[name])
	}
	if o.unnamed > 0 {
		p.printf("note: queue %q: %d headers with further names are left out", queue, o.unnamed)
	}
	if o.unreported {
		p.printf("note: queue %q: any Topic API headers that SQS clients do not get are left out; the source's release does not name them", queue)
	}
}
