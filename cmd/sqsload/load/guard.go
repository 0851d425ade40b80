package load

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"sqsgate/cmd/sqsload/sqs"
)

// queueTag is the key of the tag that marks a queue as meant for load tests. Any value counts.
const queueTag = "sqsload"

// ownTagValue is the value that sqsload gives the tag. Unlike a value from the user, it says nothing about the queue's
// topic, because CreateQueue also makes a queue of an existing topic.
const ownTagValue = "created"

// runConsumer matches the consumers that the mixed scenario adds to a topic.
var runConsumer = regexp.MustCompile(`^[0-9a-z]{13}-[0-9]+$`)

// probeWait is how long a receive waits for the old messages of a new queue.
const probeWait = 5 * time.Second

// errNotOurs means that a run refuses a queue.
var errNotOurs = errors.New("another application may use it")

// guardsQueues reports whether the run must check its queues. No application uses a generated name.
func (o *Options) guardsQueues() bool { return o.Queue != "" && !o.AllowUntagged }

// tags returns the tags of a new queue. Tagging needs a permission of its own, so a queue gets no tag if the run deletes
// it, or if the user has turned off the check.
func (o *Options) tags() map[string]string {
	if o.removesQueues() || o.AllowUntagged {
		return nil
	}
	return map[string]string{queueTag: ownTagValue}
}

// findTagged returns those of the named queues that exist. It fails if one of them lacks the tag, or if a queue that
// shares a topic with one does, because that queue would get the load too. It changes nothing.
//
// It lists the queues, because GetQueueUrl creates a missing queue on some servers.
func findTagged(conn *sqs.Conn, names ...string) (existing []string, err error) {
	for _, name := range names {
		topic := topicOf(name)
		queues, err := conn.ListQueues(topic)
		if err != nil {
			return nil, fmt.Errorf("%w; --allow-untagged skips this check", err)
		}

		for _, queue := range queues {
			listed := queue.URL[strings.LastIndex(queue.URL, "/"+topic)+1:]
			if topicOf(listed) != topic {
				continue
			}
			if err := checkTag(conn, listed, queue); err != nil {
				return nil, err
			}
			existing = append(existing, listed)
		}
	}
	return existing, nil
}

// topicOf returns the topic of a queue that is named topic or topic@consumer.
func topicOf(name string) string {
	topic, _, _ := strings.Cut(name, "@")
	return topic
}

// checkTag fails if a queue lacks the tag, or if only sqsload has set it and the queue's topic has another use.
func checkTag(conn *sqs.Conn, name string, queue sqs.Queue) error {
	tags, err := conn.Tags(queue)
	if err != nil {
		return fmt.Errorf("%w; --allow-untagged skips this check", err)
	}

	var reason string
	switch value, tagged := tags[queueTag]; {
	case !tagged:
		reason = "lacks the tag " + queueTag
	case value == ownTagValue:
		if reason, err = otherUseOfTopic(conn, queue); err != nil {
			return fmt.Errorf("reading the definition of queue %s: %w; --allow-untagged skips this check", name, err)
		}
	}
	if reason == "" {
		return nil
	}
	return fmt.Errorf("queue %s %s, so %w. If it is meant for load tests, "+
		"run 'aws sqs tag-queue --queue-url %s --tags %s=true', or pass --allow-untagged", name, reason, errNotOurs, queue.URL, queueTag)
}

// otherUseOfTopic says why the topic of a queue may be another application's, or returns "". Only a sqsgate reports that.
func otherUseOfTopic(conn *sqs.Conn, queue sqs.Queue) (string, error) {
	var out struct {
		Attributes struct{ YdbDefinition string }
	}
	err := conn.Call("GetQueueAttributes", map[string]any{"QueueUrl": queue.URL, "AttributeNames": []string{"YdbDefinition"}}, &out)
	if err != nil && strings.HasPrefix(sqs.Code(err), "Invalid") { // Other servers reject the name, with various codes.
		return "", nil
	}
	if err != nil || out.Attributes.YdbDefinition == "" {
		return "", err
	}

	var defined struct {
		ExistingTopic bool `json:"existing_topic"`
		Others        struct {
			Names  []string `json:"names"`
			Hidden int      `json:"hidden"`
		} `json:"other_consumers"`
	}
	if err := json.Unmarshal([]byte(out.Attributes.YdbDefinition), &defined); err != nil {
		return "", err
	}

	others := len(slices.DeleteFunc(defined.Others.Names, runConsumer.MatchString)) + defined.Others.Hidden
	switch {
	case defined.ExistingTopic:
		return "was created by sqsload on a YDB topic that already existed (delete the queue if that was a mistake)", nil
	case others > 0:
		return "is on a YDB topic that has other consumers", nil
	}
	return "", nil
}

// openQueue creates a queue or returns the existing one.
func (r *run) openQueue(conn *sqs.Conn, name string, attributes map[string]string) (sqs.Queue, error) {
	if slices.Contains(r.tagged, name) {
		return conn.CreateQueue(name, attributes) // Amazon SQS rejects tags that differ from the queue's.
	}

	queue, err := conn.CreateTaggedQueue(name, attributes, r.options.tags())
	if err != nil || !r.options.guardsQueues() {
		return queue, err
	}

	// A listing can omit a queue, for example one that was just created.
	if err := checkTag(conn, name, queue); err != nil {
		return queue, err
	}

	if err := checkOldMessages(conn, name, queue); err != nil {
		untag := map[string]any{"QueueUrl": queue.URL, "TagKeys": []string{queueTag}}
		return queue, errors.Join(err, conn.Call("UntagQueue", untag, nil))
	}
	return queue, nil
}

// checkOldMessages fails if a new queue has messages that no sqsload has sent. That reveals another
// application's topic on a server that does not report who uses it.
func checkOldMessages(conn *sqs.Conn, name string, queue sqs.Queue) error {
	visible, err := conn.Visible(queue)
	if err != nil || visible == 0 {
		return err
	}

	messages, err := conn.Receive(queue, 1, probeWait, nil)
	if err != nil {
		return fmt.Errorf("reading the old messages of the new queue %s: %w", name, err)
	}
	if len(messages) == 0 {
		return nil // Another sqsload has taken them.
	}

	foreign := isForeign(messages[0])
	err = release(conn, queue, messages)
	if foreign {
		return errors.Join(fmt.Errorf("the new queue %s reads an existing topic with messages that sqsload did not send, so %w. "+
			"Delete that queue, and choose another name", name, errNotOurs), err)
	}
	return err
}
