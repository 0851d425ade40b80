package topics

import (
	"context"
	"errors"
	"testing"

	"sqsgate/gateway/internal/sns/filter"
	"sqsgate/gateway/internal/sns/notification"
	"sqsgate/internal/sns/relay"
)

// Filtering a batch of large messages can take long, and a shutdown waits for it.
func TestFilteringEndsWithItsContext(t *testing.T) {
	policy, err := filter.Parse(`{"n":[1]}`, filter.Body)
	if err != nil {
		t.Fatal(err)
	}
	d := delivery{router: new(router), settings: &settings{Subscription: notification.Subscription{Filter: policy}}, batch: make([]relay.Message, 3)}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if done, err := d.run(ctx); done != 0 || !errors.Is(err, context.Canceled) {
		t.Errorf("%d messages were filtered, with the error %v", done, err)
	}
}
