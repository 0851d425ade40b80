package operator

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const (
	// MaxOrigins is how many source queues are examined for a redrive. Origins holds one extra entry to show that
	// the limit was exceeded.
	MaxOrigins = 20
	// maxOriginBytes limits the length of a source queue's name, which comes from message metadata that any writer can set.
	maxOriginBytes = 512
)

var errOrigins = errors.New("it must have the form QUEUE:MILLISECONDS, with commas between several queues")

// Origins maps the source queues of dead letters to the earliest send time of those messages, in Unix milliseconds. The
// time is 0 if SNS dead-lettered a message that never reached the queue. The name "" stands for messages without a
// source.
type Origins map[string]int64

// Add records a message's source queue and send time.
func (o Origins) Add(m *Message) {
	sent := min(m.Sent, m.Arrived)
	if m.DeadLetterSubscription != "" {
		sent = 0
	}
	o.Include(m.DeadLetterSource, sent)
}

// Include records that a source queue has messages that were sent at the given time or later.
func (o Origins) Include(source string, sent int64) {
	if len(source) > maxOriginBytes || strings.ContainsAny(source, ",:") { // No queue has such a name.
		source = ""
	}

	if earlier, known := o[source]; known {
		o[source] = min(earlier, sent)
	} else if len(o) <= MaxOrigins {
		o[source] = sent
	}
}

// String returns the text that ParseOrigins accepts.
func (o Origins) String() string {
	var pairs []string
	for _, source := range slices.Sorted(maps.Keys(o)) {
		pairs = append(pairs, fmt.Sprintf("%s:%d", source, o[source]))
	}
	return strings.Join(pairs, ",")
}

// ParseOrigins decodes a text such as "orders:1767225600000,jobs:0".
func ParseOrigins(text string) (Origins, error) {
	origins := Origins{}
	if text == "" {
		return origins, nil
	}

	for pair := range strings.SplitSeq(text, ",") {
		source, millis, _ := strings.Cut(pair, ":")
		sent, err := strconv.ParseInt(millis, 10, 64)
		if err != nil || sent < 0 {
			return nil, errOrigins
		}
		origins.Include(source, sent)
	}
	return origins, nil
}
