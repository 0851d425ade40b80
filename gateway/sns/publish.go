package sns

import (
	"cmp"
	"encoding/json"
	"strings"
	"unicode"
	"unicode/utf8"

	"sqsgate/codec"
	"sqsgate/gateway/api"
)

// maxSubject is in characters.
const maxSubject = 100

// ErrSubject is the error of CheckPublish for an invalid Subject. Unlike the others, it fails only one entry of a batch.
var ErrSubject = Invalid("Subject")

// Size returns the size of a message as SNS counts it: the text, and the names, data types and
// values of its attributes.
func (e *Entry) Size() int {
	return (&api.SendEntry{Body: e.Message, Attributes: e.Attributes}).Size()
}

// CheckPublish validates a message for a topic, and returns the body that queues receive.
func CheckPublish(e *Entry, rules api.SendRules) (body []byte, err error) {
	switch {
	case len(e.Message) == 0:
		return nil, Invalid("Empty message")
	case e.Subject.Set && !validSubject(e.Subject.Value):
		return nil, ErrSubject
	case e.Size() > rules.MaxBytes:
		return nil, Invalid("Message too long")
	}
	if err := checkMessageAttributes(e.Attributes); err != nil {
		return nil, err
	}
	if err := checkMessageIDs(e, rules.FIFO, rules.ContentBased); err != nil {
		return nil, err
	}
	body = e.Message
	if e.Structure == "json" { // other values are ignored
		if body, err = selectBody(e.Message); err != nil {
			return nil, err
		}
	}
	if !codec.ValidBody(body) {
		return nil, Invalid("Message Reason: Invalid characters found. Valid unicode characters are #x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF")
	}
	return body, nil
}

func validSubject(s string) bool {
	if s == "" || utf8.RuneCountInString(s) > maxSubject {
		return false
	}
	return codec.ValidBody([]byte(s)) && !strings.ContainsFunc(s, unicode.IsControl)
}

func checkMessageIDs(e *Entry, fifo, contentBased bool) error {
	switch {
	case !fifo && e.DeduplicationID.Set:
		return Invalid("MessageDeduplicationId Reason: The request includes MessageDeduplicationId parameter that is not valid for this topic type")
	case fifo && !e.GroupID.Set:
		return Invalid("The MessageGroupId parameter is required for FIFO topics")
	case fifo && !e.DeduplicationID.Set && !contentBased:
		return Invalid("The topic should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly")
	}
	if err := checkMessageID("MessageGroupId", e.GroupID); err != nil {
		return err
	}
	return checkMessageID("MessageDeduplicationId", e.DeduplicationID)
}

func checkMessageID(parameter string, id api.Text) error {
	if id.Set && !api.ValidID(id.Value) {
		return Invalid("%[1]s Reason: %[1]s can only include alphanumeric and punctuation characters. 1 to 128 in length.", parameter)
	}
	return nil
}

// selectBody returns the "sqs" entry of a message with MessageStructure json, or else its "default"
// entry. Entries that are not strings are ignored. Of a repeated key, the last entry counts.
func selectBody(message []byte) ([]byte, error) {
	var entries map[string]json.RawMessage
	if json.Unmarshal(message, &entries) != nil || entries == nil || !utf8.Valid(message) {
		return nil, Invalid("Message Structure - JSON message body failed to parse")
	}
	text := func(key string) (s *string) {
		if json.Unmarshal(entries[key], &s) != nil {
			return nil
		}
		return s
	}
	fallback := text("default")
	if fallback == nil {
		return nil, Invalid("Message Structure - No default entry in JSON message body")
	}
	return []byte(*cmp.Or(text(Protocol), fallback)), nil
}

// CheckBatch checks the number, the IDs and the total size of the entries of a PublishBatch.
func CheckBatch(entries []Entry, maxBytes int) error {
	switch {
	case len(entries) == 0:
		return Errorf(EmptyBatchRequest, "The batch request doesn't contain any entries.")
	case len(entries) > api.MaxBatchEntries:
		return Errorf(TooManyEntries, "The batch request contains more entries than permissible.")
	}
	total := 0
	for i := range entries {
		id := entries[i].ID
		switch {
		case len(id) > api.MaxBatchIDLength:
			return Errorf(InvalidBatchEntryID, "The Id of a batch entry in the batch request is too long: %.256s", id)
		case !api.IsIdentifier(id):
			return Errorf(InvalidBatchEntryID, "The Id of a batch entry in the batch request contains an impermissible character: %s", id)
		}
		for j := range i {
			if entries[j].ID == id {
				return Errorf(BatchEntryIDsNotDistinct, "Two or more batch entries in the request have the same Id.")
			}
		}
		total += entries[i].Size()
	}
	if total > maxBytes {
		return Errorf(BatchRequestTooLong, "The length of all the messages put together is more than the limit.")
	}
	return nil
}
