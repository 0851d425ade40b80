package load

import (
	"fmt"
	"slices"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/cmd/sqsload/sqs"
)

// line is a message of a file, with its attributes in the forms that the two APIs take.
type line struct {
	payload.Line
	encoded       []byte // for SQS
	values, types map[string]string
}

// lines are the messages of a file. All goroutines share them, and none modifies them.
type lines []line

func newLines(all []payload.Line) lines {
	out := make(lines, len(all))
	for i, one := range all {
		l := line{Line: one, encoded: sqs.EncodeAttributes(one.Attributes, one.TraceHeader)}
		if len(one.Attributes) > 0 {
			l.values = make(map[string]string, len(one.Attributes))
			l.types = make(map[string]string, len(one.Attributes))
		}
		for _, a := range one.Attributes {
			l.values[a.Name] = string(a.Value)
			l.types[a.Name] = a.DataType
		}
		out[i] = l
	}
	return out
}

func (all lines) haveAttributes() bool {
	return slices.ContainsFunc(all, func(l line) bool { return len(l.Attributes) > 0 })
}

// of returns the line that a message is made from. Without a file, that line is empty.
func (all lines) of(id ledger.ID) line {
	if len(all) == 0 {
		return line{}
	}
	return all[evenly(uint64(id.Producer)*7919+uint64(id.Seq), uint64(len(all)))]
}

// topicMessage returns a message for the Topic API. It has a deduplication ID if its line has one.
func (r *run) topicMessage(id ledger.ID, body []byte, group string) TopicMessage {
	l := r.bodies.lines.of(id)
	m := TopicMessage{Body: body, Group: group, Attributes: l.values, AttributeTypes: l.types}
	if l.DeduplicationID != "" {
		m.DeduplicationID = string(r.appendDeduplicationID(nil, id))
	}
	return m
}

// validateLines rejects the first line that the load cannot send.
func (o *Options) validateLines() error {
	for _, l := range o.Lines {
		size := l.Size() + max(minBody-len(l.Body), 0)
		switch {
		case l.TopicOnly != "" && o.topicShare() < 1:
			return fmt.Errorf("line %d of the file %s; send all messages through the Topic API with --topic-share 100%%, or remove the line", l.Number, l.TopicOnly)
		case size > maxBody:
			return fmt.Errorf("line %d of the file leaves no room for the header of sqsload", l.Number)
		case o.batch()*size > maxBody:
			return fmt.Errorf("line %d of the file has %d bytes, but a batch of ten must not exceed %d; use --scenario cycle", l.Number, size, maxBody)
		}
	}
	return nil
}
