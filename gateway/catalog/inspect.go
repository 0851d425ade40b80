package catalog

import "errors"

// errUnbound means that the queue is in the catalog log, but the log does not yet record that its topic exists.
var errUnbound = errors.New("the queue's topic has not been created yet")

// Entries is like List, but returns the queues instead of their names.
func (c *Catalog) Entries(prefix, after string, limit int) []Queue {
	c.mu.RLock()
	defer c.mu.RUnlock()
	names := c.state.list(prefix, after, limit)
	list := make([]Queue, len(names))
	for i, name := range names {
		list[i] = c.state.queues[name].Queue
	}
	return list
}

// Look returns the queue and reports whether it is in the catalog. Unlike Get, it reads only memory. It does not find
// an external topic that is not yet recorded as a queue, and the creation of the queue may be incomplete.
func (c *Catalog) Look(name string) (Queue, bool) {
	canonical, _, _, err := c.names.parse(name)
	if err != nil {
		return Queue{}, false
	}
	e, known := c.inMemory(canonical)
	return e.Queue, known
}

// Trouble returns the reason why this gateway cannot serve the queue with this canonical name, or
// nil if the catalog knows of none. The error may be a *HiddenError.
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

// entriesOn returns the queues, SNS topics and subscriptions that have a consumer on the topic at an absolute path.
func (c *Catalog) entriesOn(topic string) (list []entry) {
	base := c.names.name(topic)
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, names := range [][]string{{base}, c.state.list(base+"@", "", len(c.state.sorted)), c.state.snsOn[topic]} {
		for _, name := range names {
			if e := c.state.queues[name]; e.Topic == topic && !e.onlyCursor() {
				list = append(list, e)
			}
		}
	}
	return list
}
