package broker

import (
	"context"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
)

// checkScope rejects a change of DeduplicationScope from messageGroup to queue unless the queue is empty. A stored
// message is checked for duplicates when it is loaded, and the wider scope would drop it for the ID of another group.
// A send that the count misses is concurrent with the change, so either scope may apply to it.
func (b *Broker) checkScope(ctx context.Context, q *catalog.Queue, scope string) error {
	if scope != api.ScopeQueue || q.Attributes[api.AttrDeduplicationScope] != api.ScopeMessageGroup {
		return nil
	}
	if api.QueueInt(q.Attributes, api.AttrShards) > 1 {
		return &catalog.AttributeError{Reason: "a FIFO queue with several shards needs the DeduplicationScope messageGroup"}
	}

	depth, err := b.Depth(ctx, q)
	if err != nil {
		return err
	}
	if depth.Visible+depth.InFlight+depth.Delayed > 0 {
		return &catalog.AttributeError{
			Reason: "DeduplicationScope can change from messageGroup to queue only while the queue is empty, " +
				"because a stored message could be dropped as a duplicate of another group's",
		}
	}
	return nil
}
