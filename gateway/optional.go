package gateway

import (
	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker/movetask"
	"sqsgate/gateway/operator"
	"sqsgate/gateway/overview"
	"sqsgate/gateway/sns/topics"
)

// Adding methods to a released interface would break its implementers, so the admin API and the move tasks detect these
// optional interfaces at run time. Without the assertions, a changed signature would compile and turn a feature off.
var (
	_ admin.Peeker          = (*Overview)(nil)
	_ admin.Editor          = (*Overview)(nil)
	_ admin.DepthCounter    = (*Overview)(nil)
	_ admin.ReplayPreviewer = (*Overview)(nil)
	_ operator.CopyWarner   = (*Overview)(nil)
	_ topics.Source         = (*Overview)(nil)

	_ movetask.Bounder  = (*overview.Mover)(nil)
	_ movetask.Counter  = (*overview.Mover)(nil)
	_ movetask.Releaser = (*overview.Mover)(nil)
	_ movetask.Replayer = (*overview.Mover)(nil)
	_ movetask.Warner   = (*overview.Mover)(nil)
)
