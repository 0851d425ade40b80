//go:build ignore

package main

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The types below are those of ../../released_sns_test.go.
type (
	fanOut struct {
		Queries, Publications []exchange
		Deliveries            map[string][]string
		UnderReplacedFilter   []string
	}
	exchange struct{ Request, Response string }
)

const queueARN = "arn:aws:sqs:us-east-1:000000000000:"

// fillTopic creates an SNS topic with two subscriptions and a deleted one, and publishes to it. It
// returns the name of the queue whose publications stay undelivered.
func (w *writer) fillTopic(prefix, suffix string) (slow string) {
	create := []string{"Name", prefix + "-news" + suffix, "Tags.member.1.Key", "team", "Tags.member.1.Value", "платежи"}
	filter := []string{"FilterPolicy", `{"color":["red"]}`}
	if suffix != "" {
		create = append(create, attributes("FifoTopic", "true")...)
		filter = append(filter, "FilterPolicyScope", "MessageBody")
	}
	topic := element("TopicArn", w.sns("CreateTopic", create...))
	w.sns("SetTopicAttributes", "TopicArn", topic, "AttributeName", "DisplayName", "AttributeValue", "News ✓")
	subscribe := func(queue string, settings ...string) string {
		params := append(attributes(settings...), "TopicArn", topic, "Protocol", "sqs", "Endpoint", queueARN+queue)
		return element("SubscriptionArn", w.sns("Subscribe", params...))
	}
	all, slow := prefix+"-all"+suffix, prefix+"-red"+suffix
	w.create(all, object{})
	w.slowQueue(slow)
	w.sns("Unsubscribe", "SubscriptionArn", subscribe(prefix+suffix))
	unfiltered := subscribe(all, "RedrivePolicy", `{"deadLetterTargetArn":"`+queueARN+prefix+"-dlq"+suffix+`"}`)
	filtered := subscribe(slow, append(filter, "RawMessageDelivery", "true")...)
	for _, arn := range []string{unfiltered, filtered} {
		w.SNS.Queries = append(w.SNS.Queries, w.sns("GetSubscriptionAttributes", "SubscriptionArn", arn))
	}
	w.SNS.Queries = append(w.SNS.Queries, w.sns("GetTopicAttributes", "TopicArn", topic),
		w.sns("ListSubscriptionsByTopic", "TopicArn", topic), w.sns("ListTagsForResource", "ResourceArn", topic))

	// The filter changes for one publication, so that the backlog needs replaced filters.
	filters := []string{"red", "red", "red", "red", "red", "red", "blue", "red"}
	for n, color := range []string{"red", "blue", "red", "red", "blue", "red", "blue", "blue"} {
		if n > 0 && filters[n] != filters[n-1] {
			policy := fmt.Sprintf(`{"color":[%q]}`, filters[n])
			w.sns("SetSubscriptionAttributes", "SubscriptionArn", filtered, "AttributeName", "FilterPolicy", "AttributeValue", policy)
		}
		body := fmt.Sprintf(`{"color":%q,"n":%d,"topic":%q}`, color, n, topic)
		if n == 3 || n == 4 { // Large publications are delivered in blocks.
			body += strings.Repeat(" ", 5<<10)
		}
		const entry = "MessageAttributes.entry.1."
		params := []string{"TopicArn", topic, "Message", body, entry + "Name", "color", entry + "Value.DataType", "String", entry + "Value.StringValue", color}
		if suffix != "" {
			params = append(params, "MessageGroupId", "group", "MessageDeduplicationId", fmt.Sprint("id-", n))
		}
		published := w.sns("Publish", params...)
		if filters[n] == "red" {
			w.SNS.Publications = append(w.SNS.Publications, published)
		} else {
			w.SNS.UnderReplacedFilter = append(w.SNS.UnderReplacedFilter, body)
		}
		w.SNS.Deliveries[all] = append(w.SNS.Deliveries[all], body)
		if color == filters[n] {
			w.SNS.Deliveries[slow] = append(w.SNS.Deliveries[slow], body)
		}
		if n == 0 {
			await("the first delivery to "+slow, func() bool { return w.visible(slow) == 1 })
		}
	}
	return slow
}

// slowQueue creates a queue whose first message uses up the write quota for minutes.
func (w *writer) slowQueue(name string) {
	w.create(name, object{"YdbPartitionWriteSpeedBytes": "1", "YdbMaxActivePartitions": "1"})
}

// describeTopics ends a session. The slow queues must still lack some of their publications.
func (w *writer) describeTopics(slow []string) {
	w.SNS.Queries = slices.DeleteFunc(w.SNS.Queries, func(e exchange) bool { return strings.HasPrefix(e.Request, "Action=ListTopics") })
	w.SNS.Queries = append(w.SNS.Queries, w.sns("ListTopics"))
	for _, name := range slow {
		if w.visible(name) >= len(w.SNS.Deliveries[name]) {
			panic("all publications have reached " + name)
		}
	}
	for name := range w.SNS.Deliveries { // the counts change when delivery resumes
		w.forgetCounts(name)
	}
}

func (w *writer) visible(name string) int {
	var out queue
	w.call("GetQueueAttributes", name, object{"AttributeNames": []string{"All"}}, &out)
	n, err := strconv.Atoi(out.Attributes["ApproximateNumberOfMessages"])
	must(err)
	return n
}

// sns calls an action with names and values of parameters.
func (w *writer) sns(action string, params ...string) exchange {
	form := url.Values{"Action": {action}, "Version": {"2010-03-31"}}
	for pair := range slices.Chunk(params, 2) {
		form.Set(pair[0], pair[1])
	}
	request, err := http.NewRequest(http.MethodPost, "http://"+w.addresses.SQS, strings.NewReader(form.Encode()))
	must(err)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return exchange{form.Encode(), string(send(action, request))}
}

// attributes turns names and values into the parameters of the map Attributes.
func attributes(pairs ...string) (params []string) {
	for i := 0; i < len(pairs); i += 2 {
		entry := fmt.Sprint("Attributes.entry.", i/2+1)
		params = append(params, entry+".key", pairs[i], entry+".value", pairs[i+1])
	}
	return params
}

func element(name string, e exchange) string {
	return regexp.MustCompile("<" + name + ">(.+?)<").FindStringSubmatch(e.Response)[1]
}
