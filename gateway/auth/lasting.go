package auth

import (
	"errors"

	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// LastingWrite describes messages that the server will copy to a queue on a caller's behalf, because of a redrive
// policy, a move task, an operator's redrive or an SNS subscription.
type LastingWrite struct {
	From *catalog.Queue // a queue or an SNS topic; for a queue, only Name must be set
	To   string
	// SourceInPolicies makes policies see the ARN of the source queue as aws:SourceArn.
	SourceInPolicies bool
}

// ErrOwnTopic means that source and target share a YDB topic, so the source would get each copy as a new message.
var ErrOwnTopic = errors.New("the target is on the YDB topic of the source")

// ErrRepublished means that an SNS topic delivers the target's messages to the source, so the source would get each
// copy as a new message.
var ErrRepublished = errors.New("an SNS topic delivers the target's messages to the source")

// CheckLastingWrite authorizes a redrive policy, move or subscription that makes the server copy messages to a queue.
// The copies also reach queues that are added to the target's YDB topic later, so the caller needs SendMessage on the
// topic's path. It returns AccessDenied, a catalog error, or an error of CheckLoop.
func (g *Guard) CheckLastingWrite(c *Request, w LastingWrite) error {
	path, _ := api.SplitName(w.To)
	// Skip the policies for a subscriber whose access key allows sending. A queue that accepts messages only from SNS
	// has a Deny for every caller, which would block Subscribe. Policies are evaluated for each delivery instead.
	subscribes := entry.Is(w.From.Name) && g.keyAllows(c, "SendMessage", w.To) && g.keyAllows(c, "SendMessage", path)
	if subscribes && g.applies(c) && g.opts.Policies == ModeDeny {
		// Deliveries need no Allow in this mode, so a caller could use a topic of its own to get around its Deny.
		singledOut, err := g.singlesOut(c, w.To)
		if err != nil {
			return err
		}
		subscribes = !singledOut
	}
	if !subscribes {
		d := demand{action: "SendMessage", name: w.To}
		if w.SourceInPolicies {
			d.source = w.From.Name
		}
		err := g.check(c, d)
		if err == nil && path != g.Canonical(w.To) {
			d.name = path
			err = g.require(c, d, "the messages reach every present and future queue on that YDB topic")
		}
		if err != nil {
			return err
		}
	}

	if !entry.Is(w.From.Name) {
		return g.CheckLoop(w.From.Name, w.To)
	}
	if broker.SameTopic(topicPath(w.From), w.To) { // Package topics finds the loops that span several subscriptions.
		return ErrOwnTopic
	}
	return nil
}

// singlesOut reports whether a Deny keeps the caller from sending to a queue, but not a principal that no policy names.
func (g *Guard) singlesOut(c *Request, queue string) (bool, error) {
	q, err := g.queueEntry(queue)
	if err != nil {
		return false, err
	}

	stranger := g.sendBy(c)
	stranger.User = " " // No access key can have this principal.
	stranger.PrincipalARN = "arn:aws:iam::" + g.opts.Account + ":user/" + stranger.User
	return g.deniesSend(g.sendBy(c), &q) && !g.deniesSend(stranger, &q), nil
}

// CheckLoop returns ErrOwnTopic or ErrRepublished if a message that moves from a queue to a target would return to
// the source queue as a new message.
func (g *Guard) CheckLoop(source, target string) error {
	switch {
	case broker.SameTopic(source, target):
		return ErrOwnTopic
	case g.Policies.subscribers.Republishes(target, source):
		return ErrRepublished
	}
	return nil
}

// CheckOperatorRedrive checks the target of an operator's redrive. An operator has every permission, but the target
// must not lead back to the source.
func (g *Guard) CheckOperatorRedrive(source *catalog.Queue, to string) error {
	return g.CheckLastingWrite(&Request{Caller: Operator()}, LastingWrite{From: source, To: to})
}
