package payload

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"

	"sqsgate/codec"
	"sqsgate/codec/limits"
)

// shape is the end of an error about the structure of a line.
const shape = `a line must come from sqsgate peek --json, or look like {"body":{"text":"…"},"attributes":[{"name":"…","value":"…"}]}; ` +
	"pass plain bodies with --body-file"

// maxAttributes bounds a line's attributes, because each is compared with all the others.
const maxAttributes = 100

// message has the members of a line of `sqsgate peek --json` that a load uses.
type message struct {
	Body struct {
		Text       *string `json:"text"`
		Base64     []byte  `json:"base64"`
		StoredSize any     `json:"stored_size"` // only marks an export
		Truncated  bool    `json:"truncated"`
	} `json:"body"`
	Attributes []struct {
		Name      string `json:"name"`
		Type      string `json:"type"`
		Value     string `json:"value"`
		Truncated bool   `json:"truncated"`
	} `json:"attributes"`
	Metadata []struct {
		Key    string `json:"key"`
		Value  string `json:"value"`
		Base64 bool   `json:"base64"`
	} `json:"metadata"`
	MetadataOmitted int    `json:"metadata_omitted"`
	TraceHeader     string `json:"trace_header"`
	DeduplicationID string `json:"deduplication_id"`
	Group           string `json:"group"` // is accepted, but the load has its own groups
}

// isExported reports whether sqsgate has written the message, and not a user.
func (m *message) isExported() bool { return m.Body.StoredSize != nil }

// decode ignores unknown members only in an export. In a user's line, one could be a misspelling that drops the attributes.
func decode(text []byte) (*message, error) {
	m := new(message)
	err := json.Unmarshal(text, m)
	if err == nil && !m.isExported() {
		err = json.Unmarshal(text, new(message), json.RejectUnknownMembers(true))
	}

	mismatch, isMismatch := errors.AsType[*json.SemanticError](err)
	switch {
	case isMismatch && errors.Is(err, json.ErrUnknownName):
		return nil, fmt.Errorf("has the unknown member %.100q; %s", mismatch.JSONPointer, shape)
	case isMismatch && mismatch.JSONPointer != "":
		return nil, fmt.Errorf("has the wrong kind of value at %.100q; %s", mismatch.JSONPointer, shape)
	case err != nil && !codec.ValidBody(text):
		return nil, errNotText
	case err != nil && !isMismatch:
		return nil, fmt.Errorf("is not valid JSON: %w", err)
	case m.Body.Text == nil && m.Body.Base64 == nil:
		return nil, errors.New("has no body; " + shape)
	}
	return m, nil
}

// isMessage reports whether a line is meant for parseMessage. Without attributes, it could as well be a body.
func isMessage(text []byte) bool {
	if !bytes.Contains(text, []byte(`"body"`)) {
		return false
	}
	m, err := decode(text)
	return err == nil && (m.isExported() || len(m.Attributes)+len(m.Metadata) > 0)
}

func parseMessage(text []byte) (Line, error) {
	m, err := decode(text)
	if err != nil {
		return Line{}, err
	}
	if m.Body.Truncated {
		return Line{}, errors.New("has a truncated body; export the messages again with --body-limit 2MiB")
	}
	if m.MetadataOmitted > 0 {
		return Line{}, errors.New("has truncated metadata; remove the line")
	}

	line := Line{Body: m.Body.Base64, TraceHeader: m.TraceHeader, DeduplicationID: m.DeduplicationID}
	if len(line.Body) == 0 && m.Body.Text != nil {
		line.Body = []byte(*m.Body.Text)
	}

	for _, a := range m.Attributes {
		if a.Truncated {
			return Line{}, fmt.Errorf("has a truncated value in the attribute %.100q; remove the line", a.Name)
		}
		dataType := cmp.Or(a.Type, "String")
		value, err := decodeValue(a.Name, a.Value, limits.Transport(dataType) == "Binary")
		if err == nil {
			err = line.addAttribute(codec.Attribute{Name: a.Name, DataType: dataType, Value: value})
		}
		if err != nil {
			return Line{}, err
		}
	}
	for _, item := range m.Metadata {
		value, err := decodeValue(item.Key, item.Value, item.Base64)
		if err != nil {
			return Line{}, err
		}
		line.addStandIn(item.Key, value)
	}

	switch {
	case len(line.Attributes) > maxAttributes:
		return Line{}, fmt.Errorf("has %d attributes and headers, but a load can send at most %d", len(line.Attributes), maxAttributes)
	case line.TopicOnly != "":
	case len(line.Attributes) > codec.MaxSentAttributes:
		line.TopicOnly = fmt.Sprintf("has %d attributes, but SQS allows %d", len(line.Attributes), codec.MaxSentAttributes)
	case len(line.Body) == 0:
		line.TopicOnly = "has an empty body, which SQS does not allow"
	case !codec.ValidBody(line.Body):
		line.TopicOnly = "has a body that is binary, or has a control character that SQS does not allow"
	}
	return line, nil
}

func decodeValue(name, text string, isBase64 bool) ([]byte, error) {
	if !isBase64 {
		return []byte(text), nil
	}

	value, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, fmt.Errorf("has a binary value for %.100q that is not base64", name)
	}
	return value, nil
}

func (l *Line) addAttribute(a codec.Attribute) error {
	repeats := slices.ContainsFunc(l.Attributes[:min(len(l.Attributes), maxAttributes)], func(b codec.Attribute) bool { return b.Name == a.Name })
	switch {
	case a.Name == "":
		return errors.New("has an attribute without a name; " + shape)
	case repeats || len(a.Value) == 0 || limits.CheckAttributeName(a.Name) != nil:
		l.addStandIn(a.Name, a.Value)
		return nil
	}

	if err := cmp.Or(limits.CheckAttributeType(a.Name, a.DataType), limits.CheckAttributeValue(a.Name, a.DataType, a.Value)); err != nil {
		return fmt.Errorf("has the invalid attribute %q: %w", a.Name, err)
	}
	l.Attributes = append(l.Attributes, a)
	return nil
}

// addStandIn adds an attribute of about the same size as a header that SQS forbids, which topicclient cannot write either.
func (l *Line) addStandIn(name string, value []byte) {
	a := codec.Attribute{Name: fmt.Sprint("sqsload", len(l.Attributes)), DataType: "String", Value: value}
	a.Name += strings.Repeat("_", max(min(len(name), limits.MaxAttributeNameLength)-len(a.Name), 0))
	if len(value) == 0 {
		a.Value = []byte("-")
	}
	if !codec.ValidBody(value) {
		a.DataType = "Binary"
	}

	l.Attributes = append(l.Attributes, a)
	if l.TopicOnly == "" {
		l.TopicOnly = fmt.Sprintf("has the header %+.100q, but SQS forbids its name, its repetition or its empty value", name)
	}
}
