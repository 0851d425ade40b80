package catalog

import "sqsgate/gateway/api"

// PerGroup returns a function that reports whether a FIFO queue deduplicates within each message group, by the catalog
// as last read. For a queue that has left the catalog it reports true, which drops fewer messages.
func (c *Catalog) PerGroup(q *Queue) func() bool {
	name, incarnation := q.Name, q.Incarnation
	return func() bool {
		e, ok := c.inMemory(name)
		return !ok || e.Incarnation != incarnation || e.Attributes[attrScope] == api.ScopeMessageGroup
	}
}

// withScope returns attributes that show the DeduplicationScope that holds, given the queue's confirmed scope.
// Up to release 0.18, a change to "queue" was stored but had no effect. Obeying it could drop stored messages.
func withScope(attributes map[string]string, confirmed string) map[string]string {
	if confirmed != api.ScopeMessageGroup || attributes[attrScope] == confirmed {
		return attributes
	}
	return merged(attributes, map[string]string{attrScope: confirmed}, nil)
}
