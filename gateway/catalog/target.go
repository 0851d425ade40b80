package catalog

import (
	"context"
	"strings"
	"time"

	"sqsgate/consumer"
)

// targetTimeout bounds the lookup of a destination queue in Target.
const targetTimeout = 5 * time.Second

// Target returns the queue to which a message is dead-lettered or redriven. If number is consumer.TargetSources, that
// is the queue in sourceARN; otherwise it is the queue whose name maps to number (consumer.TargetOf). It serves as
// consumer.Options.Resolve.
func (c *Catalog) Target(number uint64, sourceARN string) (consumer.Destination, bool) {
	name := ""
	if number == consumer.TargetSources {
		const fields = 6 // arn:aws:sqs:<region>:<account>:<name>
		if parts := strings.SplitN(sourceARN, ":", fields); len(parts) == fields {
			name = parts[fields-1]
		}
	} else {
		name = c.TargetName(number)
	}
	if name == "" {
		return consumer.Destination{}, false
	}
	ctx, cancel := context.WithTimeout(context.Background(), targetTimeout)
	defer cancel()
	q, err := c.Get(ctx, name)
	if err != nil || q.ReceiveOnly() {
		return consumer.Destination{}, false
	}
	return consumer.Destination{Topic: q.Topic, Consumer: q.Consumer}, true
}
