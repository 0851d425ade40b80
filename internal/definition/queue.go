package definition

// Attribute is the read-only queue attribute whose value is a Queue in JSON.
const Attribute = "YdbDefinition"

// Queue is what the effective attributes of a queue do not show.
type Queue struct {
	// Attributes are those that were set. They include no defaults.
	Attributes map[string]string `json:"attributes,omitempty"`
	// ExistingTopic means that the queue's topic is not known to have been created by this deployment.
	ExistingTopic bool `json:"existing_topic,omitempty"`
	// UnusedConsumer means that the queue has no settings, and that its declaration would alter its consumer. No client
	// has then created it or received from it, unless the gateway may not alter the topic.
	UnusedConsumer bool `json:"unused_consumer,omitempty"`
	// DeduplicationScope is the scope that a FIFO queue was created with, and still uses.
	DeduplicationScope string `json:"deduplication_scope,omitempty"`
}
