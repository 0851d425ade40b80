// This file serves the rolling upgrade from release 0.18, whose gateways report no topics.Progress. While such a gateway
// owns an SNS topic, a drain goes by the lags.

package broker

import (
	"context"
	"slices"
	"time"

	"sqsgate/gateway/sns/topics"
)

// dropWithoutLag removes the subscriptions that have no lag. A lag omits the messages that the owner has not read yet, so
// it first asks the owner to wait for the cutoff. That wait alone is not enough, because it skips a lagging subscription.
func (d *drainer) dropWithoutLag(ctx context.Context, upto cutoff) {
	read := make(map[uint64]bool)
	for _, c := range d.cursors {
		o := d.broker.dispatch(ctx, d.source, &operation{kind: opReport, target: c.Incarnation, published: upto.last})
		if o.err != nil || o.pending {
			break
		}
		read[c.Incarnation] = true
	}
	if len(read) == 0 || !d.fetchReport(ctx, upto) || d.report.Progress != nil || d.report.LagError != "" {
		return
	}

	d.cursors = slices.DeleteFunc(d.cursors, func(c topics.Cursor) bool {
		status := d.report.Statuses[c.Incarnation]
		return read[c.Incarnation] && status != nil && status.Lag == 0
	})
}

// lagsOnlyAfter reports whether the oldest pending message of a subscription was published after the given time.
func (d *drainer) lagsOnlyAfter(c *topics.Cursor, at time.Time) bool {
	status := d.report.Statuses[c.Incarnation]
	return d.report.Progress == nil && d.report.LagError == "" && status != nil && status.Oldest.After(at)
}
