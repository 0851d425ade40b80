package overview

import (
	"fmt"

	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
)

// redriveWarning returns a warning if target, the dead-letter queue of q, is missing or receive-only. Otherwise it returns "".
func (o *Overview) redriveWarning(q *catalog.Queue, target string) string {
	var cause, remedy string
	switch o.broker.RedriveObstacleOf(q) {
	case broker.NoObstacle, broker.TargetLoops: // Options.Warnings reports loops.
		return ""
	case broker.TargetMissing:
		cause = "does not exist"
		remedy = "Create the dead-letter queue, or change the " + api.AttrRedrivePolicy
	case broker.TargetReceiveOnly:
		cause = "is a receive-only queue"
		remedy = "Name another queue in the " + api.AttrRedrivePolicy
	}

	return fmt.Sprintf("the dead-letter queue %s %s, so failing messages stay in %s and are delivered until they expire. %s",
		target, cause, q.Name, remedy)
}
