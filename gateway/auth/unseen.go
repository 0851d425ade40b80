package auth

import (
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
)

// Another gateway may just have created a queue with a Deny. To check a queue that it does not know, a Guard must
// therefore catch up with the catalog. But so does the lookup or the creation of that queue. This file saves one of the
// two round trips: it checks with the policies that the gateway has seen, lets the action catch up, and checks again.
// The action gets its queue only from the function that makes both checks.

// Lookup authorizes the request's action on a queue, and returns the result of find. find must catch up with the
// catalog if the gateway does not know the queue.
func (g *Guard) Lookup(c *Request, name string, find func() (*broker.Queue, error)) (*broker.Queue, error) {
	if err := g.authorizeAsSeen(c, name); err != nil {
		return nil, err
	}

	q, err := find()
	if denial := g.authorizeUnseen(c); denial != nil {
		return nil, denial
	}
	return q, err
}

// Create authorizes the request's action on a queue, and returns the result of create. create must catch up with the
// catalog, and must call MayAddQueue between that and the creation of the queue.
func (g *Guard) Create(c *Request, name string, create func() (q catalog.Queue, created bool, err error)) (q catalog.Queue, created bool, err error) {
	if err := g.authorizeAsSeen(c, name); err != nil {
		return catalog.Queue{}, false, err
	}

	q, created, err = create()
	if err != nil || created { // The policy of a new queue does not apply to the request that has created it.
		return q, created, err
	}
	if err := g.authorizeUnseen(c); err != nil {
		return catalog.Queue{}, false, err
	}
	return q, false, nil
}

// authorizeAsSeen is the first check. It does not catch up in the mode "deny". In other modes, an unseen Allow could
// change its result.
func (g *Guard) authorizeAsSeen(c *Request, name string) error {
	if c.isFromNobody() {
		return errNobody
	}

	c.unseen = ""
	if g.applies(c) && !g.evaluatesAllows(c) {
		if _, known := g.opts.Catalog.Cached(name); !known {
			c.unseen = name
		}
	}
	return g.Authorize(c, c.Action, name)
}

// authorizeUnseen is the second check. It is needed only if the first one did not know the queue.
func (g *Guard) authorizeUnseen(c *Request) error {
	switch {
	case c.isFromNobody():
		return errNobody
	case c.unseen == "":
		return nil
	}
	return g.Authorize(c, c.Action, c.unseen)
}
