package publisher

import (
	"context"
	"errors"
	"net/url"
	"path"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func lookUp(ctx context.Context, client SQS, name string) (queueURL string, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()

	out, err := client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &name})
	if err != nil {
		return "", err
	}
	if aws.ToString(out.QueueUrl) == "" {
		return "", errors.New("the response has no URL")
	}
	return *out.QueueUrl, nil
}

// isFIFO decides by the name, so that a sender needs no permission to read the queue's attributes.
//
// In sqsgate, the suffix is on the topic's name. A consumer can follow that name, as in
// orders.fifo@billing, or in YDB's form /v1/6//local/11/orders.fifo/7/billing.
func isFIFO(nameOrURL string) bool {
	name := nameOrURL
	if parsed, err := url.Parse(nameOrURL); err == nil && parsed.Host != "" {
		name = parsed.Path
	}
	name = strings.TrimRight(name, "/")

	topic, _, _ := strings.Cut(name, "@")
	if strings.HasPrefix(name, "/v1/") {
		topic = path.Dir(path.Dir(name))
	}
	return strings.HasSuffix(name, ".fifo") || strings.HasSuffix(topic, ".fifo")
}
