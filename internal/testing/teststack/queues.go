package teststack

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/shard"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition"
)

// QueueARNPrefix followed by a queue's name is the queue's ARN.
const QueueARNPrefix = "arn:aws:sqs:us-east-1:000000000000:"

// CountsLag is how long a count may miss a message that another gateway has stored.
const CountsLag = 5 * time.Second

// CreateQueue creates a queue and returns its URL.
func (s *Stack) CreateQueue(name string, attributes object) string {
	s.T.Helper()
	u, ok := s.Call("CreateQueue", object{"QueueName": name, "Attributes": attributes})["QueueUrl"].(string)
	if !ok {
		s.T.Fatal("CreateQueue returned no URL")
	}
	return u
}

// QueueURL returns the URL of a queue without looking the queue up.
func (s *Stack) QueueURL(name string) string { return s.URL + "/000000000000/" + name }

// QueueNames returns the names of the queues that ListQueues reports.
func (s *Stack) QueueNames() []string {
	s.T.Helper()
	var list []string
	urls, _ := s.Call("ListQueues", object{})["QueueUrls"].([]any)
	for _, u := range urls {
		_, name, _ := strings.Cut(Text(u), "/000000000000/")
		list = append(list, name)
	}
	return list
}

// QueueAttributes returns all that GetQueueAttributes reports.
func (s *Stack) QueueAttributes(queueURL string) object {
	s.T.Helper()
	return Nested(s.Call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": []string{"All"}}), "Attributes")
}

// SetAttributesParams returns the parameters of a SetQueueAttributes request.
func SetAttributesParams(name string, attributes object) object {
	return object{"QueueUrl": name, "Attributes": attributes}
}

// Count returns a numeric attribute of a queue, such as ApproximateNumberOfMessages.
func (s *Stack) Count(queueURL, attribute string) int {
	s.T.Helper()
	got := s.Call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": []string{attribute}})
	n, err := strconv.Atoi(Text(Nested(got, "Attributes")[attribute]))
	testcheck.Must(s.T, err)
	return n
}

// WantVisible checks a queue's ApproximateNumberOfMessages.
func (s *Stack) WantVisible(queueURL string, want int) {
	s.T.Helper()
	if got := s.Count(queueURL, "ApproximateNumberOfMessages"); got != want {
		s.T.Errorf("%d messages are visible, want %d", got, want)
	}
}

// Sharded returns the attributes of a queue with n shards. A name that ends in .fifo gets a FIFO queue with content-based
// deduplication. more has pairs of a name and a value of further attributes.
func Sharded(name string, n int, more ...string) object {
	attributes := object{"YdbShards": fmt.Sprint(n)}
	if strings.HasSuffix(name, ".fifo") {
		attributes["FifoQueue"] = "true"
		attributes["DeduplicationScope"] = "messageGroup"
		attributes["ContentBasedDeduplication"] = "true"
	}

	for pair := range slices.Chunk(more, 2) {
		attributes[pair[0]] = pair[1]
	}
	return attributes
}

// GroupInShard returns a message group that belongs to shard s of n.
func GroupInShard(s, n int) string {
	for i := 0; ; i++ {
		if group := fmt.Sprint("g", i); shard.OfKey(partition.GroupHash(group), n) == s {
			return group
		}
	}
}

// IsLoaded reports whether the gateway has the state of a queue in memory.
func IsLoaded(s *Stack, name string) bool {
	q, _ := s.Catalog.Cached(name)
	return s.Consumer.Open(consumer.Spec{Topic: q.Topic, Consumer: q.Consumer, Incarnation: q.Incarnation})
}

// WantNeverLoaded checks that a queue has no journal, which loading it would have created.
func (s *Stack) WantNeverLoaded(name string) {
	s.T.Helper()
	if s.DescribeYDBTopic(s.JournalPath(name)) != nil {
		s.T.Errorf("%s has a journal, want that it was never loaded", name)
	}
}

// CatalogEntry returns the catalog's entry of a queue, SNS topic or subscription.
func (s *Stack) CatalogEntry(name string) catalog.Queue {
	if q, _, ok := s.Catalog.SNS().Cached(name); ok {
		return q
	}
	q, _ := s.Catalog.Cached(name)
	return q
}

// WantStoredAttribute checks an attribute in the catalog's entry of a queue, SNS topic or subscription.
func (s *Stack) WantStoredAttribute(name, attribute, want string) {
	s.T.Helper()
	if got := s.CatalogEntry(name).Attributes[attribute]; got != want {
		s.T.Errorf("%s has the %s %q, want %q", name, attribute, got, want)
	}
}
