package fanout

import (
	"context"
	"errors"
	"testing"

	"sqsgate/gateway/internal/sns/filter"
	"sqsgate/gateway/internal/sns/notification"
)

// Filtering a batch of large messages can take long, and a shutdown waits for it.
func TestFilteringEndsWithItsContext(t *testing.T) {
	policy, err := filter.Parse(`{"n":[1]}`, filter.Body)
	if err != nil {
		t.Fatal(err)
	}
	settings := &Settings{Subscription: notification.Subscription{Filter: policy}}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if done, err := new(Subscription).Deliver(ctx, settings, []*Publication{{}, {}, {}}, nil); done != 0 || !errors.Is(err, context.Canceled) {
		t.Errorf("%d messages were filtered, with the error %v", done, err)
	}
}
