package console

import (
	"strconv"
	"strings"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
)

// The form shows the RedrivePolicy as these two fields.
const (
	fieldDeadLetterQueue = "deadLetterQueue"
	fieldMaxReceiveCount = "maxReceiveCount"
)

// attribute is a field of the form of queue attributes.
type attribute struct {
	Name, Meaning string
	Kind          string // "seconds", "bytes", "number", "text", "json" or "choice"
	Choices       []string
	editable
}

type attributeGroup struct {
	Title      string
	Attributes []attribute
}

// editableAttributes lists the fields for a type of queue, without values.
func editableAttributes(fifo bool) []attributeGroup {
	field := func(name, kind, meaning string, choices ...string) attribute {
		return attribute{Name: name, Kind: kind, Meaning: meaning, Choices: choices}
	}
	delayed := "a new message"
	if fifo {
		delayed = "a message, even one that is already waiting,"
	}
	groups := []attributeGroup{{Title: "Partitions and topic", Attributes: []attribute{
		field(api.AttrMinActivePartitions, "number", "The number of partitions that a new topic starts with. Raising it splits partitions at once on the embedded server, and on YDB 26.3 or later."),
		field(api.AttrMaxActivePartitions, "number", "Busy partitions split until this many are active."),
		field(api.AttrPartitionWriteSpeedBytes, "bytes", "The write limit of one partition, per second."),
		field(api.AttrTopicRetention, "seconds", "How long deleted messages stay in the topic for replays and Topic API readers. It applies to all queues of the topic, and lowering it erases older messages."),
	}}, {Title: "Delivery", Attributes: []attribute{
		field(api.AttrVisibilityTimeout, "seconds", "How long a received message stays hidden from other receivers. 0 to 43,200 seconds."),
		field(api.AttrRetention, "seconds", "How long a message is kept if nobody deletes it. 60 to 1,209,600 seconds."),
		field(api.AttrDelaySeconds, "seconds", "How long "+delayed+" stays hidden after it was sent. 0 to 900 seconds."),
		field(api.AttrWait, "seconds", "How long a receive waits for a message by default. 0 to 20 seconds."),
		field(api.AttrMaximumMessageSize, "bytes", "The largest message that can be sent, with its attributes. 1,024 to 1,048,576 bytes."),
		field(api.AttrDecodeBodies, "choice", "Deliver the compressed messages of Topic API writers decompressed, instead of as base64.", "false", "true"),
	}}, {Title: "Redrive policy", Attributes: []attribute{
		field(fieldDeadLetterQueue, "text", "The queue that gets messages that were received too often. Empty means none."),
		field(fieldMaxReceiveCount, "number", "How often a message can be received before it is moved there. 1 to 1,000."),
	}}}
	if fifo {
		groups = append(groups, attributeGroup{Title: "FIFO", Attributes: []attribute{
			field(api.AttrContentBased, "choice", "Use a hash of the body if a message has no deduplication ID.", "false", "true"),
			field(api.AttrDeduplicationScope, "choice", "Where deduplication IDs must be unique. Only an empty queue can change from messageGroup to queue.", "queue", api.ScopeMessageGroup),
			field(api.AttrThroughputLimit, "choice", "Stored for compatibility. The limit of messages per second applies to each partition.", "perQueue", "perMessageGroupId"),
		}})
	}
	return append(groups, attributeGroup{Title: "Policies and encryption", Attributes: []attribute{
		field(api.AttrRedriveAllowPolicy, "json", "Which queues may use this one as their dead-letter queue. Empty allows all."),
		field(api.AttrPolicy, "json", "Who may use the queue. By default, only a Deny applies, and only with access keys. It never applies to the console."),
		field(api.AttrManagedSSE, "choice", "Stored for compatibility. The gateway does not encrypt messages. Choosing true removes the KMS key.", "false", "true"),
		field(api.AttrKmsKey, "text", "Stored for compatibility. The gateway does not call KMS. A key turns SqsManagedSseEnabled off."),
		field(api.AttrKmsReuse, "seconds", "Stored for compatibility, and shown only with a KMS key. 60 to 86,400 seconds."),
	}})
}

// storedIn returns the field's value in a queue.
func (a attribute) storedIn(q *admin.Queue) string {
	switch {
	case a.Name == fieldDeadLetterQueue:
		return q.DeadLetter.Target
	case a.Name == fieldMaxReceiveCount && q.DeadLetter.MaxReceiveCount > 0:
		return strconv.Itoa(q.DeadLetter.MaxReceiveCount)
	case a.Kind == "text": // Browsers drop line breaks from a single-line field, which would look like an edit.
		return strings.NewReplacer("\r", "", "\n", "").Replace(q.Attributes[a.Name])
	}
	return q.Attributes[a.Name]
}

func attributeGroups(p *page) []attributeGroup {
	groups := editableAttributes(p.Queue.FIFO)
	for _, group := range groups {
		for i := range group.Attributes {
			a := &group.Attributes[i]
			a.editable = p.Editable("attributes", a.Name, a.storedIn(p.Queue))
		}
	}
	return groups
}
