//go:build e2e

package e2e

import (
	"maps"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sns"
)

// SNS returns an AWS client with the SDK's retries. It keeps working across restarts of the gateway.
func (d *Deployment) SNS(t testing.TB) *sns.Client {
	t.Helper()
	return sns.New(sns.Options{
		Region:       "us-east-1",
		BaseEndpoint: aws.String(d.Endpoint()),
		Credentials:  credentials.NewStaticCredentialsProvider("test", "test", ""),
		HTTPClient:   d.HTTPClient(t),
	})
}

// snsTopic is one SNS topic accessed through one client. Its methods fail the test on an error.
type snsTopic struct {
	client *sns.Client
	t      testing.TB
	ARN    *string
}

// createSNSTopic creates a topic, which is FIFO if its name ends in .fifo.
func createSNSTopic(t testing.TB, client *sns.Client, name string, extra attributes) *snsTopic {
	t.Helper()
	in := &sns.CreateTopicInput{Name: &name, Attributes: map[string]string{}}
	if strings.HasSuffix(name, ".fifo") {
		in.Attributes["FifoTopic"] = "true"
	}
	maps.Copy(in.Attributes, extra)
	out, err := client.CreateTopic(t.Context(), in)
	if err != nil {
		t.Fatalf("creating %s: %v", name, err)
	}
	return &snsTopic{client: client, t: t, ARN: out.TopicArn}
}

// subscribe subscribes a queue and returns the ARN of the subscription.
func (p *snsTopic) subscribe(q *Queue, a attributes) *string {
	p.t.Helper()
	out, err := p.client.Subscribe(p.t.Context(), &sns.SubscribeInput{
		TopicArn: p.ARN, Protocol: aws.String("sqs"), Endpoint: aws.String(q.Attributes()["QueueArn"]), Attributes: a,
	})
	if err != nil {
		p.t.Fatalf("subscribing %s: %v", *q.URL, err)
	}
	return out.SubscriptionArn
}

// publish publishes a message to the topic.
func (p *snsTopic) publish(in sns.PublishInput) *sns.PublishOutput {
	p.t.Helper()
	in.TopicArn = p.ARN
	out, err := p.client.Publish(p.t.Context(), &in)
	if err != nil {
		p.t.Fatalf("publishing %q: %v", abbreviate(*in.Message), err)
	}
	return out
}
