package mixed_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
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
