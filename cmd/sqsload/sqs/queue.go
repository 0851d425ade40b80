package sqs

import (
	"encoding/json"
	"fmt"
)

// CreateQueue creates a queue, or returns an existing one with the same attributes.
func (c *Conn) CreateQueue(name string, attributes map[string]string) (Queue, error) {
	var out struct{ QueueUrl string }
	err := c.Call("CreateQueue", map[string]any{"QueueName": name, "Attributes": attributes}, &out)
	if err != nil {
		return Queue{}, fmt.Errorf("creating queue %s: %w", name, err)
	}
	return NewQueue(out.QueueUrl), nil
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
		return fmt.Errorf("%w to %s: %w", ErrAnswer, action, err)
	}
	return nil
}
