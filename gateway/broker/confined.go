package broker

import (
	"errors"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
)

// currentSources is appended to a dead-letter queue's name to form a pseudo-destination that means "each message's
// source queue" (see MoveToCurrentSources). No real queue can have such a name. Do not change the suffix: the name's
// hash is stored.
const currentSources = " sources"

var errNotSource = errors.New("its source queue does not exist or no longer uses this dead-letter queue; specify a DestinationArn")

// MoveToCurrentSources redrives messages from a dead-letter queue to the queues that they came from, provided that
// those queues still use it as their dead-letter queue. It does so by passing a pseudo-destination to the callback.
func (b *Broker) MoveToCurrentSources(source string, move func(destination string) (int, error)) (int, error) {
	moved, err := move(source + currentSources)
	if errors.Is(err, consumer.ErrQueueGone) && b.Catalog.Has(source) {
		err = &consumer.UnmovableError{Reason: errNotSource}
	}
	return moved, err
}

// resolveTarget is consumer.Options.Resolve. It resolves the catalog's queues, and also the special
// destination of MoveToCurrentSources.
func (b *Broker) resolveTarget(number uint64, sourceARN string) (consumer.Destination, bool) {
	if to, ok := b.Catalog.Target(number, sourceARN); ok {
		return to, true
	}
	q, _ := b.Catalog.Cached(b.NameOfARN(sourceARN))
	redrive, err := api.ParseRedrive(q.Attributes[api.AttrRedrivePolicy])
	if err != nil || q.ReceiveOnly() || number != consumer.TargetOf(b.NameOfARN(redrive.TargetARN)+currentSources) {
		return consumer.Destination{}, false
	}
	return consumer.Destination{Topic: q.Topic, Consumer: q.Consumer}, true
}
