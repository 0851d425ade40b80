package broker

import (
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/topics"
)

// RedriveObstacle is the reason why the gateway ignores the RedrivePolicy of a queue.
type RedriveObstacle int

const (
	// NoObstacle means that the policy applies, or that the queue has no policy.
	NoObstacle RedriveObstacle = iota
	// TargetMissing means that the dead-letter queue does not exist.
	TargetMissing
	// TargetReceiveOnly means that the dead-letter queue was recreated as a receive-only queue.
	TargetReceiveOnly
	// TargetLoops means that dead letters would return to their source queue, through a shared YDB topic or through SNS.
	TargetLoops
)

// RedriveObstacleOf explains why Lookup returns a queue without its RedrivePolicy. It reads only memory.
func (b *Broker) RedriveObstacleOf(q *catalog.Queue) RedriveObstacle {
	policy, err := api.ParseRedrive(q.Attributes[api.AttrRedrivePolicy])
	if err != nil || policy.MaxReceive == 0 {
		return NoObstacle
	}

	target := b.NameOfARN(policy.TargetARN)
	switch {
	case SameTopic(q.Name, target), topics.SubscribersIn(b.Catalog).Republishes(target, q.Name):
		return TargetLoops
	case !b.Catalog.Has(target):
		return TargetMissing
	case !b.takesDeadLetters(target):
		return TargetReceiveOnly
	}
	return NoObstacle
}
