package mixed_test

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// createAndWriteWithSDK acts as an application that creates a topic with the gateway's consumer, and writes to it.
func createAndWriteWithSDK(t *testing.T, server *testserver.Server, topic string, bodies []string) {
	t.Helper()
	db := openSDK(t, server)
	defer closeSDK(t, db)

	testcheck.Must(t, db.Topic().Create(t.Context(), topic, topicoptions.CreateWithConsumer(topictypes.Consumer{Name: api.DefaultConsumer})))
	writeWithSDK(t, db, topic, topictypes.CodecRaw, bodies...)
}

func TestExistingTopicKeepsItsMessagesForDays(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{RetentionEvery: time.Hour, EmptyPartitions: true})
		s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
		want := teststack.Numbers(0, 10)
		createAndWriteWithSDK(t, server, "orders", want)
		testcheck.Elapse(time.Minute) // A scan finds the topic.

		testcheck.Must(t, errors.Join(s.Pool.Close(t.Context()), s.Consumer.Close(t.Context())))
		s.StopCatalog()
		testcheck.Elapse(72 * time.Hour)
		s = teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})

		client := sqs.New(sqs.Options{Region: "us-east-1", BaseEndpoint: &s.URL, HTTPClient: s.Client, Credentials: aws.AnonymousCredentials{}})
		out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new(s.QueueURL("orders")), MaxNumberOfMessages: 10, WaitTimeSeconds: 5})
		testcheck.Must(t, err)
		var got []string
		for _, m := range out.Messages {
			got = append(got, aws.ToString(m.Body))
		}
		if !slices.Equal(got, want) {
			t.Errorf("received %v, want %v", got, want)
		}
	})
}

func TestNamedConsumerIsReportedUntilAReceiveRepairsIt(t *testing.T) {
	t.Parallel()
	const warning = "MessageRetentionPeriod is 345600 s, but the topic keeps unread messages for only 86400 s"
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/orders", 1, "billing")
		s.QueueAttributes(s.QueueURL("orders@billing"))
		testcheck.Elapse(time.Minute)

		var q admin.Queue
		s.AdminCall(http.MethodGet, "orders@billing", &q)
		if len(q.Warnings) != 1 || !strings.Contains(q.Warnings[0], warning) {
			t.Errorf("the warnings are %q", q.Warnings)
		}
		if n := len(log.Lines(warning)); n != 1 {
			t.Errorf("the log has %d warnings, want 1", n)
		}

		s.Receive(s.QueueURL("orders@billing"), nil)
		if kept := ydb.KeptFor(s.DescribeYDBTopic("/local/orders"), "billing"); kept != 97*time.Hour {
			t.Errorf("unread messages are kept for %v after a receive", kept)
		}
	})
}
