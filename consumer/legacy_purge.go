// Release 0.5 and earlier ones need this file. While one of them can own a queue, a purge has no generation (legacy_dedup.go).

package consumer

import (
	"context"
	"fmt"
	"time"

	"sqsgate/consumer/internal/topology"
)

// checkPurgeByMarks rejects a purge without a generation while any deduplication key may be unexpired, because purge
// marks do not reliably reach children and former owners. A program that can never get a generation must still be
// able to purge a busy queue. For such a program, the active and served partitions are exempt from the check, and are
// returned as marked.
func (q *Queue) checkPurgeByMarks(ctx context.Context, partitions topology.Map, owners []*owner) (marked []int64, _ error) {
	served := partitionsOf(owners)
	reliesOnMarks := q.spec.Generations == nil || q.opts.LevelIsFixed
	for id, p := range partitions {
		if reliesOnMarks && p.Active && served[id] {
			marked = append(marked, id)
			continue
		}
		recent, err := q.client.hasMessageAfter(ctx, id, p.End, q.opts.Clock.Now().Add(-keysExpiredAfter))
		if err != nil {
			return nil, fmt.Errorf("%w: reading the last message of partition %d: %s", ErrUnavailable, id, err.Error())
		}
		if recent {
			return nil, errPurgeNeedsUpgrade(id)
		}
	}
	return marked, nil
}

// checkStillActive follows a purge by marks. If a partition has split meanwhile, its children may lack the mark.
func (q *Queue) checkStillActive(ctx context.Context, partitions []int64) error {
	if len(partitions) == 0 {
		return nil
	}
	d, err := q.client.describe(ctx)
	if err != nil {
		return ErrUnavailable
	}
	current := topologyOf(d)
	for _, id := range partitions {
		if !current[id].Active {
			return errPurgeNeedsUpgrade(id)
		}
	}
	return nil
}

// hasMessageAfter reports whether the last message below an offset was written after a time.
func (r *topicClient) hasMessageAfter(ctx context.Context, partition, end int64, t time.Time) (bool, error) {
	if end == 0 {
		return false, nil
	}
	last, err := r.random(partition).At(ctx, end-1)
	return last != nil && millis(last.WriteTime).After(t), err
}
