package request

import (
	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
)

// IsMigration reports whether the request has the api.MigrationHeader.
func (c *Call) IsMigration() bool { return c.HTTP.Header.Get(api.MigrationHeader) != "" }

// SendRules returns the rules for the messages that the request sends to a queue.
func (c *Call) SendRules(q *broker.Queue) api.SendRules {
	rules := q.Rules
	rules.Migration = c.IsMigration()
	return rules
}
