package consumer

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/singleflight"

	"sqsgate/internal/ydb"
)

// pageDescriptions has the descriptions that the searches of one result page share.
type pageDescriptions struct {
	calls singleflight.Group
	known sync.Map // *ydb.Description by the key of its call
}

type pageDescriptionsKey struct{}

// WithOneDescription returns a context in which the searches of a queue or shard share one description of its topic. A
// description lists every partition, so one for each partition's search would take quadratic time. The context must
// serve only one result page, because the offsets are not updated.
func WithOneDescription(ctx context.Context) context.Context {
	return context.WithValue(ctx, pageDescriptionsKey{}, new(pageDescriptions))
}

// describeForSearch is like describe, but follows WithOneDescription. The result must not be changed.
func (r *topicClient) describeForSearch(ctx context.Context) (*ydb.Description, error) {
	page, ok := ctx.Value(pageDescriptionsKey{}).(*pageDescriptions)
	if !ok {
		return r.describe(ctx)
	}

	key := fmt.Sprintf("%q %q %d", r.Topic, r.Consumer, r.Shard)
	shared, err, _ := page.calls.Do(key, func() (any, error) {
		if d, ok := page.known.Load(key); ok {
			return d, nil
		}
		d, err := r.describe(ctx)
		if err == nil {
			page.known.Store(key, d)
		}
		return d, err
	})
	if err != nil {
		return nil, err
	}

	d, _ := shared.(*ydb.Description) // It has no other type.
	r.adopt(d)
	return d, nil
}
