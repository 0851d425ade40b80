package console

import (
	"errors"
	"net/http"
	"strings"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
)

const fifoSuffix = ".fifo"

var errFIFOName = errors.New("a name with .fifo needs the type FIFO")

type newQueue struct {
	name              string
	fifo, receiveOnly bool
}

// newQueueOf derives the queue from the fields "name" and "type". A FIFO queue gets the .fifo suffix.
// In a name of the form topic@consumer, the suffix goes on the consumer, because adding it to the topic
// would name a different topic.
func newQueueOf(name, kind string) (newQueue, error) {
	topic, consumer := api.SplitName(name)
	fifoTopic := api.IsFIFOName(name)

	switch {
	case kind == "receive-only" && (consumer == "" || topic == ""):
		return newQueue{}, invalid("The name of a receive-only queue is its topic, an @ and a new consumer, such as orders@audit.")
	case kind == "receive-only" && fifoTopic:
		return newQueue{}, invalid("The queues of a topic whose name ends in .fifo accept sends. Choose the type FIFO.")
	case kind == "standard" && (fifoTopic || strings.HasSuffix(consumer, fifoSuffix)):
		return newQueue{}, errFIFOName
	case fifoTopic:
		return newQueue{name: name, fifo: true}, nil
	case consumer != "" && (kind == "fifo" || kind == "receive-only"):
		return newQueue{name: strings.TrimSuffix(name, fifoSuffix) + fifoSuffix, fifo: true, receiveOnly: true}, nil
	case kind == "fifo" && name != "":
		return newQueue{name: topic + fifoSuffix, fifo: true}, nil
	}
	return newQueue{name: name}, nil
}

// suffixHint returns a sentence to append to the rule for the length of a name, or "".
func suffixHint(name string) string {
	if strings.Contains(name, fifoSuffix) {
		return " The 5 characters of .fifo count too."
	}
	return ""
}

func (c *Console) createQueue(r *http.Request, form input) (string, error) {
	q, err := newQueueOf(form.text("name"), form.Get("type"))
	form.check("name", err)
	if api.CheckNewName(q.name, q.fifo) != nil {
		form.reject("name", "Use 1 to 80 letters, digits, hyphens and underscores, or the form directory/topic@consumer.%s", suffixHint(q.name))
	}
	if _, exists := c.opts.Catalog.Cached(q.name); exists { // CreateQueue is idempotent, and would not report that the queue exists.
		form.reject("name", "A queue named %s exists already.", q.name)
	}
	attributes := c.newAttributes(r, form, q.fifo)
	if err := form.err(); err != nil {
		return "", err
	}

	params := map[string]any{"QueueName": q.name, "Attributes": attributes}
	newTopic, err := c.opts.Gateway.Create(r, c.event(r, "CreateQueue", q.name), params, q.receiveOnly)

	topic, consumer := api.SplitName(q.name)
	if errors.Is(err, catalog.ErrNotFound) {
		form.reject("name", "There is no topic named %[1]s, and a receive-only queue reads an existing one. "+
			"For a FIFO queue that accepts sends, enter %[1]s.fifo@%[2]s.", topic, consumer)
		return "", form.err()
	}

	if newTopic && consumer != "" {
		form.Set(fieldCaution, cautionNewTopic)
	}
	if !newTopic && err == nil {
		form.Set(fieldCaution, cautionOldTopic)
		page, err := c.opts.Gateway.Messages(r.Context(), q.name, admin.MessageQuery{Limit: 1, BodyLimit: 1})
		if err != nil || len(page.Messages) > 0 || page.NextPageToken != "" {
			form.Set(fieldCaution, cautionOldMessages)
		}
	}
	return queuePath(q.name), err
}

func (c *Console) newAttributes(r *http.Request, form input, fifo bool) map[string]string {
	attributes := map[string]string{}
	if fifo {
		attributes[api.AttrFifoQueue] = "true"
	}
	for _, attribute := range []string{api.AttrVisibilityTimeout, api.AttrMinActivePartitions, api.AttrMaxActivePartitions} {
		if form.text(attribute) != "" {
			attributes[attribute] = c.attribute(form, attribute, nil)
		}
	}

	if shards := form.text(api.AttrShards); shards != "" && shards != "1" {
		attributes[api.AttrShards] = c.attribute(form, api.AttrShards, nil)
		if fifo {
			attributes[api.AttrDeduplicationScope] = api.ScopeMessageGroup
		}
	}

	if policy := c.redrivePolicy(r, form, fifo); policy != "" {
		attributes[api.AttrRedrivePolicy] = policy
	}
	return attributes
}
