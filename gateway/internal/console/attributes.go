package console

import (
	"strconv"
	"strings"

	"sqsgate/gateway/api"
)

// The form shows the RedrivePolicy as these two fields.
const (
	fieldDeadLetterQueue = "deadLetterQueue"
	fieldMaxReceiveCount = "maxReceiveCount"
)

// attribute is a field of the form of queue attributes. The gateway validates the values.
type attribute struct {
	Name, Meaning string
	Kind          string // "seconds", "bytes", "number", "text", "json" or "choice"
	Choices       []string
	// Stored is the value that the form was first shown with, and Value is the field's current content.
	Stored, Value string
}

// Unit returns the label shown after the field, such as "seconds (2 min)", or "".
func (a attribute) Unit() string {
	n, _ := strconv.ParseInt(a.Value, 10, 64) // A value that is not a number gets only the unit.
	switch {
	case a.Kind == "seconds" && n >= 60:
		return "seconds (" + formatAge(float64(n)) + ")"
	case a.Kind == "bytes" && n >= 1024:
		return "bytes (" + formatSize(n) + ")"
	case a.Kind == "seconds", a.Kind == "bytes":
		return a.Kind
	}
	return ""
}

type attributeGroup struct {
	Title      string
	Attributes []attribute
	Edited     bool // The group has a change that was rejected, so it is shown expanded.
}

// editableAttributes lists the fields for a type of queue, without values.
func editableAttributes(fifo bool) []attributeGroup {
	field := func(name, kind, meaning string, choices ...string) attribute {
		return attribute{Name: name, Kind: kind, Meaning: meaning, Choices: choices}
	}
	groups := []attributeGroup{{Title: "Partitions and topic", Attributes: []attribute{
		field(api.AttrMinActivePartitions, "number", "The number of partitions that a new topic starts with. Raising it splits partitions at once on the embedded server, and on YDB 26.3 or later."),
		field(api.AttrMaxActivePartitions, "number", "Busy partitions split until this many are active."),
		field(api.AttrPartitionWriteSpeedBytes, "bytes", "The write limit of one partition, per second."),
		field(api.AttrTopicRetention, "seconds", "How long deleted messages stay in the topic for replays and Topic API readers. Lowering it erases older ones."),
	}}, {Title: "Delivery", Attributes: []attribute{
		field(api.AttrVisibilityTimeout, "seconds", "How long a received message stays hidden from other receivers. 0 to 43,200 seconds."),
		field(api.AttrRetention, "seconds", "How long a message is kept if nobody deletes it. 60 to 1,209,600 seconds."),
		field(api.AttrDelaySeconds, "seconds", "How long a new message stays hidden. 0 to 900 seconds."),
		field(api.AttrWait, "seconds", "How long a receive waits for a message by default. 0 to 20 seconds."),
		field(api.AttrMaximumMessageSize, "bytes", "The largest message that can be sent, with its attributes. 1,024 to 1,048,576 bytes."),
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
		field(api.AttrManagedSSE, "choice", "Stored for compatibility. The gateway does not encrypt messages.", "false", "true"),
		field(api.AttrKmsKey, "text", "Stored for compatibility. The gateway does not call KMS."),
		field(api.AttrKmsReuse, "seconds", "Stored for compatibility, and shown only with a KMS key. 60 to 86,400 seconds."),
	}})
}

func attributeGroups(p *page) []attributeGroup {
	groups := editableAttributes(p.Queue.FIFO)
	for g := range groups {
		for i := range groups[g].Attributes {
			a := &groups[g].Attributes[i]
			stored := p.Queue.Attributes[a.Name]
			switch policy := p.Queue.DeadLetter; {
			case a.Name == fieldDeadLetterQueue:
				stored = policy.Target
			case a.Name == fieldMaxReceiveCount && policy.MaxReceiveCount > 0:
				stored = strconv.Itoa(policy.MaxReceiveCount)
			case a.Kind == "text": // Browsers drop line breaks from a single-line field, which would look like an edit.
				stored = strings.NewReplacer("\r", "", "\n", "").Replace(stored)
			}
			a.Stored = p.Entered("attributes", "was."+a.Name, stored)
			a.Value = p.Entered("attributes", a.Name, stored)
			groups[g].Edited = groups[g].Edited || a.Value != a.Stored
		}
	}
	return groups
}
