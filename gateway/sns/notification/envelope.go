package notification

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"strings"
	"time"
)

// Envelopes are not signed. Those of standard topics still have the signature's fields, because
// parsers require them.
const (
	signature       = "dW5zaWduZWQ=" // "unsigned"
	certificatePath = "/SimpleNotificationService-unsigned.pem"
	noEndpoint      = "https://sns.invalid"
)

// envelope returns the JSON notification with AWS's field order and spacing.
func (s *Subscription) envelope(p *Publication, c *content) []byte {
	body, attributes := c.text(c.received)
	endpoint := strings.TrimSuffix(cmp.Or(s.Endpoint, noEndpoint), "/")
	b := make([]byte, 0, 640+len(body)+len(body)/8)
	b = append(b, "{\n  \"Type\" : \"Notification\""...)
	b = appendField(b, "MessageId", p.MessageID)
	if s.FIFO {
		b = appendField(b, "SequenceNumber", p.SequenceNumber)
	}
	b = appendField(b, "TopicArn", s.TopicARN)
	if c.subject != "" {
		b = appendField(b, "Subject", c.subject)
	}
	b = appendField(b, "Message", body)
	b = appendField(b, "Timestamp", time.UnixMilli(p.Millis).UTC().Format("2006-01-02T15:04:05.000Z"))
	if !s.FIFO {
		b = appendField(b, "SignatureVersion", "1")
		b = appendField(b, "Signature", signature)
		b = appendField(b, "SigningCertURL", endpoint+certificatePath)
	}
	b = appendField(b, "UnsubscribeURL", endpoint+"/?Action=Unsubscribe&SubscriptionArn="+s.ARN)
	separator := ",\n  \"MessageAttributes\" : {\n    "
	for _, a := range attributes {
		if a.Binary() {
			a.Value = base64.StdEncoding.AppendEncode(nil, a.Value)
		}
		b = appendString(append(b, separator...), a.Name)
		b = appendString(append(b, ` : {"Type":`...), a.DataType)
		b = appendString(append(b, `,"Value":`...), a.Value)
		b = append(b, '}')
		separator = ",\n    "
	}
	if len(attributes) > 0 {
		b = append(b, "\n  }"...)
	}
	return append(b, "\n}"...)
}

func appendField[T string | []byte](b []byte, name string, value T) []byte {
	b = appendString(append(b, ",\n  "...), name)
	return appendString(append(b, " : "...), value)
}

// appendString appends valid UTF-8 as a JSON string. Like AWS and unlike encoding/json, it escapes
// only what JSON requires.
func appendString[T string | []byte](b []byte, text T) []byte {
	b = append(b, '"')
	start := 0
	for i := range len(text) {
		c := text[i]
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		b = append(b, text[start:i]...)
		start = i + 1
		if at := strings.IndexByte("\"\\\n\r\t", c); at >= 0 {
			b = append(b, '\\', `"\nrt`[at])
		} else {
			b = fmt.Appendf(b, `\u%04X`, c)
		}
	}
	return append(append(b, text[start:]...), '"')
}
