package replica

import "sqsgate/gateway/api"

// PerGroup returns a function that reports whether a FIFO queue deduplicates within each message group, by the catalog
// as last read. For a queue that has left the catalog it reports true, which drops fewer messages.
func (v *View) PerGroup(q *Queue) func() bool {
	name, incarnation := q.Name, q.Incarnation
	return func() bool {
		e, ok := v.Entry(name)
		return !ok || e.Incarnation != incarnation || e.Attributes[api.AttrDeduplicationScope] == api.ScopeMessageGroup
	}
}

// withScope returns attributes that show the DeduplicationScope that holds, given the queue's confirmed scope.
// Up to release 0.18, a change to "queue" was stored but had no effect. Obeying it could drop stored messages.
func withScope(attributes map[string]string, confirmed string) map[string]string {
	if confirmed != api.ScopeMessageGroup || attributes[api.AttrDeduplicationScope] == confirmed {
		return attributes
	}
	return Merged(attributes, map[string]string{api.AttrDeduplicationScope: confirmed}, nil)
}
