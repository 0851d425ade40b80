package publisher_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/publisher"
)

func TestInvalidOptions(t *testing.T) {
	client := new(scripted)
	for _, test := range []struct {
		opts publisher.Options
		want string
	}{
		{publisher.Options{QueueURL: "q"}, "Client is required"},
		{publisher.Options{Client: client}, "exactly one of"},
		{publisher.Options{Client: client, QueueURL: "q", QueueName: "q"}, "exactly one of"},
		{publisher.Options{Client: client, QueueURL: "q", GroupID: "\xff"}, "GroupID is not valid UTF-8"},
		{publisher.Options{Client: client, QueueURL: "q", MaxInFlight: -1}, "MaxInFlight is -1"},
	} {
		_, err := publisher.Open(t.Context(), test.opts)
		expectText(t, err, test.want)
	}
}

func TestFIFOQueueIsRecognizedByItsURL(t *testing.T) {
	for url, fifo := range map[string]bool{
		"http://gateway/000000000000/orders":                  false,
		"http://gateway.fifo/000000000000/orders@billing":     false,
		"http://gateway/v1/6//local/6/orders/7/billing":       false,
		"http://gateway/000000000000/orders.fifo":             true,
		"http://gateway/000000000000/orders.fifo/":            true,
		"http://gateway/000000000000/orders.fifo@billing":     true,
		"http://gateway/000000000000/orders.fifo%40billing":   true,
		"http://gateway/v1/6//local/11/orders.fifo/7/billing": true,
		"http://gateway/000000000000/orders@billing.fifo":     true,
		"http://gateway/000000000000/100%.fifo":               true,
		"arn:aws:sqs:us-east-1:000000000000:orders.fifo":      true,
	} {
		bubble(t, func(t *testing.T, c *scripted) {
			publishAll(t, c.open(publisher.Options{QueueURL: url}), words("a0"))
			expectEqual(t, url+" gets a deduplication ID", c.all()[0].entries[0].MessageDeduplicationId != nil, fifo)
		})
	}
}

func TestSilentLookupEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		_, err := publisher.Open(t.Context(), publisher.Options{Client: sdkClient(silence), QueueName: "orders"})

		expectIs(t, err, context.DeadlineExceeded)
		expectText(t, err, `looking up the queue "orders"`)
		expectEqual(t, "the duration", time.Since(begin), 30*time.Second)
	})
}

func TestLookupWithoutAURLFails(t *testing.T) {
	_, err := publisher.Open(t.Context(), publisher.Options{Client: sdkClient(respond(200, "{}")), QueueName: "orders"})
	expectText(t, err, "the response has no URL")
}
