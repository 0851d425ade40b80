package catalog

import "context"

// IsChangefeed reports whether a queue's name lies below a table, where only a changefeed can be. The queue need not
// exist. Unlike a lookup, the call neither records the queue nor adds its consumer.
func (c *Catalog) IsChangefeed(ctx context.Context, name string) (bool, error) {
	if q, known := c.Look(name); known {
		return q.Changefeed, nil
	}

	_, topic, _, err := c.names.parse(name)
	if err != nil {
		return false, err
	}

	is, err := c.server.IsChangefeed(ctx, topic)
	return is, asUnavailable(err)
}
