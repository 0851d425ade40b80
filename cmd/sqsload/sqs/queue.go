package sqs

import (
	"encoding/json"
	"fmt"
)

// CreateQueue creates a queue, or returns an existing one with the same attributes.
func (c *Conn) CreateQueue(name string, attributes map[string]string) (Queue, error) {
	return c.CreateTaggedQueue(name, attributes, nil)
}

// CreateTaggedQueue is like CreateQueue, and gives a new queue the tags.
func (c *Conn) CreateTaggedQueue(name string, attributes, tags map[string]string) (Queue, error) {
	request := map[string]any{"QueueName": name, "Attributes": attributes}
	if len(tags) > 0 {
		request["tags"] = tags
	}

	var out struct{ QueueUrl string }
	err := c.Call("CreateQueue", request, &out)
	if err != nil {
		return Queue{}, fmt.Errorf("creating queue %s: %w", name, err)
	}
	return NewQueue(out.QueueUrl), nil
}

// ListQueues returns the first 1,000 queues whose names begin with prefix.
func (c *Conn) ListQueues(prefix string) (queues []Queue, err error) {
	var out struct{ QueueUrls []string }
	if err := c.Call("ListQueues", map[string]any{"QueueNamePrefix": prefix}, &out); err != nil {
		return nil, fmt.Errorf("listing the queues: %w", err)
	}
	for _, url := range out.QueueUrls {
		queues = append(queues, NewQueue(url))
	}
	return queues, nil
}

// Tags returns the tags of a queue.
func (c *Conn) Tags(q Queue) (map[string]string, error) {
	var out struct{ Tags map[string]string }
	if err := c.Call("ListQueueTags", map[string]any{"QueueUrl": q.URL}, &out); err != nil {
		return nil, fmt.Errorf("reading the tags of %s: %w", q.URL, err)
	}
	return out.Tags, nil
}

// DeleteQueue deletes a queue with everything in it.
func (c *Conn) DeleteQueue(q Queue) error {
	return c.Call("DeleteQueue", map[string]any{"QueueUrl": q.URL}, nil)
}

// Call performs any action and is not optimized. out may be nil.
func (c *Conn) Call(action string, parameters map[string]any, out any) error {
	payload, err := json.Marshal(parameters)
	if err != nil {
		return fmt.Errorf("encoding %s: %w", action, err)
	}
	c.payload = append(c.payload[:0], payload...)
	response, err := c.call(action, 0)
	if err != nil || out == nil {
		return err
	}
	if err := json.Unmarshal(response, out); err != nil {
		return fmt.Errorf("%w to %s: %w", errResponse, action, err)
	}
	return nil
}
