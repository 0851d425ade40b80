package api

// CheckTopicMessage validates a message that is written through the Topic API, so that SQS clients can receive it and
// send it on. Unlike in a send, its body may be empty or binary, and both of its IDs are optional.
func CheckTopicMessage(e *SendEntry) error {
	switch {
	case e.Size() > MaxMessageBytes:
		return Errorf(InvalidParameterValue, "The message has %d bytes, but SQS allows at most %d.", e.Size(), MaxMessageBytes)
	case e.GroupID.Set && !validID(e.GroupID.Value):
		return invalidID("MessageGroupId", e.GroupID.Value)
	case e.DeduplicationID.Set && !validID(e.DeduplicationID.Value):
		return invalidID("MessageDeduplicationId", e.DeduplicationID.Value)
	}
	return checkAttributes(e.Attributes)
}
