package gateway

import (
	"errors"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/internal/sns/entry"
)

// lastingWrite is an order to the server to copy messages to a queue: a redrive policy, a move task, an
// operator's redrive or a subscription.
type lastingWrite struct {
	from *catalog.Queue // a queue or an SNS topic; a queue needs only its name
	to   string
	// sourceInPolicies makes from the aws:SourceArn that policies see.
	sourceInPolicies bool
}

// errOwnTopic means that the source of a lasting write would get each copy as a new message.
var errOwnTopic = errors.New("the target is on the YDB topic of the source")

// errRepublished means the same for a source that is subscribed to the target.
var errRepublished = errors.New("an SNS topic delivers the target's messages to the source")

// checkLastingWrite decides whether a caller may order a write. It returns an error of checkLoop, a denial, or an error of
// the catalog. The write also reaches the queues that join the target's YDB topic later, so it needs the right
// on the path, and rights on each of the present queues do not suffice.
func (g *guard) checkLastingWrite(c *call, w lastingWrite) error {
	path, _ := api.SplitName(w.to)
	// A queue that accepts only its SNS topics denies every caller, so a Deny does not stop a subscriber
	// whose own rights suffice. Policies decide on each delivery instead.
	subscribes := entry.Is(w.from.Name) && g.keyAllows(c, "SendMessage", w.to) && g.keyAllows(c, "SendMessage", path)
	if !subscribes {
		d := demand{action: "SendMessage", name: w.to}
		if w.sourceInPolicies {
			d.source = w.from.Name
		}
		err := g.check(c, d)
		if err == nil && path != g.canonical(w.to) {
			d.name = path
			err = g.require(c, d, "the messages reach every present and future queue on that YDB topic")
		}
		if err != nil {
			return err
		}
	}

	if !entry.Is(w.from.Name) {
		return g.checkLoop(w.from.Name, w.to)
	}
	if broker.SameTopic(topicPath(w.from), w.to) { // Package topics finds the longer loops of subscriptions.
		return errOwnTopic
	}
	return nil
}

// checkLoop returns errOwnTopic or errRepublished if a message that moves from a queue to a target would return as a new one.
func (g *guard) checkLoop(source, target string) error {
	switch {
	case broker.SameTopic(source, target):
		return errOwnTopic
	case g.policies.subscribers.Republishes(target, source):
		return errRepublished
	}
	return nil
}

// checkOperatorRedrive checks the target of an operator's redrive. An operator has every right, but the target must
// not lead back to the source.
func (g *guard) checkOperatorRedrive(source *catalog.Queue, to string) error {
	return g.checkLastingWrite(nil, lastingWrite{from: source, to: to})
}
