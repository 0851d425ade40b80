package auth

import (
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
)

// Another gateway may just have created a queue with a Deny. To check a queue that it does not know, a Guard must
// therefore catch up with the catalog. But so does the lookup or the creation of that queue. To save one of the two round
// trips, such a request is authorized in three steps:
//
//  1. authorizeProvisionally checks it with the policies that the gateway has, and sets Request.provisionalQueue.
//  2. The action catches up with the catalog.
//  3. confirmProvisional checks it again, before the action gets the queue or creates it (MayAddQueue).

// Lookup authorizes the request's action on a queue, and returns the result of find. find must catch up with the
// catalog if the gateway does not know the queue.
func (g *Guard) Lookup(c *Request, name string, find func() (*broker.Queue, error)) (*broker.Queue, error) {
	if err := g.authorizeProvisionally(c, name); err != nil {
		return nil, err
	}

	q, err := find()
	if denial := g.confirmProvisional(c); denial != nil {
		return nil, denial
	}
	return q, err
}

// Create authorizes the request's action on a queue, and returns the result of create. create must catch up with the
// catalog, and must call MayAddQueue between that and the creation of the queue.
func (g *Guard) Create(c *Request, name string, create func() (q catalog.Queue, created bool, err error)) (q catalog.Queue, created bool, err error) {
	if err := g.authorizeProvisionally(c, name); err != nil {
		return catalog.Queue{}, false, err
	}

	q, created, err = create()
	if err != nil || created { // The policy of a new queue does not apply to the request that has created it.
		return q, created, err
	}
	if err := g.confirmProvisional(c); err != nil {
		return catalog.Queue{}, false, err
	}
	return q, false, nil
}

// authorizeProvisionally grants provisionally only in the mode "deny". In other modes it catches up with the catalog,
// because an Allow that the gateway lacks could turn a denial into a grant.
func (g *Guard) authorizeProvisionally(c *Request, name string) error {
	if c.isFromNobody() {
		return errNobody
	}

	c.provisionalQueue = ""
	if g.applies(c) && !g.evaluatesAllows(c) {
		if _, known := g.opts.Catalog.Cached(name); !known {
			c.provisionalQueue = name
		}
	}
	return g.Authorize(c, c.Action, name)
}

// confirmProvisional repeats a provisional authorization, and accepts a final one.
func (g *Guard) confirmProvisional(c *Request) error {
	switch {
	case c.isFromNobody():
		return errNobody
	case c.provisionalQueue == "":
		return nil
	}
	return g.Authorize(c, c.Action, c.provisionalQueue)
}
