package client

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"sqsgate/gateway/admin"
	"sqsgate/internal/human"
)

// printPartitions prints the partitions of a queue as a table.
func printPartitions(out io.Writer, q *admin.Queue) {
	_, _ = fmt.Fprintln(out, "\nPARTITION\tPARENTS\tSTATE\tCOMMITTED\tEND\tVISIBLE\tIN FLIGHT\tDELAYED\tBYTES/S\tTHROTTLED\tOWNER\tERROR")
	for i := range q.Partitions {
		p := &q.Partitions[i]
		state := "closed"
		if p.Active {
			state = "active"
		}

		throttled := &p.Write.ThrottledSends
		if throttledElsewhere(q, p) {
			throttled = nil
		}

		parents := strings.Trim(strings.ReplaceAll(fmt.Sprint(p.Parents), " ", ","), "[]")
		_, _ = fmt.Fprintf(out, "%d\t%s\t%s\t%d\t%d\t%s\t%s\t%s\t%.0f\t%s\t%s\t%s\n", p.ID, parents, state, p.CommittedOffset, p.EndOffset,
			countOrDash(p.Waiting), countOrDash(p.InFlight), countOrDash(p.Delayed), p.Write.BytesPerSecond, countOrDash(throttled),
			human.Escaped(ownerColumn(q, p)), human.Escaped(p.LastError))
	}

	switch {
	case slices.ContainsFunc(q.Partitions, func(p admin.Partition) bool { return p.Active && throttledElsewhere(q, &p) }):
		_, _ = fmt.Fprintln(out, "\nOnly the owner counts the throttled sends to a FIFO queue. Pass its admin port in --admin to see them.")
	case q.Home != "" && !q.FIFO:
		_, _ = fmt.Fprintln(out, "\nTHROTTLED counts only the sends through this gateway.")
	}
}

// throttledElsewhere reports whether only another gateway can know of a partition's throttled sends.
func throttledElsewhere(q *admin.Queue, p *admin.Partition) bool {
	return q.FIFO && q.Home != "" && !p.ServedHere && p.Write.ThrottledSends == 0
}

// ownerColumn returns the name of the gateway that owns a partition. Without a name, it returns the address of the
// gateway that serves it.
func ownerColumn(q *admin.Queue, p *admin.Partition) string {
	if p.Shard != nil && *p.Shard >= 0 && *p.Shard < len(q.ShardOwners) {
		return cmp.Or(q.ShardOwners[*p.Shard], p.Owner)
	}
	return cmp.Or(q.Home, p.Owner)
}
