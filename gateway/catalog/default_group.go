package catalog

import (
	"maps"

	"sqsgate/gateway/api"
	"sqsgate/internal/format"
)

// ReceiveOnly reports whether the queue is a FIFO queue by the name of its consumer alone. Its topic belongs to other
// writers, so nothing is sent, moved or delivered to it.
func (q *Queue) ReceiveOnly() bool { return q.FIFO && fifoByConsumer(q.Topic, q.Consumer) }

func fifoByConsumer(topic, consumer string) bool { return fifo(consumer) && !fifo(topic) }

// withSingleGroup returns the attributes of a new queue that only receives. It always stores its default group.
// That attribute also makes its create record require format.DefaultGroups (see createLevel).
func withSingleGroup(asked map[string]string) map[string]string {
	attributes := map[string]string{api.AttrDefaultGroup: api.GroupSingle}
	maps.Copy(attributes, asked)
	return attributes
}

// checkDefaultGroup checks that all gateways can serve a new entry. An earlier version would form other groups, and
// would accept sends to a queue that only receives.
func (c *Catalog) checkDefaultGroup(attributes map[string]string) error {
	if attributes[api.AttrDefaultGroup] != "" && c.Level() < format.DefaultGroups {
		return &AttributeError{"YdbDefaultGroup, and FIFO queues on topics without the suffix .fifo, are available once every gateway is upgraded and no move task or replay is active"}
	}
	return nil
}
