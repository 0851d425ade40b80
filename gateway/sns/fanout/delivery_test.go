package fanout

import (
	"context"
	"errors"
	"testing"

	"sqsgate/gateway/sns/filter"
)

// Filtering a batch of large messages can take long, and a shutdown waits for it.
func TestFilteringEndsWithItsContext(t *testing.T) {
	policy, err := filter.Parse(`{"n":[1]}`, filter.Body)
	if err != nil {
		t.Fatal(err)
	}
	settings := &Settings{Filter: policy}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if done, err := new(Subscription).Deliver(ctx, settings, []*Publication{{}, {}, {}}, nil); done != 0 || !errors.Is(err, context.Canceled) {
		t.Errorf("%d messages were filtered, with the error %v", done, err)
	}
}

func TestSinceAdvancesOnlyBehindAWholeBatchOfLeadingWrites(t *testing.T) {
	var w worker
	w.bytes = maxRunBytes / 2
	for i, write := range []struct {
		leads bool
		want  int64
	}{{false, 0}, {true, 0}, {true, 1}, {true, 1}, {false, 1}, {true, 1}, {true, 5}, {true, 5}, {true, 7}} {
		now := int64(i + 1)
		w.advanceSince(write.leads, now)
		if w.since != write.want {
			t.Errorf("after write %d the search begins at %d, want %d", now, w.since, write.want)
		}
	}
}
