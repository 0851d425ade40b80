package config

import (
	"fmt"
	"strconv"
	"strings"
)

// declaredOverLimits warns of declarations that cannot be created within the limits. Existing
// queues and topics are not affected.
func (c Config) declaredOverLimits() (all []Warning) {
	beyond := func(key, format string, args ...any) {
		all = append(all, Warning{Key: key, Text: fmt.Sprintf(format, args...) + ": missing " + key + " over the limit cannot be created"})
	}
	checkPartitions := func(key, name string, attributes map[string]string) {
		for _, attribute := range []string{"YdbMaxActivePartitions", "YdbMinActivePartitions"} {
			n, err := strconv.Atoi(attributes[attribute])
			if l := c.Limits.PartitionsPerQueue; err == nil && l > 0 && n > l {
				beyond(key, "sets %s of %q to %d, more than limits.partitions_per_queue (%d)", attribute, name, n, l)
			}
		}
	}

	ofSNS := c.SNSTopics.entries()
	switch l := c.Limits.Queues; {
	case l <= 0:
	case len(c.Queues) > l:
		beyond(queuesPath, "has %d entries, more than limits.queues (%d)", len(c.Queues), l)
	case len(c.Queues)+ofSNS > l:
		beyond(topicsPath, "has %d topics and subscriptions, which with %d queues are more than limits.queues (%d)", ofSNS, len(c.Queues), l)
	}

	for _, q := range c.Queues {
		depth := strings.Count(q.Name, "/") + 1
		if l := c.Limits.NameDepth; l > 0 && depth > l {
			beyond(queuesPath, "has the name %q with %d segments, more than limits.name_depth (%d)", q.Name, depth, l)
		}
		checkPartitions(queuesPath, q.Name, q.Attributes)
	}
	for _, t := range c.SNSTopics {
		checkPartitions(topicsPath, t.Name, t.Attributes)
	}
	return all
}

// entries counts the topics and their subscriptions, as limits.queues does.
func (t SNSTopics) entries() int {
	n := len(t)
	for _, topic := range t {
		n += len(topic.Subscriptions)
	}
	return n
}
