package api

// This file has the form in which a gateway reports how a queue was defined, and in which an import reads that. Programs
// of different releases exchange it, so fields may only be added.

// AttrDefinition is the read-only queue attribute whose value is a Definition in JSON.
const AttrDefinition = "YdbDefinition"

// AttrWrittenMessages is the read-only queue attribute that counts the messages ever written to the queue's topic,
// including deleted ones. It omits the partitions that YDB has removed.
const AttrWrittenMessages = "YdbWrittenMessages"

// ListHeader is the response header of ListQueues and ListTopics that has the value ListAll or ListRestricted.
const ListHeader = "X-Sqsgate-List"

const (
	// ListAll means that the caller may see every name.
	ListAll = "all"
	// ListRestricted means that the caller's access key covers only some names. It does not say whether others exist.
	ListRestricted = "restricted"
)

// Definition is what the effective attributes of a queue do not show.
type Definition struct {
	// Attributes are those that were set. They include no defaults.
	Attributes map[string]string `json:"attributes,omitempty"`
	// ExistingTopic means that the queue's topic is not known to have been created by this deployment.
	ExistingTopic bool `json:"existing_topic,omitempty"`
	// Use is set for a queue with a non-default consumer.
	Use ConsumerUse `json:"use,omitempty"`
	// Others are the consumers that other applications have on the queue's topic.
	Others *OtherConsumers `json:"other_consumers,omitempty"`
	// DefaultConsumer is the server's consumer for names without one, so q@DefaultConsumer is another name of the
	// queue q.
	DefaultConsumer string `json:"default_consumer,omitempty"`
	// InMemory means that the server loses all messages when it stops.
	InMemory bool `json:"in_memory,omitempty"`
}

// ConsumerUse says whether a consumer is used as a queue.
type ConsumerUse string

// ConsumerUsed means that the consumer belongs to the queue. Release 0.22 reports other values if it may belong to
// another application.
const ConsumerUsed ConsumerUse = "used"

// OtherConsumers are consumers of one topic.
type OtherConsumers struct {
	// Names are those of the consumers that the caller could list if they were queues. Hidden counts the others.
	Names  []string `json:"names,omitempty"`
	Hidden int      `json:"hidden,omitempty"`
	// Unknown means that there may be more, because a description has failed.
	Unknown bool `json:"unknown,omitempty"`
}

// ListScope returns the value of ListHeader. It depends only on the access key, so that it reveals nothing
// about the names of others. Only a key for all names covers the empty name.
func ListScope(covers func(name string) bool) string {
	if covers("") {
		return ListAll
	}
	return ListRestricted
}
