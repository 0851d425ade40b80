package main

import (
	"fmt"
	"math"
	"strings"

	"sqsgate/cmd/sqsload/report"
)

const (
	// metadataBytes is the least that a message costs of the write speed, beside its body.
	metadataBytes = 80
	// quotaMargin is the multiple of its quota above which a partition is clearly not limited.
	quotaMargin = 1.2
)

// flawedRuns returns the verdict of each run that fell short, under its partition count.
func flawedRuns(runs []*report.Run) string {
	var b strings.Builder
	for _, r := range runs {
		if v := r.Verdict(); v.Flawed {
			fmt.Fprintf(&b, "Partitions: %s\n%s\n", asked(r.Partitions), v)
		}
	}
	return b.String()
}

// quotaWarning returns a warning if a partition of any run took clearly more than its write speed, and otherwise "".
func quotaWarning(runs []*report.Run) string {
	for _, r := range runs {
		if r.WriteSpeed == 0 || r.Seconds == 0 {
			continue
		}

		partitions := float64(r.Most * max(r.Queues, 1))
		written := float64(r.Calls["send"].Messages) * (meanBody(r) + metadataBytes) / partitions
		quota := float64(r.WriteSpeed) * (r.Seconds + 1) // A partition may take a burst of one second.
		if written > quotaMargin*quota {
			return fmt.Sprintf("Warning: a partition took %.1f times its write speed, so this server does not enforce the quota, and a cluster needs more partitions. "+
				"Start the server with --topicd-profile cloud.", written/r.Seconds/float64(r.WriteSpeed))
		}
	}
	return ""
}

// meanBody returns the mean of a run's log-uniform body sizes.
func meanBody(r *report.Run) float64 {
	least, most := float64(r.BodyLeast), float64(r.BodyBytes)
	if least == 0 {
		return most
	}
	return (most - least) / math.Log(most/least)
}
