package gateway

import (
	"errors"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/internal/sns/entry"
)

// lastingWrite describes messages that the server will copy to a queue on a caller's behalf, because of a redrive
// policy, a move task, an operator's redrive or an SNS subscription.
type lastingWrite struct {
	from *catalog.Queue // a queue or an SNS topic; for a queue, only Name must be set
	to   string
	// sourceInPolicies makes policies see the ARN of the source queue as aws:SourceArn.
	sourceInPolicies bool
}

// errOwnTopic means that source and target share a YDB topic, so the source would get each copy as a new message.
var errOwnTopic = errors.New("the target is on the YDB topic of the source")

// errRepublished means that an SNS topic delivers the target's messages to the source, so the source would get each
// copy as a new message.
var errRepublished = errors.New("an SNS topic delivers the target's messages to the source")

// checkLastingWrite authorizes a redrive policy, move or subscription that makes the server copy messages to a queue.
// The copies also reach queues that are added to the target's YDB topic later, so the caller needs SendMessage on the
// topic's path. It returns AccessDenied, a catalog error, or an error of checkLoop.
func (g *guard) checkLastingWrite(c *call, w lastingWrite) error {
	path, _ := api.SplitName(w.to)
	// Skip the policies for a subscriber whose access key allows sending. A queue that accepts messages only from SNS
	// has a Deny for every caller, which would block Subscribe. Policies are evaluated for each delivery instead.
	subscribes := entry.Is(w.from.Name) && g.keyAllows(c, "SendMessage", w.to) && g.keyAllows(c, "SendMessage", path)
	if subscribes && g.applies(c) && g.opts.Policies == policiesDeny {
		// Deliveries need no Allow in this mode, so a caller could use a topic of its own to get around its Deny.
		singledOut, err := g.singlesOut(c, w.to)
		if err != nil {
			return err
		}
		subscribes = !singledOut
	}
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
	if broker.SameTopic(topicPath(w.from), w.to) { // Package topics finds the loops that span several subscriptions.
		return errOwnTopic
	}
	return nil
}

// singlesOut reports whether a Deny keeps the caller from sending to a queue, but not a principal that no policy names.
func (g *guard) singlesOut(c *call, queue string) (bool, error) {
	q, err := g.entry(queue, false)
	if err != nil {
		return false, err
	}

	stranger := g.sendBy(c)
	stranger.User = " " // No access key can have this principal.
	stranger.PrincipalARN = "arn:aws:iam::" + g.opts.Account + ":user/" + stranger.User
	return g.deniesSend(g.sendBy(c), &q) && !g.deniesSend(stranger, &q), nil
}

// checkLoop returns errOwnTopic or errRepublished if a message that moves from a queue to a target would return to
// the source queue as a new message.
func (g *guard) checkLoop(source, target string) error {
	switch {
	case broker.SameTopic(source, target):
		return errOwnTopic
	case g.policies.subscribers.Republishes(target, source):
		return errRepublished
	}
	return nil
}

// checkOperatorRedrive checks the target of an operator's redrive. An operator has every permission, but the target
// must not lead back to the source.
func (g *guard) checkOperatorRedrive(source *catalog.Queue, to string) error {
	return g.checkLastingWrite(nil, lastingWrite{from: source, to: to})
}
