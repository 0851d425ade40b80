package client

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"sqsgate/gateway/admin"
	"sqsgate/internal/human"
)

// printConsumers prints the consumers of a queue's topic as a table.
func printConsumers(out io.Writer, consumers []admin.TopicConsumer) {
	if len(consumers) == 0 {
		_, _ = fmt.Fprintln(out, "\nconsumers of the topic: unknown")
		return
	}

	_, _ = fmt.Fprintln(out, "\nCONSUMER\tUSED BY\tUNCOMMITTED\tKEPT")
	for i := range consumers {
		c := &consumers[i]
		_, _ = fmt.Fprintf(out, "%s\t%s\t%s\t%s\n", human.Escaped(c.Name), usedByColumn(c), uncommittedColumn(c), keptColumn(c))
	}

	if slices.ContainsFunc(consumers, func(c admin.TopicConsumer) bool { return c.Removed > 0 }) {
		_, _ = fmt.Fprintln(out, "A consumer can no longer read the removed messages. Restart its reader if that has stopped, or make it faster. "+
			"To keep messages longer, give the consumer an availability period, or raise YdbTopicRetentionSeconds.")
	}
}

func uncommittedColumn(c *admin.TopicConsumer) string {
	switch {
	case c.Uncommitted == nil:
		return "unknown"
	case c.Removed > 0 && c.MaybeRemoved > 0:
		return fmt.Sprintf("%d (and %d to %d removed)", *c.Uncommitted, c.Removed, c.Removed+c.MaybeRemoved)
	case c.Removed > 0:
		return fmt.Sprintf("%d (and %d removed)", *c.Uncommitted, c.Removed)
	case c.MaybeRemoved > 0:
		return fmt.Sprintf("%d (and up to %d removed)", *c.Uncommitted, c.MaybeRemoved)
	}
	return strconv.FormatInt(*c.Uncommitted, 10)
}

func usedByColumn(c *admin.TopicConsumer) string {
	switch c.Kind {
	case "queue":
		return "queue " + human.Escaped(c.UsedBy)
	case "sns_topic":
		return "SNS topic " + human.Escaped(c.UsedBy)
	}
	return "another application"
}

func keptColumn(c *admin.TopicConsumer) string {
	if c.ExpirySeconds != nil && (c.KeptSeconds == nil || *c.ExpirySeconds <= *c.KeptSeconds) {
		return formatAge(float64(*c.ExpirySeconds)) + ", and then they expire"
	}
	if c.KeptSeconds == nil {
		return "until committed"
	}

	period := formatAge(float64(*c.KeptSeconds))
	if c.StorageLimitBytes == 0 {
		return period
	}

	bySize := fmt.Sprintf("until a partition has %d MiB", c.StorageLimitBytes>>20)
	if *c.KeptSeconds == 0 {
		return bySize
	}
	return period + ", and then " + bySize
}
