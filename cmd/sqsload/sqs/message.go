package sqs

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"
)

// Outgoing is a message to send. Group and Deduplication must not need JSON escaping, nor must Body unless Escape
// is set. Empty fields are omitted.
type Outgoing struct {
	Body          []byte
	Group         []byte
	Deduplication []byte
	Attributes    []byte // from EncodeAttributes; only for SQS
	Escape        bool
	Delay         time.Duration // in whole seconds; only for SQS
}

// Incoming is a received message; its slices are valid until the next call.
type Incoming struct {
	Receipt    []byte
	Body       []byte
	Encoding   []byte // BodyEncoding of sqsgate: the body is base64 of bytes in this encoding
	Attributes []byte // the JSON object of the message attributes; see HasAttributes
}

// Rejection is an entry of a batch that failed.
type Rejection struct {
	Index       int
	Code        string
	SenderFault bool // the server certainly did not apply the entry
}

// Queue is a queue URL, pre-encoded for requests.
type Queue struct {
	URL    string
	prefix []byte // {"QueueUrl":"..."
}

// NewQueue prepares a queue's URL.
func NewQueue(url string) Queue {
	return Queue{URL: url, prefix: strconv.AppendQuote([]byte(`{"QueueUrl":`), url)}
}

// Send sends one message. A nil error means that the server acknowledged it.
func (c *Conn) Send(q Queue, m Outgoing) error {
	c.payload = append(append(c.payload[:0], q.prefix...), ',')
	c.payload = append(appendMessage(c.payload, m), '}')
	response, err := c.call("SendMessage", 0)
	if err != nil {
		return err
	}
	in := scanner{data: response}
	c.digests.sent(&in, m)
	if in.failed {
		return fmt.Errorf("%w to SendMessage", errResponse)
	}
	return nil
}

// SendBatch sends up to ten messages and returns the rejected entries. The others were acknowledged.
// After an error, the outcome of all entries is unknown.
func (c *Conn) SendBatch(q Queue, messages []Outgoing) ([]Rejection, error) {
	entry := func(b []byte, i int) []byte { return appendMessage(b, messages[i]) }
	return c.callBatch("SendMessageBatch", q, len(messages), entry, func(in *scanner) { c.digests.sent(in, messages...) })
}

// callBatch performs a batch action with n entries. entry appends the members of an entry other
// than its ID. successful is passed to batch.
func (c *Conn) callBatch(action string, q Queue, n int, entry func(b []byte, i int) []byte, successful func(*scanner)) ([]Rejection, error) {
	b := append(append(c.payload[:0], q.prefix...), `,"Entries":[`...)
	for i := range n {
		b = append(b, `{"Id":"`...)
		b = strconv.AppendInt(b, int64(i), 10)
		b = append(b, `",`...)
		b = append(entry(b, i), "},"...)
	}
	b[len(b)-1] = ']' // in place of the last comma
	c.payload = append(b, '}')
	response, err := c.call(action, 0)
	if err != nil {
		return nil, err
	}
	return batch(response, n, successful)
}

func appendReceipt(b, receipt []byte) []byte {
	return append(append(append(b, `"ReceiptHandle":"`...), receipt...), '"')
}

func appendMessage(b []byte, m Outgoing) []byte {
	if len(m.Group) > 0 {
		b = append(append(append(b, `"MessageGroupId":"`...), m.Group...), `",`...)
	}
	if len(m.Deduplication) > 0 {
		b = append(append(append(b, `"MessageDeduplicationId":"`...), m.Deduplication...), `",`...)
	}
	if m.Delay > 0 {
		b = strconv.AppendInt(append(b, `"DelaySeconds":`...), int64(m.Delay/time.Second), 10)
		b = append(b, ',')
	}
	b = append(b, m.Attributes...)
	if m.Escape {
		quoted, _ := json.Marshal(string(m.Body)) // A string can always be encoded.
		return append(append(b, `"MessageBody":`...), quoted...)
	}
	return append(append(append(b, `"MessageBody":"`...), m.Body...), '"')
}

// Receive takes up to limit messages and waits up to wait, in whole seconds,
// for the first. The messages are appended to into.
func (c *Conn) Receive(q Queue, limit int, wait time.Duration, into []Incoming) ([]Incoming, error) {
	b := append(append(c.payload[:0], q.prefix...), `,"MaxNumberOfMessages":`...)
	b = strconv.AppendInt(b, int64(limit), 10)
	b = append(b, `,"WaitTimeSeconds":`...)
	b = strconv.AppendInt(b, int64(wait/time.Second), 10)
	if c.WantAttributes {
		b = append(b, `,"MessageAttributeNames":["All"]`...)
	}
	c.payload = append(b, '}')
	response, err := c.call("ReceiveMessage", wait)
	if err != nil {
		return into, err
	}
	in := scanner{data: response}
	in.object(func(key []byte) {
		if string(key) != "Messages" || in.next() != '[' {
			in.skip()
			return
		}
		in.array(func() { into = append(into, message(&in, &c.digests)) })
	})
	if in.failed {
		return into, fmt.Errorf("%w to ReceiveMessage", errResponse)
	}
	return into, nil
}

func message(in *scanner, d *digests) (m Incoming) {
	var reported []byte
	in.object(func(key []byte) {
		switch string(key) {
		case "ReceiptHandle":
			m.Receipt = in.text()
		case "Body":
			m.Body = in.text()
		case "MD5OfBody":
			reported = in.text()
		case "MessageAttributes":
			start := in.at
			in.skip()
			m.Attributes = in.data[start:in.at]
		case "Attributes":
			if in.next() != '{' { // null
				in.skip()
				return
			}
			in.object(func(key []byte) {
				if string(key) == "BodyEncoding" {
					m.Encoding = in.text()
				} else {
					in.skip()
				}
			})
		default:
			in.skip()
		}
	})
	d.check(m.Body, reported)
	return m
}

// ChangeVisibilityBatch sets the visibility timeout of up to ten messages, in whole seconds, and
// returns the rejected entries. After an error, the outcome of all entries is unknown.
func (c *Conn) ChangeVisibilityBatch(q Queue, messages []Incoming, timeout time.Duration) ([]Rejection, error) {
	entry := func(b []byte, i int) []byte {
		b = strconv.AppendInt(append(b, `"VisibilityTimeout":`...), int64(timeout/time.Second), 10)
		return appendReceipt(append(b, ','), messages[i].Receipt)
	}
	return c.callBatch("ChangeMessageVisibilityBatch", q, len(messages), entry, (*scanner).skip)
}

// Delete deletes one message.
func (c *Conn) Delete(q Queue, receipt []byte) error {
	b := append(append(c.payload[:0], q.prefix...), `,"ReceiptHandle":"`...)
	c.payload = append(append(b, receipt...), `"}`...)
	response, err := c.call("DeleteMessage", 0)
	if in := (scanner{data: response}); in.next() != 0 && in.next() != '{' {
		return fmt.Errorf("%w to DeleteMessage", errResponse)
	}
	return err
}

// DeleteBatch deletes up to ten messages and returns the rejected entries. After an error, the outcome
// of all entries is unknown.
func (c *Conn) DeleteBatch(q Queue, messages []Incoming) ([]Rejection, error) {
	entry := func(b []byte, i int) []byte { return appendReceipt(b, messages[i].Receipt) }
	return c.callBatch("DeleteMessageBatch", q, len(messages), entry, (*scanner).skip)
}

// batch parses the response to a batch of n entries. The response is malformed if an entry is in
// neither list. successful must consume or skip one entry of the Successful list.
func batch(response []byte, n int, successful func(*scanner)) (rejected []Rejection, err error) {
	in := scanner{data: response}
	done := 0
	in.object(func(key []byte) {
		switch {
		case in.next() != '[': // null
			in.skip()
		case string(key) == "Successful":
			in.array(func() {
				done++
				successful(&in)
			})
		case string(key) == "Failed":
			in.array(func() { rejected = append(rejected, rejection(&in)) })
		default:
			in.skip()
		}
	})
	if in.failed || done+len(rejected) != n {
		return nil, fmt.Errorf("%w: a batch of %d has %d successful and %d failed entries", errResponse, n, done, len(rejected))
	}
	for _, r := range rejected {
		if r.Index < 0 || r.Index >= n {
			return nil, fmt.Errorf("%w: a failed entry that was not sent", errResponse)
		}
	}
	return rejected, nil
}

func rejection(in *scanner) Rejection {
	r := Rejection{Index: -1}
	in.object(func(key []byte) {
		switch string(key) {
		case "Id":
			if i, err := strconv.Atoi(string(in.text())); err == nil {
				r.Index = i
			}
		case "Code":
			r.Code = string(in.text())
		case "SenderFault":
			r.SenderFault = in.next() == 't'
			in.skip()
		default:
			in.skip()
		}
	})
	return r
}
