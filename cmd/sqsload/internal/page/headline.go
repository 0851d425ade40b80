package page

import (
	"fmt"
	"strings"

	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/cmd/sqsload/report"
)

// headline returns the result of a run in messages per second, unless its verdict on the rate says it all.
func headline(v runView) string {
	grewToRate := v.Load.Missed && v.Result != nil && v.Result.Passed
	switch {
	case grewToRate:
		return fmt.Sprintf("The queue held %.10g messages/s after it had grown", targetMessages(v.Run))
	case v.Load.Rate != "":
		return ""
	case len(v.Stages) > 1:
		first, last := v.Stages[0], v.Stages[len(v.Stages)-1]
		return fmt.Sprintf("Throughput went from %.0f messages/s with %s to %.0f messages/s with %d",
			first.Rate, partitionCount(first.Partitions), last.Rate, last.Partitions)
	}
	return fmt.Sprintf("Throughput: %.0f messages/s", v.Figure())
}

// targetMessages returns the target of all merged processes in messages per second, or 0 without one.
func targetMessages(r *report.Run) float64 {
	return r.Target() * payload.Messages(r.Scenario)
}

// loadLine says which load ran against which server, and when.
func loadLine(r *report.Run) string {
	facts := []string{report.ShownName(r.Scenario), r.Bodies() + " byte bodies"}
	switch {
	case !r.FIFO:
		facts = append(facts, "standard queue")
	case r.Skew == 0:
		facts = append(facts, fmt.Sprintf("FIFO with %d groups, no skew", r.Groups))
	default:
		facts = append(facts, fmt.Sprintf("FIFO with %d groups, skew %g", r.Groups, r.Skew))
	}

	if r.Queues > 1 {
		facts = append(facts, fmt.Sprintf("%d queues", r.Queues))
	}
	if r.Shards > 1 {
		facts = append(facts, fmt.Sprintf("%d shards", r.Shards))
	}
	if r.Work > 0 {
		facts = append(facts, fmt.Sprintf("%g s of work for each receive", r.Work))
	}
	if r.MessageWork > 0 {
		facts = append(facts, fmt.Sprintf("sized for %g s of work for each message", r.MessageWork))
	}

	facts = append(facts, r.Endpoint, r.Started.UTC().Format("2006-01-02 15:04 UTC"))
	return strings.Join(facts, " · ")
}
