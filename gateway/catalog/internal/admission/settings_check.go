package admission

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer/journal"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// sampleSize is how many existing topics checkStored examines.
const sampleSize = 64

// checkStored validates the queue root and default consumer for a log that has not recorded them, by sampling its
// queues. It returns a *SettingsError if the queues were created with other settings. A few missing topics or consumers
// are not an error, because they may have been dropped while no gateway ran.
func (g *Gate) checkStored(ctx context.Context) error {
	assumed, queues := g.log.BoundQueues()
	found := 0
	confirmed := false
	var suspicion error
	for i := 0; i < len(queues) && found < sampleSize; i++ {
		e := &queues[i]
		t, err := g.topicOf(ctx, e, e.Topic)
		if err != nil {
			return err
		}
		if t == nil {
			continue
		}
		found++

		if strings.Contains(e.Name, "@") {
			continue // this queue says nothing about the default consumer
		}
		consumer, err := g.storedConsumer(ctx, e, t)
		switch {
		case err != nil:
			return err
		case consumer == e.Consumer:
			confirmed = true
		case consumer != "":
			return unrecordedError(assumed, "consumer", fmt.Sprintf("queue %s was created with --consumer %s", e.Name, consumer))
		case suspicion == nil:
			suspicion = unrecordedError(assumed, "consumer", fmt.Sprintf("the topic of queue %s has only the consumers %q", e.Name, consumerNames(t)))
		}
	}

	if found == 0 && len(queues) > 0 {
		return unrecordedError(assumed, "queue-root", g.locateRoot(ctx, assumed, queues))
	}

	alias := g.log.Alias()
	if alias != "" && found > 0 {
		return unrecordedError(assumed, "consumer", fmt.Sprintf("queue %s was created with another --consumer", alias))
	}

	// One queue with the default consumer proves that the setting is right, so ignore the topics that lack that
	// consumer.
	if confirmed {
		return nil
	}
	return suspicion
}

func unrecordedError(n replica.Names, setting, finding string) error {
	d := n.Deployment()
	value := d.Consumer
	if setting == "queue-root" {
		value = d.QueueRoot
	}
	return &SettingsError{Setting: setting, Value: value, Err: fmt.Errorf(
		"does not match the queues in the state root %s: %s; if the setting is right nevertheless, confirm it with --change-settings-from %s",
		n.State, finding, d)}
}

// describeWithin describes a topic, and gives up after checkTimeout.
func (g *Gate) describeWithin(ctx context.Context, topic string) (*Ydb_Topic.DescribeTopicResult, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return g.server.Describe(ctx, topic)
}

// topicOf returns the topic at the path if it is the very topic that was recorded for e, and nil otherwise.
func (g *Gate) topicOf(ctx context.Context, e *replica.Entry, topic string) (*Ydb_Topic.DescribeTopicResult, error) {
	t, err := g.describeWithin(ctx, topic)
	if t == nil || !ydb.SameTopic(e.TopicCreated, ydb.TopicID(t.GetSelf())) {
		return nil, err
	}
	return t, nil
}

// storedConsumer finds out which consumer of the topic t the queue has used so far, from the path of its journal (its
// log of receives and deletes). A queue that was never received from may have no journal. The result is then the
// current or former default consumer if the topic has one, or else "".
func (g *Gate) storedConsumer(ctx context.Context, e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) (string, error) {
	var incarnation uint64
	if e.OwnJournal {
		incarnation = e.Incarnation
	}
	consumers := consumerNames(t)
	if ydb.ConsumerOf(t, e.Consumer) != nil {
		if len(consumers) == 1 {
			return e.Consumer, nil
		}
		consumers = append([]string{e.Consumer}, consumers...)
	}
	for _, consumer := range consumers[:min(len(consumers), sampleSize)] {
		j, err := g.describeWithin(ctx, journal.Path(g.names.State, g.names.Relative(e.Topic), consumer, incarnation))
		if err != nil || j != nil {
			return consumer, err
		}
	}
	for _, consumer := range []string{e.Consumer, replica.FormerConsumer} {
		if there := ydb.ConsumerOf(t, consumer); there != nil && !ydb.Shared(there) {
			return consumer, nil
		}
	}
	return "", nil
}

func consumerNames(t *Ydb_Topic.DescribeTopicResult) []string {
	var list []string
	for _, c := range t.GetConsumers() {
		list = append(list, c.GetName())
	}
	return list
}

// locateRoot searches the database for the topics of queues that are not under n's queue root,
// and describes the result.
func (g *Gate) locateRoot(ctx context.Context, n replica.Names, queues []replica.Entry) string {
	topics, _, _ := g.search(ctx) // a failed search only makes the error message less helpful
	for i := range queues[:min(len(queues), sampleSize)] {
		e := &queues[i]
		for _, topic := range topics {
			root, ok := strings.CutSuffix(topic, "/"+n.Name(e.Topic))
			if !ok {
				continue
			}
			if t, _ := g.topicOf(ctx, e, topic); t != nil { // an error counts as no match
				return fmt.Sprintf("queue %s was created with --queue-root %q", e.Name, n.Relative(path.Clean(root)))
			}
		}
	}
	return fmt.Sprintf("none of their %d topics is visible in %s, such as %s", len(queues), n.Root, queues[0].Topic)
}
