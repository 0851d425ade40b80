package catalog

import "errors"

// errUnbound: the queue's record is there, and its topic was not seen yet.
var errUnbound = errors.New("the topic of the queue has not been made yet")

// Entries returns up to most queues whose names begin with prefix and come behind after,
// in the order of their names.
func (c *Catalog) Entries(prefix, after string, most int) []Queue {
	c.mu.RLock()
	defer c.mu.RUnlock()
	names := c.state.list(prefix, after, most)
	list := make([]Queue, len(names))
	for i, name := range names {
		list[i] = c.state.queues[name].Queue
	}
	return list
}

// Look returns a queue as the catalogue has it. Unlike Get it asks no server: a topic of
// others that has not been used as a queue yet is not found. False: there is no such queue.
func (c *Catalog) Look(name string) (Queue, bool) {
	canonical, _, _, err := c.names.parse(name)
	if err != nil {
		return Queue{}, false
	}
	e, known := c.known(canonical)
	return e.Queue, known
}

// Trouble returns why the queue of a canonical name is not served by this gateway, as far as
// the catalogue knows; nil when nothing is wrong. One error is a *HiddenError.
func (c *Catalog) Trouble(name string) error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if topic := c.hidden[name]; topic != "" {
		return &HiddenError{Queue: name, Topic: topic}
	}
	if e, known := c.state.queues[name]; known && !e.bound {
		return errUnbound
	}
	return nil
}
