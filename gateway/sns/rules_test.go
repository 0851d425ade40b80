package sns

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"sqsgate/gateway/api"
)

type attributes = map[string]string

// wantError checks the code and a part of the message, given as "CODE: TEXT". "" means no error.
func wantError(t *testing.T, what string, err error, want string) {
	t.Helper()
	code, text, _ := strings.Cut(want, ": ")
	e, ok := errors.AsType[*Error](err)
	if want == "" && err != nil || want != "" && (!ok || string(e.Code) != code || !strings.Contains(e.Message, text)) {
		t.Errorf("%.80s: got %#v, want %q", what, err, want)
	}
}

func TestARNs(t *testing.T) {
	t.Parallel()
	const topic = "arn:aws:sns:eu-west-1:123456789012:orders.fifo"
	if got, err := ParseSubscriptionARN(topic + ":1-a"); err != nil || got != (ARN{"eu-west-1", "123456789012", "orders.fifo", "1-a"}) {
		t.Errorf("got %+v, %v", got, err)
	}
	for text, want := range (attributes{
		topic:                      "",
		"":                         "InvalidParameter: Invalid parameter: TopicArn Reason: An ARN must have at least 6 elements, not 1",
		"arn:aws":                  "InvalidParameter: at least 6 elements, not 2",
		"arn:aws:sqs:r:1:orders":   "InvalidParameter: must have the form",
		"arn:aws:sns:r:1:":         "InvalidParameter: Topic Name",
		"arn:aws:sns:r:1:../queue": "InvalidParameter: Topic Name",
		topic + ":1-a":             "InvalidParameter: Topic Name",
	}) {
		_, err := ParseTopicARN("TopicArn", text)
		wantError(t, text, err, want)
	}
	for text, want := range (attributes{
		"":             "InvalidParameter: no value for required parameter",
		"a:b:c":        "InvalidParameter: SubscriptionArn Reason: An ARN must have at least 6 elements, not 3",
		topic:          "InvalidParameter: SubscriptionId",
		topic + ":a:b": "InvalidParameter: SubscriptionId",
	}) {
		_, err := ParseSubscriptionARN(text)
		wantError(t, text, err, want)
	}
}

func TestNewTopic(t *testing.T) {
	t.Parallel()
	fifo := attributes{"FifoTopic": "True"}
	for _, test := range []struct {
		name        string
		set, stored attributes
		want        string
	}{
		{name: strings.Repeat("a", 256)},
		{name: strings.Repeat("a", 251) + ".fifo", set: fifo},
		{name: "t", set: attributes{"FifoTopic": "false", "ContentBasedDeduplication": "false", "DisplayName": "", "ArchivePolicy": "{}"}},
		{
			name: "t", set: attributes{"Policy": "{ \"a\": 1 }", "MaximumMessageSize": "+1024", "SQSSuccessFeedbackSampleRate": "100", "YdbTopic": "db/feed"},
			stored: attributes{"Policy": `{"a":1}`, "MaximumMessageSize": "1024", "SQSSuccessFeedbackSampleRate": "100", "YdbTopic": "db/feed"},
		},
		{name: strings.Repeat("a", 257), want: "Topic Name"},
		{name: "a.b", want: "Topic Name"},
		{name: ".fifo", set: fifo, want: "Topic Name"},
		{name: "t.fifo", want: "must end with .fifo"},
		{name: "t", set: fifo, want: "must end with .fifo"},
		{name: "t", set: attributes{"FifoTopic": "yes"}, want: "Attributes Reason: FifoTopic: Invalid value [yes]"},
		{name: "t", set: attributes{"Color": "red"}, want: "Unknown attribute Color"},
		{name: "t", set: attributes{"ContentBasedDeduplication": "true"}, want: "only for FIFO topics"},
		{name: "t", set: attributes{"MaximumMessageSize": "1048577"}, want: "from 1024 to 1048576"},
		{name: "t", set: attributes{"Policy": "[]"}, want: "Policy: failed to parse JSON"},
		{name: "t", set: attributes{"Policy": strings.Repeat("[", 1<<20)}, want: "longer than 30720 bytes"},
		{name: "t", set: attributes{"DisplayName": "a\x00"}, want: "invalid characters"},
		{name: "t", set: attributes{"DisplayName": strings.Repeat("é", 101)}, want: "longer than 100 characters"},
		{name: "t", set: attributes{"ArchivePolicy": `{"MessageRetentionPeriod":"1"}`}, want: "does not archive"},
		{name: "t", set: attributes{"YdbTopic": "../state"}, want: "below the queue root"},
		{name: "t", set: attributes{"YdbMinActivePartitions": "0"}, want: "YdbMinActivePartitions"},
	} {
		stored, err := CheckNewTopic(test.name, test.set)
		if test.want != "" {
			test.want = "InvalidParameter: " + test.want
		}
		wantError(t, fmt.Sprint(test.name, test.set), err, test.want)
		if !maps.Equal(stored, test.stored) {
			t.Errorf("%v is stored as %v, want %v", test.set, stored, test.stored)
		}
	}
}

func TestSomeTopicAttributesCannotChange(t *testing.T) {
	t.Parallel()
	for name, value := range (attributes{"FifoTopic": "false", "YdbTopic": "other", "FifoThroughputScope": "Topic", "TopicArn": "x"}) {
		_, err := CheckTopicAttributes("t.fifo", attributes{name: value}, attributes{"FifoThroughputScope": "MessageGroup"})
		wantError(t, name, err, "InvalidParameter: "+name)
	}
}

func TestRepeatedCreateTopic(t *testing.T) {
	t.Parallel()
	existing := Topic{Attributes: attributes{"DisplayName": "a", "Policy": `{"a":1,"b":2}`}, Tags: attributes{"team": "shop", "tier": "1"}}
	const differs = "InvalidParameter: Topic already exists with different "
	for _, test := range []struct {
		set, tags attributes
		want      string
	}{
		{set: attributes{}},
		{set: attributes{"Policy": `{"b":2, "a":1}`, "ContentBasedDeduplication": "false", "MaximumMessageSize": "262144"}, tags: attributes{"tier": "1"}},
		{set: attributes{"DisplayName": ""}, want: differs + "attributes"},
		{set: attributes{"ContentBasedDeduplication": "true"}, want: differs + "attributes"},
		{set: attributes{"Policy": `{"a":1}`}, want: differs + "attributes"},
		{set: attributes{}, tags: attributes{"new": ""}, want: differs + "tags"},
	} {
		test.set["FifoTopic"] = "true"
		stored, err := CheckNewTopic("t.fifo", test.set)
		wantError(t, "validation", err, "")
		wantError(t, fmt.Sprint(test.set, test.tags), existing.CheckRepeat(&CreateTopicRequest{Attributes: test.set, Tags: test.tags}, stored), test.want)
	}
}

func TestTagLimit(t *testing.T) {
	t.Parallel()
	full := attributes{}
	for i := range api.MaxTags {
		full[fmt.Sprint(i)] = ""
	}
	wantError(t, "replacing a tag", CheckTags(attributes{"0": "x"}, full), "")
	wantError(t, "adding a tag", CheckTags(attributes{"new": ""}, full), "TagLimitExceeded: tag quota")
	wantError(t, "reserved key", CheckTags(attributes{"aws:x": ""}, nil), "InvalidParameter: Tags Reason")
}

func TestSubscriptionAttributes(t *testing.T) {
	t.Parallel()
	nested := attributes{"FilterPolicy": `{"a":{"b":["c"]}}`, "FilterPolicyScope": "MessageBody"}
	for _, test := range []struct {
		set, current, stored attributes
		want                 string
	}{
		{set: nested, stored: nested},
		{set: attributes{"RawMessageDelivery": "TRUE", "RedrivePolicy": "{}"}, stored: attributes{"RawMessageDelivery": "true"}},
		{set: attributes{"FilterPolicy": "{}"}, current: nested, stored: attributes{"FilterPolicyScope": "MessageBody"}},
		{set: attributes{"FilterPolicyScope": "MessageAttributes"}, current: nested, want: "InvalidParameter: nested"},
		{set: attributes{"FilterPolicyScope": "Body"}, want: "InvalidParameter: Invalid value [Body]"},
		{set: attributes{"FilterPolicy": "{"}, want: "InvalidParameter: FilterPolicy: failed to parse JSON."},
		{set: attributes{"RawMessageDelivery": "1"}, want: "InvalidParameter: RawMessageDelivery: Invalid value [1]. Must be true or false."},
		{set: attributes{"RedrivePolicy": "x"}, want: "InvalidParameter: RedrivePolicy: failed to parse JSON."},
		{set: attributes{"RedrivePolicy": `{"deadLetterTargetArn":1}`}, want: "InvalidParameter: is an invalid arn"},
		{set: attributes{"MessageRetentionPeriod": "1"}, want: "InvalidParameter: MessageRetentionPeriod"},
		{set: attributes{AttrEndpoint: "x"}, want: "InvalidParameter: AttributeName"},
	} {
		stored, err := CheckSubscriptionAttributes(test.set, test.current)
		wantError(t, fmt.Sprint(test.set), err, test.want)
		if !maps.Equal(stored, test.stored) {
			t.Errorf("%v is stored as %v, want %v", test.set, stored, test.stored)
		}
	}
}

func TestTypeCombinations(t *testing.T) {
	t.Parallel()
	for names, want := range map[[3]string]string{
		{"t", "q", "d"}:                "",
		{"t.fifo", "q", "d"}:           "",
		{"t.fifo", "q", "d.fifo"}:      "",
		{"t.fifo", "q.fifo", "d.fifo"}: "",
		{"t", "q.fifo@reader", ""}:     "InvalidParameter: FIFO SQS Queues can not be subscribed to standard SNS topics",
		{"t", "q", "d.fifo"}:           "InvalidParameter: must use a standard queue",
		{"t.fifo", "q.fifo", "d"}:      "InvalidParameter: must use a FIFO queue",
		{"t", "q", "q"}:                "InvalidParameter: cannot be the dead-letter queue",
	} {
		wantError(t, fmt.Sprint(names), CheckEndpoint(names[0], names[1], names[2]), want)
	}
}

func TestPages(t *testing.T) {
	t.Parallel()
	var items []string
	for i := range PageSize + 1 {
		items = append(items, fmt.Sprint("t:dir/q", i))
	}
	same := func(s string) string { return s }
	if page, token := Page(items[:PageSize], same); len(page) != PageSize || token != "" {
		t.Errorf("a full last page has %d items and the token %q", len(page), token)
	}
	page, token := Page(items, same)
	if cursor, err := ParseToken(token); len(page) != PageSize || err != nil || cursor != "t:dir/q99" {
		t.Errorf("%d items, cursor %q, %v", len(page), cursor, err)
	}
	for _, token := range []string{"!", "AAAA"} {
		_, err := ParseToken(token)
		wantError(t, token, err, "InvalidParameter: NextToken")
	}
}
