package main

import (
	"strings"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"
	"google.golang.org/protobuf/encoding/protowire"
)

// newMessage returns a message that SQS clients receive with a MessageGroupId and one attribute.
func newMessage(group, body string) topicwriter.Message {
	return topicwriter.Message{
		Data: strings.NewReader(body),
		Metadata: map[string][]byte{
			"__key":                []byte(group),
			"__message_attributes": appendAttribute(nil, "origin", "checkout"),
		},
	}
}

// newKeyedMessage returns a message whose Key is its group. The keyed writer chooses the partition by Key.
func newKeyedMessage(group, body string) topicwriter.Message {
	message := newMessage(group, body)
	message.Key = group
	return message
}

// appendAttribute adds an attribute of the type String to a value of __message_attributes.
func appendAttribute(attributes []byte, name, value string) []byte {
	var fields []byte
	for i, text := range []string{name, "String", value} {
		fields = protowire.AppendTag(fields, protowire.Number(i+1), protowire.BytesType)
		fields = protowire.AppendString(fields, text)
	}

	attributes = protowire.AppendTag(attributes, 1, protowire.BytesType)
	return protowire.AppendBytes(attributes, fields)
}
