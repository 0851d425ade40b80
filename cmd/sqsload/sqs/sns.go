package sqs

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
)

// Topic is the ARN of an SNS topic, pre-encoded for requests.
type Topic struct {
	ARN    string
	prefix string // of a Publish request, up to the message
}

// CreateTopic creates an SNS topic that has these attributes, or returns an existing one.
func (c *Conn) CreateTopic(name string, attributes map[string]string) (Topic, error) {
	parameters := url.Values{"Name": {name}}
	for i, key := range slices.Sorted(maps.Keys(attributes)) {
		entry := "Attributes.entry." + strconv.Itoa(i+1)
		parameters.Set(entry+".key", key)
		parameters.Set(entry+".value", attributes[key])
	}
	response, err := c.callSNS("CreateTopic", parameters)
	if err != nil {
		return Topic{}, fmt.Errorf("creating topic %s: %w", name, err)
	}
	var out struct {
		ARN string `xml:"CreateTopicResult>TopicArn"`
	}
	if xml.Unmarshal(response, &out) != nil || out.ARN == "" {
		return Topic{}, fmt.Errorf("%w to CreateTopic", errResponse)
	}
	return Topic{ARN: out.ARN, prefix: snsForm("Publish", url.Values{"TopicArn": {out.ARN}}) + "&Message="}, nil
}

// Subscribe subscribes a queue to a topic, without a filter and with the JSON envelope.
func (c *Conn) Subscribe(t Topic, q Queue) error {
	arn, err := c.attribute(q, "QueueArn")
	if err != nil {
		return err
	}
	parameters := url.Values{"TopicArn": {t.ARN}, "Protocol": {"sqs"}, "Endpoint": {arn}}
	if _, err := c.callSNS("Subscribe", parameters); err != nil {
		return fmt.Errorf("subscribing %s to %s: %w", arn, t.ARN, err)
	}
	return nil
}

// Publish publishes one message, which must not need URL escaping. A nil error means that the server
// acknowledged it.
func (c *Conn) Publish(t Topic, message []byte) error {
	c.payload = append(append(c.payload[:0], t.prefix...), message...)
	response, err := c.exchange("Publish", 0, c.formHead)
	if err == nil && !bytes.Contains(response, []byte("<MessageId>")) {
		return fmt.Errorf("%w to Publish", errResponse)
	}
	return err
}

// Visible returns the ApproximateNumberOfMessages of a queue.
func (c *Conn) Visible(q Queue) (int, error) {
	text, err := c.attribute(q, "ApproximateNumberOfMessages")
	if err != nil {
		return 0, err
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0, fmt.Errorf("%w to GetQueueAttributes: %w", errResponse, err)
	}
	return n, nil
}

func (c *Conn) attribute(q Queue, name string) (string, error) {
	var out struct{ Attributes map[string]string }
	if err := c.Call("GetQueueAttributes", map[string]any{"QueueUrl": q.URL, "AttributeNames": []string{name}}, &out); err != nil {
		return "", fmt.Errorf("reading %s of %s: %w", name, q.URL, err)
	}
	return out.Attributes[name], nil
}

func snsForm(action string, parameters url.Values) string {
	return "Action=" + action + "&Version=2010-03-31&" + parameters.Encode()
}

func (c *Conn) callSNS(action string, parameters url.Values) ([]byte, error) {
	c.payload = append(c.payload[:0], snsForm(action, parameters)...)
	return c.exchange(action, 0, c.formHead)
}

// formHead writes the head of a request in the Query protocol. It is not signed.
func (c *Conn) formHead(string) error {
	c.request = append(c.commonHead("application/x-www-form-urlencoded; charset=utf-8"), "\r\n"...)
	return nil
}
