package overview

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/ydb"
)

// namedConsumers limits how many consumers one warning lists.
const namedConsumers = 20

// warnOfOthers lists, as warnings, the other consumers of a queue's topic that would get messages redriven or replayed to it.
//
// The readers of package topicclient always skip such a copy. Other queues skip it only if they existed when its original
// was written to the topic. The timestamp is therefore the send time of the oldest original, in Unix milliseconds, or 0 if
// the originals were never in this queue. Pass mixed=true if some messages may come from other queues.
func (o *Overview) warnOfOthers(ctx context.Context, to *catalog.Queue, sent int64, mixed bool) []string {
	consumers, err := o.broker.TopicConsumers(ctx, to)
	if err != nil {
		return []string{fmt.Sprintf("The copies for %s may reach other consumers too. Its topic could not be described: %v.", to.Name, err)}
	}

	recipient := codec.Recipient{Consumer: to.Consumer, SentMillis: sent}
	reachesAll := sent == 0 || o.broker.CopiesToAllQueues
	var always, younger, skipping []string
	for _, c := range consumers {
		switch {
		case c.Name == to.Consumer:
			continue
		case reachesAll || (c.Entry == nil && !ydb.AddedByReader(c.Described)):
			always = append(always, consumerPhrase(&c))
			continue
		case c.Entry != nil && !recipient.MaySkip(c.Name, c.Entry.Created):
			created := time.Unix(c.Entry.Created, 0).UTC().Format(time.RFC3339)
			younger = append(younger, fmt.Sprintf("%s (created %s)", consumerPhrase(&c), created))
		}
		skipping = append(skipping, consumerPhrase(&c))
	}

	var warnings []string
	if len(always) > 0 {
		warnings = append(warnings, fmt.Sprintf("The copies for %s also reach %s. "+
			"To avoid that, send them to a retry queue that has its own topic.", to.Name, enumerate(always)))
	}
	if mixed && len(skipping) > 0 {
		warnings = append(warnings, fmt.Sprintf("Any message that is not a dead letter of %s also reaches %s.", to.Name, enumerate(skipping)))
	}
	if len(younger) > 0 {
		warnings = append(warnings, fmt.Sprintf("A copy for %s also reaches any consumer that is younger than its original. "+
			"That can apply to %s.", to.Name, enumerate(younger)))
	}
	return warnings
}

// consumerPhrase returns a phrase such as "the queue orders".
func consumerPhrase(c *broker.TopicConsumer) string {
	switch c.Kind {
	case broker.QueueConsumer:
		return "the queue " + c.Queue
	case broker.SNSConsumer:
		return "the SNS topic " + cmp.Or(c.SNSTopic, "with the consumer "+c.Name)
	case broker.OtherConsumer:
	}
	return "the Topic API consumer " + c.Name
}

// enumerate joins at least one phrase, as in "a, b and c".
func enumerate(phrases []string) string {
	last := len(phrases) - 1
	switch {
	case last == 0:
		return phrases[0]
	case last >= namedConsumers:
		return fmt.Sprintf("%s and %d more", strings.Join(phrases[:namedConsumers], ", "), len(phrases)-namedConsumers)
	}
	return strings.Join(phrases[:last], ", ") + " and " + phrases[last]
}
