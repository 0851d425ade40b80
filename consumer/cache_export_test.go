package consumer

import "sqsgate/internal/ydb"

// FillBodyCache takes the whole cache, as the backlog of a queue with receivers does.
func (c *Consumer) FillBodyCache() {
	share := c.bodies.Open(func() {})
	response := share.Arrived([]ydb.Message{{Data: make([]byte, c.bodies.Limit())}})
	share.Put(0, response, func(int64) bool { return true })
}
