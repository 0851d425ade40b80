package broker

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/broker/homes"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// newBroker returns the Broker of an embedded server. Its catalog is not running.
func newBroker(t *testing.T, queues catalog.Options) *Broker {
	t.Helper()
	b, err := New(Options{
		Conn:    testserver.Start(t, topicd.Options{}).Conn,
		Catalog: queues,
		Join:    func(<-chan struct{}) (*homes.Homes, error) { return homes.Single(), nil },
		Logger:  slog.New(slog.DiscardHandler),
		Now:     time.Now,
	})
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, b.Close(context.Background())) })
	return b
}

// An ARN of YDB's own SQS contains the database, the topic's path and the consumer. A move task can find its queue only if
// the resolver has got these three settings.
func TestResolverGetsTheCatalogSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBroker(t, catalog.Options{QueueRoot: "team", Consumer: "reader"})

		ctx, stop := context.WithCancel(t.Context())
		stopped := make(chan error, 1)
		go func() { stopped <- b.Catalog.Run(ctx) }()
		defer func() {
			stop()
			testcheck.Must(t, <-stopped)
		}()

		const policy = `{"deadLetterTargetArn":"yrn:yc:ymq:ru-central1::/v1/6//local/9/team/dead/6/reader","maxReceiveCount":1}`
		_, _, err := b.Catalog.Create(ctx, catalog.CreateRequest{Name: "jobs", Attributes: map[string]string{api.AttrRedrivePolicy: policy}})
		testcheck.Must(t, err)

		resolve := b.consumerOptions(nil).Resolve
		got, _ := resolve(consumer.TargetOf("dead"+currentSources), "arn:aws:sqs:us-east-1:000000000000:jobs")
		if want := (consumer.Destination{Topic: "/local/team/jobs", Consumer: "reader"}); got != want {
			t.Errorf("a dead letter returns to %+v, want %+v", got, want)
		}
	})
}
