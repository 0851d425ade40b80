package api

import (
	"strconv"

	"sqsgate/codec"
	"sqsgate/codec/limits"
)

const (
	noDeduplicationText = "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly"
	wrongTypeText       = "The request include parameter that is not valid for this queue type." // AWS writes "include"
	charactersText      = limits.CharactersText
)

// SendRules are the attributes of a queue that its messages must obey.
type SendRules struct {
	FIFO         bool
	ContentBased bool // ContentBasedDeduplication
	MaxBytes     int  // MaximumMessageSize
	Migration    bool // the request has the MigrationHeader
}

// Size returns the size of a message as SQS counts it: the body, and the names, data types and
// values of its attributes. System attributes do not count.
func (e *SendEntry) Size() int {
	n := len(e.Body)
	for i := range e.Attributes {
		a := &e.Attributes[i]
		n += len(a.Name) + len(a.DataType) + len(a.Value)
	}
	return n
}

// CheckSend validates one message. batch marks a batch entry, whose size error has a different text.
func CheckSend(e *SendEntry, r SendRules, batch bool) error {
	if len(e.Body) == 0 {
		return Missing("MessageBody")
	}
	if e.Size() > r.MaxBytes {
		verb := "are invalid"
		if batch {
			verb = "cannot be validated"
		}
		return Errorf(InvalidParameterValue, "One or more parameters %s. Reason: Message must be shorter than %d bytes.", verb, r.MaxBytes)
	}
	if !codec.ValidBody(e.Body) {
		return &Error{Kind: InvalidMessageContents, Message: charactersText}
	}
	if err := checkDelay(e.Delay, r.FIFO); err != nil {
		return err
	}
	if err := checkAttributes(e.Attributes, r.Migration); err != nil {
		return err
	}
	if err := checkSystemAttributes(e.SystemAttributes); err != nil {
		return err
	}
	return checkFIFO(e, r)
}

func checkDelay(delay Int, fifo bool) error {
	switch {
	case !delay.Set:
		return nil
	case fifo && delay.Value != 0:
		// 0 is accepted, and does not override the queue's delay.
		return InvalidValue("DelaySeconds", strconv.FormatInt(delay.Value, 10), wrongTypeText)
	case delay.Value < 0 || delay.Value > MaxDelaySeconds:
		return InvalidValue("DelaySeconds", strconv.FormatInt(delay.Value, 10), "DelaySeconds must be >= 0 and <= 900.")
	}
	return nil
}

func checkFIFO(e *SendEntry, r SendRules) error {
	// Standard queues accept a group ID too: it names the tenant of a fair queue.
	if e.GroupID.Set && !ValidID(e.GroupID.Value) {
		return invalidID("MessageGroupId", e.GroupID.Value)
	}
	if !r.FIFO {
		if e.DeduplicationID.Set {
			return InvalidValue("MessageDeduplicationId", e.DeduplicationID.Value, wrongTypeText)
		}
		return nil
	}
	if !e.GroupID.Set {
		return Missing("MessageGroupId")
	}
	if !e.DeduplicationID.Set {
		if r.ContentBased {
			return nil
		}
		return &Error{Kind: InvalidParameterValue, Message: noDeduplicationText}
	}
	if !ValidID(e.DeduplicationID.Value) {
		return invalidID("MessageDeduplicationId", e.DeduplicationID.Value)
	}
	return nil
}

func invalidID(parameter, value string) error {
	return InvalidValue(parameter, value, parameter+" "+limits.IDText)
}

// ValidID reports whether a text can be a message group ID, a deduplication ID or a receive attempt ID.
func ValidID(id string) bool { return limits.ValidID(id) }
