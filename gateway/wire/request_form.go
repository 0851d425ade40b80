package wire

import (
	"sqsgate/gateway/api"
	"sqsgate/gateway/query"
)

// form adds the decoders of SQS requests to the parameters of a Query request.
type form struct{ query.Form }

// formSend accumulates the parameters of one message.
type formSend struct {
	entry      api.SendEntry
	attributes query.List[api.Attribute]
	system     query.List[api.Attribute]
}

func (s *formSend) member(key string, value []byte) error {
	e := &s.entry
	switch key {
	case "Id":
		e.ID = string(value)
	case "MessageBody":
		e.Body = value
	case "DelaySeconds":
		return query.ParseInt(&e.Delay, key, value)
	case "MessageDeduplicationId":
		e.DeduplicationID = api.Text{Value: string(value), Set: true}
	case "MessageGroupId":
		e.GroupID = api.Text{Value: string(value), Set: true}
	default:
		if n, part, ok := query.Member(key, value, "MessageAttribute", "MessageAttributes"); ok {
			return query.AddAttribute(&s.attributes, n, part, value)
		}
		if n, part, ok := query.Member(key, value, "MessageSystemAttribute", "MessageSystemAttributes"); ok {
			return query.AddAttribute(&s.system, n, part, value)
		}
	}
	return nil
}

func (s *formSend) result() api.SendEntry {
	s.entry.Attributes = s.attributes.Sorted()
	s.entry.SystemAttributes = s.system.Sorted()
	return s.entry
}

func (f *form) sendMessage(r *api.SendMessageRequest) error {
	var s formSend
	if err := f.Each(s.member); err != nil {
		return err
	}
	r.QueueURL = f.Get("QueueUrl")
	r.SendEntry = s.result()
	r.ID = ""
	return nil
}

func (f *form) sendMessageBatch(r *api.SendMessageBatchRequest) error {
	var l query.List[formSend]
	err := f.Each(func(key string, value []byte) error {
		n, rest, ok := query.Member(key, value, "SendMessageBatchRequestEntry", "Entries")
		if !ok {
			return nil
		}
		s, err := l.At(n)
		if err != nil {
			return err
		}
		return s.member(rest, value)
	})
	if err != nil {
		return err
	}
	r.QueueURL = f.Get("QueueUrl")
	sends := l.Sorted()
	r.Entries = make([]api.SendEntry, len(sends))
	for i := range sends {
		r.Entries[i] = sends[i].result()
	}
	return nil
}

func (f *form) receiveMessage(r *api.ReceiveMessageRequest) error {
	var attributes, system, message query.List[string]
	r.QueueURL = f.Get("QueueUrl")
	err := f.Each(func(key string, value []byte) error {
		switch key {
		case "MaxNumberOfMessages":
			return query.ParseInt(&r.Max, key, value)
		case "VisibilityTimeout":
			return query.ParseInt(&r.Visibility, key, value)
		case "WaitTimeSeconds":
			return query.ParseInt(&r.Wait, key, value)
		case "ReceiveRequestAttemptId":
			r.AttemptID = api.Text{Value: string(value), Set: true}
			return nil
		}
		if n, _, ok := query.Member(key, value, "AttributeName", "AttributeNames"); ok {
			return query.AddString(&attributes, n, value)
		}
		if n, _, ok := query.Member(key, value, "MessageSystemAttributeName", "MessageSystemAttributeNames"); ok {
			return query.AddString(&system, n, value)
		}
		if n, _, ok := query.Member(key, value, "MessageAttributeName", "MessageAttributeNames"); ok {
			return query.AddString(&message, n, value)
		}
		return nil
	})
	r.AttributeNames = attributes.Sorted()
	r.SystemAttributeNames = system.Sorted()
	r.MessageAttributeNames = message.Sorted()
	return err
}

func formHandle(e *api.HandleEntry, key string, value []byte) error {
	switch key {
	case "Id":
		e.ID = string(value)
	case "ReceiptHandle":
		e.ReceiptHandle = string(value)
	case "VisibilityTimeout":
		return query.ParseInt(&e.Visibility, key, value)
	}
	return nil
}

func (f *form) handleRequest(queueURL *string, e *api.HandleEntry) error {
	*queueURL = f.Get("QueueUrl")
	return f.Each(func(key string, value []byte) error { return formHandle(e, key, value) })
}

// handleBatch reads a batch of receipt handles. names are the accepted parameter names of the entry list.
func (f *form) handleBatch(r *api.HandleBatchRequest, names ...string) error {
	var l query.List[api.HandleEntry]
	r.QueueURL = f.Get("QueueUrl")
	err := f.Each(func(key string, value []byte) error {
		n, rest, ok := query.Member(key, value, names...)
		if !ok {
			return nil
		}
		e, err := l.At(n)
		if err != nil {
			return err
		}
		return formHandle(e, rest, value)
	})
	r.Entries = l.Sorted()
	return err
}
