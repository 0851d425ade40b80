package sqs

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"sqsgate/codec"
)

// EncodeAttributes returns the value of Outgoing.Attributes. traceHeader may be empty.
func EncodeAttributes(attributes []codec.Attribute, traceHeader string) (members []byte) {
	if len(attributes) > 0 {
		members = appendAttributes(members, "MessageAttributes", attributes...)
	}
	if traceHeader != "" {
		members = appendAttributes(members, "MessageSystemAttributes", codec.Attribute{Name: "AWSTraceHeader", DataType: "String", Value: []byte(traceHeader)})
	}
	return members
}

func appendAttributes(b []byte, member string, attributes ...codec.Attribute) []byte {
	type value struct {
		DataType    string
		StringValue string `json:",omitempty"`
		BinaryValue []byte `json:",omitempty"`
	}
	byName := make(map[string]value, len(attributes))
	for _, a := range attributes {
		if a.Binary() {
			byName[a.Name] = value{DataType: a.DataType, BinaryValue: a.Value}
		} else {
			byName[a.Name] = value{DataType: a.DataType, StringValue: string(a.Value)}
		}
	}

	encoded, _ := json.Marshal(byName) // Strings and bytes can always be encoded.
	return slices.Concat(b, []byte(`"`+member+`":`), encoded, []byte(","))
}

// HasAttributes reports whether a message has arrived with all the given attributes, whose names differ.
func (m Incoming) HasAttributes(want []codec.Attribute) bool {
	if len(want) == 0 {
		return true
	}

	found := 0
	in := scanner{data: m.Attributes}
	in.object(func(name []byte) {
		dataType, value := attribute(&in)
		i := slices.IndexFunc(want, func(a codec.Attribute) bool { return a.Name == string(name) })
		if i >= 0 && want[i].DataType == string(dataType) && sameValue(want[i], value) {
			found++
		}
	})
	return !in.failed && found == len(want)
}

// sameValue compares a received value with the sent one. Amazon SQS trims the zeros of a number.
func sameValue(sent codec.Attribute, value []byte) bool {
	if !strings.HasPrefix(sent.DataType, "Number") {
		return bytes.Equal(sent.Value, value)
	}

	want, _ := strconv.ParseFloat(string(sent.Value), 64) // It was validated.
	got, err := strconv.ParseFloat(string(value), 64)
	return err == nil && got == want
}

// attribute parses the value of a message attribute.
func attribute(in *scanner) (dataType, value []byte) {
	in.object(func(key []byte) {
		switch {
		case in.next() != '"': // null, or an unused list
			in.skip()
		case string(key) == "DataType":
			dataType = in.text()
		case string(key) == "StringValue" && len(value) == 0:
			value = in.text()
		case string(key) == "BinaryValue" && len(value) == 0:
			value, _ = base64.StdEncoding.AppendDecode(nil, in.text()) // A partial value differs from the sent one.
		default:
			in.skip()
		}
	})
	return dataType, value
}
