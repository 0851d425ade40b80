package protocol

import (
	"bytes"
	"encoding/xml"
	"maps"
	"slices"
	"strconv"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
)

const namespace = ` xmlns="http://sns.amazonaws.com/doc/2010-03-31/"`

// Response is an XML response that is being written.
type Response struct{ buf bytes.Buffer }

// Success returns the response of an action. result writes the members of its result element. It
// is nil for an action that has no such element.
func Success[T any](action, requestID string, value T, result func(*Response, T)) []byte {
	const typicalSize = 384
	var w Response
	w.buf.Grow(typicalSize)
	w.raw("<", action, "Response", namespace, ">")
	if result != nil {
		w.raw("<", action, "Result>")
		result(&w, value)
		w.raw("</", action, "Result>")
	}
	w.raw("<ResponseMetadata><RequestId>", requestID, "</RequestId></ResponseMetadata></", action, "Response>")
	return w.buf.Bytes()
}

// Failure returns an error response. party is Sender or Receiver.
func Failure(party, code, message, requestID string) []byte {
	var w Response
	w.raw("<ErrorResponse", namespace, "><Error><Type>", party, "</Type><Code>", code, "</Code>")
	w.text("Message", message)
	w.raw("</Error><RequestId>", requestID, "</RequestId></ErrorResponse>")
	return w.buf.Bytes()
}

// raw writes markup, and text that needs no escaping.
func (w *Response) raw(parts ...string) {
	for _, part := range parts {
		w.buf.WriteString(part)
	}
}

// text writes an element. Characters that are invalid in XML become the replacement character.
func (w *Response) text(name, value string) {
	w.raw("<", name, ">")
	var escaped bytes.Buffer
	_ = xml.EscapeText(&escaped, []byte(value)) // writing to a buffer cannot fail
	w.buf.Write(escaped.Bytes())
	w.raw("</", name, ">")
}

// members writes a list of structures.
func (w *Response) members[T any](name string, list []T, member func(*T)) {
	w.raw("<", name, ">")
	for i := range list {
		w.raw("<member>")
		member(&list[i])
		w.raw("</member>")
	}
	w.raw("</", name, ">")
}

func (w *Response) nextToken(token string) {
	if token != "" {
		w.text("NextToken", token)
	}
}

// Empty writes the result of TagResource and UntagResource, whose result elements have no members.
func (*Response) Empty(*api.Nothing) {}

// TopicARN writes the result of CreateTopic.
func (w *Response) TopicARN(arn *string) { w.text("TopicArn", *arn) }

// SubscriptionARN writes the result of Subscribe.
func (w *Response) SubscriptionARN(arn *string) { w.text("SubscriptionArn", *arn) }

// Attributes writes the result of GetTopicAttributes or GetSubscriptionAttributes.
func (w *Response) Attributes(attributes *map[string]string) {
	w.raw("<Attributes>")
	for _, name := range slices.Sorted(maps.Keys(*attributes)) {
		w.raw("<entry>")
		w.text("key", name)
		w.text("value", (*attributes)[name])
		w.raw("</entry>")
	}
	w.raw("</Attributes>")
}

// Tags writes the result of ListTagsForResource.
func (w *Response) Tags(tags *map[string]string) {
	w.members("Tags", slices.Sorted(maps.Keys(*tags)), func(key *string) {
		w.text("Key", *key)
		w.text("Value", (*tags)[*key])
	})
}

// Topics writes the result of ListTopics.
func (w *Response) Topics(l *sns.TopicList) {
	w.members("Topics", l.ARNs, w.TopicARN)
	w.nextToken(l.NextToken)
}

// Subscriptions writes the result of ListSubscriptions or ListSubscriptionsByTopic.
func (w *Response) Subscriptions(l *sns.SubscriptionList) {
	w.members("Subscriptions", l.Subscriptions, func(s *sns.Subscription) {
		w.text("SubscriptionArn", s.ARN)
		w.text("Owner", s.Owner)
		w.text("Protocol", sns.Protocol)
		w.text("Endpoint", s.Endpoint)
		w.text("TopicArn", s.TopicARN)
	})
	w.nextToken(l.NextToken)
}

// Published writes the result of Publish. Its values are validated or generated, and need no escaping.
func (w *Response) Published(r *api.SendResult) {
	if r.ID != "" {
		w.raw("<Id>", r.ID, "</Id>")
	}
	w.raw("<MessageId>", r.MessageID, "</MessageId>")
	if r.SequenceNumber != "" {
		w.raw("<SequenceNumber>", r.SequenceNumber, "</SequenceNumber>")
	}
}

// PublishedBatch writes the result of PublishBatch.
func (w *Response) PublishedBatch(r *api.SendMessageBatchResult) {
	w.members("Successful", r.Successful, w.Published)
	w.members("Failed", r.Failed, func(e *api.BatchError) {
		w.text("Id", e.ID)
		w.text("Code", e.Code)
		w.text("Message", e.Message)
		w.text("SenderFault", strconv.FormatBool(e.SenderFault))
	})
}
