package main

import (
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/gateway/declare"
	snsrules "sqsgate/gateway/sns"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

type values = map[string]string

// signedARN has the region that the tests sign for, which is not that of their servers.
const signedARN = "arn:aws:sqs:us-east-1:000000000000:"

// save returns the server's definitions as a file declares them, and the notes.
func (s *server) save() (*migrate.Plan, string) {
	s.t.Helper()
	file, notes, err := runImport(s.t, migrate.Flags{Source: s.url})
	testcheck.Must(s.t, err)

	plan := new(migrate.Plan)
	testcheck.Must(s.t, yaml.Unmarshal([]byte(file), plan))
	return plan, notes
}

func (s *server) apply(plan *migrate.Plan) {
	s.t.Helper()
	var queues []declare.Queue
	for _, q := range plan.Queues {
		queues = append(queues, declare.Queue{Name: q.Name, Attributes: q.Attributes, Tags: q.Tags})
	}

	testcheck.Must(s.t, s.front.Declarer().Declare(s.t.Context(), queues))
	testcheck.Must(s.t, s.front.Declarer().DeclareAll(s.t.Context(), nil, plan.Topics))
}

func (s *server) set(name string, attributes values) {
	s.t.Helper()
	_, err := s.SetQueueAttributes(s.t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: &name, Attributes: attributes})
	testcheck.Must(s.t, err)
}

// describeAll returns what the SQS and SNS APIs report of all definitions.
func (s *server) describeAll() map[string]values {
	s.t.Helper()
	ctx := s.t.Context()
	all := make(map[string]values)

	urls, _, err := s.listQueues(ctx, "")
	testcheck.Must(s.t, err)
	for _, queueURL := range urls {
		attributes, err := s.namedAttributes(ctx, &queueURL, append(api.QueueAttributeNames(), api.AttrArn, api.AttrDefinition)...)
		testcheck.Must(s.t, err)
		tags, err := s.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: &queueURL})
		testcheck.Must(s.t, err)
		all[attributes[api.AttrArn]] = attributes
		all["tags of "+attributes[api.AttrArn]] = tags.Tags
	}

	client := s.snsClient()
	topics, err := client.ListTopics(ctx, nil)
	testcheck.Must(s.t, err)
	for _, topic := range topics.Topics {
		described, err := client.GetTopicAttributes(ctx, &sns.GetTopicAttributesInput{TopicArn: topic.TopicArn})
		testcheck.Must(s.t, err)
		tags, err := topicReader{client: client}.readTags(ctx, *topic.TopicArn)
		testcheck.Must(s.t, err)
		all[*topic.TopicArn] = described.Attributes
		all["tags of "+*topic.TopicArn] = tags
	}

	subscriptions, err := client.ListSubscriptions(ctx, nil)
	testcheck.Must(s.t, err)
	for _, sub := range subscriptions.Subscriptions {
		described, err := client.GetSubscriptionAttributes(ctx, &sns.GetSubscriptionAttributesInput{SubscriptionArn: sub.SubscriptionArn})
		testcheck.Must(s.t, err)
		delete(described.Attributes, "SubscriptionArn") // It is random.
		all[*sub.TopicArn+" to "+*sub.Endpoint] = described.Attributes
	}
	return all
}

func wantSame[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func wantNotes(t *testing.T, notes string, want ...string) {
	t.Helper()
	for _, text := range want {
		if !strings.Contains(notes, text) {
			t.Errorf("the notes lack %q:\n%s", text, notes)
		}
	}
}

// wantAllUsed fails for an attribute that the server has, but that no definition of the test sets.
func wantAllUsed(t *testing.T, names []string, definitions map[string]values) {
	t.Helper()
	used := values{}
	for _, attributes := range definitions {
		maps.Copy(used, attributes)
	}

	for _, name := range names {
		if used[name] == "" {
			t.Errorf("set %s in this test, to show that an import keeps it", name)
		}
	}
}

func (s *server) defineEveryKindOfQueue() {
	queues := map[string]values{
		"dead": {"RedriveAllowPolicy": `{"redrivePermission":"byQueue","sourceQueueArns":["` + signedARN + `shop/jobs"]}`, "SqsManagedSseEnabled": "false"},
		"shop/jobs": {
			"VisibilityTimeout": "7", "DelaySeconds": "3", "MessageRetentionPeriod": "600", "MaximumMessageSize": "2048",
			"ReceiveMessageWaitTimeSeconds": "4", "KmsMasterKeyId": "key", "KmsDataKeyReusePeriodSeconds": "90",
			"RedrivePolicy": migrate.RedrivePolicy(signedARN+"dead", 3),
			"Policy":        `{"Statement":[{"Effect":"Deny","Principal":"*","Action":"sqs:PurgeQueue","Resource":"*"}]}`,
		},
		"trades.fifo": {
			"FifoQueue": "true", "ContentBasedDeduplication": "true", "DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId",
			"YdbShards": "2", "YdbMinActivePartitions": "8", "YdbMaxActivePartitions": "32", "YdbPartitionWriteSpeedBytes": "2097152",
			"YdbTopicRetentionSeconds": "7200", "YdbDefaultGroup": "single", "YdbDecodeBodies": "true",
		},
		"log":                nil,
		"log@billing":        {"MessageRetentionPeriod": "345600"},
		"log@ordered.fifo":   {"FifoQueue": "true"},
		"log@producers.fifo": {"FifoQueue": "true", "YdbDefaultGroup": "producer"},
		"log@unordered.fifo": nil,
		"wide@sharded":       {"YdbShards": "4"},
	}
	wantAllUsed(s.t, api.QueueAttributeNames(), queues)

	for _, name := range slices.Sorted(maps.Keys(queues)) {
		s.create(name, queues[name])
	}
	s.create("wide", nil) // It is listed first, but would create a topic that cannot be sharded.
}

func (s *server) defineEveryKindOfTopic() {
	fresh := snsrules.Topic{ARN: "arn:aws:sns:eu-west-2:000000000000:orders", Owner: api.DefaultAccount}
	topics := map[string]values{
		"orders": {
			"DisplayName": "Orders", "MaximumMessageSize": "4096", "KmsMasterKeyId": "key", "SignatureVersion": "2", "TracingConfig": "Active",
			"DeliveryPolicy": `{"http":{"disableSubscriptionOverrides":true}}`, "SQSSuccessFeedbackSampleRate": "5",
			"YdbMinActivePartitions": "2", "YdbMaxActivePartitions": "6", "YdbPartitionWriteSpeedBytes": "524288", "YdbTopicRetentionSeconds": "9000",
			"Policy": strings.Replace(fresh.Describe(0)["Policy"], `"SNS:DeleteTopic",`, "", 1),
		},
		"ledger.fifo": {"FifoTopic": "true", "ContentBasedDeduplication": "true", "FifoThroughputScope": "MessageGroup", "YdbDefaultGroup": "single"},
		"lines":       {"YdbTopic": "log"},
	}
	subscriptions := map[string]values{
		"wide@sharded": nil,
		"shop/jobs": {
			"RawMessageDelivery": "true", "FilterPolicyScope": "MessageBody", "FilterPolicy": `{"order": {"paid": [true]}}`,
			"RedrivePolicy": `{"deadLetterTargetArn":"` + signedARN + `dead"}`, "MessageRetentionPeriod": "900",
			"DeliveryPolicy": `{"healthyRetryPolicy":{"numRetries":5}}`,
		},
	}
	wantAllUsed(s.t, snsrules.TopicAttributeNames(), topics)
	wantAllUsed(s.t, snsrules.SubscriptionAttributeNames(), subscriptions)

	for name, attributes := range topics {
		arn := s.createTopic(name, attributes, types.Tag{Key: new("team"), Value: new("shop")})
		for queue, attributes := range subscriptions {
			s.subscribe(arn, queue, attributes)
		}
	}
}

func TestSavedDefinitionsRecreateADeployment(t *testing.T) {
	from := newServer(t, "eu-west-2")
	from.defineEveryKindOfQueue()
	from.defineEveryKindOfTopic()
	want := from.describeAll()

	plan, notes := from.save()
	if strings.Contains(notes, "left out") {
		t.Errorf("notes:\n%s", notes)
	}
	wantSame(t, "the attributes of a queue with defaults", plan.Find("log").Attributes, nil)

	to := newServer(t, plan.Region)
	to.apply(plan)
	wantSame(t, "the new deployment", to.describeAll(), want)

	from.apply(plan)
	wantSame(t, "the saved deployment", from.describeAll(), want)
}

func TestImportFromServersWithoutDefinitions(t *testing.T) {
	from := newServer(t, "")
	from.create("jobs", values{"YdbShards": "2", "YdbMinActivePartitions": "8", "VisibilityTimeout": "30"})
	from.create("log@a.fifo", values{"FifoQueue": "true", "YdbDefaultGroup": "producer"})
	from.create("single.fifo", values{"FifoQueue": "true", "YdbDefaultGroup": "single"})

	plan, _ := from.without("Ydb").save()
	var got []values
	for _, q := range plan.Queues {
		got = append(got, q.Attributes)
	}
	wantSame(t, "the attributes", got, []values{nil, {"FifoQueue": "true"}, nil})
}

// Changes can lead to states that CreateQueue rejects. The file must still apply.
func TestChangedQueuesCanBeRecreated(t *testing.T) {
	from := newServer(t, "")
	from.create("dead", nil)
	from.create("jobs", values{"YdbShards": "2", "RedrivePolicy": migrate.RedrivePolicy(signedARN+"dead", 3)})
	from.set("jobs", values{"YdbMinActivePartitions": "3"})
	from.set("dead", values{"RedriveAllowPolicy": `{"redrivePermission":"denyAll"}`})
	from.create("log@a", values{"YdbMaxActivePartitions": "2"})
	from.create("log", values{"YdbMinActivePartitions": "4"})

	plan, notes := from.save()
	newServer(t, "").apply(plan)
	wantNotes(t, notes,
		`"jobs": YdbMinActivePartitions = 3 is left out`, `"jobs": its redrive policy is left out`, `"log@a": YdbMaxActivePartitions = 2 is left out`)
}

// newNeighbors returns two deployments in one database. Each is another application to the other.
func newNeighbors(t *testing.T) (owner, reader *server) {
	options := gateway.Options{Conn: testserver.Start(t, topicd.Options{}).Conn}
	owner = newServerWith(t, options)
	options.Catalog.StateRoot = "reader-state"
	options.Catalog.Consumer = "reader"
	return owner, newServerWith(t, options)
}

func TestSavedDefinitionsLeaveAnotherApplicationsTopic(t *testing.T) {
	settings := values{"YdbMinActivePartitions": "3", "YdbMaxActivePartitions": "7", "YdbPartitionWriteSpeedBytes": "524288"}
	owner, reader := newNeighbors(t)
	owner.create("feed", nil)
	reader.create("feed", values{"YdbMaxActivePartitions": "5", "YdbPartitionWriteSpeedBytes": "524288"})
	owner.set("feed", settings)

	plan, notes := reader.save()
	wantSame(t, "the attributes", plan.Find("feed").Attributes, values{"YdbPartitionWriteSpeedBytes": "524288"})
	wantNotes(t, notes, "restore it before you apply the file", "YdbMaxActivePartitions = 5 is left out")

	owner, reader = newNeighbors(t)
	owner.create("feed", settings)
	want := owner.describeAll()
	feed := want[signedARN+"feed"]
	feed[api.AttrDefinition] = strings.Replace(feed[api.AttrDefinition], `"other_consumers":{}`, `"other_consumers":{"names":["reader"]}`, 1)

	reader.apply(plan)
	wantSame(t, "the owner's topic", owner.describeAll(), want)
}

func TestOutageSavesNoPartialDefinitions(t *testing.T) {
	healthy := newServer(t, "")
	healthy.create("jobs", values{"YdbMinActivePartitions": "2"})

	for _, failing := range []string{"YdbShards", "YdbDefinition", "YdbMinActivePartitions", "ListQueueTags", "ListTopics"} {
		from := healthy.filtered(func(action, request string) (int, string) {
			if strings.Contains(action+request, failing) {
				return http.StatusServiceUnavailable, ""
			}
			return 0, ""
		})

		plan, err := from.readQueues(t.Context(), "")
		if err == nil {
			err = topicReader{client: from.snsClient(), plan: plan}.read(t.Context(), "")
		}
		if err == nil {
			t.Errorf("the import has succeeded without %s", failing)
		}
	}
}

func TestMoveCreatesQueuesWithTheExtensionsThatTheTargetKnows(t *testing.T) {
	from := newServer(t, "")
	from.create("jobs", values{"YdbShards": "2", "DelaySeconds": "5"})
	plan, _ := from.save()

	to := newServer(t, "")
	testcheck.Must(t, to.createQueues(t.Context(), plan, io.Discard))
	wantSame(t, "the queues of a sqsgate", to.describeAll(), from.describeAll())

	var notes strings.Builder
	to = newServer(t, "")
	testcheck.Must(t, to.without("Ydb").createQueues(t.Context(), plan, &notes))
	wantSame(t, "the queue of another server", to.describeAll()[signedARN+"jobs"][api.AttrDefinition], `{"attributes":{"DelaySeconds":"5"},"other_consumers":{},"default_consumer":"ydb-sqs-consumer"}`)
	wantNotes(t, notes.String(), "its Ydb attributes are left out at the target")
}

func TestDefinitionIsReadOnlyAndNotInAll(t *testing.T) {
	s := newServer(t, "")
	s.create("jobs", nil)

	all, err := s.attributes(t.Context(), new("jobs"))
	testcheck.Must(t, err)
	wantSame(t, "the definition in All", all[api.AttrDefinition], "")

	_, err = s.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: new("jobs"), Attributes: values{api.AttrDefinition: "{}"}})
	wantError(t, err, "InvalidAttributeName")
}

func TestSavingNotesTheSettingsOfADeletedQueue(t *testing.T) {
	s, _ := newNeighbors(t)
	s.create("gone", values{"YdbMinActivePartitions": "8"})
	s.create("gone@stays", nil)
	_, err := s.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: new(s.url + "/000000000000/gone")})
	testcheck.Must(t, err)

	_, notes := s.save()
	wantNotes(t, notes, "none of its queues has set", "YdbMinActivePartitions=8")
}

func TestDeniedQueueIsNamedAndTheOthersAreSaved(t *testing.T) {
	s := newServer(t, "")
	s.create("closed", nil)
	s.create("jobs", values{"YdbShards": "2"})
	from := s.filtered(func(_, request string) (int, string) {
		if strings.Contains(request, "/closed") {
			return http.StatusForbidden, `{"__type":"AccessDenied"}`
		}
		return 0, ""
	})

	file, notes, err := runImport(t, migrate.Flags{Source: from.url})
	wantError(t, err, "the output lacks 1 of the source's queues")
	wantNotes(t, notes, `closed" is left out: "sqs:GetQueueAttributes is denied"`, "losses: 1")
	wantNotes(t, file, "name: jobs", "YdbShards")
}

func TestSavedSNSTopicLeavesAnotherApplicationsSettings(t *testing.T) {
	owner, reader := newNeighbors(t)
	owner.create("feed", nil)
	reader.createTopic("events", values{"YdbTopic": "feed", "YdbTopicRetentionSeconds": "7200", "YdbMaxActivePartitions": "5"})
	owner.set("feed", values{"YdbTopicRetentionSeconds": "604800"})

	plan, notes := reader.save()
	wantSame(t, "the attributes", plan.Topics[0].Attributes, values{"YdbTopic": "feed"})
	wantNotes(t, notes, "YdbTopicRetentionSeconds = 7200 is left out")

	reader.create("feed", nil) // It shows which values the topic still has.
	plan, _ = reader.save()
	wantSame(t, "the attributes beside a queue", plan.Topics[0].Attributes, values{"YdbTopic": "feed", "YdbMaxActivePartitions": "5"})
}
