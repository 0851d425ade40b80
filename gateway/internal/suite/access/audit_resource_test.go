package access_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// auditOf runs a scenario in virtual time, and returns its audit records.
func auditOf(t *testing.T, policies string, scenario func(s *teststack.Stack)) (records []audit.Event) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "audit.log")
	synctest.Test(t, func(t *testing.T) {
		log, err := audit.Open(audit.Options{Path: path})
		testcheck.Must(t, err)

		s := teststack.New(t, teststack.WithPolicies(t, policies, func(o *gateway.Options) { o.Audit = log }))
		s.URL = "http://127.0.0.1:9324/"
		scenario(s)
		records = teststack.AuditRecords(t, log, path)
	})
	return records
}

// declareAuditedTopic subscribes the queue q to the topic t, and returns the ARN of the subscription.
func declareAuditedTopic(s *teststack.Stack) string {
	s.Declare(teststack.DeclaredSubscription("t", nil))
	return s.DoSNS(snsAs(s, "ADMIN", "ListSubscriptions")).Text("SubscriptionArn")
}

// requestsNaming returns an action's request in each protocol, and the resource that they name: the queue q, the
// topic t, or none.
func requestsNaming(s *teststack.Stack, action, subscription string) (requests []*http.Request, resource string) {
	name, isSNS := strings.CutPrefix(action, sns.ActionPrefix)
	params := []string{"QueueUrl", "http://127.0.0.1:9324/000000000000/q"}
	resource = "q"
	if isSNS {
		params = []string{"TopicArn", teststack.TopicARNPrefix + "t"}
		resource = "t"
	}

	switch name {
	case "ListQueues", "ListTopics", "ListSubscriptions":
		resource = ""
	case "CreateQueue", "GetQueueUrl":
		params = []string{"QueueName", "q"}
	case "StartMessageMoveTask", "ListMessageMoveTasks":
		params = []string{"SourceArn", teststack.QueueARNPrefix + "q"}
	case "CancelMessageMoveTask":
		params = []string{"TaskHandle", api.TaskHandle{TaskID: "1", SourceARN: teststack.QueueARNPrefix + "q"}.String()}
	case "PurgeQueue":
		params = []string{"QueueUrl", "http://127.0.0.1:9324/queue/q"} // as ElasticMQ spells it
	case "CreateTopic":
		params = []string{"Name", "t"}
	case "TagResource", "UntagResource", "ListTagsForResource":
		params[0] = "ResourceArn"
	case "Subscribe":
		params = teststack.SubscribeParams("t", "q")
	case "Unsubscribe", "GetSubscriptionAttributes", "SetSubscriptionAttributes":
		params = []string{"SubscriptionArn", subscription}
	}

	if isSNS {
		return []*http.Request{s.SNSRequest(name, params...)}, resource
	}

	members := object{params[0]: params[1]}
	if strings.HasSuffix(name, "Permission") { // These actions validate a request before they authorize it.
		members["Label"] = "a"
		members["AWSAccountIds"] = []string{"111122223333"}
		members["Actions"] = []string{"SendMessage"}
		params = append(params, "Label", "a", "AWSAccountId.1", "111122223333", "ActionName.1", "SendMessage")
	}
	asQuery := s.SNSRequest(name, append(params, "Version", "2012-11-05")...)
	return []*http.Request{s.Request(name, members), asQuery}, resource
}

func TestAuditNamesTheResourceOfEveryDenial(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		policies, key         string
		wrongService, mayList bool
	}{
		"a key without the action":   {policies: "off", key: "GUEST"},
		"a key without the resource": {policies: "off", key: "SHOP", mayList: true},
		"enforced policies":          {policies: "enforce", key: "GUEST"},
		"the other service":          {policies: "off", key: "ADMIN", wrongService: true},
	} {
		var want []string
		records := auditOf(t, c.policies, func(s *teststack.Stack) {
			subscription := declareAuditedTopic(s)
			for _, action := range slices.Concat(s.Server.Actions(), sns.Actions(), []string{"sns:PublishBatch"}) {
				service := "sqs"
				if strings.HasPrefix(action, sns.ActionPrefix) != c.wrongService {
					service = "sns"
				}

				requests, resource := requestsNaming(s, action, subscription)
				for _, r := range requests {
					s.Handler.ServeHTTP(httptest.NewRecorder(), s.Sign(service, c.key, r))
					if resource != "" || !c.mayList {
						want = append(want, action+" denied "+resource)
					}
				}
				testcheck.Elapse(time.Second) // The log limits the denials per second.
			}
		})

		var got []string
		for _, e := range records[1:] { // The first record is the declaration's.
			got = append(got, fmt.Sprint(e.Action, " ", e.Outcome, " ", e.Resource))

			onSubscription := strings.HasSuffix(e.Action, "scribe") || strings.HasSuffix(e.Action, "SubscriptionAttributes")
			if onSubscription && strings.Count(e.Detail, teststack.QueueARNPrefix+"q") != 1 {
				t.Errorf("%s: the detail of %s does not name the queue once: %q", name, e.Action, e.Detail)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// Many of these requests fail, because they have no parameter but the resource.
func TestAuditNamesTheResourceOfEveryChange(t *testing.T) {
	t.Parallel()
	want := map[string]string{}
	records := auditOf(t, "off", func(s *teststack.Stack) {
		for _, invalid := range []*http.Request{
			s.Request("AddPermission", object{"QueueUrl": "q"}),
			s.Request("RemovePermission", object{"QueueUrl": "q"}),
			s.Request("StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "q", "MaxNumberOfMessagesPerSecond": 9999}),
		} {
			s.Handler.ServeHTTP(httptest.NewRecorder(), s.Sign("sqs", "ADMIN", invalid))
		}
		s.WantSNS(snsAs(s, "ADMIN", "CreateTopic", teststack.CreateTopicParams("t", "Unknown", "1")...), "400")

		for service, actions := range map[string][]string{"sqs": s.Server.Actions(), "sns": sns.Actions()} {
			for _, action := range actions {
				requests, resource := requestsNaming(s, action, declareAuditedTopic(s))
				s.Handler.ServeHTTP(httptest.NewRecorder(), s.Sign(service, "ADMIN", requests[0]))
				want[action] = resource
				testcheck.Elapse(time.Second)
			}
		}
	})

	if len(records) == 0 {
		t.Fatal("there are no records")
	}
	for _, e := range records {
		if e.Resource == "" || e.Resource != want[e.Action] {
			t.Errorf("%q has the resource %q, want %q", e.Action, e.Resource, want[e.Action])
		}
	}
}

func TestAuditFollowsADeclaredSubscription(t *testing.T) {
	t.Parallel()
	var arn string
	records := auditOf(t, "off", func(s *teststack.Stack) {
		arn = declareAuditedTopic(s)
		s.WantSNS(snsAs(s, "ADMIN", "SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "FilterPolicy", "AttributeValue", `{"a":[1]}`), "200")
		s.WantSNS(snsAs(s, "ADMIN", "Unsubscribe", "SubscriptionArn", arn), "200")
		declareAuditedTopic(s)
		declareAuditedTopic(s) // changes nothing
		s.WantSNS(snsAs(s, "GUEST", "Subscribe", "TopicArn", teststack.TopicARNPrefix+"t", "Protocol", "https", "Endpoint", "https://a:hush@shop.invalid"), "403")
	})

	var got []string
	for _, e := range records {
		got = append(got, strings.Join([]string{e.Action, e.Resource, e.Detail, e.Reason}, "|"))
	}
	const queue = teststack.QueueARNPrefix + "q"
	want := []string{
		"sns:Subscribe|t|" + queue + "|declaration",
		"sns:SetSubscriptionAttributes|t|" + arn + " FilterPolicy " + queue + "|",
		"sns:Unsubscribe|t|" + arn + " " + queue + "|",
		"sns:Subscribe|t|" + queue + "|declaration",
		"sns:Subscribe|t||AuthorizationError",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
}
