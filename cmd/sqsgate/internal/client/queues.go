package client

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/internal/human"
)

// QueuesCommand prints the queues from a gateway's admin API as a table.
type QueuesCommand struct {
	AdminPort
	Name string `arg:"" optional:"" help:"Queue whose topic settings, consumers and partitions to list. Default: list all queues."`
}

// Run prints one queue, or the list of all.
func (c *QueuesCommand) Run(ctx context.Context, streams Streams) error {
	out := tabwriter.NewWriter(streams.Stdout, 0, 0, 2, ' ', 0)
	if c.Name != "" {
		var q admin.Queue
		if err := c.fetch(ctx, "/api/queues/"+url.PathEscape(c.Name), &q); err != nil {
			return err
		}
		printQueue(out, c.Name, &q)
		return out.Flush()
	}
	_, _ = fmt.Fprintln(out, "QUEUE\tTOPIC\tOWNER\tOPEN\tVISIBLE\tIN FLIGHT\tDELAYED\tOLDEST\tERROR")
	for token := ""; ; {
		var page admin.QueueList
		if err := c.fetch(ctx, "/api/queues?depth=true&limit=100&page_token="+url.QueryEscape(token), &page); err != nil {
			return err
		}
		for _, q := range page.Queues {
			_, _ = fmt.Fprintf(out, "%s\t%s\t%s\t%t\t%s\t%s\n", q.Name, q.Topic, orDash(q.Home), q.Open, depthColumns(q.Depth), human.Escaped(q.LastError))
		}
		token = page.NextPageToken
		if token == "" {
			return out.Flush()
		}
	}
}

// depthColumns formats four columns, with dashes for a queue that could not be counted.
func depthColumns(d *admin.QueueDepth) string {
	if d == nil {
		return "-\t-\t-\t-"
	}
	return fmt.Sprintf("%d\t%d\t%d\t%s", d.Waiting, d.InFlight, d.Delayed, formatAge(d.OldestAgeSeconds))
}

func formatAge(seconds float64) string { return (time.Duration(seconds) * time.Second).String() }

// stateText returns the manual's words for a state of the admin API.
func stateText(state string) string {
	switch state {
	case admin.StateOpen:
		return "loaded"
	case admin.StateOpening:
		return "loading"
	case admin.StateClosed: // It still accepts requests, and may be busy at another gateway.
		return "not loaded here"
	}
	return human.Escaped(state)
}

func printQueue(out io.Writer, name string, q *admin.Queue) {
	_, _ = fmt.Fprintf(out, "%s is %s: %d visible, %d in flight, %d delayed; all partitions counted: %t\n",
		name, stateText(q.State), q.Counts.Waiting, q.Counts.InFlight, q.Counts.Delayed, q.Counts.Complete)
	if q.OldestAgeSeconds != nil && *q.OldestAgeSeconds > 0 {
		_, _ = fmt.Fprintf(out, "age of the oldest message: %s\n", formatAge(*q.OldestAgeSeconds))
	}
	for _, attribute := range slices.Sorted(maps.Keys(q.Attributes)) {
		if strings.HasPrefix(attribute, "Ydb") || attribute == api.AttrRetention || attribute == api.AttrVisibilityTimeout {
			_, _ = fmt.Fprintf(out, "%s: %s\n", human.Escaped(attribute), human.Escaped(q.Attributes[attribute]))
		}
	}
	for _, topic := range q.SNSTopics {
		_, _ = fmt.Fprintf(out, "subscribed to the SNS topic %s\n", human.Escaped(topic))
	}
	if q.SNSTopicsOmitted > 0 {
		_, _ = fmt.Fprintf(out, "further SNS topics that are not listed: %d\n", q.SNSTopicsOmitted)
	}
	for _, warning := range q.Warnings {
		_, _ = fmt.Fprintf(out, "warning: %q\n", warning)
	}
	for _, problem := range q.Errors {
		_, _ = fmt.Fprintf(out, "error: %q\n", problem)
	}

	printConsumers(out, q.Consumers)
	printPartitions(out, q)
}

// orDash returns the escaped text, or a dash if it is empty.
func orDash(s string) string {
	return cmp.Or(human.Escaped(s), "-")
}

// countOrDash formats a number, or returns a dash if it is unknown.
func countOrDash(n *int64) string {
	if n == nil {
		return "-"
	}
	return strconv.FormatInt(*n, 10)
}
