package broker

import (
	"testing"

	"sqsgate/consumer"
)

// The failed shard may have leased messages for the attempt ID, and a retry can return those of only one shard.
func TestAttemptEndsAtAShardInDoubt(t *testing.T) {
	for id, want := range map[string]bool{"": false, "a": true} {
		p := poll{request: consumer.ReceiveRequest{AttemptID: id}}
		if done := p.take(0, &outcome{err: consumer.ErrUnavailable}); done != want {
			t.Errorf("with the attempt ID %q, done is %t", id, done)
		}
	}
}
