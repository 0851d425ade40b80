package partition

import (
	"context"
	"time"

	"sqsgate/internal/retry"
)

// backoff is the delay between retries. The zero value is ready for use.
type backoff struct{ failures int }

func (b *backoff) reset() { b.failures = 0 }

// pause waits after a failure, or until ctx or stop ends.
func (b *backoff) pause(ctx context.Context, stop <-chan struct{}) {
	retry.Wait(ctx, retry.Pauses{First: 10 * time.Millisecond, Last: time.Second}.After(b.failures), stop)
	b.failures++
}
